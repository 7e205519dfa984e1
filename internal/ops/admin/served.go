package admin

import (
	"context"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// Routes of the gateway of serve. Other nodes respond with status 404.
var (
	// GetServer describes the builds and the backups.
	GetServer = route(opshttp.RoleRead, "GET /v1/server", func(s *server, _ context.Context, _ Nothing) (api.Server, error) {
		return s.askServe(api.ServerOrder{})
	})
	// RollBack starts the return to the previous build, which drops the fields that it does not have.
	RollBack = route(opshttp.RoleDestroy, "POST /v1/server/rollback", func(s *server, _ context.Context, o api.RollbackOrder) (api.Server, error) {
		return s.askServe(api.ServerOrder{RollBack: &o})
	})
)

func (s *server) askServe(o api.ServerOrder) (api.Server, error) {
	if s.AskServe == nil {
		return api.Server{}, plainError{wire.Refuse(wire.CodeNoRoom, "this node is not the gateway of serve")}
	}
	r, err := s.AskServe(o)
	if err == nil && r.Error != "" {
		err = plainError{wire.Refuse(wire.CodeBusy, r.Error)}
	}
	return r.Server, err
}
