package roomtest_test

import (
	"context"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

func TestUnnamedPerUserTargetIsTheMembersOwnRoom(t *testing.T) {
	const several = "error: kind cabin is PerUser, but the members have several users: transfer each separately"
	for _, verb := range []string{"all", "lead"} {
		forDurabilities(t, verb, func(t *testing.T, d rooms.Durability) {
			cabin := portKind("cabin", d)
			cabin.PerUser = true
			w := roomtest.NewWorld(t, portKind("port", d), cabin)
			ann, bob := w.Join("port/a", "ann@example.com", "tea"), w.Join("port/a", "bob", "rum")
			ann.Input(verb + " cabin")
			ann.Input("find cabin")
			wantEvents(t, w.Room("port/a"), several, "error: kind cabin is PerUser, so Find does not apply")
			bob.Leave()
			w.Room("port/a").Checkpoint()
			w.SetLatency(10 * time.Millisecond)
			ann.Input(verb + " cabin")
			w.Crash()
			w.Advance(5 * time.Second)
			if got, want := ann.Room().ID(), rooms.UserRoom("cabin", "ann@example.com"); got != want {
				t.Errorf("ann is in %s, want %s", got, want)
			}
		})
	}
}

func TestResultNamesTheMemberThatAdmitRefuses(t *testing.T) {
	jetty := portKind("jetty", rooms.Journal())
	jetty = withAdmission(jetty, func(_ context.Context, a rooms.Applicant) ([]byte, error) {
		if a.User == "bob" {
			return nil, rooms.Refuse("no papers")
		}
		return nil, nil
	})
	w := roomtest.NewWorld(t, portKind("port", rooms.Journal()), jetty)
	ann, bob := w.Join("port/a", "ann", nil), w.Join("port/a", "bob", nil)
	ann.Input("all jetty/b")
	w.Advance(time.Second)
	w.Crash()
	wantEvents(t, w.Room("port/a"), "jetty/b refused: no papers")
	if got := portOf(w.Room("port/a")).Refused; got != bob.ID() {
		t.Errorf("Refused is %d, want %d", got, bob.ID())
	}
}

func TestFailTransfersAsFullOrLocked(t *testing.T) {
	rt := roomtest.New(t, portKind("port", rooms.Journal()))
	ann := rt.Join("ann", nil)
	for _, err := range []error{rooms.ErrFull, rooms.ErrLocked} {
		rt.FailTransfers(err)
		ann.Input("all port/b")
	}
	wantEvents(t, rt, "port/b is full", "port/b is locked")
}
