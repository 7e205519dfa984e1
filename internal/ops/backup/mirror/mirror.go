// Package mirror keeps a SQLite copy of a store that is in use, such as Redis, so that both have the same backups.
//
// A refresh asks the store which parts have changed up to some instant, reads those, and asks again. If none of them has
// changed meanwhile, the copy is the store as it was at that instant. Otherwise it reads the new changes, which are fewer
// because less time has passed. Writers are never held up, and need not take part.
//
// If the store cannot track changes, each refresh reads all of it, and the parts are of different times.
package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/pace"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/snapshot/storedump"
)

const (
	// partsPerStep keeps a step of paced work to a few milliseconds, during which it may keep players from the CPU.
	partsPerStep = 32
	// maxRest limits the pause after a step. A step that has taken long has mostly waited, for Redis or for the CPU.
	maxRest = 12 * time.Millisecond
	// partsPerRead is for the search for an instant, in which each round trip is a chance for another change.
	partsPerRead = 128
	// maxHeld limits the bytes that wait in memory during that search.
	maxHeld = 32 << 20
	// searchTimeout is how long the search goes on.
	searchTimeout = 10 * time.Second
	// maxLost is the number of lost rooms that are named.
	maxLost = 100
	// rescanEvery limits how long a change that the store has not reported stays out of the backups.
	rescanEvery = 24 * time.Hour
)

// Config configures a Mirror.
type Config struct {
	From storedump.Live
	Dir  string         // of the SQLite store; the mirror may remove it
	Omit storedump.Part // is not copied
	Log  zerolog.Logger
}

// Mirror is a copy of a store. It is not safe for concurrent use.
type Mirror struct {
	cfg      Config
	to       *sqlitestore.Mirror // nil until it is opened
	tracker  storedump.Tracker   // nil if the next refresh must read everything
	scanned  time.Time           // when everything was last read
	behind   []storedump.Part    // changed since the instant of the last refresh
	lost     map[string]bool     // see [backup.Cut]
	wasWhole bool                // it has had all parts since it was opened
	job      *pace.Job
}

// New returns a mirror that has read nothing yet. It goes on with the store in cfg.Dir, if there is one.
func New(cfg Config) *Mirror { return &Mirror{cfg: cfg, lost: map[string]bool{}} }

// Refresh brings the copy up to date. After an error the copy is of no use, until another call succeeds.
func (m *Mirror) Refresh(ctx context.Context) (cut backup.Cut, err error) {
	m.job = pace.Start(time.Millisecond, pace.Times(3, maxRest))
	m.job.CatchUp = true
	if _, err := os.Stat(filepath.Join(m.cfg.Dir, sqlitestore.FileName)); err != nil && m.to != nil {
		m.cfg.Log.Warn().Err(err).Msg("the copy of Redis is gone, so the next backup reads the whole store")
		m.Close()
	}
	if m.to == nil {
		if m.to, err = sqlitestore.OpenMirror(ctx, m.cfg.Dir); err != nil {
			return cut, m.discard(ctx, err)
		}
	}
	if cut, err = m.refresh(ctx); err != nil {
		m.endTracking()
		return cut, fmt.Errorf("copy from Redis: %w", err)
	}
	cut.Lost = slices.Sorted(maps.Keys(m.lost))
	return cut, nil
}

func (m *Mirror) refresh(ctx context.Context) (backup.Cut, error) {
	if m.tracker != nil && time.Since(m.scanned) < rescanEvery {
		changed, err := m.tracker.Changes(ctx)
		if err == nil {
			return m.catchUp(ctx, append(m.behind, changed...))
		}
		m.cfg.Log.Warn().Err(err).Msg("the next backup reads the whole store")
	}
	m.endTracking()
	began := time.Now()
	tracker, err := m.cfg.From.Track(ctx) // before the scan, so that it has what the scan misses
	if errors.Is(err, storedump.ErrNoTracking) {
		why := err.Error()
		err = m.scan(ctx)
		return backup.Cut{At: began, Spread: time.Since(began), Why: why}, err
	}
	if err != nil {
		return backup.Cut{}, err
	}
	m.tracker, m.scanned = tracker, began
	if err := m.scan(ctx); err != nil {
		return backup.Cut{}, err
	}
	changed, err := m.tracker.Changes(ctx)
	if err != nil {
		return backup.Cut{}, err
	}
	return m.catchUp(ctx, changed)
}

// scan copies all parts. It also reads those that only the copy has, because a listing does not prove that one is gone.
func (m *Mirror) scan(ctx context.Context) error {
	parts, err := m.to.Parts(ctx)
	if err != nil {
		return m.discard(ctx, err)
	}
	err = m.cfg.From.ListParts(ctx, func(listed []storedump.Part) {
		parts = append(parts, listed...)
		m.job.Rest(ctx)
	})
	// A copy that was whole can then miss only parts that are newer than the last refresh, and only until the next.
	isTolerable := errors.Is(err, storedump.ErrListingIncomplete) && m.wasWhole
	if err != nil && !isTolerable {
		return err
	}
	if err := m.copy(ctx, m.inOrder(parts)); err != nil {
		return err
	}
	m.wasWhole = true
	return nil
}

// inOrder sorts parts, and removes those that repeat or are omitted.
func (m *Mirror) inOrder(parts []storedump.Part) []storedump.Part {
	slices.SortFunc(parts, func(a, b storedump.Part) int { return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name)) })
	return slices.DeleteFunc(slices.Compact(parts), func(p storedump.Part) bool { return p == m.cfg.Omit })
}

// copy reads and writes parts, with pauses.
func (m *Mirror) copy(ctx context.Context, parts []storedump.Part) error {
	for len(parts) > 0 {
		records, err := m.cfg.From.ReadParts(ctx, parts[:min(len(parts), partsPerStep)])
		if err != nil {
			return err
		}
		changed, err := m.put(ctx, parts[:len(records)], records)
		if err != nil {
			return err
		}
		parts = parts[len(records):]
		// Without an instant, a room still needs the reminder that it had when it was read, or nothing would start it for its alarms.
		if m.tracker == nil {
			if err := m.copy(ctx, remindersOf(records, changed)); err != nil {
				return err
			}
		}
		if !m.job.Rest(ctx) {
			return ctx.Err()
		}
	}
	return nil
}

// put writes parts, and returns the indexes of those that have differed.
func (m *Mirror) put(ctx context.Context, parts []storedump.Part, records [][]storedump.Record) ([]int, error) {
	changed, err := m.to.Put(ctx, parts, records)
	if err != nil {
		return nil, m.discard(ctx, err)
	}
	for i, part := range parts {
		if part.Kind != storedump.RoomPart {
			continue
		}
		delete(m.lost, part.Name)
		if slices.ContainsFunc(records[i], isLostRoom) && len(m.lost) < maxLost {
			m.lost[part.Name] = true
		}
	}
	return changed, nil
}

func isLostRoom(record storedump.Record) bool {
	room, ok := record.(storedump.Room)
	return ok && room.Owed
}

func remindersOf(records [][]storedump.Record, indexes []int) (parts []storedump.Part) {
	for _, i := range indexes {
		for _, record := range records[i] {
			if room, ok := record.(storedump.Room); ok {
				parts = append(parts, storedump.ReminderOf(room.Claim.Room, room.Claim.Incarnation))
			}
		}
	}
	return parts
}

// catchUp copies the parts that have changed, and then searches for an instant.
func (m *Mirror) catchUp(ctx context.Context, changed []storedump.Part) (backup.Cut, error) {
	cut := backup.Cut{At: time.Now()}
	changed = m.inOrder(changed)
	if err := m.copy(ctx, changed); err != nil {
		return cut, err
	}
	var read held
	for deadline := time.Now().Add(searchTimeout); ; {
		next, err := m.tracker.Changes(ctx)
		if err != nil {
			return cut, err
		}
		m.behind = m.inOrder(next)
		if !overlap(changed, m.behind) {
			return cut, m.write(ctx, &read)
		}
		if time.Now().After(deadline) {
			cut.Spread, cut.Why = time.Since(cut.At), "some rooms change faster than they can be read"
			return cut, m.write(ctx, &read)
		}
		cut.At, changed = time.Now(), m.behind
		if err := m.read(ctx, changed, &read); err != nil {
			return cut, err
		}
	}
}

// overlap reports whether one of the parts that were read may have changed during the read.
func overlap(read, changed []storedump.Part) bool {
	scopes := make(map[storedump.Part]bool, len(changed))
	for _, part := range changed {
		scopes[part.Scope()] = true
	}
	return slices.ContainsFunc(read, func(part storedump.Part) bool { return scopes[part.Scope()] })
}

// held has the parts that were read during the search for an instant. Writing them would prolong each round.
type held struct {
	records map[storedump.Part][]storedump.Record
	bytes   int
}

func (m *Mirror) read(ctx context.Context, parts []storedump.Part, into *held) error {
	for len(parts) > 0 {
		records, err := m.cfg.From.ReadParts(ctx, parts[:min(len(parts), partsPerRead)])
		if err != nil {
			return err
		}
		if into.records == nil {
			into.records = map[storedump.Part][]storedump.Record{}
		}
		for i, part := range parts[:len(records)] {
			into.bytes += sizeOf(records[i]) - sizeOf(into.records[part])
			into.records[part] = records[i]
		}
		parts = parts[len(records):]
		if into.bytes > maxHeld {
			if err := m.write(ctx, into); err != nil {
				return err
			}
		}
	}
	return nil
}

// sizeOf estimates the memory of records.
func sizeOf(records []storedump.Record) (bytes int) {
	const overhead = 200
	for _, record := range records {
		bytes += overhead
		switch r := record.(type) {
		case storedump.Room:
			bytes += len(r.Data)
		case storedump.Entry:
			bytes += len(r.Data)
		case storedump.Reminder:
			bytes += len(r.Data)
		case storedump.Receipts:
			bytes += len(r.Data)
		case storedump.Copy:
			bytes += len(r.Data)
		case storedump.Row:
			bytes += len(r.Data)
		}
	}
	return bytes
}

// write writes and forgets the held parts, with pauses.
func (m *Mirror) write(ctx context.Context, h *held) error {
	for step := range slices.Chunk(m.inOrder(slices.Collect(maps.Keys(h.records))), partsPerStep) {
		records := make([][]storedump.Record, len(step))
		for i, part := range step {
			records[i] = h.records[part]
		}
		if _, err := m.put(ctx, step, records); err != nil {
			return err
		}
		m.job.Rest(ctx)
	}
	*h = held{}
	return nil
}

// discard removes a copy that has failed, and returns the failure. It may be damaged or have filled the disk, and it can be
// made again.
func (m *Mirror) discard(ctx context.Context, failure error) error {
	if ctx.Err() != nil || errors.Is(failure, context.DeadlineExceeded) { // it was only busy
		return failure
	}
	m.Close()
	return fmt.Errorf("the copy in %s: %w", m.cfg.Dir, errors.Join(failure, os.RemoveAll(m.cfg.Dir)))
}

func (m *Mirror) endTracking() {
	if m.tracker != nil {
		m.tracker.Close()
	}
	m.tracker, m.behind = nil, nil
}

// Close releases the connections. The copy stays on the disk, and Refresh may be called again.
func (m *Mirror) Close() {
	m.endTracking()
	if m.to != nil {
		_ = m.to.Close() // its writes are committed
	}
	m.to, m.wasWhole = nil, false
}
