package gatewayd

import (
	"context"
	"fmt"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway"
	"github.com/limpet-games/limpet/gateway/auth"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
)

// checkHealth reports the gateway's problems that its metrics do not show. keys is nil if players need no token.
func (s *settings) checkHealth(l *health.Findings, g *gateway.Gateway, keys *auth.Verifier) {
	if keys != nil {
		l.Wrong(health.KeysMissing, keys.Ready())
	}
	if n, most := g.Connections(), s.limits.Connections; n >= most {
		l.Found(health.GatewaysFull, fmt.Sprintf("%d connections, limit %d", n, most))
	}
	if g.Draining() {
		l.Status = api.StatusDraining
	}
}

// kindWatch is a directory that notes requests for kinds that no host serves.
type kindWatch struct {
	directoryClient
	unknown *health.UnknownKinds
}

// Resolve implements gateway.Directory.
func (k kindWatch) Resolve(ctx context.Context, req directory.Request) (directory.Location, error) {
	at, err := k.directoryClient.Resolve(ctx, req)
	k.unknown.Note(req.Room.Kind(), err)
	return at, err
}

// List implements gateway.Directory.
func (k kindWatch) List(ctx context.Context, q directory.Query) (directory.Listing, error) {
	listing, err := k.directoryClient.List(ctx, q)
	k.unknown.Note(q.Kind, err)
	return listing, err
}
