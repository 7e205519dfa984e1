package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/storeloss"
	"github.com/limpet-games/limpet/internal/sys/recent"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	// lossInterval is how often a host reads the record of a loss.
	lossInterval = time.Second
	// lossPatience is how long rooms wait for the first read, so that a damaged table does not stop them all.
	lossPatience = 5 * time.Second
	// maxWholeStores is the number of store IDs that a host remembers.
	maxWholeStores = 8
)

// storeLoss knows whether the store has lost its data. A room that the store then lacks may be in a backup, and whatever a
// new room of its name confirmed would be lost in the restore. So no such room is created, or reported as absent, until the
// earlier store is back, a restore has refilled this one, or an operator accepts the loss.
//
// A host learns of a loss when the store ID changes, and records it in the store for the hosts that start later. Its methods
// are safe for concurrent use.
type storeLoss struct {
	cfg    *Config
	tables snapshot.Tables
	wake   chan struct{} // capacity 1
	read   chan struct{} // closed once the record has been read, or after lossPatience

	mu      sync.Mutex
	current uint32    // ID of the store; 0 before the first heartbeat
	whole   []uint32  // IDs under which it has had all its data, or an operator has accepted it
	since   time.Time // of the loss
	givenUp time.Time // of the last loss that an operator has accepted
	// restored is when this host has learned that a restore has ended the loss of the current store, or zero.
	restored time.Time
}

func newStoreLoss(cfg *Config) *storeLoss {
	l := &storeLoss{cfg: cfg, tables: snapshot.Unsealed(cfg.Store), wake: make(chan struct{}, 1), read: make(chan struct{})}
	if in := cfg.Inherited; in != nil && in.WholeStore != 0 {
		l.whole = []uint32{in.WholeStore}
	}
	return l
}

// observe records the store's ID. The first counts as whole, unless the record says otherwise.
func (l *storeLoss) observe(id uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.restored = time.Time{}
	if !l.isLostLocked() {
		l.since = time.Now()
	}
	if l.cfg.Disposable && l.current != 0 {
		l.givenUp = l.since
	}
	if l.current = id; len(l.whole) == 0 || l.cfg.Disposable {
		l.whole = []uint32{id}
	}
	l.signal()
}

// replaced records that the store was another before this process started.
func (l *storeLoss) replaced(was uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.cfg.Disposable {
		l.whole = []uint32{was}
		l.signal()
	}
}

func (l *storeLoss) signal() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

func (l *storeLoss) isLostLocked() bool {
	return l.current != 0 && !slices.Contains(l.whole, l.current)
}

func (l *storeLoss) isLost() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.isLostLocked()
}

// isGivenUp reports whether a room that was last seen at an epoch may start anew if the store lacks it, because its loss is
// accepted. Epochs follow the clock.
func (l *storeLoss) isGivenUp(seen wire.Epoch) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.UnixMilli(int64(seen)).Before(l.givenUp)
}

// lastWhole returns the ID under which the store last had its data, or 0.
func (l *storeLoss) lastWhole() uint32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.isLostLocked() && l.current != 0 || len(l.whole) == 0 {
		return l.current
	}
	return l.whole[len(l.whole)-1]
}

// run keeps the record and this host's knowledge alike until ctx is done.
func (l *storeLoss) run(ctx context.Context) error {
	tick := time.NewTicker(lossInterval)
	defer tick.Stop()
	var failingSince time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-l.wake:
		case <-tick.C:
		}
		_, err := l.sync(ctx, false)
		switch {
		case errors.Is(err, errNoStoreID):
		case isDone(l.read) && err != nil: // others report an outage
			l.cfg.Log.Debug().Err(err).Msg("failed to read or record the loss of the store's data")
		case isDone(l.read):
		case err == nil:
			close(l.read)
		case failingSince.IsZero():
			failingSince = time.Now()
		case time.Since(failingSince) >= lossPatience:
			l.cfg.Log.Warn().Err(err).Msg("cannot read whether the store has lost data: rooms start all the same")
			close(l.read)
		}
	}
}

var errNoStoreID = errors.New("the store has not responded yet")

// sync adopts the store's record, and writes one if that is missing, or if accept is set. It reports whether there was a loss.
func (l *storeLoss) sync(ctx context.Context, accept bool) (lost bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	l.mu.Lock()
	id, since := l.current, l.since
	l.mu.Unlock()
	if id == 0 {
		return false, errNoStoreID
	}
	stored, revision, err := l.load(ctx)
	if err != nil {
		return false, err
	}
	record := stored
	if stored.Store == id {
		l.adopt(stored)
	} else {
		record = storeloss.Record{Store: id, Was: l.lastWhole(), Since: since}
	}
	l.mu.Lock()
	lost = l.current == id && l.isLostLocked()
	l.mu.Unlock()
	if !lost || stored.Store == id && !accept {
		return lost, nil
	}
	// The store may be yet another by now, whose record a restore has settled. The next heartbeat tells.
	if beat, err := l.cfg.Store.Beat(ctx, "loss", 0); err != nil || storeloss.ID(beat.Mark) != id {
		return true, cmp.Or(err, snapshot.ErrTableChanged)
	}
	record.Settled = accept
	if err := l.save(ctx, revision, record); err != nil {
		return true, err
	}
	l.adopt(record)
	return true, nil
}

// load returns the zero record if there is none.
func (l *storeLoss) load(ctx context.Context) (r storeloss.Record, revision uint64, err error) {
	return storeloss.Read(ctx, l.tables)
}

func (l *storeLoss) save(ctx context.Context, revision uint64, r storeloss.Record) error {
	return r.Write(ctx, l.tables, revision)
}

func (l *storeLoss) adopt(r storeloss.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cfg.Disposable {
		return
	}
	if r.Restored && r.Store == l.current && l.isLostLocked() {
		l.restored = time.Now()
	}
	l.whole = slices.DeleteFunc(l.whole, func(id uint32) bool { return id == r.Store || id == r.Was })
	l.whole, l.since = recent.Append(l.whole, r.Was, maxWholeStores), r.Since
	if r.Settled {
		l.whole, l.givenUp = recent.Append(l.whole, r.Store, maxWholeStores), r.Since
	}
}

// CheckLoss returns an error while the store is known to have lost its data, and nobody has accepted that.
func (s *StoreHealth) CheckLoss() error {
	l := s.loss
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.isLostLocked() {
		return nil
	}
	return fmt.Errorf("lost at %s", l.since.UTC().Format(time.RFC3339))
}

// Restored returns when a restore has ended a loss that this host has run through, or the zero time.
func (s *StoreHealth) Restored() time.Time {
	s.loss.mu.Lock()
	defer s.loss.mu.Unlock()
	return s.loss.restored
}

// AcceptLoss lets all hosts create rooms again that the store has lost. It reports whether there was a loss to accept.
func (s *StoreHealth) AcceptLoss(ctx context.Context) (lost bool, err error) {
	for range storeBackoff.Attempts(ctx) {
		if lost, err = s.loss.sync(ctx, true); !errors.Is(err, snapshot.ErrTableChanged) {
			break
		}
	}
	if err != nil {
		return false, wire.Refuse(wire.CodeUnavailable, "record that the loss is accepted: "+err.Error())
	}
	return lost, nil
}

// errAwaitsRestore refuses a room that the store may have lost.
var errAwaitsRestore = errors.New("the server has lost data, and the room is unavailable until an operator restores it")

// checkNotLost returns errAwaitsRestore if a claim is for an activation, and the store may have lost its room. An operator's
// other claims pass, so that single rooms can be restored.
func (cl *claimer) checkNotLost(ctx context.Context, id wire.RoomID) error {
	if !isDone(cl.loss.read) {
		cl.loss.signal()
		if await(ctx, cl.loss.read); ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
	if !cl.loss.isLost() {
		return nil
	}
	cl.table.mu.RLock()
	f := cl.table.pending[id]
	cl.table.mu.RUnlock()
	if f == nil || !f.mayHaveExisted() {
		return nil
	}
	switch answer, err := cl.checks.Do(ctx, snapshot.Claim{Room: id, Epoch: 1}); {
	case err != nil:
		return err
	case errors.Is(answer, snapshot.ErrUnknown):
		return answer
	case errors.Is(answer, snapshot.ErrMissing):
		return errAwaitsRestore
	}
	return nil
}

// mayHaveExisted reports whether an earlier room of the same name may have had stored state.
func (f *pendingActivation) mayHaveExisted() bool {
	m := f.made
	switch {
	case f.kind.Durability == rooms.None():
		return false
	case m == nil || f.kind.PerUser || f.floor > 0:
		return true
	}
	byMatchmaking, unnamedByPlayer := m.By != "", m.ByPlayer() && !m.Creator.Named
	return !m.RandomName && !byMatchmaking && !unnamedByPlayer
}
