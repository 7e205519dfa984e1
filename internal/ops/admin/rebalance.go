package admin

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// Rebalance makes the hosts with more than the mean load migrate rooms to the others.
var Rebalance = route(opshttp.RoleDrain, "POST /v1/rebalance", (*server).rebalance)

// GetBalance reports each host's load compared with the others', and what it would migrate.
var GetBalance = route(opshttp.RoleRead, "GET /v1/rebalance",
	func(s *server, ctx context.Context, _ Nothing) (api.BalanceAnswer, error) {
		return s.rebalance(ctx, api.BalanceOrder{DryRun: true})
	})

var hostRebalance = hostCall("rebalance", api.Host.Rebalance)

const balanceTimeout = 3 * time.Second // for all hosts to respond

func (s *server) rebalance(ctx context.Context, o api.BalanceOrder) (all api.BalanceAnswer, err error) {
	if o.Rate < 0 || o.Rate > 100_000 || o.DryRun && o.Stop {
		return all, wire.Refuse(wire.CodeBadRequest, "rebalance: want a rate of 0 to 100000, and not dry_run together "+
			"with stop")
	}
	ctx, cancel := context.WithTimeout(ctx, balanceTimeout)
	defer cancel()
	all.Hosts, all.Missing = []api.Relayed[api.BalanceStatus]{}, []api.Unreached{}
	for _, got := range atAll(ctx, s, hostRebalance, s.hosts(), o) {
		all.Asked++
		if got.Err != nil {
			all.Missing = append(all.Missing, got.Missing())
			continue
		}
		all.Answered++
		all.Hosts = append(all.Hosts, got.Value)
	}
	return all, nil
}
