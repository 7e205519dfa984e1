//go:build integration

package redisstore

import (
	"errors"
	"net"
	"testing"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

func beatOf(t *testing.T, s *Store, n uint64) snapshot.Beat {
	t.Helper()
	b, err := s.Beat(wait.Context(t), "n#1", n)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func claimGuarded(t *testing.T, s *Store, g snapshot.Guard) error {
	t.Helper()
	res, err := s.Claim(wait.Context(t), []snapshot.ClaimRequest{
		{Room: "k/a", Holder: "n#1/1", Nonce: 7, Mode: wire.ModeJoinOrCreate, Guard: g},
	})
	if err != nil {
		t.Fatal(err)
	}
	return res[0].Err
}

// A replica that has every heartbeat is still another server, and refuses claims that are guarded by the primary's.
func TestFailover(t *testing.T) {
	url, primary := storetest.StartRedis(t, "--repl-diskless-sync-delay", "0")
	host, port, _ := net.SplitHostPort(primary.Addr)
	replicaURL, _ := storetest.StartRedis(t, "--replicaof", host+" "+port)
	s, promoted := dialed(t, url), dialed(t, replicaURL)
	before := beatOf(t, s, 5)
	wait.For(t, "the replica has the heartbeat", func() error {
		return promoted.client.Get(wait.Context(t), beatKey("{"+s.cfg.Prefix+"}", "n#1")).Err()
	})

	if err := promoted.client.Do(wait.Context(t), "REPLICAOF", "NO", "ONE").Err(); err != nil {
		t.Fatal(err)
	}
	after := beatOf(t, promoted, 0)
	if after.Mark != before.Mark || after.Last != 5 || after.Server == before.Server {
		t.Fatalf("heartbeat %+v after %+v: want only the server to differ", after, before)
	}
	for _, g := range []snapshot.Guard{
		{Process: "n#1", Beat: 5, Server: before.Server},
		{Process: "n#1", Beat: 6, Server: after.Server},
	} {
		if err := claimGuarded(t, promoted, g); !errors.Is(err, snapshot.ErrUnknown) {
			t.Errorf("claim with %+v: %v", g, err)
		}
	}
	if err := claimGuarded(t, promoted, snapshot.Guard{Process: "n#1", Beat: 5, Server: after.Server}); err != nil {
		t.Errorf("claim after a heartbeat on the new primary: %v", err)
	}
}
