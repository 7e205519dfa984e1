package backend

import (
	"context"
	"net/http"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/wire"
)

// The endpoint that sends a command to a room.
var _ = handle("POST /rooms/{kind}/{name}/commands", http.StatusOK, (*server).sendCommand, wire.CodeNoRoom, wire.CodeTooBig,
	wire.CodeRefused, wire.CodeInputFailed)

// recall looks up the original response to a request with an idempotency key. Its errors map to status 503.
func (s *server) recall(ctx context.Context, o api.CommandOrder) (api.Recalled, error) {
	a, err := s.Store.Recall(ctx, o)
	if err == nil {
		return a, nil
	}
	return api.Recalled{}, noEffect(err)
}

func (s *server) sendCommand(r *http.Request, data raw) (raw, error) {
	room, err := s.roomIn(r)
	if err != nil {
		return nil, err
	}
	id, keyed, err := requestID(r, string(room))
	if err != nil {
		return nil, err
	}
	find := directory.Request{Room: room, Mode: wire.ModeJoin}
	cmd := api.CommandOrder{Room: string(room), ID: id[:], Keyed: keyed, Data: data}
	var sent dispatch.Delivery
	answer, err := atRoom(r.Context(), s.Rooms, find, s.Hosts.Command, cmd, keyed, &sent)
	if !keyed || !dispatch.IsNoRoom(err) {
		return raw(answer), sent.Outcome(err)
	}
	switch first, failed := s.recall(r.Context(), cmd); {
	case failed != nil:
		return nil, sent.Outcome(failed)
	case !first.Found:
		return nil, err
	case first.Code != wire.CodeNone:
		return nil, wire.Refuse(first.Code, first.Text)
	default:
		return first.Data, nil
	}
}
