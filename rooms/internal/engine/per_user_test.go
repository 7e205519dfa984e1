package engine

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// An older gateway neither checks the user nor knows that the kind has no matchmaking.
func TestUsersRoomBehindAnOlderGateway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := rooms.Kind{Name: "door", New: func() rooms.Handler { return &tally{} }, Routes: tallyRoutes, PerUser: true, Durability: rooms.Checkpoint(time.Second)}
		h := start(t, newMemStore(), "a#1", k)
		if _, err := h.Create(t.Context(), "door/random", 0, directory.Made{By: "b#1"}); err != errNoMatchmaking {
			t.Errorf("matchmaking creates a room: %v", err)
		}
		for _, stranger := range []string{"b", ""} {
			activate(t, h.Host, doorRoom, wire.ModeJoinOrCreate, 0)
			if got := knock(t, h, 1, stranger); got.code != wire.CodeUnauthorized || isStored(t, h) {
				t.Errorf("user %q is answered %v; stored: %v", stranger, got, isStored(t, h))
			}
		}
		activate(t, h.Host, doorRoom, wire.ModeJoinOrCreate, 0)
		got := knock(t, h, 2, "a")
		synctest.Wait()
		if open, _ := h.Page("door", wire.Filter{}, "", 10); got.code != wire.CodeNone || len(open) > 0 {
			t.Errorf("its user is answered %v; listed: %v", got, open)
		}
	})
}

func TestMessagesCreateOnlyRoomsOfKindsKnownToBeShared(t *testing.T) {
	var asked wire.Mode
	cfg := Config{
		Kinds: []rooms.Kind{{Name: "mine", PerUser: true}},
		Peers: func() []*directory.Node {
			return []*directory.Node{{Role: directory.RoleHost, Kinds: []string{"profile", "zone"}, PerUser: []string{"profile"}}}
		},
		Locate: func(_ context.Context, q directory.Request) (directory.Location, error) {
			asked = q.Mode
			return directory.Location{}, wire.Refuse(wire.CodeNoRoom, "")
		},
	}
	for kind, want := range map[string]struct {
		mode wire.Mode
		code wire.Code
	}{
		"zone": {wire.ModeJoinOrCreate, wire.CodeNoRoom}, "mine": {wire.ModeJoin, wire.CodeNoRoom},
		"profile": {wire.ModeJoin, wire.CodeNoRoom}, "new": {wire.ModeJoin, wire.CodeUnavailable},
	} {
		q := directory.Request{Room: wire.Room(kind, "a"), Mode: wire.ModeJoin}
		if cfg.createsTarget(&mail.Packet{To: mail.Address{Room: q.Room}}) {
			q.Mode = wire.ModeJoinOrCreate
		}
		_, err := cfg.locateTarget(t.Context(), q)
		if asked != want.mode || wire.CodeOf(err).Code != want.code {
			t.Errorf("kind %s: mode %d and %v, want %+v", kind, asked, err, want)
		}
	}
}
