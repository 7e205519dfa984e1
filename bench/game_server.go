//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/limpet-games/limpet/bench/system"
	"github.com/limpet-games/limpet/internal/botproto"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

type playSettings struct {
	players int
	redis   bool
	sheds   bool     // the server keeps its default of --max-cpu
	args    []string // further flags of serve
}

// gameServer is a game's serve command on CPU 0, and its Redis if it has one.
type gameServer struct {
	*cluster.Server
	dir string
}

// serveGame starts a server with the data in dir.
func serveGame(ctx context.Context, dir, game string, set playSettings) (*gameServer, error) {
	cfg := cluster.ServeConfig{
		Game: game, Dir: dir, Redis: set.redis, Flags: append([]string{"--log-level", "error"}, set.args...),
		Prefix: []string{"taskset", "-c", "0"}, Output: os.Stderr,
	}
	if !set.sheds {
		cfg.Env = []string{"LIMPET_MAX_CPU=0"}
	}
	server, err := cluster.Serve(ctx, cfg)
	return &gameServer{server, dir}, err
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

// hostCounts sums up the hosts' counters.
type hostCounts struct {
	at              time.Time
	ticks, messages float64
}

func (s *gameServer) count() (hostCounts, error) {
	c := hostCounts{at: time.Now()}
	state, err := s.Data.ReadState()
	if err != nil {
		return c, err
	}
	for _, host := range state.Nodes[1:] {
		metrics, err := system.ScrapeWith("http://"+host.Ops+"/metrics", s.OpsToken)
		if err != nil {
			return c, err
		}
		for series, n := range metrics {
			if strings.HasPrefix(series, "limpet_room_ticks_total{") {
				c.ticks += n
			} else if strings.HasPrefix(series, `limpet_messages_total{event="sent"`) {
				c.messages += n
			}
		}
	}
	return c, nil
}

// played is what a server did once its bots had joined.
type played struct {
	players             int
	latencyMS           float64 // p99
	requests, transfers botproto.Times
	joinMS              float64 // p50
	cores, botCores     float64
	written             float64 // bytes per second

	states, ticks, messages float64 // per second
}

const (
	joinsPerSecond = 100
	// restAfterJoins keeps the backlog of the joins out of the measurement. They take a quarter of the core.
	restAfterJoins = 5 * time.Second
)

// runBots runs a bot program on CPU 1 as limpet load does, and calls each with its reports.
func (s *gameServer) runBots(ctx context.Context, program string, bots int, duration time.Duration, each func(botproto.Report) error) (err error) {
	cmd := exec.CommandContext(ctx, "taskset", "-c", "1", program, "-"+botproto.Flag)
	// The bots' own collections would count as latency, and one takes half a second in an overload.
	cmd.Env, cmd.Stderr = append(os.Environ(), "GOGC=off", fmt.Sprintf("GOMEMLIMIT=%dMiB", max(2048, bots/2))), os.Stderr
	in, errIn := cmd.StdinPipe()
	out, errOut := cmd.StdoutPipe()
	if err := errors.Join(errIn, errOut, cmd.Start()); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cmd.Wait()) }()
	order := botproto.Order{Gateways: []string{s.URL}, Bots: bots, Ramp: time.Duration(bots) * time.Second / joinsPerSecond,
		Rest: restAfterJoins, For: duration}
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

// playBots runs bots, and measures the server's processes.
func (s *gameServer) playBots(ctx context.Context, program string, bots int, duration time.Duration) (p played, err error) {
	server := s.pids()
	written := func() (bytes int) {
		for _, p := range server {
			bytes += p.field("io", "write_bytes:")
		}
		return bytes
	}
	var used func() ([]time.Duration, error)
	var began time.Time
	var before int
	var first, last hostCounts
	err = s.runBots(ctx, program, bots, duration, func(r botproto.Report) (err error) {
		switch {
		case r.Done:
			p.latencyMS, p.botCores = r.Total.Latency.P99, r.Total.CPU/r.Total.Seconds
			p.joinMS, p.states = r.Total.Joins.P50, float64(r.Total.States)/r.Total.Seconds
			seconds := last.at.Sub(first.at).Seconds()
			p.ticks, p.messages = (last.ticks-first.ticks)/seconds, (last.messages-first.messages)/seconds
			p.requests, p.transfers = r.Total.Requests, r.Total.Transfers
		case r.Settled && used == nil:
			if first, err = s.count(); err != nil {
				return err
			}
			used, began, before = measureCPU(server), time.Now(), written()
		case r.Settled:
			cpu, err := used()
			if err != nil {
				return err
			}
			if time.Since(began) > duration-2*time.Second && last.at.IsZero() {
				if last, err = s.count(); err != nil {
					return err
				}
			}
			seconds := time.Since(began).Seconds()
			p.players, p.cores, p.written = r.Playing, cpu[0].Seconds()/seconds, float64(written()-before)/seconds
		}
		return nil
	})
	return p, err
}
