package lease

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/memstore"
)

var errDown = errors.New("connection refused")

// process is a host's lease with a connection to the store that can fail.
type process struct {
	*Lease
	down, reachable, keep atomic.Bool
	revalidations         atomic.Int32
	blockRevalidation     atomic.Bool
	stop                  func()
}

func newProcess(store *memstore.Store, node directory.NodeID) *process {
	p := &process{}
	p.Lease = New(Config{
		Node: node, TTL: 2 * time.Second,
		Store: store.Connect(func(_ context.Context, _ string, do func()) error {
			if p.down.Load() {
				return errDown
			}
			do()
			return nil
		}),
		SyncClock: func(context.Context) error { return nil },
		Revalidate: func(context.Context, snapshot.Holder) error {
			if p.blockRevalidation.Load() {
				return errDown
			}
			p.revalidations.Add(1)
			return nil
		},
		OnError: func(error) {}, OnReachable: p.reachable.Store, KeepOnExit: p.keep.Load,
	})
	return p
}

// start returns a process whose lease is granted.
func start(t *testing.T, store *memstore.Store, node directory.NodeID) *process {
	t.Helper()
	p := newProcess(store, node)
	ctx, cancel := context.WithCancel(t.Context())
	go func() { _ = p.Run(ctx) }()
	p.stop = func() { cancel(); <-p.Done() }
	t.Cleanup(p.stop)
	if err := p.AwaitGranted(ctx); err != nil {
		t.Fatal(err)
	}
	return p
}

func TestLeaseIsRenewedAndEndedOnExit(t *testing.T) {
	for _, keep := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			store := memstore.New()
			p := start(t, store, "a#1")
			time.Sleep(time.Minute)
			if !p.Granted() || p.Holder() != "a#1/1" || p.revalidations.Load() != 1 {
				t.Errorf("granted %v as %s, %d revalidations", p.Granted(), p.Holder(), p.revalidations.Load())
			}
			p.keep.Store(keep)
			p.stop()
			if alive, err := store.LeaseAlive(t.Context(), "a#1/1"); alive != keep || err != nil {
				t.Errorf("KeepOnExit %v: alive %v, %v", keep, alive, err)
			}
		})
	}
}

func TestExpiredLeaseFencesUntilClaimsAreRevalidated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		p := start(t, store, "a#1")
		p.blockRevalidation.Store(true)
		if err := store.EndLease(t.Context(), p.Holder()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		if p.Valid() {
			t.Error("valid before the claims were revalidated")
		}
		p.blockRevalidation.Store(false)
		if err := p.AwaitValid(t.Context()); err != nil || p.Holder() != "a#1/2" || p.revalidations.Load() != 2 {
			t.Errorf("%v: holder %s, %d revalidations", err, p.Holder(), p.revalidations.Load())
		}
	})
}

func TestRoomsContinueDuringAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := start(t, memstore.New(), "a#1")
		p.down.Store(true)
		time.Sleep(time.Minute)
		if !p.Valid() || p.Granted() || p.reachable.Load() {
			t.Errorf("valid %v, granted %v, reachable %v", p.Valid(), p.Granted(), p.reachable.Load())
		}
		p.down.Store(false)
		if err := p.AwaitConfirmed(t.Context()); err != nil || p.Holder() != "a#1/2" || !p.reachable.Load() {
			t.Errorf("%v: holder %s, reachable %v", err, p.Holder(), p.reachable.Load())
		}
	})
}

func TestRenewalsKeepAnExtension(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		p := start(t, store, "a#1")
		if err := p.ExtendUntil(t.Context(), time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		p.down.Store(true)
		time.Sleep(50 * time.Second)
		if alive, err := store.LeaseAlive(t.Context(), p.Holder()); !alive {
			t.Errorf("lease expired early: %v", err)
		}
	})
}

// A pause of this process is no evidence of an outage.
func TestFailuresBeforeAPauseDoNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newProcess(memstore.New(), "a#1") // the test takes the place of Run
		failAfter := func(d time.Duration) {
			time.Sleep(d)
			l.failed(errDown)
			l.lastAttempt = l.now()
		}
		failAfter(0)
		failAfter(0)
		failAfter(10 * time.Second)
		if l.Valid() {
			t.Fatal("one failure after a pause counts as an outage")
		}
		for range 40 {
			failAfter(retryInterval)
		}
		if !l.Valid() {
			t.Fatal("two seconds of failures do not count as an outage")
		}
	})
}

// An old Redis primary has the same ID as the current one, but not its leases.
func TestHostOnAnOldPrimaryIsInTheMinority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		current, old := memstore.New(), memstore.New()
		var nodes []*directory.Node
		var detectors []*SplitDetector
		for i, store := range []*memstore.Store{old, current, current} {
			id := directory.NodeID(fmt.Sprintf("h%d#1", i))
			d := NewSplitDetector(start(t, store, id).Lease, func() []*directory.Node { return nodes }, func() uint32 { return 7 })
			nodes, detectors = append(nodes, &directory.Node{ID: id, Load: directory.Load{Store: d.Report()}}), append(detectors, d)
		}
		for _, d := range detectors {
			go func() { _ = d.Run(t.Context()) }()
		}
		time.Sleep(splitGrace)
		if err := detectors[0].Err(); err != nil {
			t.Errorf("within the grace period: %v", err)
		}
		time.Sleep(time.Minute)
		for i, d := range detectors {
			if d.Err() == nil || d.InMinority() != (i == 0) {
				t.Errorf("host %d: minority %v, %v", i, d.InMinority(), d.Err())
			}
		}
	})
}
