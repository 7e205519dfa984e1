// Package deletion records the users that are being deleted in a table of the store, and repeats each deletion until
// it has succeeded. A finished deletion leaves a row without the user for a while. If a store rollback loses that, it may
// have lost any earlier step too, so the host starts again.
//
// It also keeps a lasting record of each deletion, so that no restore brings the user back.
package deletion

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	table = "deletions"
	// MaxPending is the maximum number of unfinished deletions.
	MaxPending = 1000

	attemptTime  = 8 * time.Second // within the time limit of a request
	pollInterval = 20 * time.Second
	overdueAfter = 5 * time.Minute
	keepFinished = 2 * safeAfter // so that no host that watches a row takes its removal for a loss
)

var backoff = retry.Backoff{Initial: 50 * time.Millisecond, Max: time.Second, Jitter: 0.5}

// row is a deletion. The names of rows are random, because an encrypted store does not encrypt them.
type row struct {
	User  string    `json:"user"` // "" once it is finished
	Since time.Time `json:"since,omitzero"`
}

// Config is what a Queue needs of its host.
type Config struct {
	Store snapshot.Tables
	// Erase is one attempt at all steps of a deletion, and Tell sends rooms.UserDeleted to one room. Both are idempotent.
	Erase func(context.Context, *api.UserDeletion) error
	Tell  func(ctx context.Context, room, user string) error
	Now   func() time.Time // the store's clock
	Log   zerolog.Logger
}

// Queue runs deletions on one host. Several hosts may run the same one. Its methods are safe for concurrent use.
type Queue struct {
	cfg     Config
	records *records

	overdue, repeatFails atomic.Pointer[string] // for Overdue

	finished map[string]time.Time // when Run first saw each finished row; owned by Run

	mu      sync.Mutex
	watched map[string]accepted          // by row, this host's deletions that a rollback may still lose; guarded by mu
	scans   map[string]map[string]string // by unfinished row, the api.UserDeletion.Scans of its last attempt; guarded by mu
}

// New returns a Queue. Call Run, RunRepeats and RunWatch.
func New(cfg Config) *Queue {
	return &Queue{cfg: cfg, records: newRecords(cfg.Store), finished: map[string]time.Time{}, watched: map[string]accepted{},
		scans: map[string]map[string]string{}}
}

// Delete records a deletion, and works on it for a few seconds. Unless it returns an error, the deletion will finish.
func (q *Queue) Delete(ctx context.Context, user string) (api.UserDeletion, error) {
	if err := q.record(ctx, user); err != nil {
		return api.UserDeletion{}, &wire.Error{Code: wire.CodeUnavailable, RetryMS: 1000, Text: "record the deletion: " + err.Error()}
	}
	return q.attempt(ctx, user), nil
}

// WasDeleted reports whether a deletion of a user is on record.
func (q *Queue) WasDeleted(ctx context.Context, user string) (bool, error) {
	_, found, err := q.records.covering(ctx, userroom.Name(user), api.UnknownAge)
	return found, err
}

// record adds a row for a user, unless there is one.
func (q *Queue) record(ctx context.Context, user string) error {
	var names []string
	err := q.change(ctx, func(rows map[string]row) (map[string][]byte, error) {
		if names = rowsOf(rows, user); len(names) > 0 {
			return nil, nil
		}
		if n := len(rows) - len(rowsOf(rows, "")); n >= MaxPending {
			return nil, fmt.Errorf("%d deletions are unfinished: see limpet ps for the cause", n)
		}
		names = []string{rand.Text()}
		data, err := json.Marshal(row{user, q.cfg.Now()})
		return map[string][]byte{names[0]: data}, err
	})
	if err == nil {
		q.watch(names, user)
	}
	return err
}

// finish removes the user from those of the named rows that are still stored.
func (q *Queue) finish(ctx context.Context, names []string) error {
	return q.change(ctx, func(rows map[string]row) (map[string][]byte, error) {
		changes := map[string][]byte{}
		for _, name := range names {
			if rows[name].User != "" {
				changes[name] = []byte("{}")
			}
		}
		return changes, nil
	})
}

// rowsOf returns the names of a user's rows, or for "" those of the finished ones.
func rowsOf(rows map[string]row, user string) (names []string) {
	for name, r := range rows {
		if r.User == user {
			names = append(names, name)
		}
	}
	return names
}

// pending returns the unfinished rows, and removes old finished ones.
func (q *Queue) pending(ctx context.Context) (rows map[string]row, err error) {
	watched := q.watching()
	if err := q.change(ctx, func(now map[string]row) (map[string][]byte, error) {
		old := map[string][]byte{}
		for _, name := range rowsOf(now, "") {
			if at, seen := q.finished[name]; !seen {
				q.finished[name] = time.Now()
			} else if _, mine := watched[name]; !mine && time.Since(at) >= keepFinished {
				old[name] = nil
			}
		}
		rows = now
		return old, nil
	}); err != nil {
		return nil, err
	}
	maps.DeleteFunc(q.finished, func(name string, _ time.Time) bool { r, stored := rows[name]; return !stored || r.User != "" })
	maps.DeleteFunc(rows, func(_ string, r row) bool { return r.User == "" })
	q.mu.Lock()
	defer q.mu.Unlock()
	maps.DeleteFunc(q.scans, func(name string, _ map[string]string) bool { return rows[name].User == "" })
	return rows, nil
}

func (q *Queue) attempt(ctx context.Context, user string) api.UserDeletion {
	ctx, cancel := context.WithTimeout(ctx, attemptTime)
	defer cancel()
	d := api.UserDeletion{User: user, Waiting: "timed out", Erased: []string{}, Told: []string{}}
	for range backoff.Attempts(ctx) {
		err := q.erase(ctx, &d)
		if err == nil {
			d.Done, d.Waiting = true, ""
			q.cfg.Log.Info().Str("user", user).Msg("user deleted")
			break
		}
		if e, ok := errors.AsType[*wire.Error](err); ok && ctx.Err() == nil {
			d.Waiting = e.Text
		} else if ctx.Err() == nil {
			d.Waiting = err.Error()
		}
	}
	return d
}

// erase is one attempt at a deletion, between the records of its beginning and its end.
func (q *Queue) erase(ctx context.Context, d *api.UserDeletion) error {
	rows, _, err := q.read(ctx)
	if err != nil {
		return err
	}
	name, since := rand.Text(), q.cfg.Now() // if another host has finished the row, or the store has lost it
	// Only these rows are finished. A later one may replace a row that a rollback has lost, along with steps of this attempt.
	names := rowsOf(rows, d.User)
	if len(names) > 0 {
		name, since = names[0], rows[names[0]].Since
	}
	if err := q.records.add(ctx, d.User, name, 0, since); err != nil {
		return err
	}
	if err := q.eraseFrom(ctx, name, d); err != nil {
		return err
	}
	if err := q.records.add(ctx, d.User, name, 0, q.cfg.Now()); err != nil {
		return err
	}
	return q.finish(ctx, names)
}

// eraseFrom calls Erase with the progress that this host has made for a row, because a scan of a large store outlasts an attempt.
func (q *Queue) eraseFrom(ctx context.Context, name string, d *api.UserDeletion) error {
	d.Scans = map[string]string{}
	q.mu.Lock()
	maps.Copy(d.Scans, q.scans[name])
	q.mu.Unlock()
	err := q.cfg.Erase(ctx, d)
	q.mu.Lock()
	defer q.mu.Unlock()
	q.scans[name] = d.Scans
	if err == nil {
		delete(q.scans, name)
	}
	return err
}

func (q *Queue) read(ctx context.Context) (rows map[string]row, revision uint64, err error) {
	t, err := q.cfg.Store.Table(ctx, table, 0)
	if err != nil {
		return nil, 0, err
	}
	rows = map[string]row{}
	for name, data := range t.Rows {
		var r row
		if err := json.Unmarshal(data, &r); err != nil {
			return nil, 0, fmt.Errorf("row %s: %w", name, err)
		}
		rows[name] = r
	}
	return rows, t.Revision, nil
}

// change applies the rows that edit returns, and repeats that if the table has changed meanwhile.
func (q *Queue) change(ctx context.Context, edit func(map[string]row) (map[string][]byte, error)) error {
	return untilUnchanged(ctx, func() error {
		rows, revision, err := q.read(ctx)
		if err != nil {
			return err
		}
		changes, err := edit(rows)
		if err == nil && len(changes) > 0 {
			err = q.cfg.Store.ChangeTable(ctx, table, revision, nextRevision(revision), changes)
		}
		return err
	})
}

// Run finishes the deletions that have been pending for a poll interval, until ctx is done.
func (q *Queue) Run(ctx context.Context) error {
	var before map[string]row
	for retry.Sleep(ctx, pollInterval) {
		rows, err := q.pending(ctx)
		if err != nil { // the host reports a store that fails
			q.cfg.Log.Debug().Err(err).Msg("failed to read the pending deletions")
			continue
		}
		var overdue *string
		for _, name := range slices.Sorted(maps.Keys(rows)) {
			if _, old := before[name]; !old {
				continue
			}
			// An earlier attempt may have taken long, and the user may be back by now.
			if now, _, err := q.read(ctx); err != nil || now[name].User == "" {
				continue
			}
			r := rows[name]
			if d := q.attempt(ctx, r.User); !d.Done && time.Since(r.Since) >= overdueAfter {
				overdue = new(fmt.Sprintf("%q since %s: %s", r.User, r.Since.UTC().Format(time.DateTime), d.Waiting))
				q.overdue.Store(overdue)
			}
		}
		before = rows
		q.overdue.Store(overdue)
	}
	return nil
}

// Overdue returns an error if a deletion has been failing for minutes. q may be nil.
func (q *Queue) Overdue() error {
	if q == nil {
		return nil
	}
	if text := cmp.Or(q.overdue.Load(), q.repeatFails.Load()); text != nil {
		return errors.New(*text)
	}
	return nil
}
