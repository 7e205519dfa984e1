package redisstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

// A Cluster migrates a slot key by key. During the migration it serves single-key commands wherever the key is, but
// rejects a multi-key command if the keys are on different nodes or one does not exist. Rejected calls are therefore
// rerun in steps: a script with one key, and single-key commands.

// movingTries is the maximum number of attempts to run a call in steps.
const movingTries = 5

// movingBackoff has no jitter, so that the attempts always span 155 ms.
var movingBackoff = retry.Backoff{Initial: 5 * time.Millisecond, Max: 80 * time.Millisecond}

// errMoving is the error of a call that failed in all attempts.
var errMoving = errors.New("the redis Cluster is migrating the room's slot to another node")

// moving reports whether the call's slot is migrating: the call was rejected, or its keys may be on two nodes.
func (c *call) moving() bool {
	if err := c.cmd.Err(); err != nil {
		text := err.Error()
		return strings.HasPrefix(text, "TRYAGAIN") || strings.HasPrefix(text, "ASK ") || strings.Contains(text, "non local key")
	}
	word := c.first()
	return word == "APART" || word == int64(moving)
}

// runWhileMoving runs a call whose keys may be on two nodes.
func (s *Store) runWhileMoving(ctx context.Context, c *call) {
	for attempt := range movingTries {
		switch c.script {
		case appendScript:
			// A journal cannot be created on the source node of a migration. On GAP the room writes a checkpoint
			// instead.
			c.cmd.SetErr(nil)
			c.cmd.SetVal("GAP")
		case takeLeaseScript:
			c.keys = c.keys[len(c.keys)-1:]
			s.run(ctx, []*call{c})
		case endLeaseScript:
			c.answer(s.endLeaseInSteps(ctx, c))
		case beatScript:
			c.answer(s.beatInSteps(ctx, c))
		case mendScript, remindScript, takeDueScript, mergeReminderScript, dropReminderScript, readRemindersScript:
			s.run(ctx, []*call{c})
		default:
			s.runOnRoomKey(ctx, c)
		}
		if !c.moving() || !retry.Sleep(ctx, movingBackoff.Delay(attempt)) {
			return
		}
	}
	c.cmd.SetErr(errMoving)
}

// answer sets the call's reply as if its script had returned it.
func (c *call) answer(v any, err error) {
	c.cmd.SetErr(err)
	c.cmd.SetVal(v)
}

// runOnRoomKey runs a script with the room's hash as its only key, and handles the room's other keys with separate
// commands. A large checkpoint is stored in the hash.
func (s *Store) runOnRoomKey(ctx context.Context, c *call) {
	room := c.keys[0]
	if c.keys = c.keys[:1]; c.blob != nil {
		c.args = c.args[:len(c.args)-2]
		c.args = append(c.args, c.blob)
		c.blobKey, c.blob, c.set = "", nil, nil
	}
	if c.script == loadScript {
		s.run(ctx, []*call{c})
		if whole, err := s.readBeside(ctx, room, c); err != nil {
			c.cmd.SetErr(err)
		} else if !whole {
			c.lost()
		}
		return
	}
	if c.script == claimScript { // first find out whether the room's state is lost
		look := &call{script: loadScript, keys: []string{room}}
		if s.runOnRoomKey(ctx, look); look.cmd.Err() != nil {
			c.cmd.SetErr(look.cmd.Err())
			return
		}
		if c.args[lostArg] = any(""); look.first() == "LOST" {
			c.args[lostArg] = "lost"
		}
	}
	before, err := s.blobsOf(ctx, room)
	if err == nil {
		s.run(ctx, []*call{c})
		err = c.cmd.Err()
	}
	if err == nil && !c.moving() {
		err = s.dropBlobs(ctx, room, before)
	}
	if err == nil && c.script == claimScript {
		var whole bool
		if whole, err = s.readBeside(ctx, room, c); err == nil && !whole && c.args[lostArg] == "" {
			err = errMoving // lost since the check above
		}
	}
	if err != nil {
		c.cmd.SetErr(err)
	}
}

// lostArg is the index of the claim script's argument that marks the checkpoint or the journal as lost.
const lostArg = 6

// lost replaces the reply of a load with the reply for a room whose checkpoint or journal is lost.
func (c *call) lost() {
	all, _ := c.cmd.Slice()
	c.cmd.SetVal(append([]any{"LOST"}, append(slices.Clone(all[1:5]), "0", "0", []any{}, "", nil)...))
}

// readBeside completes the reply of a script that ran on the room's key only. That reply ends with the key of a large
// checkpoint and the number of the last journal entry. readBeside reports whether both exist.
func (s *Store) readBeside(ctx context.Context, room string, c *call) (whole bool, err error) {
	all, err := c.cmd.Slice()
	if err != nil || c.first() != "OK" {
		return true, err
	}
	base, entries, data, blob, last := len(all)-6, len(all)-5, len(all)-3, all[len(all)-2], all[len(all)-1]
	whole = true
	if key, ok := blob.(string); ok {
		text, err := s.client.Get(ctx, key).Result()
		if errors.Is(err, redis.Nil) {
			whole = false
		} else if err != nil {
			return false, fmt.Errorf("read checkpoint: %w", err)
		} else {
			all[data] = text
		}
	}
	if all[base] != last {
		from, err1 := parse(fmt.Sprint(all[base]))
		to, err2 := parse(fmt.Sprint(last))
		if err := errors.Join(err1, err2); err != nil {
			return false, err
		}
		list, err := s.readEntries(ctx, room, int64(to-from))
		if err != nil {
			return false, err
		}
		whole, all[entries] = whole && uint64(len(list)) == to-from, list
	}
	c.cmd.SetVal(all[:len(all)-2])
	return whole, nil
}

// blobsOf returns the keys of the large checkpoints that a room refers to.
func (s *Store) blobsOf(ctx context.Context, room string) (keys []string, err error) {
	values, err := s.client.HMGet(ctx, room, "blob", "pblob").Result()
	for _, v := range values {
		if key, ok := v.(string); ok {
			keys = append(keys, key)
		}
	}
	return keys, err
}

// dropBlobs deletes the large checkpoints that the room no longer refers to. Their keys are never reused.
func (s *Store) dropBlobs(ctx context.Context, room string, before []string) error {
	if len(before) == 0 {
		return nil
	}
	after, err := s.blobsOf(ctx, room)
	for _, key := range before {
		if err == nil && !slices.Contains(after, key) {
			err = s.client.Unlink(ctx, key).Err()
		}
	}
	return err
}

// endLeaseInSteps is endLeaseScript in two steps. The first prevents the lease from being taken, so a lease that does
// not exist in the second has ended permanently.
func (s *Store) endLeaseInSteps(ctx context.Context, c *call) (any, error) {
	lease, mark := c.keys[0], c.keys[1]
	if err := s.client.Do(ctx, "set", mark, "1", "px", c.args[0]).Err(); err != nil {
		return nil, err
	}
	if c.args[1] != "probe" {
		return "ENDED", s.client.Del(ctx, lease).Err()
	}
	n, err := s.client.Exists(ctx, lease).Result()
	if n == 1 {
		return "ALIVE", err
	}
	return "ENDED", err
}

// beatInSteps is beatScript in steps. That is safe because only this process writes its heartbeat.
func (s *Store) beatInSteps(ctx context.Context, c *call) (any, error) {
	if err := s.client.Do(ctx, "set", c.keys[0], c.args[0], "nx").Err(); err != nil && !errors.Is(err, redis.Nil) {
		return nil, err
	}
	mark, err := s.client.Get(ctx, c.keys[0]).Result()
	if err != nil {
		return nil, err
	}
	last, err := s.client.Get(ctx, c.keys[1]).Result()
	if errors.Is(err, redis.Nil) {
		last, err = "0", nil
	}
	if err != nil {
		return nil, err
	}
	was, err := parse(last)
	if n := c.args[1].(uint64); err == nil && was < n {
		err = s.client.Do(ctx, "set", c.keys[1], n, "px", c.args[2]).Err()
	}
	if err != nil {
		return nil, err
	}
	now, err := s.client.Time(ctx).Result() // from any node
	return fmt.Sprintf("%s %s %d", mark, last, now.UnixMicro()), err
}
