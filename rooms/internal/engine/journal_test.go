package engine

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/save"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

// broker is a tally that confirms inputs "trade" once they are durable.
type broker struct{ ticking }

func (b *broker) Input(r rooms.Room, m rooms.Member, data []byte) error {
	switch string(data) {
	case "post":
		_ = rooms.RunTask(r, "post", nil)
		r.Durable(func() { m.Send([]byte("safe")) })
	case "alarm":
		_ = rooms.SetAlarm(r, "restock", r.Now().Add(time.Hour))
		fallthrough
	case "trade":
		r.Durable(func() { m.Send([]byte("safe")) })
	case "chain":
		b.chain(r, m)
	}
	_ = b.tally.Input(r, m, data)
	return nil
}

func (b *broker) Timer(rooms.Room, string) {}

// chain always has a function waiting.
func (b *broker) chain(r rooms.Room, m rooms.Member) {
	r.Durable(func() {
		m.Send([]byte("link"))
		b.chain(r, m)
	})
}

func brokerKind(d rooms.Durability) rooms.Kind {
	return rooms.Kind{Name: "broker", New: func() rooms.Handler { return &broker{} }, Routes: tallyRoutes, Durability: d}
}

func TestJournaledRoomGoesOnWhereItWas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		a := startLinked(t, mem, "a#1", brokerKind(rooms.Journal()))
		activate(t, a.Host, "broker/one", wire.ModeJoinOrCreate, 0)
		g := dialGateway(t, "g#1", "a#1", a.addr)
		p := newPlayer(g, g.ear, "broker/one", 7, 100)
		first := p.attach(t, peer.WhyJoin, wire.Attach{})
		p.moves(1, 40)
		p.waitAck(t, 40, 40) // long before a checkpoint is due
		if got := g.messages(7); !slices.Equal(got, numbered(1, 40)) {
			t.Fatalf("messages: %q", got)
		}
		a.crash()
		mem.endLease(snapshot.Holder("a#1/1"))

		b := startLinked(t, mem, "b#1", brokerKind(rooms.Journal()))
		loc := activate(t, b.Host, "broker/one", wire.ModeJoin, first.at.Epoch)
		g2 := dialGateway(t, "g2#1", "b#1", b.addr)
		q := newPlayer(g2, g2.ear, "broker/one", 9, 100)
		at := first.at
		at.Seq = 38 // the last two were on their way
		again := q.attach(t, peer.WhyReattach, at)
		if again.kind != peer.KindAttached || again.at.How != wire.HowResumed || again.at.Applied != 40 || again.at.Durable != 40 || again.at.Epoch != loc.Epoch {
			t.Fatalf("attach: %v %+v", again, again.at)
		}
		q.input(40, "move 40") // sent again by a client that has not heard its ack
		q.input(41, "move 41")
		q.waitAck(t, 41, 41)
		if got := g2.messages(9); !slices.Equal(got, numbered(39, 41)) {
			t.Errorf("messages after the crash: %q", got)
		}
	})
}

func TestOutputWaitsForTheJournal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := start(t, newMemStore(), "a#1", brokerKind(rooms.Journal()))
		activate(t, h.Host, "broker/one", wire.ModeJoinOrCreate, 0)
		link := newPipe(h.Host)
		p := newPlayer(link, link.ear, "broker/one", 7, 100)
		p.attach(t, peer.WhyJoin, wire.Attach{})
		resume := h.store.hang()
		p.moves(1, 3)
		r := h.table.find("broker/one")
		until(t, "entries wait", func() bool { return r.save.Unacknowledged() >= 3 })
		if got := link.messages(7); len(got) > 0 {
			t.Errorf("heard %q of what is not stored", got)
		}
		until(t, "members are told that the store is away", func() bool {
			return slices.ContainsFunc(link.list(), isTold(wire.TypeStore))
		})
		p.moves(4, 20) // wait in the mailbox of a room that stands still
		if got := link.messages(7); len(got) > 0 {
			t.Errorf("heard %q of what is not stored", got)
		}
		resume()
		p.waitAck(t, 20, 20)
		if got := link.messages(7); !slices.Equal(got, numbered(1, 20)) {
			t.Errorf("messages: %q", got)
		}
	})
}

// A kind that degrades may send an ack whose input is not stored, so only a second one can say that it is.
func TestMoveCausesOneAck(t *testing.T) {
	for d, want := range map[rooms.Durability][]wire.Input{rooms.Journal(): {2}, rooms.Journal().Degrading(): {1, 2}} {
		k := tallyKind()
		k.Durability = d
		inSaver(t, k, nil, func(s *saver) {
			s.player.forget()
			durable := func() (all []wire.Input) {
				for _, h := range s.player.list() {
					if h.kind == peer.KindAcks {
						all = append(all, h.ack.Durable)
					}
				}
				return all
			}
			resume := s.store.hang()
			s.player.input(2, "move 2")
			time.Sleep(save.PauseAfter / 2)
			if got := durable(); len(got) > 0 {
				s.Errorf("acks %v while the store hangs", got)
			}
			resume()
			time.Sleep(3 * time.Second)
			if got := durable(); !slices.Equal(got, want) {
				s.Errorf("degrades %t: the acks have durable %v, want %v", d.Degrades(), got, want)
			}
		})
	}
}

func TestDegradingRoomPlaysOnAndReturnsToItsJournal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		h := start(t, mem, "a#1", brokerKind(rooms.Journal().Degrading()))
		activate(t, h.Host, "broker/one", wire.ModeJoinOrCreate, 0)
		link := newPipe(h.Host)
		p := newPlayer(link, link.ear, "broker/one", 7, 100)
		first := p.attach(t, peer.WhyJoin, wire.Attach{})
		h.store.fail(errDown)
		p.moves(1, 5)
		until(t, "the room plays on", func() bool { return len(link.messages(7)) == 5 })
		for _, m := range link.list() {
			if m.kind == peer.KindAcks && m.ack.Durable > 0 {
				t.Errorf("ack %+v without a store", m.ack)
			}
		}
		h.store.fail(nil)
		p.waitAck(t, 5, 5)
		p.input(6, "move 6")
		p.waitAck(t, 6, 6)
		h.store.fail(errDown)
		h.stop()
		mem.endLease(snapshot.Holder("a#1/1"))

		b := start(t, mem, "b#1", brokerKind(rooms.Journal().Degrading()))
		activate(t, b.Host, "broker/one", wire.ModeJoin, first.at.Epoch)
		link = newPipe(b.Host)
		q := newPlayer(link, link.ear, "broker/one", 9, 100)
		at := first.at
		at.Seq = 6
		if again := q.attach(t, peer.WhyReattach, at); again.at.How != wire.HowResumed || again.at.Applied != 6 {
			t.Errorf("attach: %v %+v", again, again.at)
		}
	})
}

func TestBarrierRunsOnceDurable(t *testing.T) {
	for name, d := range map[string]rooms.Durability{
		"journal": rooms.Journal(), "checkpoint": rooms.Checkpoint(time.Hour), "none": rooms.None(),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := start(t, newMemStore(), "a#1", brokerKind(d))
				activate(t, h.Host, "broker/one", wire.ModeJoinOrCreate, 0)
				link := newPipe(h.Host)
				p := newPlayer(link, link.ear, "broker/one", 7, 100)
				p.attach(t, peer.WhyJoin, wire.Attach{})
				resume := func() {}
				if d.Interval() > 0 {
					resume = h.store.hang()
				}
				p.input(1, "trade")
				if d.Interval() > 0 {
					p.input(2, "move 2")
					until(t, "the room has both", func() bool {
						return d.Journaled() || len(link.messages(7)) == 2
					})
					if slices.Contains(link.messages(7), "safe") {
						t.Error("called safe while the store hangs")
					}
				}
				resume()
				until(t, "the trade is safe", func() bool { return slices.Contains(link.messages(7), "safe") })
				if got := link.messages(7); got[0] != "trade" {
					t.Errorf("messages: %q", got)
				}
			})
		})
	}
}

func TestAppendsAreBatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		h := start(t, mem, "a#1", brokerKind(rooms.Journal()))
		const n = 100
		link := newPipe(h.Host)
		players := make([]*player, n)
		for i := range players {
			room := wire.RoomID(fmt.Sprintf("broker/r%d", i))
			activate(t, h.Host, room, wire.ModeJoinOrCreate, 0)
			players[i] = newPlayer(link, link.ear, room, wire.Handle(i+1), wire.MemberID(i+1))
			players[i].attach(t, peer.WhyJoin, wire.Attach{})
		}
		resume := h.store.hang()
		for _, p := range players {
			p.input(1, "move 1")
		}
		until(t, "all wait", func() bool {
			for _, r := range h.table.all() {
				if r.save.Unacknowledged() == 0 {
					return false
				}
			}
			return true
		})
		resume()
		for _, p := range players {
			p.waitAck(t, 1, 1)
		}
		mem.mu.Lock()
		most := mem.appendMost
		mem.mu.Unlock()
		if most < n/2 {
			t.Errorf("at most %d rooms in a call, want most of %d", most, n)
		}
	})
}

func TestJournalThatLostItsTailIsMendedByACheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		h := start(t, mem, "a#1", brokerKind(rooms.Journal()))
		activate(t, h.Host, "broker/one", wire.ModeJoinOrCreate, 0)
		link := newPipe(h.Host)
		p := newPlayer(link, link.ear, "broker/one", 7, 100)
		p.attach(t, peer.WhyJoin, wire.Attach{})
		p.moves(1, 3)
		p.waitAck(t, 3, 3)
		mem.Edit("broker/one", func(r *memstore.Room) { r.Journal.Entries = r.Journal.Entries[:1] }) // a failover lost the rest
		p.moves(4, 6)
		p.waitAck(t, 6, 6)
		saved := len(mem.saved("broker/one").Data)
		if saved == 0 {
			t.Error("no checkpoint was saved")
		}
		if got := link.messages(7); !slices.Equal(got, numbered(1, 6)) {
			t.Errorf("messages: %q", got)
		}
	})
}

// What a function of Durable says is heard only once it is stored, also if a checkpoint takes the journal's place.
func TestWaitingFunctionsOutliveTheJournalsReplacement(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		input, says string
		times       int
	}{{"trade", "safe", 1}, {"chain", "link", 4}} {
		t.Run(tc.input, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				mem := newMemStore()
				a := start(t, mem, "a#1", brokerKind(rooms.Journal()))
				activate(t, a.Host, "broker/one", wire.ModeJoinOrCreate, 0)
				link := newPipe(a.Host)
				p := newPlayer(link, link.ear, "broker/one", 7, 100)
				first := p.attach(t, peer.WhyJoin, wire.Attach{})
				p.moves(1, 3)
				p.waitAck(t, 3, 3)
				mem.Edit("broker/one", func(r *memstore.Room) { r.Journal.Entries = r.Journal.Entries[:1] }) // a failover lost the rest
				p.input(4, tc.input)
				until(t, "the function's message is heard", func() bool {
					return count(link.messages(7), tc.says) >= tc.times
				})
				p.input(5, "move 5")
				p.waitAck(t, 5, 5)
				until(t, "the move is heard", func() bool { return slices.Contains(link.messages(7), "move 5") })
				a.store.fail(errDown)
				a.stop()
				mem.endLease(snapshot.Holder("a#1/1"))

				b := start(t, mem, "b#1", brokerKind(rooms.Journal()))
				activate(t, b.Host, "broker/one", wire.ModeJoin, first.at.Epoch)
				at := first.at
				at.Seq = wire.Seq(len(link.messages(7)))
				link = newPipe(b.Host)
				q := newPlayer(link, link.ear, "broker/one", 9, 100)
				again := q.attach(t, peer.WhyReattach, at)
				if again.at.How != wire.HowResumed || again.at.Applied != 5 {
					t.Fatalf("attach: %v %+v", again, again.at)
				}
				q.input(6, "move 6")
				q.waitAck(t, 6, 6)
				got := slices.DeleteFunc(link.messages(9), func(m string) bool { return m == "link" }) // stored, but not heard yet
				if !slices.Equal(got, []string{"move 6"}) {
					t.Errorf("messages after the crash: %q", got)
				}
			})
		})
	}
}

func count(all []string, one string) (n int) {
	for _, s := range all {
		if s == one {
			n++
		}
	}
	return n
}

func TestJournaledRoomThatTheStoreLostGoesOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		h := start(t, mem, "a#1", brokerKind(rooms.Journal()))
		loc := activate(t, h.Host, "broker/one", wire.ModeJoinOrCreate, 0)
		link := newPipe(h.Host)
		p := newPlayer(link, link.ear, "broker/one", 7, 100)
		first := p.attach(t, peer.WhyJoin, wire.Attach{})
		p.moves(1, 3)
		p.waitAck(t, 3, 3)
		mem.Flush()
		p.moves(4, 6) // finds out
		until(t, "the room goes on at a new epoch", func() bool {
			r := h.table.find("broker/one")
			return r != nil && !r.hasEnded() && r.claim.Epoch > loc.Epoch
		})
		at := first.at
		at.Seq = wire.Seq(len(link.messages(7)))
		again := p.attach(t, peer.WhyReattach, at)
		if again.at.How != wire.HowResumed || again.at.Epoch <= loc.Epoch || again.at.Incarnation != loc.Incarnation {
			t.Fatalf("attach: %v %+v", again, again.at)
		}
		for n := again.at.Applied + 1; n <= 7; n++ {
			p.input(n, fmt.Sprint("move ", n))
		}
		p.waitAck(t, 7, 7)
		if got := link.messages(7); !slices.Equal(got, numbered(1, 7)) {
			t.Errorf("messages: %q", got)
		}
	})
}

func TestPoisonedInputOfAJournaledRoomIsPassedOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := start(t, newMemStore(), "a#1", brokerKind(rooms.Journal()))
		loc := activate(t, h.Host, "broker/one", wire.ModeJoinOrCreate, 0)
		link := newPipe(h.Host)
		p := newPlayer(link, link.ear, "broker/one", 7, 100)
		first := p.attach(t, peer.WhyJoin, wire.Attach{})
		p.moves(1, 2)
		p.waitAck(t, 2, 2)
		p.input(3, "panic")
		link.wait(t, "the room is restarting", isGone(7, wire.CodeNone))
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if _, err := h.Activate(ctx, "broker/one", wire.ModeJoin, loc.Epoch); err != nil {
			t.Fatal(err)
		}
		at := first.at
		at.Seq = 2
		if again := p.attach(t, peer.WhyReattach, at); again.at.How != wire.HowResumed || again.at.Applied != 2 {
			t.Fatalf("attach: %v %+v", again, again.at)
		}
		p.input(3, "panic")
		p.input(4, "move 4")
		p.waitAck(t, 4, 4)
		if !slices.ContainsFunc(link.list(), isTold(wire.TypeFailed)) {
			t.Error("nobody was told that the input failed")
		}
	})
}

func TestNewerStateIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		newer := brokerKind(rooms.Checkpoint(100 * time.Millisecond))
		newer.StateVersion = 3
		a := start(t, mem, "a#1", newer)
		activate(t, a.Host, "broker/one", wire.ModeJoinOrCreate, 0)
		a.stop()
		older := newer
		older.StateVersion = 2
		b := start(t, mem, "b#1", older)
		wantCode(t, b.Host, "broker/one", wire.ModeJoin, wire.CodeRoomBroken)
	})
}

// lateSaver is a broker's room whose first checkpoint comes late in the kind's
// interval, so that a short test finds its whole journal.
func lateSaver(h *Host, kind rooms.Kind) wire.RoomID {
	interval := kind.Durability.Interval()
	for i := 0; ; i++ {
		if id := wire.RoomID(fmt.Sprintf("broker/%d", i)); h.saves.Spread(id, interval) > interval*9/10 {
			return id
		}
	}
}

// A checkpoint that an event makes urgent must wait for that event's function of Durable, or a replay could not run it.
func TestUrgentCheckpointWaitsForDurable(t *testing.T) {
	for _, input := range []string{"post", "alarm"} {
		synctest.Test(t, func(t *testing.T) {
			kind, mem := brokerKind(rooms.Journal()), newMemStore()
			kind.Tasks = map[string]rooms.TaskFunc{"post": func(context.Context, rooms.Task) ([]byte, error) { return nil, nil }}
			var at wire.Attach
			for i, node := range []directory.NodeID{"a#1", "b#1", "c#1"} {
				h := startLinked(t, mem, node, kind)
				activate(t, h.Host, "broker/one", wire.ModeJoinOrCreate, at.Epoch)
				g := dialGateway(t, "g"+string(node), string(node), h.addr)
				p, why := newPlayer(g, g.ear, "broker/one", 7, 100), peer.WhyReattach
				if i == 0 {
					why = peer.WhyJoin
				}
				if at = p.attach(t, why, at).at; i > 0 && at.How != wire.HowResumed {
					t.Fatalf("%s: after crash %d the player is attached as %+v", input, i, at)
				}
				if i == 1 {
					p.input(1, input)
					g.wait(t, "the function of Durable", func(heard) bool { return slices.Contains(g.messages(7), "safe") })
					at.Seq = wire.Seq(len(g.messages(7)))
				}
				synctest.Wait()
				h.crash()
				mem.endLease(snapshot.Holder(node + "/1"))
			}
		})
	}
}
