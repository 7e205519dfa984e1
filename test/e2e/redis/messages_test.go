//go:build e2e

package redis

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/payments"
	"github.com/limpet-games/limpet/test/support/wait"
)

// Rooms pass coins while a host crashes, and through two Sentinel failovers that lose the old primary's last writes.
// One kind runs in isolated processes.
func TestMessagesSurviveSentinelFailover(t *testing.T) {
	dir := cmp.Or(os.Getenv("LIMPET_E2E_LOGS"), t.TempDir())
	cfg := cluster.Config{Dir: dir, Hosts: 3, Log: t.Output()}
	var err error
	if cfg.Roomd, err = cluster.Program(t.Context(), dir, "test/programs/coins"); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	_, primary := storetest.StartRedis(t, "--appendonly", "yes", "--repl-diskless-sync-delay", "0")
	host, port, _ := net.SplitHostPort(primary.Addr)
	servers := map[string]*storetest.Redis{}
	for range 2 {
		_, replica := storetest.StartRedis(t, "--replicaof", host+" "+port, "--repl-diskless-sync-delay", "0")
		servers[replica.Addr] = replica
	}
	awaitReplicas := func() {
		conn := dial(t, primary.Addr)
		wait.Until(t, "the replicas are connected", func() bool {
			return strings.Count(conn.Info(ctx, "replication").Val(), "state=online") == len(servers)
		})
	}
	awaitReplicas()
	conf := filepath.Join(t.TempDir(), "sentinel.conf")
	if err := os.WriteFile(conf, fmt.Appendf(nil, "sentinel monitor main %s %s 1\n", host, port), 0o600); err != nil {
		t.Fatal(err)
	}
	addr := storetest.StartSentinel(t, conf).Addr
	cfg.Host = []string{"--redis", "redis://" + addr + "?master_name=main", "--isolate", "journaled-purse"}
	c, err := cluster.Start(ctx, cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Stop() })

	game := payments.New(ctx, t, c)
	stop := game.Play()
	game.Progress(200)
	c.Hosts[0].Signal(syscall.SIGKILL)
	game.Progress(200)
	if err := c.Hosts[0].Start(); err != nil {
		t.Fatal(err)
	}
	if err := c.Hosts[0].Ready(ctx); err != nil {
		t.Fatal(err)
	}
	game.Progress(1000) // hosts discover the replica every 2 s

	sentinel := dial(t, addr)
	for len(servers) > 0 {
		awaitReplicas()
		wait.For(t, "the failover starts", func() error { return sentinel.Do(ctx, "sentinel", "failover", "main").Err() })
		var promoted *storetest.Redis
		wait.Until(t, "a replica is promoted", func() bool {
			addr, _ := sentinel.Do(ctx, "sentinel", "get-master-addr-by-name", "main").StringSlice()
			promoted = servers[strings.Join(addr, ":")]
			return promoted != nil
		})
		game.Progress(1000)
		primary.Kill()
		primary = promoted
		delete(servers, promoted.Addr)
		game.Progress(200)
	}
	stop()
	game.Verify()
	game.AwaitUnloaded()
}
