package seats

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/seating"
	"github.com/limpet-games/limpet/wire"
)

func TestGroupSeatsAreForWhoJoinsByName(t *testing.T) {
	now := time.Now()
	var s Reserved
	s.Reserve(now, 1, 2)
	if s.Taken() != 3 || s.own != 1 {
		t.Fatalf("%+v", s)
	}
	s.useGroup()
	s.Reserve(now.Add(time.Second), 2, 0)
	if s.Taken() != 3 || !s.next.Equal(now.Add(directory.ReservedFor)) {
		t.Errorf("%+v", s)
	}
	s.Expire(now.Add(directory.ReservedFor))
	if s.Taken() != 1 || s.next.IsZero() {
		t.Errorf("after the first ended: %+v", s)
	}
	s.Expire(now.Add(time.Hour))
	if s.Taken() != 0 || len(s.held) != 0 || !s.next.IsZero() {
		t.Errorf("after all: %+v", s)
	}
}

// pair is a room with two free seats.
type pair struct{ Room }

func (pair) Listing() seating.Listing { return seating.Listing{Max: 2} }
func (pair) Knows(wire.MemberID) bool { return false }

func TestReservedSeatIsOnlyForItsMember(t *testing.T) {
	now := time.Now()
	var s Reserved
	s.Reserve(now, 1, 0)
	s.Reserve(now, 2, 0)
	join := func(after time.Duration, id wire.MemberID) *wire.Error {
		return s.Check(now.Add(after), pair{}, &peer.Attach{Why: peer.WhyJoin, Member: id}, false)
	}
	if e := join(0, 3); e == nil || e.Code != wire.CodeRoomFull {
		t.Errorf("a stranger: %v", e)
	}
	if e := join(0, 1); e != nil || s.Of(1) != 0 || s.Of(2) != 1 {
		t.Errorf("a member with a reservation: %v; left: %+v", e, s)
	}
	s.Reserve(now, 4, 0)
	if e := join(directory.ReservedFor, 3); e != nil || s.Taken() != 0 {
		t.Errorf("a stranger, after the reservations: %v", e)
	}
}
