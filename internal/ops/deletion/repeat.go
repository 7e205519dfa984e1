package deletion

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// repeatTable has the deletions that a restore has undone. A row's name is a repeat, and its data the time from which any
// host carries it out. The rows are not encrypted, because a store is restored without its keys.
const repeatTable = "deletions-to-repeat"

// repeat is a deletion that must be done again.
type repeat struct {
	record
	room string // the global room that must be told; "" for the whole deletion
	due  int64  // Unix milliseconds; not part of the name
}

func (r repeat) String() string { return r.record.String() + " " + r.room }

func dueAt(t time.Time) []byte { return strconv.AppendInt(nil, t.UnixMilli(), 10) }

// dueRepeats returns the repeats that are due.
func (q *Queue) dueRepeats(ctx context.Context) (due []repeat, err error) {
	t, err := q.records.raw.Table(ctx, repeatTable, 0)
	if err != nil {
		return nil, err
	}
	for _, row := range slices.Sorted(maps.Keys(t.Rows)) {
		name, room, _ := strings.Cut(row, " ")
		r, badName := parseRecord(name)
		at, badTime := strconv.ParseInt(string(t.Rows[row]), 10, 64)
		if err := errors.Join(badName, badTime); err != nil {
			return nil, err
		}
		if at <= q.cfg.Now().UnixMilli() {
			due = append(due, repeat{r, room, at})
		}
	}
	return due, nil
}

// RunRepeats repeats the deletions that restores have undone, until ctx is done. It begins at once, because a restored
// store has the users' data until then.
func (q *Queue) RunRepeats(ctx context.Context) error {
	for {
		pause := pollInterval
		if !q.repeatDue(ctx) {
			pause = backoff.Max
		}
		if !retry.Sleep(ctx, pause) {
			return nil
		}
	}
}

// repeatDue carries out the repeats that are due, and reports whether none is left.
func (q *Queue) repeatDue(ctx context.Context) (done bool) {
	due, err := q.dueRepeats(ctx)
	if err != nil { // the host reports a store that fails
		q.cfg.Log.Debug().Err(err).Msg("failed to read the deletions to repeat")
		return false
	}
	var problem *string
	for _, r := range due {
		if err := q.repeatIfStored(ctx, r); err != nil {
			problem = new("a user whom a restore has brought back: " + err.Error())
		}
	}
	q.repeatFails.Store(problem)
	return problem == nil
}

// repeatIfStored carries out a repeat, unless another host has. The user may be back by then.
func (q *Queue) repeatIfStored(ctx context.Context, r repeat) error {
	t, err := q.records.raw.Table(ctx, repeatTable, 0)
	if err != nil || t.Rows[r.String()] == nil {
		return err
	}
	users, err := q.records.users(ctx, []record{r.record})
	if err != nil {
		return err
	}
	user, ok := users[r.record]
	if !ok {
		return errors.New("the record of the deletion is missing: repeat the restore")
	}
	return q.repeat(ctx, r, user)
}

// repeat works on a repeat for a few seconds, and removes its row if it succeeds.
func (q *Queue) repeat(ctx context.Context, r repeat, user string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTime)
	defer cancel()
	err = context.Cause(ctx)
	for range backoff.Attempts(ctx) {
		if r.room != "" {
			err = q.cfg.Tell(ctx, r.room, user)
		} else if err = q.cfg.Erase(ctx, &api.UserDeletion{User: user}); err == nil {
			err = q.records.add(ctx, user, r.deletion, r.due, q.cfg.Now()) // backups since the restore have the user too
		}
		if err == nil {
			q.cfg.Log.Info().Str("user", user).Str("room", r.room).Msg("user deleted again after a restore")
			return setRows(ctx, q.records.raw, repeatTable, map[string][]byte{r.String(): nil})
		}
	}
	return fmt.Errorf("delete %q again: %w", user, err)
}
