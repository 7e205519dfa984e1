package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storeloss"
	"github.com/limpet-games/limpet/wire"
)

const (
	// lossInterval is how often a host reads the record of a loss.
	lossInterval = time.Second
	// lossPatience is how long rooms wait for the first read, so that a damaged table does not stop them all.
	lossPatience = 5 * time.Second
)

// storeLoss knows whether the store lacks confirmed writes; see package storeloss. It records the evidence that this host has,
// and adopts what others have recorded. The host keeps an open record in memory too, because the store may lose that as well.
// Its methods are safe for concurrent use.
type storeLoss struct {
	cfg     *Config
	store   snapshot.Store // without checkpoint keys
	wake    chan struct{}  // capacity 1
	read    chan struct{}  // closed once the record has been read, or after lossPatience
	backups backupCheck

	syncing chan struct{} // a lock, so that an earlier read does not replace a later one

	mu       sync.Mutex
	current  uint32 // ID of the store; 0 before the first heartbeat
	known    storeloss.Loss
	restored time.Time // when this host has learned that a restore has ended the loss of the current store, or zero
}

func newStoreLoss(cfg *Config) *storeLoss {
	l := &storeLoss{cfg: cfg, store: snapshot.Unsealed(cfg.Store), wake: make(chan struct{}, 1), read: make(chan struct{}),
		syncing: make(chan struct{}, 1)}
	l.backups.init(l)
	return l
}

// rollback is what a heartbeat has shown.
type rollback struct {
	id    uint32    // of the store
	now   time.Time // by its clock
	lacks time.Time // of the last heartbeat that it has acknowledged before, or zero
	// isDeep is set if it lacks heartbeats from longer ago than hosts repeat their writes, and knowsHost if it has any.
	isDeep, knowsHost bool
}

// observe takes the first heartbeat, and each that shows another store or a rollback.
func (l *storeLoss) observe(r rollback) {
	l.mu.Lock()
	defer l.mu.Unlock()
	was, earlier := l.current, l.known.Record
	if in := l.cfg.Inherited; was == 0 && in != nil {
		was = in.WholeStore
	}
	found := storeloss.Record{Store: r.id, Since: r.now, Lacks: r.lacks, Watched: true}
	if l.current = r.id; was != r.id {
		l.known, l.restored = storeloss.Loss{}, time.Time{}
	}
	isBack := earlier.IsOpen(was) && earlier.Was == r.id
	switch {
	case was == 0, was == r.id && r.lacks.IsZero(): // the first heartbeat
	case was != r.id && !isBack:
		found.Was, found.Older, found.Cause = was, r.knowsHost, "the store has lost its data, or was replaced"
		if earlier.IsOpen(was) {
			found.Was = earlier.Was
		}
		l.addLocked(found)
	case r.isDeep:
		found.Older, found.Cause = true, "the store has gone back in time, further than hosts repeat their writes"
		l.addLocked(found)
	case r.knowsHost && !isBack:
		l.backups.repeatStamp(r.lacks)
	default: // the heartbeats do not tell how far it has gone back
		l.backups.compareAgain()
	}
	l.signal()
}

// replaced records that the store was another before this process started.
func (l *storeLoss) replaced(was uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.addLocked(storeloss.Record{Store: l.current, Was: was, Since: time.Now(), Cause: "the store has lost its data, or was replaced"})
	l.signal()
}

func (l *storeLoss) addLocked(found storeloss.Record) {
	found.Settled = l.cfg.Disposable
	l.known.Record = l.known.With(found)
}

func (l *storeLoss) signal() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// open returns the record, if the store as a whole awaits a restore.
func (l *storeLoss) open() (_ storeloss.Record, isOpen bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.known.Record, l.current != 0 && l.known.IsOpen(l.current)
}

func (l *storeLoss) isLost() bool {
	_, isOpen := l.open()
	return isOpen
}

// comeBackWithin is how long after a store has taken the place of another a host keeps the writes that the other would lack.
const comeBackWithin = 10 * time.Minute

// mayComeBack reports whether the earlier store may still end the loss, as after a start of Redis in the wrong directory.
func (l *storeLoss) mayComeBack(now time.Time) bool {
	r, isOpen := l.open()
	return isOpen && r.Was != 0 && now.Sub(r.Since) < comeBackWithin
}

// isGivenUp reports whether a room that was last seen at an epoch may start anew if the store lacks it, because its loss is
// settled. Epochs follow the clock.
func (l *storeLoss) isGivenUp(seen wire.Epoch) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.known.Store == l.current && l.known.Settled && time.UnixMilli(int64(seen)).Before(l.known.Since)
}

// lastWhole returns the ID under which the store last had its data, or 0.
func (l *storeLoss) lastWhole() uint32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.known.IsOpen(l.current) && l.known.Was != 0 {
		return l.known.Was
	}
	return l.current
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
		err := l.sync(ctx, nil)
		if err == nil && isDone(l.read) {
			err = l.forgetMended(ctx)
		}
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

var (
	errNoStoreID    = errors.New("the store has not responded yet")
	errStoreChanged = errors.New("the store has just been replaced")
)

// sync adds this host's evidence to the store's table, and then a change unless that is nil. It adopts the result.
func (l *storeLoss) sync(ctx context.Context, change func(*storeloss.Loss, snapshot.Beat) error) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	select {
	case l.syncing <- struct{}{}:
		defer func() { <-l.syncing }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	l.mu.Lock()
	id, own := l.current, l.known.Record
	l.mu.Unlock()
	if id == 0 {
		return errNoStoreID
	}
	stored, err := storeloss.Update(ctx, l.store, func(loss *storeloss.Loss) error {
		before := loss.Record
		if own.IsOpen(id) {
			loss.Record = loss.With(own)
		}
		if change == nil && string(loss.Row()) == string(before.Row()) {
			return nil
		}
		// The store may be yet another by now, whose record a restore has settled. The next heartbeat tells.
		beat, err := l.store.Beat(ctx, "loss", 0)
		switch {
		case err != nil:
			return err
		case storeloss.ID(beat.Mark) != id:
			return errStoreChanged
		case change == nil:
			return nil
		}
		return change(loss, beat)
	})
	if err == nil {
		l.adopt(id, stored)
	}
	return err
}

func (l *storeLoss) adopt(id uint32, stored storeloss.Loss) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.current != id || l.cfg.Disposable {
		return
	}
	own := l.known.Record
	if own.IsOpen(id) { // it may have grown since the read
		stored.Record = stored.With(own)
	}
	if own.IsOpen(id) && stored.Restored && stored.Settled {
		l.restored = time.Now()
	}
	if stored.IsOpen(id) && !own.IsOpen(id) {
		l.cfg.Log.Error().Str("cause", stored.Cause).Msg("the store lacks confirmed writes: rooms that are not live wait for a restore")
	}
	l.known = stored
}

// CheckLoss returns an error that says which rooms wait for a restore, if any do.
func (s *StoreHealth) CheckLoss() error {
	l := s.loss
	if r, isOpen := l.open(); isOpen {
		waiting := "every room that the store lacks waits, also those of new users"
		if r.Older {
			waiting = "every room that has not been saved since waits, and so do those of new users"
		}
		return fmt.Errorf("%s (noticed at %s); %s", cmp.Or(r.Cause, "the store has lost its data"), r.Since.UTC().Format(time.RFC3339), waiting)
	}
	if err := l.backups.doubt(); err != nil {
		return err
	}
	if rooms := l.waiting(); len(rooms) > 0 {
		return fmt.Errorf("stored state is damaged; %s", storeloss.Name(rooms))
	}
	return nil
}

// waiting returns the damaged rooms that wait for a restore, in order.
func (l *storeLoss) waiting() []wire.RoomID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Sorted(slices.Values(l.known.Waiting()))
}

// Restored returns when a restore has ended a loss that this host has run through, or the zero time.
func (s *StoreHealth) Restored() time.Time {
	s.loss.mu.Lock()
	defer s.loss.mu.Unlock()
	return s.loss.restored
}

// ReadLoss brings CheckLoss up to date with what other hosts have recorded.
func (s *StoreHealth) ReadLoss(ctx context.Context) error {
	if err := s.loss.sync(ctx, nil); err != nil {
		return wire.Refuse(wire.CodeUnavailable, "read what the store has lost: "+err.Error())
	}
	return nil
}

// AcceptLoss lets all hosts start the rooms that wait for a restore: from the state that they have, or anew.
func (s *StoreHealth) AcceptLoss(ctx context.Context) error {
	l := s.loss
	err := l.sync(ctx, func(loss *storeloss.Loss, beat snapshot.Beat) error {
		id := storeloss.ID(beat.Mark)
		if doubt := l.backups.doubt(); doubt != nil && !loss.IsOpen(id) {
			loss.Record = storeloss.Record{Store: id, Since: beat.Time, Cause: doubt.Error()}
		}
		loss.Settle(id, beat.Time)
		return storeloss.RaiseStamp(ctx, l.store, 0, max(storeloss.StampOf(beat.Time), storeloss.StampOf(loss.Lacks)))
	})
	if err != nil {
		return wire.Refuse(wire.CodeUnavailable, "record that the loss is accepted: "+err.Error())
	}
	return nil
}
