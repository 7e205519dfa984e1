package client

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// table is what a card room shares.
type table struct {
	Turn  int
	Pile  []string
	Seats map[rooms.MemberID]*seat
	Hand  rooms.Own[[]string]
}

type seat struct {
	Name  string
	Cards int
}

// dealer is a room's host that shows member 42 its table.
type dealer struct {
	*testing.T
	table   table
	shadow  *statesync.Shadow
	member  statesync.Member
	version wire.Version
}

func newDealer(t *testing.T) *dealer {
	t.Helper()
	plan, err := statesync.NewPlan(reflect.TypeFor[*table](), false)
	if err != nil {
		t.Fatal(err)
	}
	return &dealer{
		T: t, shadow: statesync.NewShadow(plan, nil), member: statesync.Member{ID: 42}, version: 50,
		table: table{
			Turn: 1, Pile: []string{"7h"}, Seats: map[rooms.MemberID]*seat{42: {"ann", 2}, 43: {"bob", 1}},
			Hand: rooms.Own[[]string]{42: {"2s", "3d"}, 43: {"Qc"}},
		},
	}
}

// show returns what changed since the last state, in two pieces; all with StateWhole.
func (d *dealer) show(h wire.Handle, flags wire.StateFlags) []appender {
	d.Helper()
	if err := d.shadow.Compare(&d.table); err != nil {
		d.Fatal(err)
	}
	d.version += 50
	all := d.shadow.Changes()
	if flags&wire.StateWhole != 0 {
		d.member.Forget()
		all = d.shadow.Whole()
	}
	return []appender{
		wire.State{Handle: h, Flags: flags | wire.StateMore, Body: d.shadow.AppendAlone(nil, &d.member, statesync.Eye{})},
		wire.State{Handle: h, Flags: flags, Version: d.version, Body: append([]byte(nil), all...)},
	}
}

const anew = wire.StateWhole | wire.StateCatchesUp

// shares is an attach that says that the room shares.
func shares(a wire.Attach) wire.Attach {
	a.Shares = true
	return a
}

// joinDealer is a member that has joined a dealer's room.
func joinDealer(t *testing.T) (*member, *dealer) {
	t.Helper()
	d := newDealer(t)
	return joinShowing(t, nil, shares(atStart), d.show(7, anew)...), d
}

// joinShowing joins a room that says these frames right behind the joined.
func joinShowing(t *testing.T, change func(*fake), a wire.Attach, frames ...appender) *member {
	t.Helper()
	m := &member{T: t, f: newFake(t), log: newLog()}
	if change != nil {
		change(m.f)
	}
	m.c = dial(t, Config{URLs: []string{m.f.url}, NetDial: m.f.dial, OnEvent: m.log.add})
	m.conn = m.f.accept()
	joined := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), within)
		defer cancel()
		var err error
		m.r, err = m.c.Join(ctx, wire.ModeJoinOrCreate, "arena", "lobby", nil)
		joined <- err
	}()
	m.conn.admit(a)
	m.conn.send(frames...)
	if err := <-joined; err != nil {
		t.Fatal(err)
	}
	next[*Joined](t, m.log)
	return m
}

func (m *member) wantTable(want table) {
	m.Helper()
	var got table
	if err := m.r.Sees(&got); err != nil {
		m.Fatal(err)
	}
	if !reflect.DeepEqual(got, want) {
		m.Fatalf("the member sees %+v, want %+v", got, want)
	}
}

func writeFrame(h wire.Handle, seq wire.Seq, text string) wire.Message {
	return wire.Message{Type: wire.TypeMessage, Handle: h, Seq: seq, Payload: []byte(text)}
}

func TestMemberSeesItsPartOfTheState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, d := joinDealer(t)
		if e := next[*Shared](t, m.log); e.Epoch != 1000 || e.Version != 100 {
			t.Errorf("shared %+v", e)
		}
		hers := d.table
		hers.Hand = rooms.Own[[]string]{42: {"2s", "3d"}}
		m.wantTable(hers)

		var some struct{ Pile []string } // as a tool would have it
		if err := m.r.Sees(&some); err != nil || fmt.Sprint(some.Pile) != "[7h]" {
			t.Errorf("a struct of one field has %v, %v", some.Pile, err)
		}
		var tree map[string]any
		if err := m.r.Sees(&tree); err != nil || fmt.Sprint(tree["hand"], tree["seats"]) != "[2s 3d] map[42:map[cards:2 name:ann] 43:map[cards:1 name:bob]]" {
			t.Errorf("tree %v, %v", tree, err)
		}

		d.table.Pile, d.table.Hand[42], d.table.Turn = append(d.table.Pile, "2s"), []string{"3d"}, 43
		m.conn.send(d.show(7, 0)...)
		var now table
		ctx, cancel := context.WithTimeout(t.Context(), within)
		defer cancel()
		if err := m.r.Await(ctx, &now, func() bool { return now.Turn == 43 }); err != nil {
			t.Fatal(err)
		}
		if fmt.Sprint(now.Pile, now.Hand) != "[7h 2s] map[42:[3d]]" {
			t.Errorf("after the move: %+v", now)
		}
	})
}

func TestSeesSaysWhatIsWrong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		plain := joined(t, nil)
		m, _ := joinDealer(t)
		for _, c := range []struct {
			r    *Room
			to   any
			says string
		}{
			{plain.r, &table{}, "arena/lobby has no shared state"},
			{m.r, table{}, "cannot decode state into client.table: want a pointer to a struct"},
			{m.r, nil, "want a pointer to a struct"},
			{m.r, (*table)(nil), "want a pointer to a struct"},
			{m.r, new(int), "want a pointer to a struct"},
			{m.r, &struct{ Turn []string }{}, "Turn has type []string, which does not match the room's state"},
			{m.r, &struct{ Turn any }{}, "Turn is an interface"},
		} {
			if err := c.r.Sees(c.to); err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%T: error %v, want %q", c.to, err, c.says)
			}
		}
		if err := plain.r.Await(t.Context(), &table{}, func() bool { return true }); err == nil {
			t.Error("waits for state where none is shared")
		}
	})
}

// What a room says is delivered once the state that it spoke of is there.
func TestMessagesWaitForTheirState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, d := joinDealer(t)
		next[*Shared](t, m.log)
		d.table.Turn = 2
		ignored := d.show(7, 0)
		d.table.Turn = 3
		latest := func(key uint32, text string) appender {
			return wire.Message{Type: wire.TypeLatest, Handle: 7, Key: key, Payload: []byte(text)}
		}
		m.conn.send(writeFrame(7, 1, "before"), ignored[0], wire.Owed{Handle: 7}, ignored[1], writeFrame(7, 2, "a"), latest(1, "old"), latest(2, "x"),
			wire.Message{Type: wire.TypeEphemeral, Handle: 7}, writeFrame(7, 5, "b"), latest(1, "new"), wire.Ack{Handle: 7, Count: 3}, wire.Store{Handle: 7})
		if e := next[*Message](t, m.log); string(e.Payload) != "before" {
			t.Errorf("message %+v", e)
		}
		next[*Store](t, m.log) // that and nothing else
		if s := m.r.Status(); s.Seq != 1 || s.Count != 1 {
			t.Errorf("stands at %d with %d messages, want 1 with 1", s.Seq, s.Count)
		}
		if m.log.none(t); !t.Failed() {
			m.conn.send(d.show(7, anew)...)
		}
		next[*Shared](t, m.log)
		for _, want := range []string{"a", "x", "b", "new"} {
			if e := next[*Message](t, m.log); string(e.Payload) != want {
				t.Errorf("message %q, want %q", e.Payload, want)
			}
		}
		next[*Ack](t, m.log) // who hears that its input is applied sees what came of it
		var got table
		if m.r.Sees(&got); got.Turn != 3 {
			t.Errorf("turn %d, want 3", got.Turn)
		}
		if s := m.r.Status(); s.Seq != 5 || s.Count != 3 {
			t.Errorf("stands at %d with %d messages, want 5 with 3", s.Seq, s.Count)
		}
		m.log.none(t)
	})
}

// What is kept back when the connection breaks comes again with the resume, which also says which state the client has.
func TestResumeBringsAgainWhatWasKeptBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, d := joinDealer(t)
		next[*Shared](t, m.log)
		m.conn.send(writeFrame(7, 1, "a"), wire.Owed{Handle: 7}, writeFrame(7, 2, "b"), writeFrame(7, 3, "c"), wire.Ack{Handle: 7, Count: 3}, wire.Store{Handle: 7})
		next[*Message](t, m.log)
		next[*Store](t, m.log)
		m.conn.ws.Close()
		next[*Dropped](t, m.log)
		m.wantTable(table{Turn: 1, Pile: d.table.Pile, Seats: d.table.Seats, Hand: rooms.Own[[]string]{42: {"2s", "3d"}}}) // it stays
		conn := m.f.accept()
		f := conn.resume(shares(wire.Attach{How: wire.HowResumed, Host: "host-1", Epoch: 1000, Incarnation: 1000, Seq: 1, Count: 1}))
		if f.At != (wire.Position{Epoch: 1000, Seq: 1}) || f.State != (wire.StatePosition{StateEpoch: 1000, Version: 100}) {
			t.Errorf("resume %+v", f)
		}
		conn.send(writeFrame(8, 2, "b"), writeFrame(8, 3, "c"))
		d.table.Turn = 4
		conn.send(d.show(8, wire.StateCatchesUp)...) // nothing but this has changed since
		next[*Resumed](t, m.log)
		next[*Shared](t, m.log)
		next[*Message](t, m.log)
		if e := next[*Message](t, m.log); string(e.Payload) != "c" {
			t.Errorf("message %+v", e)
		}
		var got table
		if m.r.Sees(&got); got.Turn != 4 || len(got.Pile) != 1 {
			t.Errorf("sees %+v", got)
		}
		m.log.none(t)
	})
}

func TestAckThatWasKeptBackDoesNotFollowNewerFacts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, d := joinDealer(t)
		next[*Shared](t, m.log)
		m.send("1", "2")
		m.conn.wantInput(1, "1")
		m.conn.wantInput(2, "2")
		again := shares(wire.Attach{How: wire.HowResumed, Host: "host-1", Epoch: 1000, Incarnation: 1000, Applied: 2})
		m.conn.send(wire.Owed{Handle: 7}, wire.Ack{Handle: 7, Applied: 1}, wire.Attached{Handle: 7, Attach: again})
		d.table.Turn = 4
		m.conn.send(d.show(7, wire.StateCatchesUp)...)
		next[*Attached](t, m.log)
		next[*Shared](t, m.log)
		m.log.none(t)
	})
}

// Messages that are missing don't take along those that wait for their state.
func TestMissingMessagesKeepOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, d := joinDealer(t)
		next[*Shared](t, m.log)
		m.conn.send(wire.Ack{Handle: 7, Count: 1})
		next[*Ack](t, m.log)
		next[*Violation](t, m.log)
		next[*Dropped](t, m.log)
		conn := m.f.accept()
		conn.resume(shares(wire.Attach{How: wire.HowGap, Host: "host-1", Epoch: 1000, Incarnation: 1000, Seq: 1, Count: 1}))
		conn.send(d.show(8, anew)...)
		next[*Resumed](t, m.log)
		next[*Gap](t, m.log)
		next[*Shared](t, m.log)
		conn.send(wire.Owed{Handle: 8}, writeFrame(8, 2, "a"), wire.Ack{Handle: 8, Count: 9}) // too soon to ask for full state again
		conn.send(d.show(8, anew)...)
		next[*Violation](t, m.log)
		next[*Shared](t, m.log)
		if e := next[*Message](t, m.log); string(e.Payload) != "a" {
			t.Errorf("message %+v", e)
		}
	})
}

func TestNewOwnerShowsItsState(t *testing.T) {
	attached := func(how wire.How, epoch wire.Epoch) wire.Attached {
		return wire.Attached{Handle: 7, Attach: shares(wire.Attach{How: how, Host: "host-2", Epoch: epoch, Incarnation: 1000, Seq: 2, Count: 2})}
	}
	t.Run("resumed", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			m, d := joinDealer(t)
			next[*Shared](t, m.log)
			m.conn.send(wire.Owed{Handle: 7}, writeFrame(7, 1, "a"), writeFrame(7, 2, "b"), attached(wire.HowResumed, 2000))
			if e := next[*Attached](t, m.log); e.Seq != 0 || e.Count != 0 {
				t.Errorf("goes on behind message %d with %d, want the start: nothing was delivered", e.Seq, e.Count)
			}
			m.conn.send(writeFrame(7, 3, "c"))
			m.conn.send(d.show(7, anew)...)
			next[*Shared](t, m.log)
			for n := range 3 {
				if e := next[*Message](t, m.log); e.Seq != wire.Seq(n+1) || e.Epoch != 2000 {
					t.Errorf("message %+v, want number %d", e, n+1)
				}
			}
			m.log.none(t)
		})
	})
	t.Run("rewound", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			m, d := joinDealer(t)
			next[*Shared](t, m.log)
			m.conn.send(wire.Owed{Handle: 7}, writeFrame(7, 1, "a"), attached(wire.HowRewound, 2000), writeFrame(7, 3, "c"))
			next[*Attached](t, m.log)
			next[*Rewound](t, m.log)
			m.conn.send(d.show(7, anew)...)
			next[*Shared](t, m.log)
			if e := next[*Message](t, m.log); e.Seq != 3 {
				t.Errorf("message %d is undone", e.Seq)
			}
			m.log.none(t)
		})
	})
	t.Run("no longer sharing", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			m, _ := joinDealer(t)
			next[*Shared](t, m.log)
			a := attached(wire.HowResumed, 2000)
			a.Shares = false
			m.conn.send(wire.Owed{Handle: 7}, writeFrame(7, 1, "a"), writeFrame(7, 2, "b"), a, writeFrame(7, 3, "c"))
			next[*Attached](t, m.log)
			if e := next[*Shared](t, m.log); e.Version != 0 {
				t.Errorf("shared %+v, want the end of it", e)
			}
			for range 3 {
				next[*Message](t, m.log)
			}
			if err := m.r.Sees(&table{}); err == nil {
				t.Error("the room still shows something")
			}
		})
	})
}

func TestLeftDeliversWhatWasKeptBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, d := joinDealer(t)
		next[*Shared](t, m.log)
		m.conn.send(wire.Owed{Handle: 7}, writeFrame(7, 1, "the end"), wire.Left{Handle: 7, Code: wire.CodeRoomClosed})
		next[*Message](t, m.log)
		next[*Left](t, m.log)
		m.wantTable(table{Turn: 1, Pile: d.table.Pile, Seats: d.table.Seats, Hand: rooms.Own[[]string]{42: {"2s", "3d"}}}) // how it ended
	})
}

func TestUnreadableStateIsAskedForAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, d := joinDealer(t)
		next[*Shared](t, m.log)
		m.conn.send(wire.State{Handle: 7, Version: 200, Body: []byte{9}})
		if e := next[*Violation](t, m.log); !strings.Contains(e.Text, "shared state") {
			t.Errorf("violation %q", e.Text)
		}
		next[*Dropped](t, m.log)
		conn := m.f.accept()
		if f := conn.resume(shares(wire.Attach{How: wire.HowResumed, Epoch: 1000, Incarnation: 1000})); f.State != (wire.StatePosition{}) {
			t.Errorf("resume from %+v, want from no state", f.State)
		}
		conn.send(d.show(8, anew)...)
		next[*Resumed](t, m.log)
		next[*Shared](t, m.log)
	})
}

func TestWaitingMessagesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _ := joinDealer(t)
		next[*Shared](t, m.log)
		m.conn.send(wire.Owed{Handle: 7})
		text := strings.Repeat("x", wire.MaxPayload/2)
		n := maxKept/len(text) + 1
		for i := range n {
			m.conn.send(writeFrame(7, wire.Seq(i+1), text))
		}
		next[*Violation](t, m.log)
		for range n {
			next[*Message](t, m.log)
		}
		m.log.none(t)
	})
}

// Who gives up waiting for the first state is no member that nobody knows of.
func TestJoinWithoutItsStateIsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, l := newFake(t), newLog()
		c := dial(t, Config{URLs: []string{f.url}, NetDial: f.dial, OnEvent: l.add})
		conn := f.accept()
		ctx, cancel := context.WithCancel(t.Context())
		joined := make(chan error, 1)
		go func() {
			_, err := c.Join(ctx, wire.ModeJoin, "arena", "lobby", nil)
			joined <- err
		}()
		conn.admit(shares(atStart))
		next[*Joined](t, l)
		cancel()
		if err := <-joined; err == nil {
			t.Error("joined without having seen anything")
		}
		want(conn, wire.TypeLeave, wire.DecodeLeave)
	})
}
