//go:build linux

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/bench/system"
	"github.com/limpet-games/limpet/internal/base/botproto"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

type playSettings struct {
	https bool
	redis bool
	sheds bool     // the server keeps its default of --max-cpu
	args  []string // further flags of serve
	cpus  string   // as taskset takes them; default 0
}

// gameServer is a game's serve command on CPU 0, and its Redis if it has one.
type gameServer struct {
	*cluster.Server
	dir         string
	certificate string // its file; empty without HTTPS
}

// serveGame starts a server with the data in dir.
func serveGame(ctx context.Context, dir, game string, set playSettings) (s *gameServer, err error) {
	s = &gameServer{dir: dir}
	cfg := cluster.ServeConfig{
		Game: game, Dir: dir, Redis: set.redis, Flags: append([]string{"--log-level", "error"}, set.args...),
		Prefix: []string{"taskset", "-c", cmp.Or(set.cpus, "0")}, Output: os.Stderr,
	}
	if !set.sheds {
		cfg.Env = []string{"LIMPET_MAX_CPU=0"}
	}
	if set.https {
		var key string
		if s.certificate, key, err = system.Certificate(dir); err != nil {
			return nil, err
		}
		cfg.Flags = append(cfg.Flags, "--tls-cert", s.certificate, "--tls-key", key)
	}
	if s.Server, err = cluster.Serve(ctx, cfg); err == nil && set.https {
		s.URL = strings.Replace(s.URL, "ws:", "wss:", 1)
	}
	return s, err
}

// newServer starts a server without data.
func (g *gameRun) newServer(ctx context.Context, game string, set playSettings) (*gameServer, error) {
	dir, err := os.MkdirTemp(g.dir, "server-")
	if err != nil {
		return nil, err
	}
	return serveGame(ctx, dir, game, set)
}

// discard stops the server, and removes its data.
func (s *gameServer) discard() error { return errors.Join(s.Stop(), os.RemoveAll(s.dir)) }

// pids returns all processes of the server.
func (s *gameServer) pids() (all []pid) {
	for _, p := range s.Processes {
		all = append(all, family(pid(p.Pid()))...)
	}
	return all
}

// sum adds up a field of a file in /proc over the server's processes.
func (s *gameServer) sum(file, field string) (sum float64) {
	for _, p := range s.pids() {
		sum += float64(p.field(file, field))
	}
	return sum
}

const (
	joinsPerSecond = 100
	// restAfterJoins keeps the backlog of the joins out of the measurement. They take a quarter of the core.
	restAfterJoins = 5 * time.Second
)

// runBots lets bots arrive and then play for the duration, and calls each with their reports.
func (s *gameServer) runBots(ctx context.Context, program string, bots int, duration time.Duration, each func(botproto.Report) error) error {
	return s.order(ctx, []string{program}, botproto.Order{Bots: bots, Ramp: arrivalOf(bots), Rest: restAfterJoins, For: duration}, each)
}

// arrivalOf returns the time in which so many bots arrive.
func arrivalOf(bots int) time.Duration { return time.Duration(bots) * time.Second / joinsPerSecond }

// order runs a bot program on CPU 1 as limpet load does.
func (s *gameServer) order(ctx context.Context, command []string, order botproto.Order, each func(botproto.Report) error) (err error) {
	cmd := exec.CommandContext(ctx, "taskset", slices.Concat([]string{"-c", "1"}, command, []string{"-" + botproto.Flag})...)
	// The bots' own collections would count as latency, and one takes half a second in an overload.
	cmd.Env, cmd.Stderr = append(os.Environ(), "GOGC=off", fmt.Sprintf("GOMEMLIMIT=%dMiB", max(256, 2*order.Bots))), os.Stderr
	if s.certificate != "" {
		cmd.Env = append(cmd.Env, "SSL_CERT_FILE="+s.certificate)
	}
	in, errIn := cmd.StdinPipe()
	out, errOut := cmd.StdoutPipe()
	if err := errors.Join(errIn, errOut, cmd.Start()); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cmd.Wait()) }()
	order.Gateways = []string{s.URL}
	defer func() { _ = in.Close() }() // it ends the bots, unless they have ended
	if err := json.NewEncoder(in).Encode(order); err != nil {
		return err
	}
	for reports := json.NewDecoder(out); ; {
		var r botproto.Report
		if err := reports.Decode(&r); err != nil {
			return fmt.Errorf("read the bots' report: %w", err)
		}
		if err := each(r); err != nil || r.Done {
			return err
		}
	}
}

// playBots runs bots, and returns what they have measured.
func (s *gameServer) playBots(ctx context.Context, program string, bots int, duration time.Duration) (total botproto.Figures, err error) {
	err = s.runBots(ctx, program, bots, duration, func(r botproto.Report) error {
		total = r.Total
		return nil
	})
	return total, err
}
