package stored

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

// UserRooms implements api.Data.
func (s *Rooms) UserRooms(_ context.Context, o api.UserOrder) (all []api.UserRoom, _ error) {
	for _, name := range slices.Sorted(maps.Keys(s.cfg.Reader.Kinds)) {
		k := s.cfg.Reader.Kinds[name]
		handles := func(command string) bool {
			_, ok := route.Typed(k.Routes, route.Command, fmt.Appendf(nil, `{"type":%q}`, command))
			return ok
		}
		r := api.UserRoom{Own: k.PerUser, Deletes: handles("UserDeleted"), Exports: handles("UserExport")}
		r.Ranks = slices.Equal(k.Names, []string{"main"}) && handles("Score") && handles("Readmit")
		r.Table = game.IsTable(&k)
		if k.PerUser {
			r.Room = rooms.UserRoom(name, o.User)
			all = append(all, r)
		}
		if k.UserSeats && !k.PerUser {
			all = append(all, api.UserRoom{Room: name, Seats: true})
		}
		for _, global := range k.Names {
			r.Room = name + "/" + global
			all = append(all, r)
		}
	}
	return all, nil
}

// Profiles implements api.Data.
func (s *Rooms) Profiles(ctx context.Context, o api.ProfilesOrder) (api.ProfilesPage, error) {
	return call(ctx, s.cfg.Host, func(ctx context.Context, o api.ProfilesOrder) (api.ProfilesPage, error) {
		return s.profiles.Find(ctx, s.cfg.Reader, o)
	}, o)
}

// DeleteCopies implements api.Data.
func (s *Rooms) DeleteCopies(ctx context.Context, o api.DeleteCopiesOrder) error {
	for _, room := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(o.Mentioning, o.Own)))) {
		own := slices.Contains(o.Own, room)
		err := s.cfg.Copies.Delete(ctx, wire.RoomID(room), func(c api.Copy) bool {
			ofOldImport := c.Cause == api.CauseEdit && c.Change == ""
			return own || ofOldImport
		})
		if err != nil {
			return refusal(err)
		}
	}
	return nil
}
