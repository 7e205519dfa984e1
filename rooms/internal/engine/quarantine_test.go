package engine

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/quarantine"
	"github.com/limpet-games/limpet/wire"
)

// clumsy fails when a member leaves.
type clumsy struct{ tally }

func (clumsy) Leave(rooms.Room, rooms.Member, rooms.Reason) { panic("nobody was to leave") }

// One member's grace after the other runs out and Leave fails. The room goes on without
// the calls.
func TestLeaveThatFailsIsLeftOut(t *testing.T) {
	for name, durability := range map[string]rooms.Durability{"checkpoint": rooms.Checkpoint(100 * time.Millisecond), "journal": rooms.Journal()} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := rooms.Kind{Name: "tally", New: func() rooms.Handler { return &clumsy{} }, Routes: tallyRoutes, Durability: durability, Grace: 2 * time.Second}
				mem := newMemStore()
				a := start(t, mem, "a#1", k)
				l, p, first := joined(t, a, "tally/one")
				last := first
				for id := range wire.MemberID(quarantine.MaxFailures + 1) {
					lost := newPipe(a.Host)
					q := newPlayer(lost, lost.ear, "tally/one", 9, 200+id)
					q.attach(t, peer.WhyJoin, wire.Attach{})
					time.Sleep(time.Second)
					lost.send(peer.KindDetach, peer.AppendDetach(nil, q.who))
					l.wait(t, "gone", isGone(7, wire.CodeNone))
					a.back(t, "tally/one", last.at.Epoch)
					l.forget()
					last = p.attach(t, peer.WhyReattach, last.at)
				}
				time.Sleep(10 * time.Second) // the grace runs out again
				p.input(1, "still here")
				p.waitAck(t, 1, 1)
				if r := a.table.find("tally/one"); r == nil || r.claim.Epoch != last.at.Epoch {
					t.Error("the room failed again")
				}
				if a.Supervisor.quarantine.Remaining("tally/one", time.Now()) > 0 {
					t.Error("the room is quarantined")
				}
			})
		})
	}
}

// jinxed panics in every tick, unless its room has the name "sound".
type jinxed struct{ tally }

func (*jinxed) Tick(r rooms.Room, _ time.Duration) {
	if r.Name() != "sound" {
		panic("a rare bug")
	}
}

func TestTickThatKeepsPanickingCostsOnlyItsRoom(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		synctest.Test(t, func(t *testing.T) {
			h := start(t, newMemStore(), "a#1", rooms.Kind{Name: "tally", New: func() rooms.Handler { return &jinxed{} }, Routes: tallyRoutes, Durability: d})
			const broken = 2 * quarantine.KindRooms
			for i := range broken {
				id := wire.RoomID(fmt.Sprint("tally/r", i))
				activate(t, h.Host, id, wire.ModeCreate, 0)
				time.Sleep(time.Second)
				wantCode(t, h.Host, id, wire.ModeJoin, wire.CodeRoomBroken)
			}
			_, p, _ := joined(t, h, "tally/sound")
			p.moves(1, 1)
			p.waitAck(t, 1, 1)
			if f := h.Supervisor.Failures(); f.Panics < broken || f.Panics+f.Loads > broken*quarantine.MaxFailures {
				t.Errorf("failures of %d rooms: %+v", broken, f)
			}
		})
	}
}
