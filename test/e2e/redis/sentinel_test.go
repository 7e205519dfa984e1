//go:build e2e

package redis

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/stall"
	"github.com/limpet-games/limpet/test/support/wait"
)

// SENTINEL FAILOVER leaves the former primary writable. Two of three Sentinels hang, and the third refuses one of the
// hosts: all hosts switch all the same, and nothing that was confirmed is lost.
func TestSentinelFailover(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	_, primary := storetest.StartRedis(t, "--appendonly", "yes", "--repl-diskless-sync-delay", "0")
	host, port, _ := net.SplitHostPort(primary.Addr)
	_, replica := storetest.StartRedis(t, "--replicaof", host+" "+port)
	former := dial(t, primary.Addr)
	wait.Until(t, "the replica is connected", func() bool {
		return strings.Contains(former.Info(ctx, "replication").Val(), "state=online")
	})
	var sentinels []*storetest.Redis
	var addrs []string
	for range 3 {
		conf := filepath.Join(t.TempDir(), "sentinel.conf")
		text := fmt.Sprintf("sentinel monitor main %s %s 2\nuser last on >secret %s\n", host, port, sentinelRights)
		if err := os.WriteFile(conf, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		sentinel := storetest.StartSentinel(t, conf)
		sentinels, addrs = append(sentinels, sentinel), append(addrs, sentinel.Addr)
	}
	url := "redis://" + strings.Join(addrs, ",") + "?master_name=main"

	s := start(t, "--redis", url)
	last := s.c.Hosts[len(s.c.Hosts)-1]
	last.Signal(syscall.SIGTERM)
	last.Change("", "--redis", url+"&sentinel_username=last&sentinel_password=secret")
	if err := last.Start(); err != nil {
		t.Fatal(err)
	}
	if err := last.Ready(ctx); err != nil {
		t.Fatal(err)
	}
	s.redis = dial(t, replica.Addr)
	s.play(ctx, t)
	if err := cluster.Sleep(ctx, 3*time.Second); err != nil { // hosts discover the replica every 2 s
		t.Fatal(err)
	}

	for _, sentinel := range sentinels[1:] {
		if err := sentinel.Pause(); err != nil {
			t.Fatal(err)
		}
	}
	leader := dial(t, addrs[0])
	if err := leader.Do(ctx, "acl", "setuser", "last", "-@all").Err(); err != nil {
		t.Fatal(err)
	}
	wait.For(t, "the failover starts", func() error { return leader.Do(ctx, "sentinel", "failover", "main").Err() })
	wait.Until(t, "the replica is promoted", func() bool {
		addr, _ := leader.Do(ctx, "sentinel", "get-master-addr-by-name", "main").StringSlice()
		return strings.Join(addr, ":") == replica.Addr
	})
	s.allHostsBeat(ctx, t)

	s.stopPlaying()
	for _, f := range s.fleets {
		if err := f.Settle(ctx); err != nil {
			t.Fatal(err)
		}
	}
	s.savedAgain(ctx, t, (&stage{redis: former}).saved(ctx, t))
	primary.Kill()
	last.Change("", "--redis", url)
	s.judge(ctx, t)
}

// sentinelRights are those that docs/operations/redis.md lists.
const sentinelRights = "+@connection +sentinel|get-master-addr-by-name +sentinel|master +sentinel|myid " +
	"+sentinel|replicas +sentinel|sentinels"

func dial(t *testing.T, addr string) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: addr})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// allHostsBeat checks that the heartbeat of every host advances in the stage's Redis within a second.
func (s *stage) allHostsBeat(ctx context.Context, t *testing.T) {
	t.Helper()
	began, first, advanced := time.Now(), map[string]string{}, map[string]bool{}
	for len(advanced) < len(s.c.Hosts) {
		if cluster.Sleep(ctx, 20*time.Millisecond) != nil || stall.Since(began) > time.Second+slack {
			t.Fatalf("after %s, only these write to the new primary: %v", time.Since(began), advanced)
		}
		for _, key := range s.redis.Keys(ctx, "{limpet}:beat:host-*").Val() {
			switch n := s.redis.Get(ctx, key).Val(); {
			case first[key] == "":
				first[key] = n
			case n != first[key]:
				advanced[key] = true
			}
		}
	}
	t.Logf("all hosts wrote to the new primary after %.2f s", time.Since(began).Seconds())
}
