// Package lossguard keeps rooms from starting on a store that lacks confirmed writes, until an operator restores it or accepts
// the loss. Package storeloss has the record that hosts share about that.
//
// A host learns of a loss from its heartbeats, from the newest backup, from a room whose data is damaged, or from the record.
package lossguard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storeloss"
	"github.com/limpet-games/limpet/wire"
)

const (
	// Interval is how often a host reads the record of a loss.
	Interval = time.Second
	// lossPatience is how long rooms wait for the first read, so that a damaged table does not stop them all.
	lossPatience = 5 * time.Second
)

// Config configures a Guard.
type Config struct {
	Store    snapshot.Store
	LeaseTTL time.Duration
	// Disposable is set if the store's data is of no value. Its loss then holds no room up.
	Disposable bool
	// NewestBackup reads the newest backup of the store. It may be nil.
	NewestBackup func(context.Context) (storeloss.Backup, error)
	// Inherited is set after a handover. WholeStore is then the previous process's result of Guard.LastWhole.
	Inherited  bool
	WholeStore uint32
	Log        zerolog.Logger
}

// Guard knows whether the store lacks confirmed writes. It records the evidence that this host has,
// and adopts what others have recorded. The host keeps an open record in memory too, because the store may lose that as well.
// Its methods are safe for concurrent use.
type Guard struct {
	cfg     Config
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

// New returns a Guard, which lets no room pass until Run runs and it has observed a heartbeat.
func New(cfg Config) *Guard {
	l := &Guard{cfg: cfg, store: snapshot.Unsealed(cfg.Store), wake: make(chan struct{}, 1), read: make(chan struct{}),
		syncing: make(chan struct{}, 1)}
	l.backups.init(l)
	return l
}

// Heartbeat is what a heartbeat has shown.
type Heartbeat struct {
	Store uint32    // its ID
	Now   time.Time // by its clock
	Lacks time.Time // of the last heartbeat that it has acknowledged before, or zero
	// IsDeep is set if it lacks heartbeats from longer ago than hosts repeat their writes, and KnowsHost if it has any.
	IsDeep, KnowsHost bool
}

// Observe takes the first heartbeat, and each that shows another store or a rollback.
func (l *Guard) Observe(r Heartbeat) {
	l.mu.Lock()
	defer l.mu.Unlock()
	was, earlier := l.current, l.known.Record
	if was == 0 {
		was = l.cfg.WholeStore
	}
	found := storeloss.Record{Store: r.Store, Since: r.Now, Lacks: r.Lacks, Watched: true}
	if l.current = r.Store; was != r.Store {
		l.known, l.restored = storeloss.Loss{}, time.Time{}
	}
	isBack := earlier.IsOpen(was) && earlier.Was == r.Store
	switch {
	case was == 0, was == r.Store && r.Lacks.IsZero(): // the first heartbeat
	case was != r.Store && !isBack:
		found.Was, found.Older, found.Cause = was, r.KnowsHost, "the store has lost its data, or was replaced"
		if earlier.IsOpen(was) {
			found.Was = earlier.Was
		}
		l.addLocked(found)
	case r.IsDeep:
		found.Older, found.Cause = true, "the store has gone back in time, further than hosts repeat their writes"
		l.addLocked(found)
	case r.KnowsHost && !isBack:
		l.backups.repeatStamp(r.Lacks)
	default: // the heartbeats do not tell how far it has gone back
		l.backups.compareAgain()
	}
	l.signal()
}

// Replaced records that the store was another before this process started.
func (l *Guard) Replaced(was uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.addLocked(storeloss.Record{Store: l.current, Was: was, Since: time.Now(), Cause: "the store has lost its data, or was replaced"})
	l.signal()
}

func (l *Guard) addLocked(found storeloss.Record) {
	found.Settled = l.cfg.Disposable
	l.known.Record = l.known.With(found)
}

func (l *Guard) signal() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// open returns the record, if the store as a whole awaits a restore.
func (l *Guard) open() (_ storeloss.Record, isOpen bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.known.Record, l.current != 0 && l.known.IsOpen(l.current)
}

// IsLost reports whether the store as a whole awaits a restore.
func (l *Guard) IsLost() bool {
	_, isOpen := l.open()
	return isOpen
}

// ComeBackWithin is how long after a store has taken the place of another a host keeps the writes that the other would lack.
const ComeBackWithin = 10 * time.Minute

// MayComeBack reports whether the earlier store may still end the loss, as after a start of Redis in the wrong directory.
func (l *Guard) MayComeBack(now time.Time) bool {
	r, isOpen := l.open()
	return isOpen && r.Was != 0 && now.Sub(r.Since) < ComeBackWithin
}

// IsGivenUp reports whether a room that was last seen at an epoch may start anew if the store lacks it, because its loss is
// settled. Epochs follow the clock.
func (l *Guard) IsGivenUp(seen wire.Epoch) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.known.Store == l.current && l.known.Settled && time.UnixMilli(int64(seen)).Before(l.known.Since)
}

// LastWhole returns the ID under which the store last had its data, or 0.
func (l *Guard) LastWhole() uint32 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.known.IsOpen(l.current) && l.known.Was != 0 {
		return l.known.Was
	}
	return l.current
}

// Run follows the record and the backups until ctx is done.
func (l *Guard) Run(ctx context.Context) error {
	var all errgroup.Group
	all.Go(func() error { return l.follow(ctx) })
	all.Go(func() error { return l.backups.run(ctx) })
	return all.Wait()
}

// follow keeps the record and this host's knowledge alike until ctx is done.
func (l *Guard) follow(ctx context.Context) error {
	tick := time.NewTicker(Interval)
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
func (l *Guard) sync(ctx context.Context, change func(*storeloss.Loss, snapshot.Beat) error) error {
	ctx, cancel := context.WithTimeout(ctx, batch.Timeout)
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

func (l *Guard) adopt(id uint32, stored storeloss.Loss) {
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

// Check returns an error that says which rooms wait for a restore, if any do.
func (l *Guard) Check() error {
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
func (l *Guard) waiting() []wire.RoomID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Sorted(slices.Values(l.known.Waiting()))
}

// Restored returns when a restore has ended a loss that this host has run through, or the zero time.
func (l *Guard) Restored() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.restored
}

// Read brings Check up to date with what other hosts have recorded.
func (l *Guard) Read(ctx context.Context) error {
	if err := l.sync(ctx, nil); err != nil {
		return wire.Refuse(wire.CodeUnavailable, "read what the store has lost: "+err.Error())
	}
	return nil
}

// Accept lets all hosts start the rooms that wait for a restore: from the state that they have, or anew.
func (l *Guard) Accept(ctx context.Context) error {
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
