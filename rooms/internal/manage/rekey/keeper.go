// Package rekey carries the store's tables through changes of the checkpoint keys, and finds the records that the keys
// do not open.
//
//  1. A host seals again every row that it can read, unless that has its current seal. It begins as soon as it starts.
//  2. That changes neither a table's contents nor its revision. So it undoes no concurrent change, and hosts that lack
//     the new key keep what they have read.
//  3. An unreadable row stays as it is, and is reported until it is readable or the operator declares its key lost.
//
// Rooms get the current seal when they are saved. Their copies and receipts are immutable, and expire.
package rekey

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/snapshot"
)

const (
	// Other hosts may still write with an earlier key, and a rollback of the store may undo a pass. So passes repeat, at
	// intervals that double while they find nothing.
	minInterval, maxInterval = time.Minute, time.Hour
	// reportFor is how long a failure to open a record of a room is reported.
	reportFor   = 10 * time.Minute
	callTimeout = 30 * time.Second
)

var backoff = retry.Backoff{Initial: 100 * time.Millisecond, Max: minInterval, Jitter: 0.5}

// sealer is implemented by the result of snapshot.Sealed.
type sealer interface {
	IsCurrent(stored []byte) bool
	OnUnreadable(func(key string, err error))
}

// Config configures a Keeper.
type Config struct {
	Store    snapshot.Store // with the host's keys, if it has any
	LostKeys []string       // the IDs of keys whose records are not reported
	Log      zerolog.Logger
}

// Keeper looks after the sealed records of one store. Its methods are safe for concurrent use.
type Keeper struct {
	cfg         Config
	sealer      sealer // nil without keys
	opened, raw snapshot.Tables

	mu       sync.Mutex // guards the rest
	inTables []error    // from the last pass
	inRooms  Unreadable
	foundAt  time.Time // of the latest of inRooms
}

// Unreadable describes records of one kind that the keys do not open.
type Unreadable struct {
	What  string
	Count int
	Cause error // of one of them
}

func (u Unreadable) Error() string {
	return fmt.Sprintf("%s: %d unreadable: %v", u.What, u.Count, u.Cause)
}

// New returns the Keeper of a store, which must not have another.
func New(cfg Config) *Keeper {
	k := &Keeper{cfg: cfg, opened: cfg.Store, raw: snapshot.Unsealed(cfg.Store)}
	if s, ok := cfg.Store.(sealer); ok {
		k.sealer = s
		s.OnUnreadable(k.noteUnreadable)
	}
	return k
}

func (k *Keeper) isLost(key string) bool { return slices.Contains(k.cfg.LostKeys, key) }

func (k *Keeper) noteUnreadable(key string, err error) {
	if k.isLost(key) {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.inRooms, k.foundAt = Unreadable{"records of rooms", k.inRooms.Count + 1, err}, time.Now()
}

// Problem describes the unreadable records that the host knows of, or returns nil.
func (k *Keeper) Problem() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	var texts []string
	for _, err := range k.inTables {
		texts = append(texts, err.Error())
	}
	if time.Since(k.foundAt) < reportFor {
		texts = append(texts, k.inRooms.Cause.Error()) // its count includes retries
	}
	if len(texts) == 0 {
		return nil
	}
	return errors.New(strings.Join(texts, "; "))
}

// Run keeps the tables sealed with the current key until ctx is done.
func (k *Keeper) Run(ctx context.Context) error {
	for wait := minInterval; ; wait = min(2*wait, maxInterval) {
		for range backoff.Attempts(ctx) {
			quiet, err := k.pass(ctx)
			if !quiet {
				wait = minInterval
			}
			if err == nil {
				break
			}
			k.cfg.Log.Debug().Err(err).Msg("failed to check the seals of the tables") // the host reports the store's trouble
		}
		if !retry.Sleep(ctx, wait) {
			return nil
		}
	}
}

// pass goes through all tables once, and reports whether every row was current.
func (k *Keeper) pass(ctx context.Context) (quiet bool, err error) {
	var sealed int
	var failed error // it must not hide what is unreadable
	unreadable, err := k.readTables(ctx, func(t table) {
		sealed += len(t.outdated)
		failed = errors.Join(failed, k.reseal(ctx, t))
	})
	if err != nil {
		return false, err
	}
	k.mu.Lock()
	isNews := len(unreadable) > len(k.inTables)
	k.inTables = unreadable
	k.mu.Unlock()
	if isNews {
		k.cfg.Log.Error().Errs("records", unreadable).Msg("the checkpoint keys do not open some records")
	}
	if sealed > 0 && failed == nil {
		k.cfg.Log.Info().Int("rows", sealed).Msg("sealed the tables with the current checkpoint key")
	}
	return sealed == 0 && len(unreadable) == 0, failed
}
