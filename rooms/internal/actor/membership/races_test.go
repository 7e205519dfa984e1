package membership

import (
	"slices"
	"testing"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// race is a model of one client whose attaches arrive in any order, any number of times, and whose responses may be lost.
type race struct {
	member, saved Member
	restored      bool
	token         wire.Generation // the client's latest
	held, issued  uint32          // sets of generations: the client's tokens so far, and the gateways' sessions
}

// successors returns the states after one more event, and checks invariant 6 for each.
func (r race) successors(t *testing.T) []race {
	saves, crashes := r, r
	saves.saved = r.member
	crashes.member, crashes.restored = r.saved, true
	all := []race{saves, crashes}
	if r.token == r.member.Generation { // an input
		proves := r
		proves.member.Proved = r.token
		all = append(all, proves)
	}
	for gen := range wire.Generation(32) {
		if r.held&(1<<gen) != 0 {
			all = append(all, r.attach(t, peer.WhyResume, gen)...)
		}
		if r.issued&(1<<gen) != 0 {
			all = slices.Concat(all, r.attach(t, peer.WhyReattach, gen), r.attach(t, peer.WhyBehind, gen))
		}
	}
	return all
}

func (r race) attach(t *testing.T, why peer.Why, gen wire.Generation) []race {
	resumes := why == peer.WhyResume
	a := peer.Attach{Why: why, Instance: r.member.Instance, Generation: gen, At: wire.Position{Epoch: 7}, Tentative: resumes}
	facts := Facts{Member: &r.member, Restored: r.restored}
	if late := resumes && gen < r.member.Generation; late != (Decide(&a, &facts).Outcome == Confirm) {
		t.Fatalf("%+v, attach %+v: want a confirmation exactly for a resume that may be late", r, a)
	}
	a.Tentative = false
	d, latest := Decide(&a, &facts), resumes && gen == r.token
	switch {
	case !d.SameClient:
		t.Fatalf("%+v, attach %+v: the client is told that it was replaced: %+v", r, a, d)
	case d.Outcome != Reconnect && latest:
		t.Fatalf("%+v: the latest token is refused: %+v", r, d)
	case d.Outcome != Reconnect:
		return nil
	case resumes && d.Generation <= r.member.Generation: // the old connection's close would disconnect the new one
		t.Fatalf("%+v, attach %+v: the generation is reused", r, a)
	}
	r.member.Generation, r.member.Proved = d.Generation, d.Proved
	r.issued |= 1 << d.Generation
	if !latest {
		return []race{r}
	}
	answered := r
	answered.token = d.Generation
	answered.held |= 1 << d.Generation
	return []race{r, answered}
}

func TestNoOrderOfAttachesReplacesAClientByItself(t *testing.T) {
	const events = 8
	first := Member{Instance: wire.Instance{1}, Generation: 1}
	states, seen := []race{{member: first, saved: first, token: 1, held: 1 << 1, issued: 1 << 1}}, map[race]bool{}
	for range events {
		var next []race
		for _, r := range states {
			for _, s := range r.successors(t) {
				if !seen[s] {
					seen[s], next = true, append(next, s)
				}
			}
		}
		states = next
	}
	t.Logf("%d states", len(seen))
}
