//go:build linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// StartGame starts a cluster with one gateway, which admits guests, from an executable of limpet build. It fills in cfg's programs.
func StartGame(ctx context.Context, game string, cfg Config) (*Cluster, error) {
	cfg.Roomd, cfg.Gatewayd, cfg.Gateways = game, filepath.Join(cfg.Dir, "gatewayd"), 1
	cfg.Edge = append(cfg.Edge, "--guests")
	if err := errors.Join(os.MkdirAll(cfg.Dir, 0o755), os.Symlink(game, cfg.Gatewayd)); err != nil {
		return nil, err
	}
	return Start(ctx, cfg)
}

// AsServer returns the addresses of a cluster for code that is written for serve. It has no data directory and no processes.
func (c *Cluster) AsServer() *Server { return &Server{URL: c.URLs()[0], OpsURL: c.Gateways[0].Ops("")} }

// AwaitBackups waits until a host's report on the remote backups is as wanted.
func (p *Process) AwaitBackups(ctx context.Context, wanted func(api.RemoteBackups) bool) (api.RemoteBackups, error) {
	for {
		var backups api.RemoteBackups
		err := p.Admin(ctx, "/v1/status", nil, &api.Status{Self: api.NodeReport{Backups: &api.Backups{Remote: &backups}}})
		if err == nil && wanted(backups) {
			return backups, nil
		}
		if late := Sleep(ctx, 200*time.Millisecond); late != nil {
			return backups, fmt.Errorf("wait for the remote backups: %w: %+v", errors.Join(late, err), backups)
		}
	}
}

// HostNamed returns the host with a name, and then the others.
func (c *Cluster) HostNamed(name string) (named *Process, others []*Process) {
	for _, p := range c.Hosts {
		if p.command.Name == name {
			named = p
		} else {
			others = append(others, p)
		}
	}
	return named, others
}
