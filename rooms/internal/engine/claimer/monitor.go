package claimer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/quiet"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/engine/storehealth"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	claimProbeInterval = time.Second
	claimProbeFailures = 3 // consecutive, until the store counts as rejecting claims
	// claimProbeName has the form of an archived room's name, so no host starts the room, and an epoch that none has.
	claimProbeName = "probe~aside-1"
)

// claimMonitor detects a store that renews the host's lease but rejects its claims, for whatever reason.
//
// A failed claim proves little, because the room itself may be at fault. So the monitor then claims and closes a room of
// its own, until the store grants that claim or any other. It thereby also notices a recovery while no room is requested.
type claimMonitor struct {
	store  claimStore
	holder snapshot.Holder                // of the probe's room; it has no lease
	leased func() bool                    // false in a store outage, which others report
	guard  func() (snapshot.Guard, error) // as the host's claims carry it

	roomLog, stateLog zerolog.Logger
	wake              chan struct{} // capacity 1

	mu       sync.Mutex
	room     wire.RoomID // whose claim failed last; guarded by mu
	unlogged error       // its error, until that is logged; guarded by mu
	suspect  bool        // no claim has been granted since; guarded by mu
	failures int         // consecutive failed probes; guarded by mu
	err      error       // set while the store rejects claims; guarded by mu
}

// claimStore is the part of a snapshot.Store that a claimMonitor uses.
type claimStore interface {
	Claim(context.Context, []snapshot.ClaimRequest) ([]snapshot.ClaimResult, error)
	Close(context.Context, []snapshot.CloseRequest) ([]error, error)
}

func newClaimMonitor(store claimStore, holder snapshot.Holder, leased func() bool, guard func() (snapshot.Guard, error),
	log zerolog.Logger) *claimMonitor {
	return &claimMonitor{store: store, holder: holder, leased: leased, guard: guard, wake: make(chan struct{}, 1),
		roomLog: quiet.Log(log, 1, 10*time.Second), stateLog: quiet.Log(log, 4, time.Minute)}
}

func (m *claimMonitor) check() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.err
}

// claim calls the store's Claim, and records the outcome.
func (m *claimMonitor) claim(ctx context.Context, reqs []snapshot.ClaimRequest) ([]snapshot.ClaimResult, error) {
	results, err := m.store.Claim(ctx, reqs)
	if storehealth.IsRejection(err) {
		m.failed(reqs[0].Room, err)
	}
	granted := false
	for i, r := range results[:min(len(results), len(reqs))] {
		if granted = granted || r.Err == nil; storehealth.IsRejection(r.Err) {
			m.failed(reqs[i].Room, r.Err)
		}
	}
	if granted && err == nil {
		m.granted()
	}
	return results, err
}

func (m *claimMonitor) failed(room wire.RoomID, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.room, m.unlogged, m.suspect = room, err, true
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

func (m *claimMonitor) granted() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.err != nil {
		m.stateLog.Warn().Msg("store grants claims again")
	}
	m.suspect, m.failures, m.err = false, 0, nil
}

// run examines failed claims until ctx is done.
func (m *claimMonitor) run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-m.wake:
		}
		for retry.Sleep(ctx, claimProbeInterval) && m.examine(ctx) {
		}
	}
}

// examine logs the last failed claim and probes the store, if necessary. It reports whether it must be called again.
func (m *claimMonitor) examine(ctx context.Context) bool {
	guard, recovering := m.guard()
	outage := recovering != nil || !m.leased()
	m.mu.Lock()
	if outage && m.err == nil {
		m.unlogged, m.suspect, m.failures = nil, false, 0
	}
	room, unlogged, suspect := m.room, m.unlogged, m.suspect
	m.unlogged = nil
	m.mu.Unlock()
	if unlogged != nil {
		m.roomLog.Warn().Err(unlogged).Str("room", string(room)).Msg("failed to claim room")
	}
	if suspect && !outage {
		m.probe(ctx, room.Kind(), guard)
	}
	return suspect
}

// probe claims and closes a room. It is of the kind that failed, because a store's permissions may differ by kind.
func (m *claimMonitor) probe(ctx context.Context, kind string, guard snapshot.Guard) {
	ctx, cancel := context.WithTimeout(ctx, batch.Timeout)
	defer cancel()
	results, err := m.store.Claim(ctx, []snapshot.ClaimRequest{{Room: wire.Room(kind, claimProbeName), Holder: m.holder,
		Nonce: NewNonce(), Mode: wire.ModeJoinOrCreate, Guard: guard}})
	if err == nil {
		err = results[0].Err
	}
	if storehealth.IsRejection(err) {
		m.probeFailed(err)
	}
	if err != nil {
		return
	}
	m.granted()
	errs, err := m.store.Close(ctx, []snapshot.CloseRequest{{Claim: results[0].Claim}})
	// Another host's probe may have taken the room.
	if err = errors.Join(append(errs, err)...); err != nil && !errors.Is(err, snapshot.ErrFenced) {
		m.stateLog.Warn().Err(err).Str("room", string(results[0].Claim.Room)).Msg("failed to close the room that probes the store")
	}
}

func (m *claimMonitor) probeFailed(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.suspect { // a claim was granted during the probe
		return
	}
	if m.failures++; m.failures == claimProbeFailures {
		m.stateLog.Error().Err(err).Msg("store rejects claims: no rooms start on this host")
	}
	if m.failures >= claimProbeFailures {
		m.err = fmt.Errorf("store rejects claims: %w", err)
	}
}
