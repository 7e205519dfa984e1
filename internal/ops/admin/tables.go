package admin

import (
	"context"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// GetTables lists the rooms of the game's tables.
var GetTables = route(opshttp.RoleRead, "GET /v1/tables", (*server).tables)

func (s *server) tables(ctx context.Context, _ Nothing) (api.Tables, error) {
	all := api.Tables{Rooms: []string{}}
	rooms, err := unwrap(hostUserRooms.atAny(ctx, s, api.UserOrder{}))
	for _, r := range rooms {
		if r.Table {
			all.Rooms = append(all.Rooms, r.Room)
		}
	}
	return all, err
}
