//go:build linux

package cluster

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/node/supervisor"
)

// ServeConfig says how to run a game's serve command.
type ServeConfig struct {
	Game   string   // the executable
	Dir    string   // for logs and data; it may be that of an earlier run
	Redis  bool     // store rooms in a Redis of its own, not in SQLite
	Flags  []string // further flags of serve
	Env    []string // NAME=VALUE
	Prefix []string // of every command, such as taskset and its arguments
	Output *os.File // of serve; nil: serve.log in Dir
}

// Server is a running serve command on loopback.
type Server struct {
	Processes []*Process // Redis if there is one, and serve
	Data      datadir.Dir
	URL       string // for players
	RedisURL  string // empty on SQLite
	OpsURL    string
	OpsToken  string
}

// Serve starts a game's serve command, and waits until it is ready.
func Serve(ctx context.Context, cfg ServeConfig) (*Server, error) {
	s := &Server{Data: datadir.Dir(filepath.Join(cfg.Dir, "data"))}
	if err := s.start(ctx, cfg); err != nil {
		return nil, errors.Join(err, s.Stop())
	}
	return s, nil
}

func (s *Server) start(ctx context.Context, cfg ServeConfig) error {
	var ports supervisor.Ports
	listen, errListen := ports.Free()
	ops, errOps := ports.Free()
	if err := errors.Join(errListen, errOps, os.MkdirAll(cfg.Dir, 0o755)); err != nil {
		return err
	}
	s.URL, s.OpsURL = "ws://"+listen, "http://"+ops
	argv := []string{cfg.Game, "serve", "--data", string(s.Data), "--listen", listen, "--ops", ops}
	if cfg.Redis {
		if err := s.StartRedis(ctx, cfg.Dir, cfg.Prefix...); err != nil {
			return err
		}
		argv = append(argv, "--redis", StoreURL(s.RedisURL))
	}
	serve, err := Launch(Command{
		Name: "serve", Dir: cfg.Dir, Argv: slices.Concat(cfg.Prefix, argv, cfg.Flags), Ops: ops, Output: cfg.Output,
		Env: append([]string{"XDG_STATE_HOME=" + cfg.Dir}, cfg.Env...),
	})
	if err != nil {
		return err
	}
	s.Processes = append(s.Processes, serve)
	if err := serve.Await(ctx, serve.ask); err != nil {
		return err
	}
	_, s.OpsToken, err = opshttp.ReadTokens(s.Data.Path(datadir.OpsTokens))
	return err
}

// StartRedis adds a Redis to the server's processes, with its log in dir.
func (s *Server) StartRedis(ctx context.Context, dir string, prefix ...string) error {
	ip := NewLoopback().Addr(NodeRedis)
	redis, err := LaunchRedis(ctx, dir, ip, prefix...)
	if err == nil {
		s.Processes, s.RedisURL = append(s.Processes, redis), redisURL(ip)
	}
	return err
}

// Stop shuts the server down, and then its Redis.
func (s *Server) Stop() (err error) {
	for _, p := range slices.Backward(s.Processes) {
		err = errors.Join(err, p.Stop())
	}
	return err
}
