//go:build integration

package redisstore

import (
	"errors"
	"fmt"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// A Cluster of one shard accepts a client that treats it as one server, but rejects keys in different slots.
func TestOneShardWithoutClusterParameter(t *testing.T) {
	_, nodes := startShards(t, 1)
	url := "redis://" + documentedUser(t, nodes...) + nodes[0].Addr
	s, _, err := Open(wait.Context(t), url, Config{})
	noError(t, err)
	noError(t, s.Shut())
	storetest.Run(t, func(t *testing.T) snapshot.Store { return dialLimited(t, url) })
}

// claimAsHost creates 40 rooms as a host does, and checks that the store has each claim that it granted.
func claimAsHost(t *testing.T, s *Store, kind string) error {
	t.Helper()
	beat, err := s.Beat(wait.Context(t), "n#1", 5)
	noError(t, err)
	reqs := make([]snapshot.ClaimRequest, 40)
	for i := range reqs {
		reqs[i] = snapshot.ClaimRequest{Room: wire.RoomID(fmt.Sprint(kind, "/", i)), Holder: "n#1/1", Nonce: 7,
			Mode: wire.ModeCreate, Guard: snapshot.Guard{Process: "n#1", Beat: 5, Server: beat.Server}}
	}
	results, err := s.Claim(wait.Context(t), reqs)
	for _, r := range results {
		if err = errors.Join(err, r.Err); r.Err == nil {
			noError(t, saved(t, s, r.Claim, 1, big))
		}
	}
	return err
}

// Some proxies run a script on the shard of its first key, wherever the others are. So does a redis.Ring.
func TestProxyThatRoutesByTheFirstKey(t *testing.T) {
	_, other := storetest.StartRedis(t)
	s := dialed(t, shared.URL())
	noError(t, s.client.Close())
	s.client = redis.NewRing(&redis.RingOptions{Addrs: map[string]string{"a": shared.Addr, "b": other.Addr}, ReadTimeout: ioTimeout})
	noError(t, claimAsHost(t, s, "k"))
}

func TestServerThatBeginsToKeepSlotsApart(t *testing.T) {
	s := dialed(t, shared.URL())
	noError(t, claimAsHost(t, s, "before"))
	_, nodes := startShards(t, 1)
	noError(t, s.client.Close())
	s.client = redis.NewClient(&redis.Options{Addr: nodes[0].Addr, ReadTimeout: ioTimeout})
	if err := claimAsHost(t, s, "after"); err == nil {
		t.Fatal("the server accepts keys in different slots")
	}
	noError(t, claimAsHost(t, s, "after"))
}

// Claims stay guarded if the probe fails for another reason.
func TestMissingPermissionKeepsTheGuard(t *testing.T) {
	url, _ := storetest.StartRedis(t)
	s, admin := dialed(t, url), dialed(t, url).client
	noError(t, admin.Do(wait.Context(t), "ACL", "SETUSER", "default", "resetkeys", "~{"+s.cfg.Prefix+"}*").Err())
	if err := claimAsHost(t, s, "k"); !errors.As(err, new(*Trouble)) {
		t.Fatalf("got %v, want NOPERM", err)
	}
	noError(t, admin.Do(wait.Context(t), "ACL", "SETUSER", "default", "allkeys").Err())
	results, err := s.Claim(wait.Context(t), []snapshot.ClaimRequest{{Room: "k/a", Holder: "n#1/1", Nonce: 7, Mode: wire.ModeCreate,
		Guard: snapshot.Guard{Process: "n#1", Beat: 5, Server: "another"}}})
	if err == nil && results[0].Err == nil {
		t.Error("a claim for another server was granted")
	}
}
