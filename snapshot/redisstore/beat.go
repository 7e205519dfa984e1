package redisstore

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/snapshot"
)

const (
	// beatTTL is how long a process's last heartbeat is kept.
	beatTTL = 24 * time.Hour
	// maxBeating is the number of processes whose witnesses a Store remembers. A host uses two names.
	maxBeating = 64
)

// Beat implements [snapshot.Store]. On a Cluster it records the heartbeat on every shard in one round trip: Mark and
// Server combine those of all shards, Last reveals a loss on any of them, and Time is the median. It fails if any shard
// does not respond.
func (s *Store) Beat(ctx context.Context, process string, n uint64) (snapshot.Beat, error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	s.beats.mu.Lock()
	defer s.beats.mu.Unlock()
	w := s.witnessesLocked(process)
	if s.cluster {
		return s.beatShards(ctx, w, n)
	}
	if err := s.beatOn(ctx, w.fixed, n); err != nil {
		return snapshot.Beat{}, err
	}
	return w.result(n), nil
}

// beats holds the state of heartbeats, which mu serializes.
type beats struct {
	mu        sync.Mutex
	byProcess recent.Map[string, *witnesses]
}

// witnesses are the places where one process records its heartbeats. Every shard has at least one.
type witnesses struct {
	process string
	fixed   []*witness // their marks form the store ID, so all hosts and releases have the same
	extra   []*witness // one on each shard that has none of those
}

// witness is a heartbeat in one slot. A rollback of the slot's shard takes it back.
type witness struct {
	keys []string // of the mark and the heartbeat
	draw string   // the mark to set if there is none

	seen     snapshot.Beat // the last response
	failures int           // consecutive; 0 if seen is the response to the current heartbeat
	acked    uint64        // the highest heartbeat that it is known to have had
}

func newWitness(tag, process string) *witness {
	return &witness{keys: []string{tag + ":mark", beatKey(tag, process)}, draw: rand.Text()}
}

func beatKey(tag, process string) string { return tag + ":beat:" + process }

// markTags returns the hash tags of the marks that form the store ID.
func (s *Store) markTags() []string {
	if s.cluster {
		return clusterTags(s.cfg.Prefix)
	}
	return []string{"{" + s.cfg.Prefix + "}"}
}

func (s *Store) witnessesLocked(process string) *witnesses {
	if w, ok := s.beats.byProcess.Get(process); ok {
		return w
	}
	w := &witnesses{process: process}
	for _, tag := range s.markTags() {
		w.fixed = append(w.fixed, newWitness(tag, process))
	}
	s.beats.byProcess.Put(process, w)
	return w
}

// beatOn records a heartbeat on the witnesses of one shard, and returns an error if any of them fails.
func (s *Store) beatOn(ctx context.Context, some []*witness, n uint64) (failure error) {
	calls := make([]*call, len(some))
	for i, w := range some {
		calls[i] = &call{script: beatScript, keys: w.keys, args: []any{w.draw, n, beatTTL.Milliseconds()}}
	}
	s.pipeline(ctx, calls)
	for i, w := range some {
		got, err := w.parse(calls[i])
		if err != nil || got.Mark == w.draw {
			w.draw = rand.Text() // a mark that may have been set is never proposed again, which would hide its loss
		}
		if err != nil {
			w.failures++
			failure = fmt.Errorf("read store ID: %w", err)
			continue
		}
		if w.mayHaveLost(got) {
			s.moved.rollbacks.Add(1)
		}
		w.seen, w.failures = got, 0
	}
	return failure
}

// mayHaveLost reports whether a response shows a rollback since the previous one, or a server that has not responded before.
func (w *witness) mayHaveLost(got snapshot.Beat) bool {
	return got.Last < w.acked || got.Mark != w.seen.Mark || got.Server != w.seen.Server
}

func (w *witness) parse(c *call) (snapshot.Beat, error) {
	text, err := c.cmd.Text()
	if err != nil {
		return snapshot.Beat{}, err
	}
	f, server := strings.Split(text, " "), w.seen.Server
	switch len(f) {
	case 3: // from beatInSteps: a migrating slot has no single server
	case 4:
		server = f[3]
	default:
		return snapshot.Beat{}, fmt.Errorf("%w: %q", errScriptAnswer, text)
	}
	last, err := parse(f[1])
	if err != nil {
		return snapshot.Beat{}, err
	}
	at, err := strconv.ParseInt(f[2], 10, 64)
	return snapshot.Beat{Mark: f[0], Last: last, Time: time.UnixMicro(at), Server: server}, err
}

// result combines the responses to heartbeat n, of which there must be one. A witness has lost data only if it is
// behind what it has acknowledged itself: one that is new, or was down, has merely missed heartbeats.
func (ws *witnesses) result(n uint64) snapshot.Beat {
	var got snapshot.Beat
	var marks, servers []string
	var times []time.Time
	var previous, rolledBackTo []uint64
	for _, w := range ws.fixed {
		marks, servers = append(marks, w.seen.Mark), append(servers, w.seen.Server)
	}
	for _, w := range ws.extra {
		// A new witness cannot tell what its shard has lost before, so it counts as another server.
		if w.seen.Server != "" {
			servers = append(servers, w.keys[0], w.seen.Server)
		}
	}
	for _, w := range slices.Concat(ws.fixed, ws.extra) {
		got.Last = max(got.Last, w.acked)
		if w.failures > 0 {
			continue
		}
		if w.seen.Last < w.acked {
			rolledBackTo = append(rolledBackTo, w.seen.Last)
		}
		if n > 0 {
			w.acked = max(n, w.seen.Last)
		}
		previous, times = append(previous, w.seen.Last), append(times, w.seen.Time)
	}
	got.Last = max(got.Last, slices.Min(previous))
	if len(rolledBackTo) > 0 {
		got.Last = slices.Min(rolledBackTo)
	}
	slices.SortFunc(times, time.Time.Compare)
	got.Mark, got.Server, got.Time = strings.Join(marks, " "), strings.Join(servers, ""), times[len(times)/2]
	return got
}
