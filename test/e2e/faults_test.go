//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/check"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/load"
	"github.com/limpet-games/limpet/test/kinds/ledger"
)

// TestNothingIsLost plays a thousand members in two hundred rooms while a
// host, a gateway and Redis are killed, and then holds every room's book
// against what its clients sent and saw.
func TestNothingIsLost(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	c := startCrowd(ctx, t, 3, 2, 200, 5, 2)
	breakThings(ctx, t, c.Cluster)
	c.finish(ctx, t)
	if c.rec.rewinds == 0 || c.rec.drops == 0 {
		t.Errorf("nothing was broken: %s", c.rec.summary())
	}
}

// breakThings kills a host, a gateway and Redis, one after the other.
func breakThings(ctx context.Context, t *testing.T, c *cluster.Cluster) {
	for _, victim := range []*cluster.Process{c.Hosts[0], c.Gateways[0], c.Redis} {
		cluster.Sleep(ctx, 4*time.Second)
		victim.Signal(syscall.SIGKILL)
		cluster.Sleep(ctx, 2*time.Second)
		if err := victim.Start(); err != nil {
			t.Fatal(err)
		}
	}
	cluster.Sleep(ctx, 4*time.Second)
}

// verify waits until all that a fleet has sent is durable, and holds it against what its rooms have and members heard.
// It returns the number of inputs.
func verify(ctx context.Context, t *testing.T, f *load.Fleet) (sent uint64) {
	t.Helper()
	if err := f.Settle(ctx); err != nil {
		t.Fatal(err)
	}
	books := verifyBooks(ctx, t, f)
	for _, wrong := range check.Check(f.History(books)) {
		t.Error(wrong)
	}
	for _, p := range f.Players {
		sent += p.Sent()
	}
	return sent
}

// verifyBooks wants that each room has applied all of its members' inputs once and in order.
func verifyBooks(ctx context.Context, t *testing.T, f *load.Fleet) map[string]ledger.Book {
	t.Helper()
	books, err := f.Books(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range f.Players {
		if err := inOrderOnce(books[p.RoomName].Applied[p.Name].Numbers(), p.Sent()); err != nil {
			t.Errorf("%s in %s: %v", p.Name, p.RoomName, err)
		}
	}
	return books
}

func inOrderOnce(applied []uint64, sent uint64) error {
	for i, n := range applied {
		if n != uint64(i+1) {
			return fmt.Errorf("input %d was applied at place %d", n, i+1)
		}
	}
	if uint64(len(applied)) != sent {
		return fmt.Errorf("%d of %d inputs were applied", len(applied), sent)
	}
	return nil
}

// recorder counts what clients were told.
type recorder struct {
	mu                   sync.Mutex
	messages, acks       int
	drops, rewinds, gaps int
	first, last          time.Time // drops
}

func newRecorder() *recorder { return &recorder{} }

func (r *recorder) event(_ *load.Player, e client.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch e.(type) {
	case *client.Message:
		r.messages++
	case *client.Ack:
		r.acks++
	case *client.Dropped:
		if r.drops++; r.first.IsZero() {
			r.first = time.Now()
		}
		r.last = time.Now()
	case *client.Rewound:
		r.rewinds++
	case *client.Gap:
		r.gaps++
	}
}

func (r *recorder) summary() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return fmt.Sprintf("%d messages, %d acks, %d connections dropped, %d rewinds, %d gaps",
		r.messages, r.acks, r.drops, r.rewinds, r.gaps)
}
