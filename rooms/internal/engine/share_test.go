package engine

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// showing is a tally whose members see how many inputs there were, and each the last one of its own.
type showing struct {
	tally
	shows struct {
		Count int
		Last  rooms.Own[string]
	}
}

func (s *showing) Input(r rooms.Room, m rooms.Member, data []byte) error {
	_ = s.tally.Input(r, m, data)
	if s.shows.Last == nil {
		s.shows.Last = rooms.Own[string]{}
	}
	s.shows.Last[m.ID()] = string(data[:min(len(data), 10)])
	return nil
}

func (s *showing) Shared() rooms.View {
	if s.hold != nil && len(s.state.Got) == 3 {
		<-s.hold
	}
	s.shows.Count = len(s.state.Got)
	return &s.shows
}

func showingKind(hold chan struct{}) rooms.Kind {
	k := tallyKind()
	k.New = func() rooms.Handler { return &showing{tally: tally{hold: hold}} }
	return k
}

// watch has a client take what came for a member, and returns what it shows. No message may come before its state.
func watch(t *testing.T, all []heard, member wire.MemberID) map[string]any {
	t.Helper()
	var c statesync.Client
	var body []byte
	owed, said := true, 0
	for _, h := range all {
		if h.kind == peer.KindAttached && h.who.Member == member {
			owed, body = true, nil
		}
		if h.kind != peer.KindOutput && (h.kind != peer.KindTell || h.who.Member != member) {
			continue
		}
		if m, err := wire.DecodeMessage(h.frame); err == nil && m.Type == wire.TypeMessage {
			said++
		}
		if f, err := wire.DecodeState(h.frame); err == nil && wire.TypeOf(h.frame) == wire.TypeState {
			if owed && f.Flags&wire.StateCatchesUp == 0 {
				continue
			}
			if body = append(body, f.Body...); f.Flags&wire.StateMore == 0 {
				if err := c.Take(body); err != nil {
					t.Fatal(err)
				}
				owed, body = false, nil
			}
		}
		if shown, _ := c.Tree()["count"].(float64); !owed && int(shown) < said {
			t.Fatalf("message %d came with state %v", said, c.Tree())
		}
	}
	return c.Tree()
}

func TestStateLeavesAheadOfItsMessages(t *testing.T) {
	for name, k := range map[string]rooms.Kind{"checkpoint": showingKind(nil), "journal": journaled(showingKind(nil))} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				h := start(t, newMemStore(), "a#1", k)
				activate(t, h.Host, "tally/one", wire.ModeJoinOrCreate, 0)
				link := newPipe(h.Host)
				p := newPlayer(link, link.ear, "tally/one", 7, 100)
				if a := p.attach(t, peer.WhyJoin, wire.Attach{}); !a.at.Shares {
					t.Error("attached does not say that the room shares")
				}
				resume := h.store.hang() // so that a batch has more to say than may wait
				for n := range wire.Input(60) {
					p.input(n+1, fmt.Sprintf("move %d %s", n+1, strings.Repeat("x", 10<<10)))
				}
				resume()
				until(t, "all of it is shown", func() bool {
					all := watch(t, link.list(), 100)
					return all["count"] == 60.0 && strings.HasPrefix(fmt.Sprint(all["last"]), "move 60")
				})
				if m := h.metrics.kinds["tally"].meter; testutil.ToFloat64(m.States) == 0 || testutil.ToFloat64(m.StateBytes) == 0 || testutil.ToFloat64(m.StatesLeftOut) != 0 {
					t.Error("the metrics don't say what was shown")
				}
				states := func() (n int) {
					return len(slices.DeleteFunc(link.list(), func(h heard) bool { return wire.TypeOf(h.frame) != wire.TypeState }))
				}
				before := states()
				link.send(peer.KindBehind, peer.AppendBehind(nil, p.who, wire.StatePosition{}))
				until(t, "it catches up", func() bool { return states() == before+2 })
			})
		})
	}
}

// A look at the state that hangs is a call like any other: the room goes on from its checkpoint.
func TestHangingSharedIsGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hold := make(chan struct{})
		h := start(t, newMemStore(), "a#1", showingKind(hold))
		l, p, first := joined(t, h, "tally/one")
		p.moves(1, 2)
		p.waitAck(t, 2, 2)
		p.moves(3, 3)
		l.wait(t, "gone", isGone(7, wire.CodeNone))
		close(hold)
		h.back(t, "tally/one", first.at.Epoch)
		l.forget()
		a := p.attach(t, peer.WhyReattach, first.at)
		p.moves(int(a.at.Applied)+1, 9)
		p.waitAck(t, 9, 9)
		until(t, "its state is shown", func() bool {
			states := slices.DeleteFunc(l.list(), func(h heard) bool { return wire.TypeOf(h.frame) != wire.TypeState })
			return watch(t, states, 100)["count"] == 9.0
		})
		until(t, "the call is back", func() bool { return h.Supervisor.stuck.Count() == 0 })
	})
}
