package storehealth

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/cluster/clock"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/engine/lossguard"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/memstore"
)

// watched is a running Monitor, and the store that it watches.
type watched struct {
	*Monitor
	mem     *memstore.Store
	cut     atomic.Bool // calls of the store fail
	changes atomic.Int64
}

const leaseTTL = 2 * time.Second

func watch(t *testing.T) *watched {
	w := &watched{mem: memstore.New()}
	store := w.mem.Connect(func(_ context.Context, _ string, do func()) error {
		if w.cut.Load() {
			return errors.New("connection refused")
		}
		do()
		return nil
	})
	w.Monitor = New(Config{
		Store: store, Lease: lease.Config{Node: "a#1", TTL: leaseTTL, Revalidate: func(context.Context, snapshot.Holder) error { return nil }},
		Loss: lossguard.New(lossguard.Config{Store: store}), Rewrites: recentwrites.New(BeatInterval(leaseTTL), zerolog.Nop()),
		Clock: clock.New(zerolog.Nop(), nil), RepairTime: time.Minute, Stalls: new(history.Stalls),
		Changed: func() { w.changes.Add(1) }, RoundTrip: func(time.Duration) {}, Rooms: func() int { return 0 },
	})
	go func() { _ = w.Run(t.Context()) }()
	go func() { _ = w.HoldLease(t.Context()) }()
	time.Sleep(leaseTTL)
	return w
}

func TestStoreIsNotTrustedDuringAnOutageNorRightAfter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t)
		if !w.Trusts("tally/one") || w.Err() != nil {
			t.Fatalf("a sound store is not trusted: %v", w.Err())
		}
		w.cut.Store(true)
		time.Sleep(leaseTTL)
		if !w.DownFor("tally/one") || w.Err() == nil || w.changes.Load() != 1 {
			t.Errorf("in an outage: error %v, and %d changes", w.Err(), w.changes.Load())
		}
		w.cut.Store(false)
		time.Sleep(2 * leaseTTL)
		if w.Unavailable() || w.Trusts("tally/one") || w.changes.Load() != 2 {
			t.Errorf("after it: error %v, trusted %t, and %d changes", w.Err(), w.Trusts("tally/one"), w.changes.Load())
		}
		time.Sleep(time.Minute)
		if !w.Trusts("tally/one") {
			t.Error("the store is never trusted again")
		}
	})
}

func TestGateClosesForAWhileAfterALoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := watch(t)
		open, release := w.Gate.WhileOpen(t.Context())
		defer release()
		w.mem.Flush()
		time.Sleep(2 * BeatInterval(leaseTTL))
		if _, err := w.Gate.Pass(); err == nil || !errors.Is(context.Cause(open), ErrRecovering) || !w.Loss.IsLost() {
			t.Errorf("after the loss, the gate returns %v, and an earlier pass ends with %v", err, context.Cause(open))
		}
		time.Sleep(recoveryBeats * BeatInterval(leaseTTL))
		if _, err := w.Gate.Pass(); err != nil {
			t.Errorf("the gate stays closed: %v", err)
		}
	})
}
