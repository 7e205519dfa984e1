// Package deletion records the users that are being deleted in a table of the store, and repeats each deletion until
// it has succeeded.
package deletion

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/sys/retry"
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
)

var backoff = retry.Backoff{Initial: 50 * time.Millisecond, Max: time.Second, Jitter: 0.5}

// row is an unfinished deletion. The names of rows are random, because an encrypted store does not encrypt them.
type row struct {
	User  string    `json:"user"`
	Since time.Time `json:"since"`
}

// Queue runs deletions on one host. Several hosts may run the same one. Its methods are safe for concurrent use.
type Queue struct {
	store   snapshot.Tables
	erase   func(context.Context, *api.UserDeletion) error
	log     zerolog.Logger
	overdue atomic.Pointer[string]
}

// New returns a Queue that calls erase for a user until that succeeds.
func New(store snapshot.Tables, erase func(context.Context, *api.UserDeletion) error, log zerolog.Logger) *Queue {
	return &Queue{store: store, erase: erase, log: log}
}

// Delete records a deletion, and works on it for a few seconds. Unless it returns an error, the deletion will finish.
func (q *Queue) Delete(ctx context.Context, user string) (api.UserDeletion, error) {
	err := q.change(ctx, func(rows map[string]row) (map[string][]byte, error) {
		if len(rowsOf(rows, user)) > 0 {
			return nil, nil
		}
		if len(rows) >= MaxPending {
			return nil, fmt.Errorf("%d deletions are unfinished: see limpet ps for the cause", len(rows))
		}
		data, err := json.Marshal(row{user, time.Now()})
		return map[string][]byte{rand.Text(): data}, err
	})
	if err != nil {
		return api.UserDeletion{}, &wire.Error{Code: wire.CodeUnavailable, RetryMS: 1000, Text: "record the deletion: " + err.Error()}
	}
	return q.attempt(ctx, user), nil
}

// rowsOf returns the change that removes a user's rows.
func rowsOf(rows map[string]row, user string) map[string][]byte {
	found := map[string][]byte{}
	for name, r := range rows {
		if r.User == user {
			found[name] = nil
		}
	}
	return found
}

func (q *Queue) attempt(ctx context.Context, user string) api.UserDeletion {
	ctx, cancel := context.WithTimeout(ctx, attemptTime)
	defer cancel()
	d := api.UserDeletion{User: user, Waiting: "timed out", Erased: []string{}, Told: []string{}}
	for range backoff.Attempts(ctx) {
		err := q.erase(ctx, &d)
		if err == nil {
			err = q.change(ctx, func(rows map[string]row) (map[string][]byte, error) { return rowsOf(rows, user), nil })
		}
		if err == nil {
			d.Done, d.Waiting = true, ""
			q.log.Info().Str("user", user).Msg("user deleted")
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

func (q *Queue) read(ctx context.Context) (rows map[string]row, revision uint64, err error) {
	t, err := q.store.Table(ctx, table, 0)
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
	for range backoff.Attempts(ctx) {
		rows, revision, err := q.read(ctx)
		if err != nil {
			return err
		}
		changes, err := edit(rows)
		if err == nil && len(changes) > 0 {
			err = q.store.ChangeTable(ctx, table, revision, revision+1, changes)
		}
		if !errors.Is(err, snapshot.ErrTableChanged) {
			return err
		}
	}
	return context.Cause(ctx)
}

// Run finishes the deletions that have been pending for a poll interval, until ctx is done.
func (q *Queue) Run(ctx context.Context) error {
	var before map[string]row
	for retry.Sleep(ctx, pollInterval) {
		rows, _, err := q.read(ctx)
		if err != nil { // the host reports a store that fails
			q.log.Debug().Err(err).Msg("failed to read the pending deletions")
			continue
		}
		var overdue *string
		for _, name := range slices.Sorted(maps.Keys(rows)) {
			if _, old := before[name]; !old {
				continue
			}
			// An earlier attempt may have taken long, and the user may be back by now.
			if now, _, err := q.read(ctx); err != nil || now[name] == (row{}) {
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
	if text := q.overdue.Load(); text != nil {
		return errors.New(*text)
	}
	return nil
}
