package turn

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

type nodes [3]Slot

func (all *nodes) offer(c api.RolloutClaim) (claims []api.RolloutClaim) {
	for i := range all {
		claims = append(claims, all[i].Offer(c))
	}
	return claims
}

func TestOfTwoClaimsAtOnceOneWinsEverywhere(t *testing.T) {
	var all nodes
	a, b := api.RolloutClaim{ID: "a", Term: 1}, api.RolloutClaim{ID: "b", Term: 1}
	all[0].Offer(a)
	all[1].Offer(b)
	if Place(a, all.offer).ID != "b" || Place(b, all.offer).ID != "b" {
		t.Error("b has not won")
	}
	for i := range all {
		if all[i].Admit("a") == nil || all[i].Admit("") == nil || all[i].Admit("b") != nil {
			t.Errorf("node %d does not admit only b", i)
		}
	}
}

func TestAClaimLapsesAndPassesOnWhatItLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all nodes
		Place(api.RolloutClaim{ID: "z", Unfinished: true}, all.offer)
		all[0] = Slot{} // it restarts
		time.Sleep(Lifetime - time.Millisecond)
		if c := Place(api.RolloutClaim{ID: "a"}, all.offer); c.ID != "z" || IsInterrupted(c) {
			t.Errorf("before it lapses: %+v", c)
		}
		time.Sleep(time.Millisecond)
		if c := Latest(all.offer(api.RolloutClaim{})); !IsInterrupted(c) || all[1].Admit("") != nil {
			t.Errorf("once it has lapsed: %+v", c)
		}
		if c := Place(api.RolloutClaim{ID: "a"}, all.offer); c.ID != "a" || !c.Unfinished {
			t.Errorf("the next claim: %+v", c)
		}
	})
}

func TestAReleaseOutlastsLateRenewalsAndNodesThatMissedIt(t *testing.T) {
	var all nodes
	c := Place(api.RolloutClaim{ID: "a", Unfinished: true}, all.offer)
	all[1].Offer(api.RolloutClaim{ID: "a", Term: c.Term, Released: true})
	if c := Place(c, all.offer); IsLive(c) || IsInterrupted(c) {
		t.Errorf("got %+v", c)
	}
}
