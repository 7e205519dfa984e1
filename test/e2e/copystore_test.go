//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/kinds/match"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// TestStoreMovesToRedis kills hosts on SQLite whose rooms have pending tasks, and starts them on a copy in Redis.
func TestStoreMovesToRedis(t *testing.T) {
	t.Parallel()
	cli, roomd := program(t, "cmd/limpet"), program(t, "test/programs/roomd")
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	var up atomic.Bool
	scores := startScorer(t)
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !up.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		scores.ServeHTTP(w, r)
	}))
	defer service.Close()
	data := t.TempDir()
	c := startClusterOf(t, cluster.Config{Roomd: roomd, Hosts: 2, Gateways: 1, Data: data,
		Env: []string{match.ServiceVariable + "=" + service.URL}})
	programs := map[string]string{"ban": cli, "bans": cli, "restore": program(t, "test/programs/served")}
	limpet := func(want string, args ...string) error {
		out, _ := exec.CommandContext(ctx, programs[args[0]], args...).CombinedOutput()
		if !strings.Contains(strings.Join(strings.Fields(string(out)), " "), want) {
			return fmt.Errorf("limpet %s: no %q in\n%s", args[0], want, out)
		}
		return nil
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	player, err := client.Dial(ctx, client.Config{URLs: c.URLs()})
	must(err)
	defer func() { player.Close() }()

	// Two matches are over, and two that no player will join again are not. All owe the service a report.
	kinds := []string{"match", "match-journal"}
	for _, kind := range kinds {
		must(playMatch(ctx, player, kind, "over", 0))
		r, err := player.Join(ctx, wire.ModeCreate, kind, "open", nil)
		must(err)
		for range 4 {
			_, err := r.Send([]byte("move"))
			must(err)
		}
		wait.For(t, "durable inputs", func() error {
			if s := r.Status(); s.Durable < 4 {
				return fmt.Errorf("%+v", s)
			}
			return nil
		})
	}
	must(limpet("cheater", "ban", "cheater", "--for", "1h", "--ops", c.Hosts[0].Ops("")))
	must(limpet("in use", "restore", data, "--redis", c.RedisURL()))
	for _, p := range append(c.Gateways, c.Hosts...) { // no process remembers anything
		p.Signal(syscall.SIGKILL)
	}
	player.Close()

	must(limpet("verified: rooms 2, closed rooms 2", "restore", data, "--redis", c.RedisURL()+"?prefix=trial"))
	must(limpet("task reminders 4, bans and maintenance 1", "restore", data, "--redis", c.RedisURL()))
	up.Store(true)
	for _, p := range c.Hosts {
		p.Change("", "--data=", "--redis", c.RedisURL())
		must(p.Start())
	}
	must(c.Gateways[0].Start())
	scores.wantAll(ctx, t, []string{"match/over", "match-journal/over"})
	wait.For(t, "the reports of the open matches", func() error {
		scores.mu.Lock()
		defer scores.mu.Unlock()
		if len(scores.matches) != 4 {
			return fmt.Errorf("%v", scores.matches)
		}
		return nil
	})
	must(limpet("cheater", "bans", "--ops", c.Hosts[0].Ops("")))
	must(limpet("hosts are running", "restore", data, "--redis", c.RedisURL()))

	met(ctx, t, c)
	player, err = client.Dial(ctx, client.Config{URLs: c.URLs()})
	must(err)
	for _, kind := range kinds {
		must(playMatch(ctx, player, kind, "open", 0))
	}
	scores.wantAll(ctx, t, []string{"match/open", "match-journal/open"})
	scores.mu.Lock()
	defer scores.mu.Unlock()
	for _, kind := range kinds {
		for _, r := range scores.matches[kind+"/open"] {
			if r.Over && r.Played != 5 {
				t.Errorf("%+v: want 4 moves before the copy and one after it", r)
			}
		}
	}
}
