package admin

import (
	"context"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// GetLeaderboards returns the live top of each leaderboard. It starts their main rooms.
var GetLeaderboards = route(opshttp.RoleRead, "GET /v1/leaderboards", (*server).leaderboards)

func (s *server) leaderboards(ctx context.Context, _ Nothing) (api.Leaderboards, error) {
	all := api.Leaderboards{Boards: []api.Leaderboard{}}
	rooms, err := unwrap(hostUserRooms.atAny(ctx, s, api.UserOrder{}))
	for _, r := range rooms {
		if r.Ranks {
			all.Boards = append(all.Boards, s.leaderboard(ctx, r.Room))
		}
	}
	return all, err
}

func (s *server) leaderboard(ctx context.Context, room string) api.Leaderboard {
	var shown api.RoomState
	_, err := s.startedHost(ctx, room)
	if err == nil {
		shown, err = s.shownState(ctx, api.RoomOrder{Room: room})
	}
	if err != nil {
		return api.Leaderboard{Room: room, Error: err.Error()}
	}
	return api.Leaderboard{Room: room, Top: shown.State}
}
