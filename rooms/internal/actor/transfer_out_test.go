package actor

import (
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

// match is where the tests' lobby leads its members, with the member's id as the data.
var match = rooms.To{Kind: "match", Name: "x7", Join: func(m rooms.Member) any { return fmt.Append(nil, "team ", m.ID()) }}

// lead has the room lead members on.
func (st *stage) lead(to rooms.To, ids ...wire.MemberID) {
	st.t.Helper()
	var who []rooms.Member
	for _, id := range ids {
		who = append(who, st.members.Get(id))
	}
	if name, err := st.api.StartLead(to, who); err != nil || name == "" {
		st.t.Fatal(name, err)
	}
}

func (r *Room) awaitsMembers() bool { return r.members.Transit.In.Seats() > 0 }

// orders returns the orders that are due.
func (st *stage) orders() (all []transfer.SeatRequest) {
	return st.requests(st.now).seats
}

// expects has the next room take an order, and returns its answer once that is durable.
func (st *stage) expects(o transfer.SeatRequest) transfer.SeatResponse {
	st.t.Helper()
	a, kept, err := st.ReserveSeats(st.now, "k/x", o)
	if err != nil {
		st.t.Fatal(err)
	}
	if !st.Commit().Durable(kept) {
		st.saves()
	}
	if !st.Commit().Durable(kept) {
		st.t.Fatal("places are not durable after a checkpoint")
	}
	return a
}

// carryOut has next take the order that is due, and saves its answer.
func (st *stage) carryOut(next *stage) transfer.SeatRequest {
	st.t.Helper()
	o := st.orders()[0]
	st.Finish(st.now, SeatResult{o, next.expects(o), nil})
	st.saves()
	return o
}

// openMatch opens the room to which members are led.
func openMatch(t *testing.T, s *script, change func(*rooms.Kind)) *stage {
	return open(t, s, func(c *Config) {
		c.Room, c.Incarnation, c.Epoch = "match/x7", 8, 8
		if change != nil {
			change(c.Kind)
		}
	})
}

func TestMembersAreLedOn(t *testing.T) {
	from := ""
	arrives := &script{join: func(_ rooms.Room, m rooms.Member, _ []byte) error { from = rooms.LedFrom(m); return nil }}
	lobby, next := open(t, &script{}, nil), openMatch(t, arrives, nil)
	lobby.joins(lobby.a, 1, 2)
	lobby.joins(lobby.b, 3)
	lobby.Detach(lobby.now, lobby.b, peer.Who{Handle: 2, Member: 3, Generation: 1})
	lobby.s.took()

	lobby.lead(match, 1, 3, 1)
	lobby.called(fmt.Sprintf("leave:1:%d leave:3:%d", rooms.Led, rooms.Led))
	lobby.API().All().Send([]byte("for 2"))
	lobby.want(lobby.a, "but+1=1:for 2")
	if n := len(lobby.orders()); n != 0 {
		t.Fatalf("%d orders before they are durable", n)
	}
	lobby.saves()
	lobby.attach(lobby.b, 3, 1, peer.WhyResume, wire.Position{})
	lobby.want(lobby.b, "refused:3.1:busy:the next room is being prepared")

	o := lobby.orders()[0]
	a := next.expects(o)
	if l := next.Listing(); l.Members != 0 || l.Expected != 2 {
		t.Errorf("the next room lists %+v", l)
	}
	lobby.Finish(lobby.now, SeatResult{o, a, nil})
	lobby.want(lobby.a, "") // a restore would order the seats again
	lobby.saves()
	lobby.want(lobby.a, "led:1.1:match/x7.2")
	lobby.attach(lobby.b, 3, 1, peer.WhyResume, wire.Position{})
	lobby.want(lobby.b, "led:3.1:match/x7.2")

	for _, id := range []wire.MemberID{1, 3} {
		if !lobby.Roster().HasRedirects() {
			t.Error("the room forgets members that have not come")
		}
		next.attach(next.a, id, 2, peer.WhyResume, wire.Position{})
		next.want(next.a, fmt.Sprintf("joined:%d.3@0#0(0,0)[0..0]", id))
		next.called(fmt.Sprintf("join:%d:team %d sync:%d", id, id, id))
		if from != "k/x" {
			t.Errorf("member %d came from %q", id, from)
		}
		lobby.now = lobby.now.Add(transfer.MaxSeatPoll)
		o = lobby.orders()[0]
		lobby.Finish(lobby.now, SeatResult{o, next.expects(o), nil})
	}
	if lobby.orders(); lobby.Roster().HasRedirects() || next.awaitsMembers() {
		t.Error("somebody is still awaited")
	}
}

// Neither room's crash takes a member to both rooms, or to none.
func TestCrashesWhileMembersAreLedOn(t *testing.T) {
	for _, kind := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		s := &script{}
		lobby := open(t, s, func(c *Config) { c.Kind.Durability = kind })
		next := openMatch(t, &script{}, func(k *rooms.Kind) { k.Durability = kind })
		lobby.joins(lobby.a, 1)
		lobby.lead(match, 1)
		lobby = lobby.again(lobby.saves(), s, nil) // before the order went out
		o := lobby.orders()[0]
		a := next.expects(o)
		lobby = lobby.again(lobby.saves(), s, nil) // before the answer came
		lobby.attach(lobby.a, 1, 1, peer.WhyReattach, wire.Position{Epoch: 5})
		lobby.want(lobby.a, "refused:1.1:busy:the next room is being prepared")
		again := lobby.orders()[0]
		if b := next.expects(again); !slices.Equal(b.Come, a.Come) || next.Listing().Expected != 1 {
			t.Errorf("asked again, the next room answers %+v", b)
		}
		lobby.Finish(lobby.now, SeatResult{again, a, nil})
		lobby = lobby.again(lobby.saves(), s, nil) // before the client heard
		lobby.attach(lobby.a, 1, 1, peer.WhyReattach, wire.Position{Epoch: 5})
		lobby.want(lobby.a, "refused:1.1:busy:the next room is being prepared") // the seat may have expired
		lobby.carryOut(next)
		lobby.attach(lobby.a, 1, 1, peer.WhyReattach, wire.Position{Epoch: 5})
		lobby.want(lobby.a, "led:1.1:match/x7.2")
		next = next.again(next.saves(), &script{}, nil) // before the client came
		next.attach(next.a, 1, 2, peer.WhyResume, wire.Position{})
		next.called("join:1:team 1 sync:1")
	}
}

func TestMemberThatTheNextRoomDoesNotTake(t *testing.T) {
	lobby := open(t, &script{}, nil)
	next := openMatch(t, &script{}, func(k *rooms.Kind) { k.MaxMembers = 1 })
	lobby.joins(lobby.a, 1, 2)
	lobby.joins(lobby.b, 3)
	lobby.Detach(lobby.now, lobby.b, peer.Who{Handle: 2, Member: 3, Generation: 1})
	lobby.lead(match, 1, 2, 3)
	lobby.saves()
	lobby.carryOut(next)
	lobby.want(lobby.a, "led:1.1:match/x7.2 left:2.1:kicked:no open seat")
	lobby.attach(lobby.b, 3, 1, peer.WhyResume, wire.Position{})
	lobby.want(lobby.b, "refused:3.1:kicked:no open seat")
	next.attach(next.b, 4, 1, peer.WhyJoin, wire.Position{})
	next.want(next.b, "refused:4.1:room_full:no open seat")
	next.sleep(rooms.Kind{}.Grace + time.Minute)
	next.attach(next.a, 1, 2, peer.WhyResume, wire.Position{})
	next.want(next.a, "refused:1.2:grace_over:the membership has ended")
}

func TestNextRoomThatCannotBeMade(t *testing.T) {
	lobby := open(t, &script{}, nil)
	lobby.joins(lobby.a, 1)
	lobby.lead(match, 1)
	lobby.saves()
	lobby.Finish(lobby.now, SeatResult{lobby.orders()[0], transfer.SeatResponse{}, wire.Refuse(wire.CodeUnknownKind, "no host serves it")})
	lobby.want(lobby.a, "") // as a kick, not before it is durable
	lobby.saves()
	lobby.want(lobby.a, "left:1.1:kicked:no host serves it")
}

// The member that makes a group complete is led on by its own join.
func TestLedOnByOnesOwnJoin(t *testing.T) {
	s := &script{join: func(r rooms.Room, m rooms.Member, _ []byte) error {
		if r.Len() == 2 {
			_, err := oldlead.Start(r, match, slices.Collect(r.Members)...)
			return err
		}
		return nil
	}}
	lobby := open(t, s, nil)
	lobby.attach(lobby.a, 1, 1, peer.WhyJoin, wire.Position{})
	lobby.attach(lobby.b, 2, 1, peer.WhyJoin, wire.Position{})
	lobby.called(fmt.Sprintf("join:1:d sync:1 join:2:d leave:1:%d leave:2:%d", rooms.Led, rooms.Led))
	lobby.want(lobby.b, "joined:2.1@0#0(0,0)[0..0]")
	lobby.saves()
	lobby.a.took()
	lobby.Finish(lobby.now, SeatResult{lobby.orders()[0], transfer.SeatResponse{Incarnation: 8, Epoch: 8}, nil})
	lobby.saves()
	lobby.want(lobby.a, "led:1.1:match/x7.2")
	lobby.want(lobby.b, "led:2.1:match/x7.2")
	if lobby.Roster().Len() != 0 {
		t.Errorf("%d members", lobby.Roster().Len())
	}
}

func TestMemberIsLedBack(t *testing.T) {
	lobby, next := open(t, &script{}, nil), openMatch(t, &script{}, nil)
	lobby.joins(lobby.a, 1)
	lobby.lead(match, 1)
	lobby.saves()
	lobby.carryOut(next)
	next.attach(next.a, 1, 2, peer.WhyResume, wire.Position{})
	next.lead(rooms.To{Kind: "k", Name: "x"}, 1)
	next.saves()
	back := next.carryOut(lobby)
	lobby.attach(lobby.a, 1, 4, peer.WhyResume, wire.Position{})
	if lobby.Roster().Len() != 1 || next.Roster().Len() != 0 || lobby.Roster().HasRedirects() && lobby.members.Transit.Out.Has(1) {
		t.Errorf("%d members are back, %d are not", lobby.Roster().Len(), next.Roster().Len())
	}
	lobby.a.took()
	lobby.attach(lobby.b, 1, 1, peer.WhyResume, wire.Position{}) // with the first token
	lobby.want(lobby.b, "refused:1.1:replaced:a newer connection holds the membership")
	if a := lobby.expects(back); !slices.Equal(a.Come, []wire.MemberID{1}) {
		t.Errorf("asked again, the first room answers %+v", a)
	}
}

// Who is led on hears of that, and not that the room has closed meanwhile.
func TestRoomClosesBehindThem(t *testing.T) {
	for _, kind := range []rooms.Durability{rooms.None(), rooms.Checkpoint(time.Second)} {
		lobby := open(t, &script{}, func(c *Config) { c.Kind.Durability = kind })
		lobby.joins(lobby.a, 1, 2)
		lobby.lead(match, 1)
		lobby.API().Close("done")
		if kind != rooms.None() {
			lobby.saves()
		}
		lobby.want(lobby.a, "left:2.1:room_closed:done")
		lobby.carryOut(openMatch(t, &script{}, nil))
		lobby.want(lobby.a, "led:1.1:match/x7.2") // no gone: it would end a session that is just being attached again
	}
}

func TestLeadsThatAreRefused(t *testing.T) {
	lobby := open(t, &script{}, nil)
	lobby.joins(lobby.a, 1)
	one := []rooms.Member{lobby.members.Get(1)}
	long := func(rooms.Member) any { return make([]byte, wire.MaxJoinData+1) }
	for name, try := range map[string]struct {
		to  rooms.To
		who []rooms.Member
	}{
		"nobody":     {match, nil},
		"here":       {rooms.To{Kind: "k", Name: "x"}, one},
		"bad kind":   {rooms.To{Kind: "A match"}, one},
		"bad name":   {rooms.To{Kind: "match", Name: "a/b"}, one},
		"bad labels": {rooms.To{Kind: "match", Labels: map[string]string{"map": strings.Repeat("x", 65)}}, one},
		"long data":  {rooms.To{Kind: "match", Join: long}, one},
		"settings":   {rooms.To{Kind: "match", Configure: make([]byte, transfer.MaxSettings+1)}, one},
	} {
		if got, err := lobby.api.StartLead(try.to, try.who); err == nil || lobby.Roster().Len() != 1 {
			t.Errorf("%s: led to %q, %d members left", name, got, lobby.Roster().Len())
		}
	}
	if rooms.Transfer(nil, match, one...) == nil {
		t.Error("a room that is none transfers")
	}
}

// A replay begins with the places that were kept, and then their transferred members come.
func TestReplayOfAGuestThatCame(t *testing.T) {
	lobby := open(t, &script{}, nil)
	lobby.joins(lobby.a, 1)
	lobby.lead(match, 1)
	lobby.saves()
	next := openMatch(t, &script{}, func(k *rooms.Kind) { k.Durability = rooms.Journal() })
	next.expects(lobby.orders()[0])
	body, base := next.saves(), next.Commit().LastEntry()
	next.Entries()
	next.attach(next.a, 1, 2, peer.WhyResume, wire.Position{})
	_, entries := next.Entries()
	next = next.again(body, &script{}, func(c *Config) { c.Journal, c.JournalBase = entries, base })
	if l := next.Listing(); l.Members != 1 || l.Expected != 0 {
		t.Errorf("after a replay the room lists %+v", l)
	}
}

// Members that the store still has here are not told that they are out.
func TestLeadWaitsForTheStore(t *testing.T) {
	lobby := open(t, &script{}, nil)
	lobby.joins(lobby.a, 1)
	lobby.lead(match, 1)
	lobby.now = lobby.now.Add(time.Hour)
	if n := len(lobby.orders()); n != 0 || !lobby.Roster().HasRedirects() {
		t.Errorf("%d orders before they are durable", n)
	}
	lobby.want(lobby.a, "")
	lobby.saves()
	if n := len(lobby.orders()); n != 1 {
		t.Errorf("%d orders once they are", n)
	}
}

// A store that may have lost rooms still takes those with a random name. A user's own room has none.
func TestOnlyARandomTargetIsUnnamed(t *testing.T) {
	for to, want := range map[*rooms.To]bool{{Kind: "match"}: true, {Kind: "match", Name: "x"}: false, {Kind: "profile"}: false} {
		s := &script{input: func(r rooms.Room, m rooms.Member, _ []byte) {
			if err := rooms.Transfer(r, *to, m); err != nil {
				t.Error(err)
			}
		}}
		j := openJournaled(t, s, func(c *Config) { c.PerUser = func(kind string) bool { return kind == "profile" } })
		j.Attach(j.now, j.a, peer.Attach{Handle: 1, Member: 1, Generation: 1, User: "ann"})
		j.input(j.a, 1, 1, 1, "")
		j.keep()
		if got := j.requests(j.now).targets; len(got) != 1 || got[0].Unnamed != want {
			t.Errorf("%+v: asks for %+v, want Unnamed to be %t", *to, got, want)
		}
	}
}
