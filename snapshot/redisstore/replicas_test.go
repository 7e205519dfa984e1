//go:build integration

package redisstore

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// With wait_replicas a write is done once a replica has it, and not before: it is
// there after the primary is gone for good.
func TestWritesWaitForReplicas(t *testing.T) {
	url, primary := storetest.StartRedis(t, "--repl-diskless-sync-delay", "0")
	s, warnings, err := Open(wait.Context(t), url+"?wait_replicas=1", Config{Prefix: prefixOf(t)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Shut() })
	if !strings.Contains(strings.Join(warnings, "\n"), "0 replicas and wait_replicas is 1") {
		t.Errorf("warnings: %q", warnings)
	}
	if err := s.TakeLease(wait.Context(t), "n#1.1", time.Minute); err != nil {
		t.Fatal(err)
	}
	c := made(t, s, "k/a", 7)
	if err := trySave(t, s, c, 1, big); err == nil {
		t.Fatal("a save is confirmed without a replica")
	}
	handed, err := s.HandOff(wait.Context(t), []snapshot.HandOffRequest{{Claim: c, Holder: "n#1.1", Nonce: 8}})
	if err == nil && handed[0].Err == nil {
		t.Fatal("a hand-off is confirmed without a replica")
	}
	host, port, _ := net.SplitHostPort(primary.Addr)
	_, replica := storetest.StartRedis(t, "--replicaof", host+" "+port)
	// The hand-off was done all the same; retried, it is confirmed. A slow replica may miss the time of one call.
	wait.For(t, "a hand-off that the replica confirms", func() error {
		if handed, err = s.HandOff(wait.Context(t), []snapshot.HandOffRequest{{Claim: c, Holder: "n#1.1", Nonce: 8}}); err != nil {
			return err
		}
		return handed[0].Err
	})
	c = handed[0].Claim
	wait.For(t, "a save that the replica confirms", func() error { return trySave(t, s, c, 1, []byte("last")) })
	primary.Kill()
	r := dialed(t, replica.URL())
	got, err := r.Load(wait.Context(t), []wire.RoomID{"k/a"})
	if err != nil || got[0].Err != nil || got[0].Claim != c || string(got[0].Data) != "last" {
		t.Errorf("the replica has %+v, %v, want %+v", got, err, c)
	}
	if err := trySave(t, s, c, 2, []byte("more")); err == nil {
		t.Error("a save is confirmed by nobody")
	}
}

// A claim that another has is told at once, whatever replicas there are.
func TestRefusalsWaitForNobody(t *testing.T) {
	url, _ := storetest.StartRedis(t)
	s := dialed(t, url+"?wait_replicas=1")
	if err := s.TakeLease(wait.Context(t), "n#1.1", time.Minute); err != nil {
		t.Fatal(err)
	}
	c := made(t, s, "k/a", 7)
	c.Nonce++
	if err := trySave(t, s, c, 1, big); !errors.Is(err, snapshot.ErrFenced) {
		t.Errorf("save under a wrong nonce: %v", err)
	}
}

func trySave(t *testing.T, s *Store, c snapshot.Claim, seq uint64, data []byte) error {
	errs, err := s.Save(wait.Context(t), []snapshot.SaveRequest{{Claim: c, Seq: seq, Data: data}})
	return errors.Join(append(errs, err)...)
}

// awaitReplica waits until the writes to a room wait for a replica.
func awaitReplica(t *testing.T, s *Store, room wire.RoomID) {
	t.Helper()
	wait.Until(t, "a replica counts", func() bool {
		_, waits := s.replicationAt(s.primaryOf(wait.Context(t), s.roomKey(room))).before()
		return waits
	})
}

// With no setting, a write that is confirmed is on the replica, unless the store has said that it goes on without that.
func TestWritesWaitForAWorkingReplica(t *testing.T) {
	for name, start := range map[string]func(*testing.T) (url string, replica *storetest.Redis){
		"one server": func(t *testing.T) (string, *storetest.Redis) {
			url, _, replica := startReplicated(t, "--appendonly", "yes")
			return url, replica
		},
		"Sentinel": func(t *testing.T) (string, *storetest.Redis) {
			_, primary, replica := startReplicated(t, "--appendonly", "yes")
			conf := filepath.Join(t.TempDir(), "sentinel.conf")
			noError(t, os.WriteFile(conf, []byte("sentinel monitor main 127.0.0.1 "+port(primary.Addr)+" 1\n"), 0o600))
			return storetest.StartSentinel(t, conf).URL() + "?master_name=main", replica
		},
		"Cluster": startClusterWithReplica,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url, replica := start(t)
			who := tenant("game", "a")
			s, err := admit(t, url, who)
			noError(t, err)
			keepWatching(t, s, who)
			awaitReplica(t, s, "k/a")
			c := made(t, s, "k/a", 7)
			noError(t, s.TakeLease(wait.Context(t), "n#2/1", time.Hour))
			wait.For(t, "a save that the replica confirms", func() error { return trySave(t, s, c, 1, big) })

			noError(t, replica.Pause())
			var saves sync.WaitGroup
			for range 4 * s.cfg.PoolSize {
				saves.Go(func() {
					for trySave(t, s, c, 2, []byte("last")) != nil && t.Context().Err() == nil && !t.Failed() {
					}
					if s.replicationProblem() == nil {
						t.Error("a save is confirmed without the replica, and that is not reported")
					}
				})
			}
			noError(t, s.RenewLease(wait.Context(t), "n#2/1", time.Hour))
			saves.Wait()
			wait.Until(t, "the risk is reported", func() bool { return s.Risks().Unreplicated != nil })

			noError(t, replica.Resume())
			wait.Until(t, "the replica counts again", func() bool { return s.Risks().Unreplicated == nil })
		})
	}
}

// startClusterWithReplica starts a Cluster in which the shard of the room k/a has a replica.
func startClusterWithReplica(t *testing.T) (url string, replica *storetest.Redis) {
	url, _ = startShards(t, 2)
	s, ctx := dialed(t, url), wait.Context(t)
	primary, err := s.topology.client.MasterForKey(ctx, s.roomKey("k/a"))
	noError(t, errors.Join(err, primary.ConfigSet(ctx, "repl-diskless-sync-delay", "0").Err()))
	_, replica = storetest.StartRedis(t, "--cluster-enabled", "yes", "--cluster-node-timeout", "120000", "--cluster-port", freePort(t))
	c, addr := dialed(t, replica.URL()).client, primary.Options().Addr
	noError(t, c.Do(ctx, "cluster", "meet", "127.0.0.1", port(addr), clusterPort(t, addr)).Err())
	wait.For(t, "the replica follows", func() error { return c.ClusterReplicate(ctx, primary.ClusterMyID(ctx).Val()).Err() })
	return url + "&assume_durable=true", replica
}

func TestWritesGoOnWhereWaitIsForbidden(t *testing.T) {
	url, _, _ := startReplicated(t, "--appendonly", "yes", "--rename-command", "WAIT", "")
	who := tenant("game", "a")
	s, err := admit(t, url, who)
	noError(t, errors.Join(err, s.Watch(wait.Context(t), who)))
	noError(t, trySave(t, s, made(t, s, "k/a", 7), 1, big))
	if err := s.Risks().Unreplicated; !errors.Is(err, errWaitRejected) {
		t.Errorf("the risk is %v", err)
	}
}

func TestRedisWithoutReplicasGetsNoWait(t *testing.T) {
	url, _ := storetest.StartRedis(t, "--appendonly", "yes")
	who := tenant("game", "a")
	s, err := admit(t, url, who)
	noError(t, errors.Join(err, s.Watch(wait.Context(t), who)))
	noError(t, trySave(t, s, made(t, s, "k/a", 7), 1, big))
	if stats := s.client.Info(wait.Context(t), "commandstats").Val(); !strings.Contains(stats, "cmdstat_eval") || strings.Contains(stats, "cmdstat_wait") {
		t.Error(stats)
	}
}
