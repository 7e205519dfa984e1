//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/bench/system"
	"github.com/limpet-games/limpet/internal/botproto"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/supervisor"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
)

type playSettings struct {
	players int
	redis   bool
	sheds   bool     // the server keeps its default of --max-cpu
	args    []string // further flags of serve
}

// gameServer is a game's serve command, and its Redis if it has one.
type gameServer struct {
	dir, url  string
	processes []*exec.Cmd
}

func (s *gameServer) data() datadir.Dir { return datadir.Dir(filepath.Join(s.dir, "data")) }

func (s *gameServer) start(ctx context.Context, game string, set playSettings) error {
	var ports supervisor.Ports
	var addrs [3]string // for players, operators and Redis
	for i := range addrs {
		var err error
		if addrs[i], err = ports.Free(); err != nil {
			return err
		}
	}
	s.url = "ws://" + addrs[0]
	args := []string{game, "serve", "--data", string(s.data()), "--listen", addrs[0], "--ops", addrs[1], "--log-level", "error"}
	args = append(args, set.args...)
	if host, port, _ := net.SplitHostPort(addrs[2]); set.redis {
		args = append(args, "--redis", "redis://"+addrs[2])
		if err := s.run(nil, "redis-server", "--bind", host, "--port", port, "--dir", s.dir, "--appendonly", "yes", "--save", ""); err != nil {
			return err
		}
	}
	env := []string{"XDG_STATE_HOME=" + s.dir}
	if !set.sheds {
		env = append(env, "LIMPET_MAX_CPU=0")
	}
	if err := s.run(env, args...); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return poll(ctx, 20*time.Millisecond, func() (bool, error) {
		resp, err := http.Get("http://" + addrs[1] + "/readyz")
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK, nil
	})
}

func (s *gameServer) run(env []string, args ...string) error {
	cmd := exec.Command("taskset", append([]string{"-c", "0"}, args...)...)
	cmd.Env, cmd.Stderr = append(os.Environ(), env...), os.Stderr
	err := cmd.Start()
	if err == nil {
		s.processes = append(s.processes, cmd)
	}
	return err
}

func (s *gameServer) stop() (err error) {
	for _, cmd := range slices.Backward(s.processes) {
		err = errors.Join(err, cmd.Process.Signal(syscall.SIGTERM), cmd.Wait())
	}
	return err
}

// hostCounts sums up the hosts' counters.
type hostCounts struct {
	at              time.Time
	ticks, messages float64
}

func (s *gameServer) count() (hostCounts, error) {
	c := hostCounts{at: time.Now()}
	state, errState := s.data().ReadState()
	_, token, err := opshttp.ReadTokens(s.data().Path(datadir.OpsTokens))
	if err := errors.Join(errState, err); err != nil {
		return c, err
	}
	for _, host := range state.Nodes[1:] {
		metrics, err := system.ScrapeWith("http://"+host.Ops+"/metrics", token)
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
	players         int
	latencyMS       float64 // p99
	joinMS          float64 // p50
	cores, botCores float64
	written         float64 // bytes per second

	states, ticks, messages float64 // per second
}

const (
	joinsPerSecond = 100
	// restAfterJoins keeps the backlog of the joins out of the measurement. They take a quarter of the core.
	restAfterJoins = 5 * time.Second
)

// playBots runs a bot program as limpet load does, and measures the server's processes.
func (s *gameServer) playBots(ctx context.Context, program string, bots int, duration time.Duration) (p played, err error) {
	var server []pid
	for _, cmd := range s.processes {
		server = append(server, family(pid(cmd.Process.Pid))...)
	}
	cmd := exec.CommandContext(ctx, "taskset", "-c", "1", program, "-"+botproto.Flag)
	// The bots' own collections would count as latency, and one takes half a second in an overload.
	cmd.Env, cmd.Stderr = append(os.Environ(), "GOGC=off", fmt.Sprintf("GOMEMLIMIT=%dMiB", max(2048, bots/2))), os.Stderr
	in, errIn := cmd.StdinPipe()
	out, errOut := cmd.StdoutPipe()
	if err := errors.Join(errIn, errOut, cmd.Start()); err != nil {
		return p, err
	}
	defer func() { err = errors.Join(err, cmd.Wait()) }()
	order := botproto.Order{Gateways: []string{s.url}, Bots: bots, Ramp: time.Duration(bots) * time.Second / joinsPerSecond,
		Rest: restAfterJoins, For: duration}
	defer func() { _ = in.Close() }() // it ends the bots, unless they have ended
	if err := json.NewEncoder(in).Encode(order); err != nil {
		return p, err
	}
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
	for reports := json.NewDecoder(out); ; {
		var r botproto.Report
		if err := reports.Decode(&r); err != nil {
			return p, fmt.Errorf("read the bots' report: %w", err)
		}
		switch {
		case r.Done:
			p.latencyMS, p.botCores = r.Total.Latency.P99, r.Total.CPU/r.Total.Seconds
			p.joinMS, p.states = r.Total.Joins.P50, float64(r.Total.States)/r.Total.Seconds
			seconds := last.at.Sub(first.at).Seconds()
			p.ticks, p.messages = (last.ticks-first.ticks)/seconds, (last.messages-first.messages)/seconds
			return p, nil
		case r.Settled && used == nil:
			if first, err = s.count(); err != nil {
				return p, err
			}
			used, began, before = measureCPU(server), time.Now(), written()
		case r.Settled:
			cpu, err := used()
			if err != nil {
				return p, err
			}
			if time.Since(began) > duration-2*time.Second && last.at.IsZero() {
				if last, err = s.count(); err != nil {
					return p, err
				}
			}
			seconds := time.Since(began).Seconds()
			p.players, p.cores, p.written = r.Playing, cpu[0].Seconds()/seconds, float64(written()-before)/seconds
		}
	}
}
