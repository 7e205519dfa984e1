//go:build e2e && linux

// Package rollouts changes the rules and the messages of the world template while it is played, and kills its processes.
//
//	go test -tags e2e ./test/e2e/rollouts -v -timeout 30m -rollouts 20
package rollouts

import (
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/world"
)

var rollouts = flag.Int("rollouts", 2, "the number of rollouts, each of which is rolled back")

const players = 12

var hosts = []string{"host-1", "host-2"}

func TestWorldConservesItems(t *testing.T) {
	s := start(t)
	// Each way takes the server from one build to another, and back. Their number and that of the pairs have no common
	// divisor, so that all combinations occur.
	ways := []func(from, to string){s.killCanary, s.killServer, s.undo, s.killOldHost}
	pairs := [][2]int{{0, 1}, {0, 2}, {1, 2}}
	running := s.builds[0]
	for i := range *rollouts {
		pair := pairs[i%len(pairs)]
		from, to := s.builds[pair[0]], s.builds[pair[1]]
		if running != from {
			s.must(s.reload(from, "--force"))
			running = from
		}
		t.Logf("rollout %d, from %s to %s", i+1, filepath.Base(from), filepath.Base(to))
		ways[i%len(ways)](from, to)
		s.play()
	}
	newest := s.builds[len(s.builds)-1] // it handles the outcomes that the others have kept
	s.must(s.reload(newest))
	if err := s.players.Stop(); err != nil {
		t.Error(err)
	}
	books, err := world.Audit(t.Context(), newest, s.Server)
	s.must(err)
	if len(books.Profiles) != players || books.Issued.Pearls == 0 {
		t.Errorf("%d profiles hold %+v", len(books.Profiles), books.Held)
	}
	t.Logf("after %d trades, players hold the %+v that the game has issued", s.players.Trades.Load(), books.Held)
}

// killCanary kills the first host with the new build, so that the old build recovers its rooms.
func (s *server) killCanary(_, to string) {
	ended := s.beginReload(to, "--watch-for", "5m")
	canary := s.awaitCanary(to, ended)
	s.play()
	s.kill(canary)
	if err := <-ended; err == nil {
		s.t.Fatal("the rollout has not halted")
	}
}

// killServer kills all processes after a rollout, and starts the old build.
func (s *server) killServer(from, to string) {
	s.must(s.reload(to))
	s.play()
	s.crashInto(from)
}

// undo takes a rollout back after a host has crashed.
func (s *server) undo(_, to string) {
	s.must(os.RemoveAll(s.Data.Path("previous"))) // or the reload might be a rollback itself
	s.must(s.reload(to))
	s.kill(0)
	s.play()
	s.must(s.reload("--undo", "--force"))
}

// killOldHost kills the host with the old build, so that the new build recovers its rooms, and then the whole server.
func (s *server) killOldHost(from, to string) {
	ended := s.beginReload(to, "--watch-for", "5m")
	canary := s.awaitCanary(to, ended)
	s.play()
	s.kill(1 - canary)
	s.play()
	s.crashInto(to)
	s.t.Log("the reload that has lost its server:", <-ended)
	s.play()
	s.must(s.reload(from, "--force"))
}

// server is a game's serve command, with players.
type server struct {
	*cluster.Server
	t       *testing.T
	builds  []string // executables
	players *world.Players
}

func start(t *testing.T) *server {
	s, built := &server{t: t}, t.TempDir()
	for i, edits := range [][]world.Edit{first, second, third} {
		game, err := world.Build(t.Context(), built, fmt.Sprint("build-", i+1), edits...)
		s.must(err)
		s.builds = append(s.builds, game)
	}
	dir, err := os.MkdirTemp("", "rollouts-")
	s.must(err)
	s.Server, err = cluster.Serve(t.Context(), cluster.ServeConfig{Game: s.builds[0], Dir: dir, Flags: []string{"--hosts", "2", "--max-cpu", "0"}})
	s.must(err)
	t.Cleanup(func() {
		s.must(s.Stop())
		if t.Failed() {
			t.Log("the log and the data are in", dir)
		} else {
			s.must(os.RemoveAll(dir))
		}
	})
	s.awaitHosts()
	s.players, err = world.Play(t.Context(), s.URL, players)
	s.must(err)
	s.play()
	return s
}

func (s *server) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// play returns when the hosts run, and the players have traded some more.
func (s *server) play() {
	s.t.Helper()
	s.awaitHosts()
	want := s.players.Trades.Load() + players
	err := s.Processes[0].Await(s.t.Context(), func(context.Context) error {
		if s.players.Trades.Load() < want {
			return errors.New("the players do not trade")
		}
		return nil
	})
	if err != nil {
		s.t.Fatal(errors.Join(err, s.players.Stop()))
	}
}

// reload omits the canary's comparisons, because the builds are meant to behave differently.
func (s *server) reload(args ...string) error {
	command := []string{s.builds[0], "rollout", "--data", string(s.Data), "--canary", "0"}
	if !slices.Contains(args, "--watch-for") {
		command = append(command, "--watch-for", "2s")
	}
	_, err := cluster.Output(s.t.Context(), "", append(command, args...)...)
	return err
}

func (s *server) beginReload(args ...string) <-chan error {
	ended := make(chan error, 1)
	go func() { ended <- s.reload(args...) }()
	return ended
}

// awaitHosts returns the states of all hosts, once they serve.
func (s *server) awaitHosts() (states []api.RestartState) {
	s.t.Helper()
	ops := admin.Client{URLs: []string{s.OpsURL}, Token: s.OpsToken}
	for _, host := range hosts {
		s.must(s.Processes[0].Await(s.t.Context(), func(ctx context.Context) error {
			got, err := admin.GetRestart.Call(ctx, &ops, api.HostName{Host: host})
			if err != nil {
				return err
			}
			if got.State != "serving" {
				return fmt.Errorf("%s is %s", host, got.State)
			}
			states = append(states, got)
			return nil
		}))
	}
	return states
}

// awaitCanary returns the index of the host that runs a build.
func (s *server) awaitCanary(build string, ended <-chan error) int {
	s.t.Helper()
	runsIt := func(h api.RestartState) bool { return strings.Contains(h.Build, filepath.Base(build)) }
	for {
		select {
		case err := <-ended:
			s.t.Fatal("the reload has ended: ", err)
		case <-time.After(200 * time.Millisecond):
		}
		if i := slices.IndexFunc(s.awaitHosts(), runsIt); i >= 0 {
			return i
		}
	}
}

func (s *server) kill(host int) {
	s.t.Helper()
	pid := s.awaitHosts()[host].PID
	if pid <= 0 {
		s.t.Fatalf("%s has the process ID %d", hosts[host], pid)
	}
	s.must(syscall.Kill(pid, syscall.SIGKILL))
}

// crashInto kills serve, whose children die with it, and starts a build, even if a server would reject it.
func (s *server) crashInto(build string) {
	serve := s.Processes[0]
	serve.Signal(syscall.SIGKILL)
	executable, err := os.ReadFile(build)
	s.must(err)
	sum := sha256.Sum256(executable)
	s.must(os.Symlink(fmt.Sprintf("builds/%x", sum[:8]), s.Data.Path("accepted"))) // as install --force does
	serve.Change(build)
	s.must(serve.Start())
}
