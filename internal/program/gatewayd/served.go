package gatewayd

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
)

// serveAsker returns admin.Node.AskServe.
func serveAsker() func(api.ServerOrder) (api.ServerResponse, error) {
	dir := datadir.Dir(os.Getenv(flags.ServeDataVariable))
	if dir == "" {
		return nil
	}
	return func(o api.ServerOrder) (r api.ServerResponse, err error) {
		order, _ := json.Marshal(o) // cannot fail
		if err := dir.Ask(datadir.OrderRequest+string(order)+"\n", backupsPoll, &r); err != nil {
			return r, fmt.Errorf("serve does not respond: %w", err)
		}
		return r, nil
	}
}

// servePoll is the time between two requests for the problems of serve.
const servePoll = 2 * time.Second

// watchServe returns a check that reports the problems that serve has found with its build and its data.
func watchServe(p *daemon.Wiring) func(*health.Findings) {
	var latest atomic.Pointer[api.Server]
	if ask := serveAsker(); ask != nil {
		p.Parts.Add("deploy", func(ctx context.Context) error {
			for {
				if r, err := ask(api.ServerOrder{}); err == nil && r.BuildID != "" { // the watch of the backups reports a silence
					latest.Store(&r.Server)
				}
				if !retry.Sleep(ctx, servePoll) {
					return nil
				}
			}
		})
	}
	return func(l *health.Findings) {
		report := func(c *health.Condition, detail string) {
			if detail != "" {
				l.Found(c, detail)
			}
		}
		if s := latest.Load(); s != nil {
			report(health.NotDeployed, s.NotDeployed)
			report(health.DataTemporary, s.DataTemporary)
			report(health.SecondServer, s.SecondServer)
		}
	}
}
