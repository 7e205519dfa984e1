package admin

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/wire"
)

// freeSeats removes a user from all rooms of the given kinds, whose seats belong to users. Most of those rooms are only in the
// store, so it reads that, and goes on where the deletion's last attempt has stopped. The user must have been expelled, which
// saves the live rooms that have her.
func (s *server) freeSeats(ctx context.Context, kinds []string, a *api.UserDeletion) error {
	for _, kind := range kinds {
		hosts, err := s.hostsOf(kind)
		if err != nil {
			return err
		}
		for at, begun := a.Scans[kind]; !begun || at != ""; at, begun = a.Scans[kind] {
			page, err := unwrap(hostScan.atOneOf(ctx, s, hosts, api.ScanOrder{Kind: kind, SeatsOf: a.User, After: at}))
			if err != nil {
				return fmt.Errorf("find her seats in the rooms of kind %s: %w", kind, err)
			}
			for _, found := range page.Rooms {
				if err := s.freeSeat(ctx, found); err != nil {
					return inRoom(found.Room, err)
				}
				if !slices.Contains(a.Unseated, found.Room) {
					a.Unseated = append(a.Unseated, found.Room)
				}
			}
			for _, f := range page.Failed {
				s.Cluster.Log.Warn().Str("room", f.Room).Str("error", f.Error).Msg("cannot tell whether a deleted user has a seat in a room")
			}
			a.Scans[kind] = page.Next
		}
	}
	return nil
}

func (s *server) freeSeat(ctx context.Context, found api.Exported) error {
	member, err := strconv.ParseUint(found.Found, 10, 64)
	if err != nil {
		return wire.Refuse(wire.CodeUnavailable, "a host of an earlier release cannot find seats")
	}
	_, err = atStarted(ctx, s, hostKick, found.Room, api.RoomOrder{Room: found.Room, Member: member, Reason: deletedReason})
	if hasLeft := err != nil && wire.CodeOf(err).Code == wire.CodeBadRequest; hasLeft || dispatch.IsNoRoom(err) {
		return nil
	}
	return err
}
