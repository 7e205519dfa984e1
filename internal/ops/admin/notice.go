package admin

import (
	"context"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// Notify sends a notice to all players, or to those of one kind or room.
var Notify = route(opshttp.RoleDrain, "POST /v1/notice", (*server).notify)

var gatewayNotice = nodeCall("notice", (*server).notifyHere)

// noticeCommand forwards a notice to a gateway.
type noticeCommand struct {
	api.Notice
	Key []byte `json:"key,omitempty"` // derived from an Idempotency-Key
}

func checkNotice(n api.Notice) (err error) {
	switch text := strings.TrimSpace(n.Text); {
	case text == "" || len(text) > wire.MaxNoticeLen || !utf8.ValidString(text):
		return wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("text of %d bytes: want 1 to %d of UTF-8", len(text), wire.MaxNoticeLen))
	case n.Room != "" && n.Kind != "":
		return wire.Refuse(wire.CodeBadRequest, "room and kind are mutually exclusive")
	case n.Room != "":
		return checkRoom(n.Room)
	case n.Kind != "":
		err = wire.CheckKind(n.Kind)
	}
	if err != nil {
		return wire.Refuse(wire.CodeBadRequest, err.Error())
	}
	return nil
}

// audience returns a filter for the rooms whose members receive the notice, or nil for all players.
func audience(n api.Notice) func(wire.RoomID) bool {
	if n.Room == "" && n.Kind == "" {
		return nil
	}
	return func(r wire.RoomID) bool { return string(r) == n.Room || r.Kind() == n.Kind }
}

func (s *server) notify(ctx context.Context, n api.Notice) (api.Heard, error) {
	return s.sendNotice(ctx, noticeCommand{Notice: n})
}

func (s *server) sendNotice(ctx context.Context, n noticeCommand) (a api.Heard, err error) {
	if err := checkNotice(n.Notice); err != nil {
		return a, err
	}
	var gateways []*directory.Node
	for _, node := range s.nodes() {
		if node.Role == directory.RoleGateway {
			gateways = append(gateways, node)
		}
	}
	answers := atAll(ctx, s, gatewayNotice, gateways, n)
	for _, one := range answers {
		if reason.Of(one.Err) == reason.NoticeKeyUsed {
			return a, one.Err
		}
	}
	a.Reached = reached(answers, func(one *api.Relayed[int]) { a.Heard += one.V })
	return a, nil
}

func (s *server) notifyHere(_ context.Context, n noticeCommand) (told int, err error) {
	if s.Gateway == nil {
		return 0, wire.Refuse(wire.CodeBadRequest, "notice: this node is not a gateway")
	}
	send := func() int { return s.Gateway.Notify(strings.TrimSpace(n.Text), audience(n.Notice)) }
	if len(n.Key) == 0 {
		return send(), nil
	}
	return s.notices.once(string(n.Key), n.Notice, send)
}
