//go:build linux

package network

import (
	"context"
	"errors"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/limpet-games/limpet/bench/system"
	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/relay"
)

// The systems that are not commits of Limpet.
const (
	WorkingTree = "limpet"
	Colyseus    = "colyseus"
)

// GamePackage is the game of the network benchmark.
const GamePackage = "./bench/network/game"

// System is a built server with its own JavaScript client.
type System struct {
	Name     string
	Game     string // Limpet's executable; empty for Colyseus
	Client   string // the path of limpet.js, or Colyseus
	Packages string // the directory in which npm has installed ws and Colyseus
	Module   string // the working tree
}

// Build builds WorkingTree, Colyseus or a commit in dir. The game's package is always that of the working tree.
func Build(ctx context.Context, dir, what, gamePackage string) (System, error) {
	top, err := system.Module(ctx)
	if err != nil {
		return System{}, err
	}
	s := System{Name: what, Packages: filepath.Join(dir, Colyseus), Module: top}
	if err := system.Build(ctx, dir, Colyseus); err != nil { // all clients have their WebSocket from there
		return s, err
	}
	// dir may be an earlier run's.
	if _, err := cluster.Output(ctx, top, "cp", "-R", "bench/colyseus", dir); err != nil {
		return s, err
	}
	if what == Colyseus {
		s.Client = Colyseus
		return s, nil
	}
	source := top
	if what != WorkingTree {
		if source, err = system.Checkout(ctx, dir, what); err != nil {
			return s, err
		}
		game := filepath.Join(source, gamePackage)
		if err := errors.Join(os.RemoveAll(game), os.CopyFS(game, os.DirFS(filepath.Join(top, gamePackage)))); err != nil {
			return s, err
		}
	}
	s.Game, s.Client = filepath.Join(dir, filepath.Base(gamePackage)+"-"+url.PathEscape(what)), filepath.Join(source, "web/client/limpet.js")
	_, err = cluster.Output(ctx, source, "env", "CGO_ENABLED=0", "go", "build", "-buildvcs=false", "-o", s.Game, gamePackage)
	return s, err
}

// server is a running system with HTTPS, and the processes of its players.
type server struct {
	System
	addr        string
	certificate string
	players     *Players         // the process that most players share
	processes   []*Players       // all of them
	limpet      *cluster.Server  // nil for Colyseus
	colyseus    *cluster.Process // nil for Limpet
}

// start starts the server without data, in a new directory below dir. Call stop even if it fails.
func (s *server) start(ctx context.Context, dir string, flags []string) (err error) {
	if dir, err = os.MkdirTemp(dir, "server-"); err != nil {
		return err
	}
	var key string
	if s.certificate, key, err = system.Certificate(dir, net.ParseIP(relay.Host)); err != nil {
		return err
	}
	if s.Client == Colyseus {
		err = s.startColyseus(ctx, dir, key)
	} else {
		err = s.startLimpet(ctx, dir, append([]string{"--tls-cert", s.certificate, "--tls-key", key}, flags...))
	}
	if err != nil {
		return err
	}
	s.players, err = s.addProcess(ctx, "field")
	return err
}

// addProcess starts a process for players, and warms it up with one who stays in a room of a kind. Node loads its code and
// its certificates during the first join, which must not count as the network's time.
func (s *server) addProcess(ctx context.Context, kind string) (*Players, error) {
	process, err := s.StartPlayers(ctx, s.certificate)
	if err != nil {
		return nil, err
	}
	s.processes = append(s.processes, process)
	return process, process.New().Join(ctx, s.addr, kind, "")
}

func (s *server) startLimpet(ctx context.Context, dir string, flags []string) (err error) {
	if s.limpet, err = cluster.Serve(ctx, cluster.ServeConfig{Game: s.Game, Dir: dir, Flags: flags}); err != nil {
		return err
	}
	s.addr = strings.TrimPrefix(s.limpet.URL, "ws://")
	return nil
}

func (s *server) startColyseus(ctx context.Context, dir, key string) (err error) {
	if s.addr, err = new(supervisor.Ports).Free(); err != nil {
		return err
	}
	argv := []string{"node", filepath.Join(s.Packages, "network-server.mjs"), s.addr, s.certificate, key}
	if s.colyseus, err = cluster.Launch(cluster.Command{Name: Colyseus, Dir: dir, Argv: argv}); err != nil {
		return err
	}
	return s.colyseus.AwaitPort(ctx, s.addr)
}

// restartGateway restarts Limpet's gateway as an operator would, and returns when it serves again.
func (s *server) restartGateway(ctx context.Context) error {
	_, err := cluster.Output(ctx, "", s.Game, "restart", "gateway", "--data", string(s.limpet.Data))
	return err
}

func (s *server) stop() error {
	for _, process := range s.processes {
		process.Stop()
	}
	if s.colyseus != nil {
		s.colyseus.Signal(syscall.SIGKILL)
	}
	if s.limpet != nil {
		return s.limpet.Stop()
	}
	return nil
}
