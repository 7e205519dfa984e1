package redisstore

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storedump"
)

const (
	// maxTracked limits the parts that may change between two calls of Changes.
	maxTracked = 1 << 20
	// changesTimeout is generous, because after a failure the whole store must be read again.
	changesTimeout = 20 * time.Second
)

// tracker implements [storedump.Tracker] with CLIENT TRACKING in broadcast mode, so it sees the writes of any release.
//
// Redis sends the names of all keys that have changed at the end of each turn of its event loop. So the names that precede a
// reply on the tracker's connection are those of exactly the writes up to one instant.
type tracker struct {
	store  *Store
	conn   *pushConn
	server string    // its run_id
	synced time.Time // by the server's clock, when the last call of Changes began

	mu      sync.Mutex // guards the rest
	changed map[storedump.Part]struct{}
	probed  bool  // see probe
	lost    error // why changed is incomplete
}

// Track implements [storedump.Live], for backups. The shards of a Cluster have no common instant, so that is not tracked.
func (s *Store) Track(ctx context.Context) (storedump.Tracker, error) {
	if s.cluster {
		return nil, fmt.Errorf("%w on a Redis Cluster", storedump.ErrNoTracking)
	}
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	options, err := s.primaryOptions(ctx)
	if err != nil {
		return nil, err
	}
	t := &tracker{store: s, changed: map[storedump.Part]struct{}{}}
	if t.conn, err = dialPushConn(ctx, options, t.note); err != nil {
		return nil, fmt.Errorf("track changes: %w", explained(err))
	}
	err = t.start(ctx, options)
	if refusal, ok := errors.AsType[errorReply](err); ok {
		err = fmt.Errorf("%w, which needs HELLO 3, CLIENT TRACKING, SUBSCRIBE and INFO (+@connection +subscribe &{%s* +info): %w", storedump.ErrNoTracking,
			s.cfg.Prefix, refusal)
	}
	if err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

// primaryOptions returns the address and the credentials of the server that takes the writes now.
func (s *Store) primaryOptions(ctx context.Context) (*redis.Options, error) {
	if s.follower == nil {
		return s.client.(*redis.Client).Options(), nil
	}
	primary, err := s.follower.primary(ctx)
	if err != nil {
		return nil, err
	}
	return primary.(redisServer).client.Options(), nil
}

func (t *tracker) start(ctx context.Context, o *redis.Options) error {
	hello := []string{"HELLO", "3"}
	switch {
	case o.Username != "":
		hello = append(hello, "AUTH", o.Username, o.Password)
	case o.Password != "":
		hello = append(hello, "AUTH", "default", o.Password)
	}
	if _, err := t.conn.call(ctx, hello...); err != nil {
		return err
	}
	info, err := t.conn.call(ctx, "INFO", "server")
	if err != nil {
		return err
	}
	if t.server = runIDIn(fmt.Sprint(info)); t.server == "" {
		return fmt.Errorf("%w, because Redis reports no run_id", storedump.ErrNoTracking)
	}
	if t.synced, err = t.sync(ctx); err != nil {
		return err
	}
	// Nothing is published there. But Redis keeps the names for a tracker that hangs, at the expense of rooms, and by default it
	// limits only the backlog of subscribers.
	if _, err := t.conn.call(ctx, "SUBSCRIBE", "{"+t.store.cfg.Prefix+"}:tracking"); err != nil {
		return err
	}
	if _, err := t.conn.call(ctx, "CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "{"+t.store.cfg.Prefix); err != nil {
		return err
	}
	return t.probe(ctx)
}

var runID = regexp.MustCompile(`run_id:(\w+)`)

func runIDIn(info string) string { return runID.FindString(info) }

// probeKey looks like a heartbeat, so that it does not count as data.
func (s *Store) probeKey() string { return "{" + s.cfg.Prefix + "}:beat:tracking" }

// probeSource begins with a deletion, after which even a full Redis accepts the write.
const probeSource = `redis.call('DEL', KEYS[1])
return redis.call('SET', KEYS[1], '1', 'PX', 1000)`

// probe checks that a write is reported. A proxy may accept the commands and report nothing, which would look like an idle store.
func (t *tracker) probe(ctx context.Context) error {
	if err := t.store.client.Eval(ctx, probeSource, []string{t.store.probeKey()}).Err(); err != nil {
		return fmt.Errorf("%w now: %w", storedump.ErrNoTracking, explained(err)) // a Redis that refuses writes can still be read
	}
	if _, err := t.sync(ctx); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.probed {
		return fmt.Errorf("%w, because Redis accepts CLIENT TRACKING but does not report writes", storedump.ErrNoTracking)
	}
	return nil
}

// sync returns the server's time, once the earlier changes have been noted.
func (t *tracker) sync(ctx context.Context) (time.Time, error) {
	reply, err := t.conn.call(ctx, "TIME")
	if err != nil {
		return time.Time{}, err
	}
	fields, _ := reply.([]any)
	if len(fields) == 0 {
		return time.Time{}, fmt.Errorf("unexpected reply to TIME: %v", reply)
	}
	seconds, err := strconv.ParseInt(fmt.Sprint(fields[0]), 10, 64)
	return time.Unix(seconds, 0), err
}

// note handles a push message. The connection calls it.
func (t *tracker) note(message []any) {
	if len(message) != 2 || message[0] != "invalidate" {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	keys, ok := message[1].([]any)
	if !ok {
		t.lost = errors.New("a database was flushed")
	}
	for _, k := range keys {
		key, _ := k.(string)
		switch part, ok := t.store.partOf(key); {
		case !ok:
			t.probed = t.probed || key == t.store.probeKey()
		case len(t.changed) < maxTracked:
			t.changed[part] = struct{}{}
		default:
			t.lost = fmt.Errorf("more than %d keys have changed", maxTracked)
		}
	}
}

// Changes implements [storedump.Tracker].
func (t *tracker) Changes(ctx context.Context) ([]storedump.Part, error) {
	parts, err := t.changes(ctx)
	if err != nil {
		return nil, fmt.Errorf("track changes: %w", explained(err))
	}
	return parts, nil
}

func (t *tracker) changes(ctx context.Context) (parts []storedump.Part, err error) {
	ctx, cancel := context.WithTimeout(ctx, changesTimeout)
	defer cancel()
	since := t.synced
	if t.synced, err = t.sync(ctx); err != nil {
		return nil, err
	}
	if t.synced.Before(since) || t.synced.Sub(since) > versionTTL/2 {
		return nil, errors.New("the server's clock has jumped")
	}
	t.mu.Lock()
	changed, lost := t.changed, t.lost
	t.changed = map[storedump.Part]struct{}{}
	t.mu.Unlock()
	if lost != nil {
		return nil, lost
	}
	var kinds []string
	for part := range changed {
		if part.Kind == storedump.ReminderPart {
			kinds = append(kinds, part.Name)
		} else {
			parts = append(parts, part)
		}
	}
	var reminders []storedump.Part
	var server string
	err = reread(ctx, func() (err error) {
		reminders, server, err = t.remindersWritten(ctx, kinds, since)
		return err
	})
	if err == nil && server != t.server { // a replaced primary may keep the connection open
		err = errors.New("another server has become the primary")
	}
	return append(parts, reminders...), err
}

// remindersWritten returns at least the reminders of some kinds that were written since a time, and the primary's run_id. A
// kind's reminders share their keys, but the expiry of their versions says when each was last written.
func (t *tracker) remindersWritten(ctx context.Context, kinds []string, since time.Time) (parts []storedump.Part, server string, err error) {
	// The expiry counts whole seconds, and a write may have read the clock just before that time.
	lately := &redis.ZRangeBy{Min: fmt.Sprint(since.Add(versionTTL - time.Second).UnixMilli()), Max: "+inf"}
	p := t.store.client.Pipeline()
	var written []*redis.StringSliceCmd
	for _, kind := range kinds {
		written = append(written, p.ZRangeByScore(ctx, bucketKeys(t.store.reminders.tags[0], kind)[3], lately))
	}
	info := p.Info(ctx, "server")
	if _, err := p.Exec(ctx); err != nil {
		return nil, "", err
	}
	for _, cmd := range written {
		for _, who := range cmd.Val() {
			parts = append(parts, storedump.Part{Kind: storedump.ReminderPart, Name: who})
		}
	}
	return parts, runIDIn(info.Val()), nil
}

// Close implements [storedump.Tracker].
func (t *tracker) Close() { t.conn.close() }
