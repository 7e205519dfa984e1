package engine

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/cluster/rollcall"
	"github.com/limpet-games/limpet/internal/base/sys/quiet"
)

// This file tells rooms what they need to hide an outage from their handlers.

func newRollCaller(cfg *Config) *rollcall.Caller {
	log := quiet.Log(cfg.Log, 1, 10*time.Second)
	gateways := func() (all []rollcall.Gateway) {
		for _, n := range cfg.Nodes() {
			if n.Role == directory.RoleGateway {
				all = append(all, func(ctx context.Context, request []byte) ([]byte, error) {
					return cfg.Mesh.Call(ctx, string(n.ID), n.Link, rollcall.Kind, request)
				})
			}
		}
		return all
	}
	return rollcall.NewCaller(cfg.Addr, gateways, func(err error) {
		if !link.NoSuchCall(err) {
			log.Info().Err(err).Msg("gateway did not report who is connected: rooms wait for its players")
		}
	})
}
