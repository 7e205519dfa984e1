package redisstore

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot"
)

// On a Cluster, a host writes reminders in one layout and polls both, so hosts need not agree on spread_reminders. An
// incarnation can then have a reminder in each. Three rules make that safe:
//
//  1. A reminder leaves a layout only after the other has it, or has a higher version. If the other then rolls back,
//     the host that has moved the reminder writes it again.
//  2. Where versions do not decide, the earlier time wins. That can only start a room needlessly.
//  3. A closed room's tasks are handed out only if the other layout has no higher version, which would void them.

var (
	//go:embed scripts/merge_reminder.lua
	mergeReminderSource string
	//go:embed scripts/drop_reminder.lua
	dropReminderSource string
	//go:embed scripts/read_reminders.lua
	readRemindersSource string

	mergeReminderScript = redis.NewScript(mergeReminderSource + remindSource)
	dropReminderScript  = redis.NewScript(dropReminderSource)
	readRemindersScript = redis.NewScript(readRemindersSource)
)

// takeFromBothLayouts moves the due reminders of the other layout to this host's, and then takes from that. After an
// error, a reminder becomes due again wherever it is.
func (s *Store) takeFromBothLayouts(ctx context.Context, p reminderPoll) ([]snapshot.Reminder, error) {
	repairErr := s.repeatMoves(ctx)
	found, findErr := s.take(ctx, s.otherReminders, p)
	for i := range found {
		found[i].At = p.now
	}
	rollbacks := s.moved.rollbacks.Load()
	merged, mergeErr := s.writeReminders(ctx, mergeReminderScript, s.reminders, found)
	s.moved.add(slices.Clone(merged), rollbacks)
	for i := range merged {
		merged[i].At = p.then
	}
	_, dropErr := s.writeReminders(ctx, dropReminderScript, s.otherReminders, merged)

	due, takeErr := s.take(ctx, s.reminders, p)
	due, checkErr := s.withoutVoidTasks(ctx, due)
	return due, cmp.Or(takeErr, checkErr, findErr, mergeErr, dropErr, repairErr)
}

// withoutVoidTasks applies rule 3. It also leaves out the reminders that it fails to check.
func (s *Store) withoutVoidTasks(ctx context.Context, due []snapshot.Reminder) (valid []snapshot.Reminder, failure error) {
	pipe := s.client.Pipeline()
	versions := make([]*redis.StringCmd, len(due))
	for i, r := range due {
		if r.Data != nil && r.Version != 0 {
			versions[i] = pipe.HGet(ctx, s.otherReminders.keysOf(r.Room)[2], reminderName(r.Room, r.Incarnation))
		}
	}
	_, _ = pipe.Exec(ctx) // each command has its own error
	var void []snapshot.Reminder
	for i, r := range due {
		if versions[i] == nil {
			valid = append(valid, r)
			continue
		}
		switch other, err := versions[i].Uint64(); {
		case err != nil && !errors.Is(err, redis.Nil):
			failure = explained(err)
		case other > r.Version:
			void = append(void, r)
		default:
			valid = append(valid, r)
		}
	}
	_, err := s.writeReminders(ctx, dropReminderScript, s.reminders, void)
	return valid, cmp.Or(failure, err)
}

// UnspreadReminders moves the reminders that hosts have stored with spread_reminders=true to the one slot in which
// releases up to 0.10.0 look for them, and returns their number. Hosts may be running, but none with that parameter.
// After an error, call it again.
func (s *Store) UnspreadReminders(ctx context.Context) (moved int, err error) {
	if !s.cluster {
		return 0, errors.New("move reminders: only a redis Cluster spreads them: add cluster=true to the URL")
	}
	from, to := spreadLayout(s.cfg.Prefix), centralLayout(s.cfg.Prefix)
	err = s.eachKeys(ctx, func(keys []string) error {
		for _, key := range keys {
			tag, kind, _ := strings.Cut(key, dueInfix)
			if !slices.Contains(from.tags, tag) || strings.Contains(kind, ":") {
				continue
			}
			n, err := s.moveBucket(ctx, bucketKeys(tag, kind), from, to)
			moved += n
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return moved, fmt.Errorf("move reminders: %w", explained(err))
	}
	return moved, nil
}

// moveBucket moves reminders until the given keys have none.
func (s *Store) moveBucket(ctx context.Context, keys []string, from, to reminderLayout) (moved int, err error) {
	for {
		read := &call{script: readRemindersScript, keys: keys, args: []any{batch}}
		s.pipeline(ctx, []*call{read})
		rs, err := read.reminders()
		if err != nil || len(rs) == 0 {
			return moved, err
		}
		if _, err := s.writeReminders(ctx, mergeReminderScript, to, rs); err != nil {
			return moved, err
		}
		if _, err := s.writeReminders(ctx, dropReminderScript, from, rs); err != nil {
			return moved, err
		}
		moved += len(rs)
	}
}
