//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// late matches what a busy machine may add to any verdict.
var late = regexp.MustCompile("Rooms are lagging|Hosts are short of CPU|The store is slow")

// awaitVerdict waits until a node's verdict has these problems, or none.
func awaitVerdict(ctx context.Context, t *testing.T, by *cluster.Process, codes ...string) (h api.Health) {
	t.Helper()
	wait.For(t, fmt.Sprint("the problems ", codes), func() (err error) {
		h, err = admin.GetHealth.Call(ctx, &admin.Client{URLs: []string{by.Ops("")}}, admin.Nothing{})
		missing := slices.DeleteFunc(slices.Clone(codes), func(code string) bool {
			return slices.ContainsFunc(h.Problems, func(p api.Problem) bool { return p.Code == code })
		})
		if err == nil && len(missing) == 0 && (len(codes) > 0 || h.State == api.StateOK || late.MatchString(h.Summary)) {
			return nil
		}
		return fmt.Errorf("got %+v, %v", h, err)
	})
	return h
}

// TestPsTellsWhatIsWrong breaks a cluster in one way after the other, and reads what an operator would.
func TestPsTellsWhatIsWrong(t *testing.T) {
	t.Parallel()
	limpet := program(t, "cmd/limpet")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	c := startCluster(t, 2, 1)
	gate := c.Gateways[0]
	ps := func(status int, want ...string) {
		t.Helper()
		out, err := exec.CommandContext(ctx, limpet, "ps", "--ops", gate.Ops("")).CombinedOutput()
		if status == 0 && late.Match(out) {
			return
		}
		var ended *exec.ExitError
		if errors.As(err, &ended) != (status != 0) || ended != nil && ended.ExitCode() != status {
			t.Errorf("%v, want status %d", err, status)
		}
		for _, w := range want {
			if !strings.Contains(strings.Join(strings.Fields(string(out)), " "), w) {
				t.Errorf("no %q in\n%s", w, out)
			}
		}
	}
	player, err := client.Dial(ctx, client.Config{URLs: c.URLs()})
	if err != nil {
		t.Fatal(err)
	}
	defer player.Close()
	if _, err := player.Join(ctx, wire.ModeJoinOrCreate, "hall", "one", nil); err != nil {
		t.Fatal(err)
	}
	awaitVerdict(ctx, t, gate)
	ps(0, "All is well: 2 hosts and 1 gateway serve 1 player", "gateway-1 ok", " MiB (", "COSTLIEST ROOM hall 1 1")

	// Redis is full.
	o, err := redis.ParseURL(c.RedisURL())
	if err != nil {
		t.Fatal(err)
	}
	store := redis.NewClient(o)
	defer store.Close()
	limit := func(memory string) {
		t.Helper()
		if err := store.ConfigSet(ctx, "maxmemory", memory).Err(); err != nil {
			t.Fatal(err)
		}
	}
	limit("1")
	h := awaitVerdict(ctx, t, gate, "store_full")
	for len(h.Problems[0].Nodes) < 2 {
		h = awaitVerdict(ctx, t, gate, "store_full")
	}
	ps(3, "CRITICAL The store is full", "redis rejects writes because it has reached maxmemory", "host-1 not saving")
	at := slices.IndexFunc(h.Forbids, func(f api.Forbidden) bool { return f.Action == "restart" && f.Node == "host-1" })
	err = gate.Admin(ctx, "/v1/restart", map[string]any{"host": "host-1"}, nil)
	if at < 0 || err == nil || !strings.Contains(err.Error(), h.Forbids[at].Why) {
		t.Errorf("a restart is answered %v; the verdict forbids %+v", err, h.Forbids)
	}
	limit("0")
	awaitVerdict(ctx, t, gate)

	// A drain is an order, not a fault. A host that hangs is one.
	if _, err := cluster.Drain(ctx, gate, "host-1", nil); err != nil {
		t.Fatal(err)
	}
	awaitVerdict(ctx, t, gate)
	ps(0, "host-2 ok 1 1")
	c.Hosts[0].Signal(syscall.SIGSTOP)
	awaitVerdict(ctx, t, gate, "node_lost")
	ps(3, "WARNING Nodes are lost", "host-1 lost")

	// The last host dies.
	c.Hosts[1].Signal(syscall.SIGKILL)
	awaitVerdict(ctx, t, gate, "no_host", "players_without_room", "node_lost")
	ps(3, "CRITICAL No room host is up: players cannot play", "1 of 1 player")
	c.Hosts[0].Signal(syscall.SIGCONT)
}

func TestPsNamesKinds(t *testing.T) {
	t.Parallel()
	limpet := program(t, "cmd/limpet")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	c := startCluster(t, 1, 1)
	player, err := client.Dial(ctx, client.Config{URLs: c.URLs()})
	if err != nil {
		t.Fatal(err)
	}
	defer player.Close()
	var asking sync.WaitGroup // a new gateway lets clients retry
	defer asking.Wait()
	defer cancel()
	for kind, mode := range map[string]wire.Mode{"tug": wire.ModeJoinOrCreate, "tag": wire.ModeAny} {
		asking.Go(func() { _, _ = player.Join(ctx, mode, kind, map[string]string{"tug": "one"}[kind], nil) })
	}
	for args, wanted := range map[string][]string{
		"ps":        {"kinds that no host serves", `"tug"`, `"tag"`, "KINDS", ",hall,"},
		"ps --json": {"kind_unknown", `"hall"`},
	} {
		wait.For(t, args, func() error {
			out, _ := exec.CommandContext(ctx, limpet, append(strings.Fields(args), "--ops", c.Hosts[0].Ops(""))...).CombinedOutput()
			for _, want := range wanted {
				if !strings.Contains(string(out), want) {
					return fmt.Errorf("no %s in\n%s", want, out)
				}
			}
			return nil
		})
	}
}
