package redisstore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// versionTTL is how long the version of a reminder is kept after its last write.
const versionTTL = 2 * time.Hour

func reminderName(room wire.RoomID, born wire.Incarnation) string {
	return string(room) + "@" + decimal(born)
}

// Remind implements [snapshot.Reminders] in one round trip.
func (s *Store) Remind(ctx context.Context, rs []snapshot.Reminder) error {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	for _, r := range rs {
		if err := r.Check(); err != nil {
			return fmt.Errorf("store reminder: %w", err)
		}
	}
	if _, err := s.writeReminders(ctx, remindScript, s.reminders, rs); err != nil {
		return fmt.Errorf("store reminders: %w", err)
	}
	return nil
}

// writeReminders runs a script for each reminder. It returns those for which it has succeeded, and the first error.
func (s *Store) writeReminders(ctx context.Context, script *redis.Script, in reminderLayout, rs []snapshot.Reminder) (
	written []snapshot.Reminder, failure error) {
	calls := make([]*call, len(rs))
	for i, r := range rs {
		at := int64(0)
		if !r.At.IsZero() {
			at = max(1, r.At.UnixMilli())
		}
		who := reminderName(r.Room, r.Incarnation)
		calls[i] = &call{
			script: script, keys: in.keysOf(r.Room),
			args: []any{who, at, r.Data, snapshot.RemindersKept.Milliseconds(), r.Version, versionTTL.Milliseconds()},
		}
	}
	s.pipeline(ctx, calls)
	written = make([]snapshot.Reminder, 0, len(rs))
	for i, c := range calls {
		if _, err := c.word(); err != nil {
			failure = cmp.Or(failure, err)
		} else {
			written = append(written, rs[i])
		}
	}
	return written, failure
}

// TakeDue implements [snapshot.Reminders]. If some shards of a Cluster fail, it returns the reminders of the others
// together with the error.
func (s *Store) TakeDue(ctx context.Context, kind string, now, then time.Time, most int) (due []snapshot.Reminder, err error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	poll := reminderPoll{kind, now, then, most}
	if s.cluster {
		due, err = s.takeFromBothLayouts(ctx, poll)
	} else {
		due, err = s.take(ctx, s.reminders, poll)
	}
	if err != nil {
		return due, fmt.Errorf("take reminders: %w", err)
	}
	return due, nil
}

// reminderPoll holds the arguments of TakeDue.
type reminderPoll struct {
	kind      string
	now, then time.Time
	most      int
}

// take takes the due reminders of one layout. It may return both reminders and an error.
func (s *Store) take(ctx context.Context, from reminderLayout, p reminderPoll) (due []snapshot.Reminder, failure error) {
	shares := []bucketShare{{from.tags[0], p.most}}
	if len(from.tags) > 1 {
		shares, failure = s.oldest(ctx, from, p)
	}
	calls := make([]*call, len(shares))
	for i, b := range shares {
		calls[i] = &call{script: takeDueScript, keys: bucketKeys(b.tag, p.kind), args: []any{p.now.UnixMilli(), p.then.UnixMilli(), b.count}}
	}
	s.pipeline(ctx, calls)
	for _, c := range calls {
		some, err := c.reminders()
		due, failure = append(due, some...), cmp.Or(failure, err)
	}
	return due, failure
}

// bucketShare is a number of reminders to take from a bucket.
type bucketShare struct {
	tag   string
	count int
}

// minPeek is the least number of reminders that a poll looks at in each bucket.
const minPeek = 16

// oldest finds the buckets of the reminders that have been due longest, in that order. It uses no script, because most
// polls find nothing.
func (s *Store) oldest(ctx context.Context, in reminderLayout, p reminderPoll) (shares []bucketShare, err error) {
	span := &redis.ZRangeBy{Min: "-inf", Max: fmt.Sprint(p.now.UnixMilli()), Count: int64(minPeek + p.most/len(in.tags))}
	pipe := s.client.Pipeline()
	peeks := make([]*redis.ZSliceCmd, len(in.tags))
	for i, tag := range in.tags {
		peeks[i] = pipe.ZRangeByScoreWithScores(ctx, tag+dueInfix+p.kind, span)
	}
	_, err = pipe.Exec(ctx)
	type found struct {
		tag string
		at  float64
	}
	var all []found
	for i, peek := range peeks {
		for _, z := range peek.Val() {
			all = append(all, found{in.tags[i], z.Score})
		}
	}
	slices.SortStableFunc(all, func(a, b found) int { return cmp.Compare(a.at, b.at) })
	for _, f := range all[:min(len(all), max(p.most, 0))] {
		if last := len(shares) - 1; last >= 0 && shares[last].tag == f.tag {
			shares[last].count++
		} else {
			shares = append(shares, bucketShare{f.tag, 1})
		}
	}
	return shares, explained(err)
}

// reminders parses a reply that lists the name, due time, data and version of each reminder.
func (c *call) reminders() (rs []snapshot.Reminder, err error) {
	for f := c.fields(); f.err != nil || len(f.all) > 0; {
		who, at, data, version := f.text(), f.number(), f.note(), f.number()
		room, born, _ := strings.Cut(who, "@")
		n, err := parse(born)
		if err := cmp.Or(f.err, err); err != nil {
			return rs, err
		}
		rs = append(rs, snapshot.Reminder{
			Room: wire.RoomID(room), Incarnation: wire.Incarnation(n), At: time.UnixMilli(int64(at)), Data: data, Version: version,
		})
	}
	return rs, nil
}
