package actor

import (
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/wire"
)

// annsSeat is the member of the stages of withAnn.
const annsSeat = 1

// withAnn returns a room with UserSeats in which client 1 has joined as ann, and has sent an input.
func withAnn(t *testing.T) *stage {
	st := open(t, &script{}, func(c *Config) { c.Kind.UserSeats = true })
	st.annJoins(annsSeat, "", 0)
	st.input(st.a, annsSeat, 1, 1, "first")
	st.saves()
	st.a.took()
	st.s.took()
	return st
}

// annReturns handles both attaches of a join, and returns the response to the first.
func (st *stage) annReturns(join wire.MemberID, client byte) reason.Code {
	a := peer.Attach{Handle: 1, Member: join, Generation: 1, Instance: wire.Instance{client}, Why: peer.WhyJoin, User: "ann"}
	offer := st.OfferSeat(st.now, st.a, &a)
	if offer == reason.HeldSeat {
		a.Member, a.Seat = annsSeat, peer.SeatExisting|peer.SeatTake
	}
	if offer != reason.SeatInDoubt {
		st.Attach(st.now, st.a, a)
	}
	return offer
}

func (st *stage) wantHolder(client byte) {
	st.t.Helper()
	if m := st.members.Get(annsSeat); m.Instance != (wire.Instance{client}) || st.members.Len() != 1 {
		st.t.Errorf("client %d holds the seat, one of %d; want client %d", m.Instance[0], st.members.Len(), client)
	}
}

func (st *stage) wantHeard(text string) {
	st.t.Helper()
	if got := st.a.took(); !strings.Contains(got, text) {
		st.t.Errorf("the port got %q, want %q", got, text)
	}
}

func TestLateAttemptOfAJoinDoesNotTakeTheSeatBack(t *testing.T) {
	st := withAnn(t)
	st.annReturns(20, 2)
	st.annReturns(30, 3)
	st.saves()
	st.a.took()
	st.annReturns(20, 2)
	st.wantHeard("replaced")
	st.wantHolder(3)
	st.annReturns(21, 2)
	st.wantHolder(2)
}

func TestClientGetsTheSeatAgainOnlyOnceItsLossIsDurable(t *testing.T) {
	st := withAnn(t)
	st.annReturns(20, 2)
	st.wantOffer(st.annReturns(10, 1), reason.SeatInDoubt, annsSeat)
	if !st.Urgent() {
		t.Error("the join waits for the next regular checkpoint")
	}
	st.saves()
	st.wantOffer(st.annReturns(10, 1), reason.HeldSeat, annsSeat)
	st.wantHolder(1)
}

func TestClientThatHasForgottenItsSeatNumbersItsInputsAnew(t *testing.T) {
	st := withAnn(t)
	st.wantOffer(st.annReturns(10, 1), reason.SeatInDoubt, annsSeat) // it is connected as that member
	st.PortDown(st.now, st.a)
	st.wantOffer(st.annReturns(10, 1), reason.SeatInDoubt, annsSeat)
	body := st.saves()
	st.wantOffer(st.annReturns(10, 1), reason.HeldSeat, annsSeat)
	gen := st.members.Get(annsSeat).Gen

	st = st.again(body, &script{}, nil)
	st.attach(st.a, annsSeat, gen, peer.WhyResume, wire.Position{Epoch: 5})
	st.s.took()
	st.input(st.a, annsSeat, st.members.Get(annsSeat).Gen, 1, "second")
	if got := st.s.took(); got != "input:1:second" {
		t.Errorf("the handler got %q", got)
	}
}

func TestStepAwayIsConfirmedOnceDurableAndAgainOnAResume(t *testing.T) {
	st := withAnn(t)
	st.StepAway(st.now, st.a, st.members.Get(annsSeat).Who(), 2)
	st.want(st.a, "")
	st.wantOffer(st.annReturns(20, 2), reason.SeatInDoubt, annsSeat) // its port would not send it the room's messages
	st.attach(st.a, annsSeat, 1, peer.WhyResume, wire.Position{Epoch: 5})
	st.wantHeard("busy")
	body := st.saves()
	st.wantHeard("left")
	for _, st := range []*stage{st, st.again(body, &script{}, nil)} {
		st.sleep(time.Hour)
		st.attach(st.a, annsSeat, 1, peer.WhyResume, wire.Position{Epoch: 5})
		st.wantHeard("left")
		if st.wantHolder(0); st.Needs().InUse {
			t.Error("the room stays loaded")
		}
	}
}

func TestRoomKnowsHowLongAUserHasBeenAway(t *testing.T) {
	st := withAnn(t)
	st.PortDown(st.now, st.a)
	st = st.again(st.saves(), &script{}, func(c *Config) { c.Time = st.now.Add(48 * time.Hour) })
	if away := st.members.Infos(1)[0].Away; away != (48 * time.Hour).Seconds() {
		t.Errorf("she has been away for %v s", away)
	}
}

func TestExpelledUserKeepsHerSeat(t *testing.T) {
	st := withAnn(t)
	st.Expel(st.now, annsSeat, "cool down")
	st.saves()
	st.wantHeard("cool down")
	st.wantHolder(0)
	if got := st.s.took(); got != "dropped:1" {
		t.Errorf("the handler got %q", got)
	}
}

func TestSecondSeatFromBeforeUserSeatsExpires(t *testing.T) {
	before := open(t, &script{}, nil)
	for id := range wire.MemberID(2) {
		before.Attach(before.now, before.a, peer.Attach{Handle: 1, Member: id + 1, Generation: 1, Instance: wire.Instance{byte(id + 1)}, Why: peer.WhyJoin, User: "ann"})
	}
	st := before.again(before.saves(), &script{}, func(c *Config) { c.Kind.UserSeats = true })
	st.sleep(time.Hour)
	st.wantHolder(1)
}
