package actor

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/test/support/oldlead"
	"github.com/limpet-games/limpet/wire"
)

// openZone opens the room zone/NAME.
func openZone(t *testing.T, name string, change func(*rooms.Kind)) *stage {
	return open(t, &script{}, func(c *Config) {
		if c.Room = wire.Room("zone", name); change != nil {
			change(c.Kind)
		}
	})
}

// sendTo transfers a member to next with data. It returns the order, and the generation of the token.
func (st *stage) sendTo(next *stage, id wire.MemberID, data string) (transfer.SeatRequest, wire.Generation) {
	st.t.Helper()
	st.lead(rooms.To{Kind: next.API().Kind(), Name: next.API().Name(), Join: func(rooms.Member) any { return []byte(data) }}, id)
	st.saves()
	all := st.orders()
	o := all[len(all)-1]
	st.Finish(st.now, SeatResult{o, next.expects(o), nil})
	st.saves()
	st.a.took()
	return o, st.members.Transit.Out.Of(id).Member(id).Stay.FirstGeneration()
}

// arrives has a transferred member take its seat, and checks what Join gets.
func (st *stage) arrives(id wire.MemberID, gen wire.Generation, data string) {
	st.t.Helper()
	st.s.took()
	st.attach(st.a, id, gen, peer.WhyResume, wire.Position{})
	st.called(fmt.Sprintf("join:%d:%s sync:%d", id, data, id))
	st.a.took()
}

// polls has next answer the orders that are due next.
func (st *stage) polls(next *stage) {
	st.t.Helper()
	st.now = st.now.Add(transfer.MaxSeatPoll)
	for _, o := range st.orders() {
		st.Finish(st.now, SeatResult{o, next.expects(o), nil})
	}
	st.orders()
}

// turnsAway checks that a token admits nobody.
func (st *stage) turnsAway(id wire.MemberID, gen wire.Generation) {
	st.t.Helper()
	st.b.took()
	st.attach(st.b, id, gen, peer.WhyResume, wire.Position{})
	st.want(st.b, fmt.Sprintf("refused:%d.%d:grace_over:the membership has ended", id, gen))
}

// crowd has n other members pass through the room.
func (st *stage) crowd(n int) {
	st.t.Helper()
	for i := range wire.MemberID(n) {
		st.joins(st.a, 1000+i)
		st.lead(match, 1000+i)
		st.Saved(st.now, st.Encoder().Mark())
		st.now = st.now.Add(transfer.MaxSeatPoll)
		for _, o := range st.orders() {
			st.Finish(st.now, SeatResult{o, transfer.SeatResponse{Incarnation: 8}, nil})
			st.Saved(st.now, st.Encoder().Mark())
			st.Finish(st.now, SeatResult{o, transfer.SeatResponse{Incarnation: 8, Come: []wire.MemberID{1000 + i}}, nil})
		}
	}
	st.orders()
	st.a.took()
}

// ring takes member 1 from a through b to c, and returns a's order and the token for b.
func ring(t *testing.T) (a, b, c *stage, first transfer.SeatRequest, token wire.Generation) {
	a, b, c = openZone(t, "a", nil), openZone(t, "b", nil), openZone(t, "c", nil)
	a.joins(a.a, 1)
	first, token = a.sendTo(b, 1, "one")
	b.arrives(1, token, "one")
	_, gen := b.sendTo(c, 1, "two")
	c.arrives(1, gen, "two")
	b.polls(c)
	return a, b, c, first, token
}

func TestRepeatedOrderBringsNoOldData(t *testing.T) {
	for _, others := range []int{0, 3 * transfer.PastBlock} {
		for _, wait := range []time.Duration{0, time.Hour} { // the Grace ends in between, or not
			a, b, c, first, token := ring(t)
			b.crowd(others)
			if a.polls(b); a.Roster().HasRedirects() || b.awaitsMembers() {
				t.Errorf("after %d others, a poll has reserved a seat", others)
			}
			if b.expects(first); others == 0 && b.awaitsMembers() {
				t.Error("a repeated order has reserved a seat")
			}
			b = b.again(b.saves(), &script{}, nil)
			b.turnsAway(1, token)
			b.sleep(wait)
			_, gen := c.sendTo(b, 1, "three")
			b.expects(first)
			b.arrives(1, gen, "three")
		}
	}
}

func TestOldTokenAdmitsNobody(t *testing.T) {
	for _, others := range []int{0, 3 * transfer.PastBlock} {
		a, b, _, _, _ := ring(t)
		a.polls(b)
		a.crowd(others)
		a.turnsAway(1, 1)
		a = a.again(a.saves(), &script{}, nil)
		a.turnsAway(1, 1)
		a.turnsAway(1, 4) // of resumes that a restore had undone before the transfer
	}
}

// The floor of generations must not bar a join that a restore has undone.
func TestJoinIsRepeatedInARoomThatHasForgottenMembers(t *testing.T) {
	a := openZone(t, "a", nil)
	a.crowd(3 * transfer.PastBlock)
	body := a.saves()
	a.joins(a.a, 1)
	gen := a.members.Get(1).Gen
	a.attach(a.a, 1, 1, peer.WhyJoin, wire.Position{}) // the gateway has missed the answer
	if got := a.a.took(); gen == 1 || !strings.HasPrefix(got, fmt.Sprintf("joined:1.%d@", gen)) {
		t.Errorf("generation %d, and the retry gets %s", gen, got)
	}
	a = a.again(body, &script{}, nil)
	a.crowd(transfer.PastBlock)
	a.arrives(1, gen, "d")
}

func TestWayLastsAsLongAsTheSeat(t *testing.T) {
	for _, graces := range [][2]time.Duration{{3 * time.Second, time.Minute}, {time.Minute, 3 * time.Second}} {
		a := openZone(t, "a", func(k *rooms.Kind) { k.Grace = graces[0] })
		b := openZone(t, "b", func(k *rooms.Kind) { k.Grace = graces[1] })
		a.joins(a.a, 1)
		a.sendTo(b, 1, "")
		for b.awaitsMembers() {
			a.attach(a.b, 1, 1, peer.WhyResume, wire.Position{})
			a.want(a.b, "led:1.1:zone/b.2")
			b.sleep(transfer.MaxSeatPoll)
			a.polls(b)
		}
		if took := b.now.Sub(start); took != time.Minute || a.Roster().HasRedirects() {
			t.Errorf("the seat lasted for %s, and the way is left: %t", took, a.Roster().HasRedirects())
		}
	}
}

func TestDelayLosesNobody(t *testing.T) {
	t.Run("target unreachable", func(t *testing.T) {
		a, b := openZone(t, "a", nil), openZone(t, "b", nil)
		a.joins(a.a, 1)
		a.lead(rooms.To{Kind: "zone", Name: "b"}, 1)
		a.saves()
		for range 48 {
			a.Finish(a.now, SeatResult{a.orders()[0], transfer.SeatResponse{}, errors.New("no answer")})
			a.now = a.now.Add(time.Hour)
		}
		a.carryOut(b)
		a.want(a.a, "led:1.1:zone/b.2")
	})
	t.Run("store away after the answer", func(t *testing.T) {
		a, b := openZone(t, "a", nil), openZone(t, "b", nil)
		a.joins(a.a, 1)
		a.lead(rooms.To{Kind: "zone", Name: "b"}, 1)
		a.saves()
		o := a.orders()[0]
		a.Finish(a.now, SeatResult{o, b.expects(o), nil})
		a.now = a.now.Add(time.Hour)
		b.sleep(time.Hour)
		a.saves()
		a.want(a.a, "") // the seat has expired
		a.carryOut(b)
		a.want(a.a, "led:1.1:zone/b.2")
		b.arrives(1, 2, "")
	})
	t.Run("source down", func(t *testing.T) {
		a, b := openZone(t, "a", nil), openZone(t, "b", nil)
		a.joins(a.a, 1)
		_, gen := a.sendTo(b, 1, "one")
		b.sleep(time.Hour)
		b.crowd(3 * transfer.PastBlock)
		b.API().SetLocked(true)
		a = a.again(a.saves(), &script{}, nil)
		a.carryOut(b)
		b.arrives(1, gen, "one")
	})
}

// A copy whose host is cut off from the store runs on after another one has taken over.
func TestSupersededCopyDecidesNoTransfer(t *testing.T) {
	a, stale := openZone(t, "a", nil), openZone(t, "b", nil)
	stale.joins(stale.a, 1)
	b := stale.again(stale.saves(), &script{}, nil)
	_, gen := b.sendTo(a, 1, "one")
	a.arrives(1, gen, "one")
	first, _ := a.sendTo(b, 1, "two")
	if _, kept, err := stale.ReserveSeats(stale.now, "zone/a", first); err != nil || stale.Commit().Durable(kept) {
		t.Errorf("the stale copy, which still has the member, answers without the store: %v", err)
	}
	if a.polls(stale); !a.Roster().HasRedirects() {
		t.Error("its answer to a poll has ended the transfer")
	}
}

func TestClosedRoomDoesNotWaitForATargetThatHasEnded(t *testing.T) {
	for _, code := range []wire.Code{wire.CodeNoRoom, wire.CodeEnded, wire.CodeRoomClosed, wire.CodeStateLost} {
		a, b := openZone(t, "a", nil), openZone(t, "b", nil)
		a.joins(a.a, 1)
		a.sendTo(b, 1, "")
		a.API().Close("done")
		a.now = a.now.Add(transfer.MaxSeatPoll)
		a.Finish(a.now, SeatResult{a.orders()[0], transfer.SeatResponse{}, wire.Refuse(code, "")})
		if a.orders(); a.Roster().HasRedirects() {
			t.Errorf("it stays after %s", code)
		}
	}
}

func TestTargetThatEndsBeforeTheTransferOpensIsCreatedAgain(t *testing.T) {
	a := openZone(t, "a", nil)
	a.joins(a.a, 1)
	a.lead(rooms.To{Kind: "zone", Name: "b"}, 1)
	a.saves()
	a.Finish(a.now, SeatResult{a.orders()[0], transfer.SeatResponse{Incarnation: 1}, nil})
	a.now = a.now.Add(time.Hour) // without the store
	a.Finish(a.now, SeatResult{a.orders()[0], transfer.SeatResponse{}, wire.Refuse(wire.CodeNoRoom, "")})
	a.saves()
	a.want(a.a, "")
	a.now = a.now.Add(transfer.MaxSeatPoll)
	b := openZone(t, "b", nil)
	a.carryOut(b)
	a.want(a.a, "led:1.1:zone/b.2")
	b.arrives(1, 2, "")
}

func TestClosedRoomsDoNotWaitForEachOtherForever(t *testing.T) {
	a, b := openZone(t, "a", nil), openZone(t, "b", nil)
	for _, pair := range [][2]*stage{{a, b}, {b, a}} {
		pair[0].joins(pair[0].a, 1)
		pair[0].lead(rooms.To{Kind: "zone", Name: pair[1].API().Name()}, 1)
		pair[0].API().Close("done")
		pair[0].saves()
	}
	for ; a.Roster().HasRedirects(); a.now = a.now.Add(time.Second) {
		for _, o := range a.orders() {
			_, _, err := b.ReserveSeats(b.now, "zone/a", o)
			a.Finish(a.now, SeatResult{o, transfer.SeatResponse{}, err})
		}
		if a.now.Sub(start) > 2*transfer.RejectionTimeout {
			t.Fatal("they still wait")
		}
	}
}

func TestRoomThatLocksItselfAdmitsThoseItWasCreatedFor(t *testing.T) {
	lobby := open(t, &script{}, nil)
	lobby.joins(lobby.a, 1, 2, 3)
	lobby.lead(match, 1)
	lobby.lead(match, 2) // in the same event
	lobby.sleep(time.Second)
	lobby.Tick(lobby.now)
	lobby.lead(match, 3)
	lobby.saves()
	orders := lobby.orders()
	locks := &script{starts: func(r rooms.Room, _ rooms.Start) { r.SetLocked(true) }}
	next := open(t, locks, func(c *Config) { c.Room, c.Request = "match/x7", orders[0].ID })
	next = next.again(next.saves(), locks, func(c *Config) { c.Request = wire.Instance{} })
	for i, o := range orders {
		if a := next.expects(o); len(a.Refused) != i/2 {
			t.Errorf("order %d: refused %v", i, a.Refused)
		}
	}
}

// porter is a script whose requests lead on, close, or do both.
type porter struct{ *script }

func (porter) Request(r rooms.Room, m rooms.Member, data []byte) (answer []byte, err error) {
	if strings.Contains(string(data), "lead") {
		_, err = oldlead.Start(r, match, m)
	}
	if strings.Contains(string(data), "close") {
		r.Close("done")
	}
	return []byte("paid"), err
}

func openPorter(t *testing.T, d rooms.Durability) *stage {
	st := open(t, &script{}, func(c *Config) {
		c.Kind.Durability, c.Kind.New = d, func() rooms.Handler { return porter{&script{}} }
		c.Kind.Routes = playRoutesAnd(rooms.OnRequest(porter.Request))
	})
	st.joins(st.a, 1)
	return st
}

func TestRequestThatTransfersOrClosesIsAnswered(t *testing.T) {
	const answer, led = "tell:1.1=answer1:none:paid ", "tell:1.1=ack(1,1)#0 led:1.1:match/x7.2"
	for _, d := range []rooms.Durability{rooms.None(), rooms.Checkpoint(time.Second), rooms.Journal()} {
		for what, want := range map[string]string{"lead": led, "lead, close": led, "close": "gone:room_closed:done"} {
			st := openPorter(t, d)
			st.Request(st.now, st.a, peer.Who{Handle: 1, Member: 1, Generation: 1}, 1, 0, []byte(what))
			if st.saves(); st.Roster().HasRedirects() {
				st.carryOut(openMatch(t, &script{}, nil))
			}
			st.want(st.a, answer+want)
		}
	}
}

func TestAnswerOfARequestThatTransfersSurvivesACrash(t *testing.T) {
	st := openPorter(t, rooms.Checkpoint(time.Second))
	st.Request(st.now, st.a, peer.Who{Handle: 1, Member: 1, Generation: 1}, 1, 0, []byte("lead"))
	st = st.again(st.saves(), &script{}, nil)
	st.carryOut(openMatch(t, &script{}, nil))
	st.attach(st.b, 1, 1, peer.WhyResume, wire.Position{Epoch: 5})
	st.want(st.b, "rewound:1.2@0#0(1,1)[0..0] tell:1.2=answer1:none:paid led:1.2:match/x7.2")
}

// A gateway repeats a join whose answer it has missed.
func TestRepeatedJoinOfAMemberThatItTransferred(t *testing.T) {
	s := &script{join: func(r rooms.Room, m rooms.Member, _ []byte) error {
		_, err := oldlead.Start(r, match, m)
		return err
	}}
	lobby := open(t, s, nil)
	lobby.attach(lobby.a, 1, 1, peer.WhyJoin, wire.Position{})
	lobby = lobby.again(lobby.saves(), s, nil)
	lobby.attach(lobby.b, 1, 1, peer.WhyJoin, wire.Position{})
	lobby.called("")
	lobby.carryOut(openMatch(t, &script{}, nil))
	lobby.want(lobby.b, "joined:1.1@0#0(0,0)[0..0] led:1.1:match/x7.2")
}

// A member that waits for its transfer or kick misses changes, so it must miss the one that goes ahead of the news, too.
func TestPartingMemberGetsNoChangeAfterMissedOnes(t *testing.T) {
	for _, how := range []string{"led:1.1:match/x7.2", "left:1.1:kicked:out"} {
		st, s := openInn(t, nil)
		change := func() {
			s.table.Round++
			st.API().All().Ephemeral(nil)
			st.Share(st.now)
			st.a.got = slices.DeleteFunc(st.a.got, func(f string) bool { return strings.HasSuffix(f, "~") })
		}
		if strings.HasPrefix(how, "led") {
			st.lead(match, 1)
		} else {
			st.API().Kick(st.members.Get(1), "out")
		}
		change()
		st.got(st.a, "all=state")
		change()
		st.got(st.a, "but+1=state")
		if st.saves(); st.Roster().HasRedirects() {
			st.carryOut(openMatch(t, &script{}, nil))
		}
		change()
		st.got(st.a, "but+1=state "+how)
		change()
		st.got(st.a, "all=state")
	}
}

// Whether Lead is within its bounds depends on who has arrived meanwhile.
func TestReplayedLeadMeetsTheSameBounds(t *testing.T) {
	bag := rooms.To{Kind: "match", Name: "x7", Join: func(rooms.Member) any { return make([]byte, wire.MaxJoinData) }}
	s := &script{input: func(r rooms.Room, _ rooms.Member, _ []byte) {
		if _, err := oldlead.Start(r, bag, slices.Collect(r.Members)...); err != nil {
			r.All().Send([]byte(err.Error()))
		}
	}}
	lobby := open(t, s, func(c *Config) { c.Kind.Durability = rooms.Journal() })
	var first []wire.MemberID
	for id := range wire.MemberID(transfer.MaxData / wire.MaxJoinData) {
		first = append(first, id+1)
	}
	lobby.joins(lobby.a, first...)
	lobby.input(lobby.a, 1, 1, 1, "")
	lobby.saves()
	o := lobby.carryOut(openMatch(t, &script{}, nil))
	body, base := lobby.saves(), lobby.Commit().LastEntry()
	lobby.Entries()
	lobby.Finish(lobby.now, SeatResult{o, transfer.SeatResponse{Epoch: 8, Come: first}, nil})
	lobby.joins(lobby.a, 99)
	lobby.input(lobby.a, 99, 1, 1, "")
	_, entries := lobby.Entries()
	again := lobby.again(body, s, func(c *Config) { c.Journal, c.JournalBase = entries, base })
	if lobby.Roster().Len() != 0 || again.Roster().Len() != 0 {
		t.Errorf("%d members are left, and %d after a replay", lobby.Roster().Len(), again.Roster().Len())
	}
}

// An older host gives its client the generation that it has ordered, whatever the answer says.
func TestGuestOfAnOlderHost(t *testing.T) {
	a, b := openZone(t, "a", nil), openZone(t, "b", nil)
	b.crowd(3 * transfer.PastBlock)
	a.joins(a.a, 1)
	o, _ := a.sendTo(b, 1, "one")
	b.expects(transfer.SeatRequest{Hold: o.Hold, Members: o.Members}) // a was restored on one, from before the answer
	b.arrives(1, o.Members[0].Stay.FirstGeneration(), "one")
}

// A room that reserves no seat has taken part in no transfer, and does not start to remember its past members.
func TestRejectedSeatRequestLeavesNoTransferState(t *testing.T) {
	st := openZone(t, "b", nil)
	o := transfer.SeatRequest{Members: []transfer.Member{{ID: 7, Stay: 2}}}
	st.API().SetLocked(true)
	if a := st.expects(o); len(a.Refused) != 1 {
		t.Fatalf("a locked room responded with %+v", a)
	}
	if s := st.contents().Incoming; s != nil {
		t.Errorf("after a rejection, the checkpoint has %+v", s)
	}
	st.API().SetLocked(false)
	if st.expects(o); st.contents().Incoming == nil {
		t.Error("after a reservation, the checkpoint has no transfer state")
	}
}
