//go:build integration

package redisstore

import (
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/testkit/wait"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storetest"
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
