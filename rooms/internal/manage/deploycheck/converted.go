package deploycheck

import (
	"context"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/ops/rehearsal"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Releases before 0.12.0 did not report what Upgrade leaves unread. A game that has long converted its rooms that way
// must stay deployable, so that is only a warning once the store has a room in the new version.

// conversions knows which state versions are in use.
type conversions struct {
	highest map[string]uint32 // by kind; nil until needed
}

// excuse turns a room's losses into a warning if they are those of a conversion that is already in use.
func (c *conversions) excuse(ctx context.Context, store snapshot.Store, k rooms.Kind, r *rehearsal.Room) error {
	outsideState := func(name string) bool { return !gamedata.Covers([]string{"State"}, name) }
	converted := r.Bytes > 0 && r.Version < k.StateVersion
	losesOnlyState := len(r.Lost) > 0 && !slices.ContainsFunc(r.Lost, outsideState)
	if !converted || !losesOnlyState {
		return nil
	}
	if _, upgrades := k.New().(rooms.Upgrader); !upgrades { // New has just succeeded
		return nil
	}
	if err := c.scan(ctx, store); err != nil || c.highest[k.Name] < k.StateVersion {
		return err
	}
	r.Warning = "Upgrade does not keep " + strings.Join(r.Lost, ", ")
	r.OK, r.Error, r.Lost = true, "", nil
	return nil
}

func (c *conversions) scan(ctx context.Context, store snapshot.Store) error {
	if c.highest != nil {
		return nil
	}
	c.highest = map[string]uint32{}
	return eachStored(ctx, store, anyRoom, func(room wire.RoomID, l snapshot.LoadResult) error {
		if h, err := snapshot.ReadHeader(l.Data); err == nil { // the rehearsal reports the others
			c.highest[room.Kind()] = max(c.highest[room.Kind()], h.StateVersion)
		}
		return nil
	})
}
