package admin

import (
	"context"
	"encoding/json"

	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// Routes for a room's shared state. The state that all members see requires the read role. One member's view can hold
// secrets, so it requires more.
var (
	GetRoomState   = route(opshttp.RoleRead, "GET /v1/room/state", (*server).roomState)
	GetMemberState = route(opshttp.RoleDrain, "GET /v1/room/state/member", (*server).memberState)
)

var hostShownState = hostCall("shown_state", api.Host.ShownState)

func (s *server) roomState(ctx context.Context, q api.RoomName) (api.RoomState, error) {
	return s.shownState(ctx, api.RoomOrder{Room: q.Room})
}

func (s *server) memberState(ctx context.Context, q api.MemberName) (a api.RoomState, err error) {
	if q.Member == 0 {
		return a, wire.Refuse(wire.CodeBadRequest, "member: want a member ID, as in the room's member list")
	}
	return s.shownState(ctx, api.RoomOrder{Room: q.Room, Member: q.Member})
}

// shownState fetches the shared state from the room's host, and decodes it as a client would.
func (s *server) shownState(ctx context.Context, o api.RoomOrder) (a api.RoomState, err error) {
	if err := checkRoomCommand(o); err != nil {
		return a, err
	}
	at, _, err := s.hostOf(ctx, o.Room)
	if err != nil {
		return a, err
	}
	shown, err := hostShownState.at(ctx, s, at, o)
	if err != nil {
		return a, err
	}
	a = api.RoomState{
		Room: o.Room, Member: o.Member, State: json.RawMessage("null"), Sent: shown.V.Sent,
		Fields: append([]api.FieldShare{}, shown.V.Fields...),
	}
	if len(shown.V.State) == 0 {
		return a, nil
	}
	var c statesync.Client
	if err := c.Take(shown.V.State); err != nil {
		return a, wire.Refuse(wire.CodeUnavailable, at.ID.Name()+": "+err.Error())
	}
	a.State = c.AppendJSON(nil)
	return a, nil
}
