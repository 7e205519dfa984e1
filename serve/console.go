package serve

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/installation"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/turn"
)

// installation tells the children how this server is operated.
func (srv *server) installation() installation.Info {
	command := installation.CommandFor(srv.state.Program)
	installed := srv.state.Program == service{name: srv.app.name}.program()
	if installed || underSudo() {
		command = "sudo " + command
	}
	return installation.Info{Game: srv.app.game.Name, Command: command, Served: true, TokenFile: srv.builds.dir.Path(datadir.OpsTokens)}
}

func underSudo() bool { return os.Geteuid() == 0 && os.Getenv("SUDO_USER") != "" }

// execute answers a datadir.OrderRequest. It only starts what is ordered; later responses have the progress.
func (srv *server) execute(ctx context.Context, request string, reloads chan<- func()) (r api.ServerResponse) {
	var o api.ServerOrder
	err := json.Unmarshal([]byte(request), &o)
	switch {
	case err != nil:
	case o.CheckBackup && srv.checks != nil:
		srv.checks.Request()
	case o.RollBack != nil:
		err = srv.startRollback(ctx, o.RollBack.BuildID, reloads)
	}
	if err == nil {
		r.Server, err = srv.status()
	}
	if err != nil {
		r.Error = err.Error()
	}
	return r
}

// status reads the builds from the data directory, because a reload may be running.
func (srv *server) status() (api.Server, error) {
	current, err := srv.builds.open(srv.builds.linked(currentLink))
	if err != nil {
		return api.Server{}, err
	}
	s := api.Server{
		Build: current.Version, BuildID: current.id, Reloading: srv.reloading.Load(), Data: string(srv.builds.dir),
		Backups:       srv.backupStatus(),
		DataTemporary: srv.dataTemporary, SecondServer: srv.rivals.Rival(),
	}
	if previous, err := srv.builds.open(srv.builds.linked(previousLink)); err == nil { // otherwise none is kept
		s.Previous = previous.Version
	}
	if r := srv.rollback.Load(); r != nil {
		s.Rollback = *r
	}
	if why := srv.notDeployed.Load(); why != nil {
		s.NotDeployed = *why
	}
	return s, nil
}

// reloaderWait outlasts the reloader's routine checks, but not a reload.
const reloaderWait = 3 * time.Second

// startRollback has the reloader undo the build with an ID, which must be the current one.
func (srv *server) startRollback(ctx context.Context, id string, reloads chan<- func()) error {
	started := make(chan error, 1)
	run := func() {
		if srv.current.id != id {
			started <- fmt.Errorf("build %s runs by now, so nothing was rolled back", srv.current.Version)
			return
		}
		srv.rollback.Store(&api.Rollback{Running: true})
		started <- nil
		var result api.Rollback
		if err := srv.rollBack(ctx); err != nil {
			result.Error = err.Error()
		}
		srv.rollback.Store(&result)
	}
	select {
	case reloads <- run:
		return <-started
	case <-time.After(reloaderWait):
		return turn.Busy(byServer)
	}
}

func (srv *server) rollBack(ctx context.Context) error {
	return srv.reloadLogged(ctx, reloadRequest{Undo: true}, nil, func(text string) {
		srv.rollback.Store(&api.Rollback{Running: true, Text: text})
	})
}
