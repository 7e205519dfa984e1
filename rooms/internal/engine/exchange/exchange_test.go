package exchange

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/messaging"
)

type room struct {
	Room
	busy, held, announced bool
}

func (r *room) HasMessages() bool               { return r.busy }
func (r *room) MessageStatus() messaging.Status { return messaging.Status{} }
func (r *room) HoldAnnouncement(hold bool)      { r.held = hold }
func (r *room) Announce()                       { r.announced = true }
func (r *room) Announced() bool                 { return r.announced }

func TestMembersOfAClosedRoomWaitForItsMessagesOnlySoLong(t *testing.T) {
	var s State
	r, closed := new(room), time.Now()
	s.Settle(closed, r)
	if r.held || !s.AnnounceAt().IsZero() {
		t.Error("a room without messages holds its announcement")
	}
	r.busy = true
	s.Settle(closed, r)
	s.Settle(closed.Add(CloseGrace-1), r)
	if !r.held || r.announced || s.Overdue(r) || !s.AnnounceAt().Equal(closed.Add(CloseGrace)) {
		t.Errorf("within the grace: %+v", r)
	}
	s.Settle(s.AnnounceAt(), r)
	if !r.announced || !s.Overdue(r) || !s.Status(r, new(Counters)).StalledSince.Equal(closed) {
		t.Errorf("after the grace: %+v", r)
	}
}

func TestRoomStaysForAnAnswerAfterItsLastExchange(t *testing.T) {
	var s State
	began := time.Now()
	for i, busy := range []bool{true, false, false} {
		s.Step(began.Add(time.Duration(i)*time.Minute), &room{busy: busy})
	}
	if got := s.StaysUntil(time.Hour).Sub(began); got != time.Minute+answerWait {
		t.Errorf("it stays for %v", got)
	}
}
