package seating

import (
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/parttest"
)

func TestListingFollowsSeatsAndIsMarkedOnce(t *testing.T) {
	b := parttest.New(t, rooms.Kind{MaxMembers: 4}, rooms.Base{})
	s := New(b.Env, b.Members)
	s.TakeListing(0)
	b.Join(1, "ann")
	if l := s.TakeListing(5); !l.Changed || l.Expected != 3 || l.Open {
		t.Errorf("with five applicants: %+v", l)
	}
	if l := s.TakeListing(0); l.Changed || !l.Open {
		t.Errorf("without a change: %+v", l)
	}
	if err := s.SetMaxMembers(1); err != nil || s.CheckOpen() == nil || !s.TakeListing(0).Changed {
		t.Errorf("with one seat: error %v, refusal %v", err, s.CheckOpen())
	}
}
