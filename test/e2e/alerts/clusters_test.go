//go:build e2e

package alerts

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/kinds/ledger"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// slow are alerts that a machine with too much to do may raise by itself.
const slow = "LimpetHostBusy|LimpetStoreSlow|LimpetDegrading|LimpetRoomsLate|LimpetTicksLeftOut|LimpetRoomStuck|LimpetLeaseLost|LimpetClockOff"

// TestRealClusters has the rules judge one cluster that is well and four that were broken, side by side.
func TestRealClusters(t *testing.T) {
	t.Parallel()
	states := []func(context.Context, *testing.T, []string) []trial{deployed, withoutStore, withoutKeys, wornOut, damaged}
	trials, metrics := make([][]trial, len(states)), used(t)
	t.Run("clusters", func(t *testing.T) {
		for i, state := range states {
			t.Run(fmt.Sprint(i), func(t *testing.T) {
				t.Parallel()
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute) // from now, because it may have waited long for its turn
				defer cancel()
				trials[i] = state(ctx, t, metrics)
			})
		}
	})
	if !t.Failed() {
		judge(t, slices.Concat(trials...)...)
	}
}

func start(ctx context.Context, t *testing.T, hosts int, set func(*cluster.Config)) *cluster.Cluster {
	t.Helper()
	c, end, err := cluster.Run(ctx, hosts, 1, set)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(end)
	return c
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func connect(ctx context.Context, t *testing.T, c *cluster.Cluster) *client.Client {
	t.Helper()
	p, err := client.Dial(ctx, client.Config{URLs: c.URLs()})
	must(t, err)
	t.Cleanup(p.Close)
	return p
}

// play joins rooms of a kind, and returns them.
func play(ctx context.Context, t *testing.T, p *client.Client, kind string) (all []*client.Room) {
	t.Helper()
	for i := range 6 {
		r, err := p.Join(ctx, wire.ModeJoinOrCreate, kind, fmt.Sprint("room-", i), nil)
		must(t, err)
		all = append(all, r)
	}
	return all
}

// until scrapes a cluster until seen accepts its metrics.
func until(ctx context.Context, t *testing.T, c *cluster.Cluster, metrics []string, seen func(scrape) bool) (s scrape) {
	t.Helper()
	wait.For(t, "the metrics", func() error {
		if s = look(ctx, c, metrics); !seen(s) {
			return fmt.Errorf("%v", s.values)
		}
		return nil
	})
	return s
}

// deployed drains and restarts a host, restarts the other one in place, and restarts the gateway, as docs/operations/draining-and-restarts.md
// says. No alert may fire.
func deployed(ctx context.Context, t *testing.T, metrics []string) []trial {
	c := start(ctx, t, 2, nil)
	play(ctx, t, connect(ctx, t, c), "ledger")
	all := []scrape{until(ctx, t, c, metrics, scrape.isComplete)}
	snap := func() { // not in the moment in which a room moves: that would be stretched to half a minute
		all = append(all, until(ctx, t, c, metrics, func(s scrape) bool {
			return !s.has("players_without_room") && (s.sum("up") < 3 || s.isComplete())
		}))
	}
	again := func(p *cluster.Process) {
		p.Signal(syscall.SIGTERM)
		snap()
		must(t, p.Start())
		must(t, p.Ready(ctx))
		snap()
	}
	gateway, one, two := c.Gateways[0], c.Hosts[0], c.Hosts[1]
	if s, err := cluster.Drain(ctx, gateway, one.Name, nil); err != nil || s.State != "drained" {
		t.Fatalf("drain: %+v, %v", s, err)
	}
	snap()
	again(one)
	must(t, c.Met(ctx))
	_, err := cluster.RestartInPlace(ctx, gateway, two.Name, func() error { two.Signal(syscall.SIGUSR2); return nil })
	must(t, err)
	snap()
	again(gateway)
	must(t, c.Met(ctx))
	snap()
	return []trial{{name: "a deploy", step: step, series: stretch(t, false, all...), may: slow}}
}

// withoutStore kills Redis and a host, after a room's code has failed.
func withoutStore(ctx context.Context, t *testing.T, metrics []string) []trial {
	c := start(ctx, t, 2, nil)
	rooms := append(play(ctx, t, connect(ctx, t, c), "ledger"), play(ctx, t, connect(ctx, t, c), "ledger-journal")...)
	before := until(ctx, t, c, metrics, scrape.isComplete)
	_, err := rooms[0].Send([]byte(ledger.Poison))
	must(t, err)
	failed := until(ctx, t, c, metrics, func(s scrape) bool { return s.has("rooms_failing") })
	c.Redis.Signal(syscall.SIGKILL)
	for _, r := range rooms {
		_, err := r.Send([]byte(`{"c":"c","n":1}`))
		must(t, err)
	}
	c.Hosts[1].Signal(syscall.SIGKILL)
	asking, stop := context.WithCancel(ctx)
	var joins sync.WaitGroup
	defer joins.Wait()
	defer stop()
	for i := range 8 {
		joins.Go(func() {
			p, err := client.Dial(asking, client.Config{URLs: c.URLs()})
			if err != nil {
				return // the test is over
			}
			defer p.Close()
			for asking.Err() == nil {
				_, _ = p.Join(asking, wire.ModeJoinOrCreate, "ledger", fmt.Sprint("new-", i), nil) // it is to fail
				_ = cluster.Sleep(asking, 100*time.Millisecond)
			}
		})
	}
	broken := until(ctx, t, c, metrics, func(s scrape) bool {
		return s.has("store_silent", "players_without_room", "joins_fail")
	})
	must(t, cluster.Sleep(ctx, 2*time.Second))
	return []trial{{name: "no store, and a host less", step: step, series: stretch(t, true, before, failed, broken, look(ctx, c, metrics)),
		fires: []string{"LimpetNodeDown ticket", "LimpetStoreDoesNotAnswer page", "LimpetPlayersWithoutRoom page", "LimpetJoinsFail page"},
		may:   slow + "|LimpetViewsDisagree|LimpetLinksBreak|LimpetNotReady|LimpetRoomsFail"}}
}

// withoutKeys has players come with tokens that the gateway refuses, spoils its key file, and kills the only host.
func withoutKeys(ctx context.Context, t *testing.T, metrics []string) []trial {
	keys := filepath.Join(t.TempDir(), "players.key")
	must(t, os.WriteFile(keys, []byte(strings.Repeat("k", 40)), 0o600))
	c := start(ctx, t, 1, func(cfg *cluster.Config) { cfg.Edge = []string{"--auth-keys", "HS256:" + keys, "--auth-refresh", "1s"} })
	before := until(ctx, t, c, metrics, scrape.isComplete)
	for range 6 {
		if p, err := client.Dial(ctx, client.Config{URLs: c.URLs(), Token: []byte("of another game")}); err == nil {
			p.Close()
			t.Error("a player got in with a token of another game")
		}
	}
	must(t, os.WriteFile(keys, []byte("short"), 0o600))
	g := c.Gateways[0]
	if err := g.Admin(ctx, "/v1/restart", map[string]any{"host": g.Name}, nil); err == nil || !strings.Contains(err.Error(), "--auth-keys") {
		t.Fatalf("a restart in place, which would end the gateway: %v", err)
	}
	c.Hosts[0].Signal(syscall.SIGKILL)
	broken := until(ctx, t, c, metrics, func(s scrape) bool {
		return s.has("logins_refused", "keys_old", "no_host")
	})
	return []trial{{name: "no keys, and no host", step: step, series: stretch(t, false, before, broken),
		fires: []string{"LimpetLoginsRefused page", "LimpetKeysNotLoaded ticket", "LimpetNodeDown ticket", "LimpetNoHost page"},
		may:   slow + "|LimpetNotReady"}}
}

// wornOut drains a host, so that the other one is full. There it has a room fail until it is broken, stops
// the process for longer than its lease, and empties Redis.
func wornOut(ctx context.Context, t *testing.T, metrics []string) []trial {
	c := start(ctx, t, 2, func(cfg *cluster.Config) { cfg.Host = []string{"--max-rooms", "6"} })
	rooms := play(ctx, t, connect(ctx, t, c), "ledger")
	before := until(ctx, t, c, metrics, scrape.isComplete)
	if s, err := cluster.Drain(ctx, c.Gateways[0], c.Hosts[0].Name, nil); err != nil || s.State != "drained" {
		t.Fatalf("drain: %+v, %v", s, err)
	}
	until(ctx, t, c, metrics, func(s scrape) bool { // otherwise it would leave the broken room to the drained host
		return s.sum("limpet_members_kind_hosts", `kind="ledger"`, `"host-2"`) == 0
	})
	_, err := rooms[0].Send([]byte(ledger.Doom))
	must(t, err)
	until(ctx, t, c, metrics, func(s scrape) bool { return s.has("rooms_broken") })
	late := connect(ctx, t, c)
	wait.For(t, "the gateway to learn of the free place", func() error {
		_, err := late.Join(ctx, wire.ModeJoinOrCreate, "ledger", "in-its-place", nil)
		return err
	})
	worn := until(ctx, t, c, metrics, func(s scrape) bool {
		return s.has("players_without_room", "hosts_full", "kind_without_host", "rooms_broken") && s.sum("limpet_host_lease") == 2 && s.viewsAgree()
	})
	other := c.Hosts[1]
	must(t, other.Pause(ctx))
	must(t, cluster.Sleep(ctx, 4*time.Second)) // two leases
	other.Signal(syscall.SIGCONT)
	until(ctx, t, c, metrics, func(s scrape) bool {
		return s.sum("limpet_host_leases_lost_total") > 0 && s.sum("limpet_host_lease") == 2
	})
	askRedis(ctx, t, c, "flushall")
	lost := until(ctx, t, c, metrics, func(s scrape) bool { // the leases went with the store, for a moment
		return s.has("store_awaits_restore") && s.sum("limpet_host_lease") == 2 && s.viewsAgree()
	})
	return []trial{{
		name: "a full host, a broken room", step: step, series: stretch(t, false, before, worn),
		fires: []string{"LimpetNodeFull ticket", "LimpetNoHost page", "LimpetRoomsFail ticket",
			"LimpetRoomsBroken page", "LimpetPlayersWithoutRoom page"},
		may: slow + "|LimpetNotReady|LimpetJoinsFail", // until the host tells that it has a place again
	}, {
		name: "then a lost lease, and a lost store", step: step, series: stretch(t, false, before, lost),
		fires: []string{"LimpetRoomsFail ticket", "LimpetLeaseLost ticket", "LimpetStoreAwaitsRestore page"},
		// The broken room goes with the store, sooner or later.
		may: strings.Replace(slow, "LimpetLeaseLost|", "", 1) +
			"|LimpetNotReady|LimpetJoinsFail|LimpetNodeFull|LimpetNoHost|LimpetRoomsBroken|LimpetPlayersWithoutRoom|LimpetStoreLostData",
	}}
}

// damaged spoils the checkpoints of a host that was killed, accepts that loss, and then starts the gateway with too little memory.
func damaged(ctx context.Context, t *testing.T, metrics []string) []trial {
	c := start(ctx, t, 1, nil)
	player := connect(ctx, t, c)
	play(ctx, t, player, "ledger")
	before := until(ctx, t, c, metrics, scrape.isComplete)
	const record = "{limpet:ledger/room-0}"
	until(ctx, t, c, metrics, func(scrape) bool { return askRedis(ctx, t, c, "hexists", record, "data") == "1" })
	host, gateway := c.Hosts[0], c.Gateways[0]
	host.Signal(syscall.SIGKILL)
	askRedis(ctx, t, c, "eval", `local whole = redis.call("hget", KEYS[1], "data")
		redis.call("hset", KEYS[1], "pdata", whole, "data", whole:sub(1, -5) .. "torn")`, "1", record)
	must(t, host.Start())
	until(ctx, t, c, metrics, func(s scrape) bool { return s.has("store_awaits_restore") })
	must(t, gateway.Admin(ctx, "/v1/accept-loss", map[string]any{}, nil))
	until(ctx, t, c, metrics, func(s scrape) bool {
		return s.has("checkpoints_damaged") && !s.has("store_awaits_restore") && !s.has("rooms_broken")
	})
	player.Close() // the next gateway would refuse its resumes, before or after the last scrape
	gateway.Signal(syscall.SIGKILL)
	gateway.Change("", "--memory", "4")
	must(t, gateway.Start())
	broken := until(ctx, t, c, metrics, func(s scrape) bool {
		return s.sum("up") == 2 && s.has("short_of_resources") && s.isComplete() && s.sum("limpet_members_hosts") == 2 && s.sum("limpet_host_lease") == 1
	})
	return []trial{{name: "a damaged checkpoint, and no memory", step: step, series: stretch(t, false, before, broken),
		fires: []string{"LimpetCheckpointsDamaged ticket", "LimpetShortOfResources page"},
		may:   slow + "|LimpetNotReady|LimpetPlayersWithoutRoom|LimpetRoomsFail"}}
}

func askRedis(ctx context.Context, t *testing.T, c *cluster.Cluster, command ...string) string {
	t.Helper()
	out, err := exec.CommandContext(ctx, "redis-cli", append([]string{"-e", "-u", c.RedisURL()}, command...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return strings.TrimSpace(string(out))
}
