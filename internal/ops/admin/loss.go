package admin

import (
	"cmp"
	"context"
	"slices"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// Both routes ask every host, because each knows only the damage of the embedded store that it has met itself.
var (
	// GetLoss says what [AcceptLoss] would give up.
	GetLoss = route(opshttp.RoleRead, "GET /v1/loss", (*server).loss)
	// AcceptLoss lets the rooms that wait for a restore go on from the state that they have, or start anew.
	AcceptLoss = route(opshttp.RoleDestroy, "POST /v1/accept-loss", (*server).acceptLoss)

	hostLoss       = hostCall("loss", plain(api.Host.Loss))
	hostAcceptLoss = hostCall("accept_loss", plain(api.Host.AcceptLoss))
)

var errNoHost = wire.Refuse(wire.CodeUnavailable, "no room host is known")

func (s *server) loss(ctx context.Context, _ Nothing) (api.Loss, error) {
	all, hosts := api.Loss{Waiting: []string{}}, s.hosts()
	if len(hosts) == 0 {
		return all, errNoHost
	}
	for _, got := range atAll(ctx, s, hostLoss, hosts, nil) {
		if got.Err != nil {
			all.Unreached = append(all.Unreached, got.Missing())
			continue
		}
		l := got.Value.V
		all.Waiting = append(all.Waiting, l.Waiting...)
		all.Backups, all.BackupsError = cmp.Or(all.Backups, l.Backups), cmp.Or(all.BackupsError, l.BackupsError)
	}
	slices.Sort(all.Waiting)
	if all.Waiting = slices.Compact(all.Waiting); all.Backups != nil {
		all.BackupsError = ""
	}
	return all, nil
}

// acceptLoss fails only if no host has answered, because what one records holds for all.
func (s *server) acceptLoss(ctx context.Context, _ Nothing) (all api.LossAccepted, err error) {
	err = errNoHost
	answered := false
	for _, got := range atAll(ctx, s, hostAcceptLoss, s.hosts(), nil) {
		if got.Err != nil {
			err = got.Err
			continue
		}
		answered, all.Accepted = true, all.Accepted || got.Value.V.Accepted
	}
	if answered {
		return all, nil
	}
	return all, err
}
