package actor

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// annJoins handles a join from a new tab as a host does, and returns the room's offer.
func (st *stage) annJoins(id wire.MemberID, data string, settings peer.Digest) reason.Code {
	a := peer.Attach{
		Handle: 1, Member: id, Generation: 1, Instance: wire.Instance{byte(id)}, Why: peer.WhyJoin,
		User: "ann", Data: []byte(data), Seat: peer.SeatReclaim, Settings: settings,
	}
	offer := st.OfferSeat(st.now, st.a, &a)
	if offer == reason.None {
		st.Attach(st.now, st.a, a)
	}
	return offer
}

func (st *stage) wantOffer(got, want reason.Code, members ...wire.MemberID) {
	st.t.Helper()
	if got != want || st.members.Len() != len(members) {
		st.t.Errorf("offer %q with %d members, want %q with %d", got, st.members.Len(), want, len(members))
	}
	for _, id := range members {
		if st.members.Get(id) == nil {
			st.t.Errorf("member %d is missing", id)
		}
	}
}

func TestSeatComesBackOnlyToTheSameJoin(t *testing.T) {
	first := open(t, &script{}, func(c *Config) { c.Kind.MaxMembers = 1 })
	first.annJoins(1, "knight", 0)
	first.Detach(first.now, first.a, first.members.Get(1).Who())
	restored := first.again(first.saves(), &script{}, nil)
	for _, st := range []*stage{first, restored} {
		st.wantOffer(st.annJoins(2, "knight", 0), reason.HeldSeat, 1)
		var left []rooms.Reason
		st.s.leave = func(_ rooms.Room, _ rooms.Member, why rooms.Reason) { left = append(left, why) }
		st.wantOffer(st.annJoins(3, "mage", 0), reason.None, 3)
		if len(left) != 1 || left[0] != rooms.Left {
			t.Errorf("the handler has seen the leaves %v", left)
		}
	}
}

func TestOtherJoinEndsOnlyASilentMember(t *testing.T) {
	for _, responds := range []bool{true, false} {
		st := open(t, &script{}, nil)
		st.annJoins(1, "knight", 0)
		offer := st.annJoins(2, "mage", 0)
		st.wantOffer(offer, reason.SeatInDoubt, 1)
		if responds {
			st.input(st.a, 1, 1, 1, "x")
		}
		for offer == reason.SeatInDoubt {
			st.sleep(500 * time.Millisecond)
			offer = st.annJoins(2, "mage", 0)
		}
		if responds {
			st.wantOffer(offer, reason.None, 1, 2)
			st.PortDown(st.now, st.a)
			st.wantOffer(st.annJoins(3, "mage", 0), reason.HeldSeat, 1, 2)
		} else {
			st.wantOffer(offer, reason.None, 2)
		}
	}
}

func TestOtherSettingsAreAnotherJoin(t *testing.T) {
	st, plain := open(t, &script{}, nil), peer.DigestOf([]byte("{}"))
	st.seating.SetCreator(1, []byte("{}"))
	st.annJoins(1, "", plain)
	st.PortDown(st.now, st.a)
	st.wantOffer(st.annJoins(2, "", plain), reason.HeldSeat, 1)
	st.wantOffer(st.annJoins(3, "", 0), reason.HeldSeat, 1)
	st.wantOffer(st.annJoins(4, "", peer.DigestOf([]byte("password"))), reason.None, 4)
}
