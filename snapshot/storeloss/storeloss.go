// Package storeloss keeps what is known of a store that lacks confirmed writes. There is one rule: whoever has evidence of that
// opens the [Record], and the rooms concerned then wait, and no backup is made, until a restore or an operator settles it.
//
// The evidence is of three kinds:
//
//   - The store lacks heartbeats of a running host, from longer ago than that repeats its writes.
//   - The store lacks the stamp of its newest backup; see [Compare].
//   - The store's own files or checksums show it. That names single rooms, except for a database that is behind its last sync.
package storeloss

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"strings"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Table has the record in a row of the same name, and a row for each damaged room. It is not sealed, because it must be
// readable with any checkpoint keys.
const Table = "loss"

// Record says that a store as a whole lacks writes. It is a stored format. It applies only while the store has the ID that it
// names, so no backup brings it back. Its times are by the store's clock.
type Record struct {
	Store uint32    `json:"store"` // see ID
	Was   uint32    `json:"was"`   // the store whose place it has taken, or 0
	Since time.Time `json:"since"` // when the loss was noticed
	Cause string    `json:"cause,omitempty"`
	// Lacks is the time of a write that the store lacks, or zero if that is unknown.
	Lacks time.Time `json:"lacks,omitzero"`
	// Older means that the store has returned to an earlier state, so that only a room which was written after Lacks is whole.
	// Otherwise it has lost rooms altogether, and those that it has are whole.
	Older bool `json:"older,omitempty"`
	// Watched means that a running host has seen the loss happen, so that no room has started from an outdated state.
	Watched bool `json:"watched,omitempty"`
	// Settled means that what the store still lacks is given up.
	Settled bool `json:"accepted,omitempty"`
	// Restored means that a restore has settled it.
	Restored bool `json:"restored,omitempty"`
}

// ID hashes a store's [snapshot.Beat.Mark] to the size that gossip carries. It is never 0.
func ID(mark string) uint32 {
	sum := fnv.New32a()
	_, _ = sum.Write([]byte(mark))
	return max(1, sum.Sum32())
}

// IsOpen reports whether the store with an ID awaits a restore.
func (r Record) IsOpen(id uint32) bool { return r.Store == id && !r.Settled }

// IsAccepted reports whether an operator has given up what the store with an ID has lost, and no restore has followed.
func (r Record) IsAccepted(id uint32) bool { return r.Store == id && r.Settled && !r.Restored }

// With returns the stored record r with the evidence of another, which is open. A loss that was noticed after the write
// which that evidence misses, and has been settled, is the same loss.
func (r Record) With(found Record) Record {
	isSame := !r.Since.Before(found.Lacks)
	switch {
	case r.Store != found.Store, r.Settled && !isSame:
		r = found
	case r.Settled:
	default:
		if isSame {
			r.Watched, r.Was = r.Watched || found.Watched, cmp.Or(r.Was, found.Was)
		}
		if found.Older && (!r.Older || found.Lacks.After(r.Lacks)) {
			r.Older, r.Cause, r.Lacks, r.Since = true, found.Cause, later(r.Lacks, found.Lacks), later(r.Since, found.Since)
		}
	}
	r.Since = later(r.Since, r.Lacks) // the clock of a new store may be behind
	return r
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Damage says that the stored state of one room fails its checksum or its seal. It is a stored format.
type Damage struct {
	Entry uint64 `json:"entry,omitempty"` // as in [snapshot.Damage]
	// Settled means that the room may go on from the state before the damage.
	Settled bool `json:"accepted,omitempty"`
}

// damagePrefix, and the name of a room, is the name of its row.
const damagePrefix = "damaged "

// Loss is one revision of the table.
type Loss struct {
	Record
	Damaged  map[wire.RoomID]Damage
	revision uint64
}

// Waiting returns the damaged rooms that are not settled, in no particular order.
func (l Loss) Waiting() (rooms []wire.RoomID) {
	for room, d := range l.Damaged {
		if !d.Settled {
			rooms = append(rooms, room)
		}
	}
	return rooms
}

// maxNamed is the number of rooms that a message names.
const maxNamed = 20

// Name says which rooms wait.
func Name(waiting []wire.RoomID) string {
	names := strings.Trim(fmt.Sprint(waiting[:min(len(waiting), maxNamed)]), "[]")
	if len(waiting) > maxNamed {
		return fmt.Sprintf("%d rooms wait, among them %s", len(waiting), names)
	}
	return "these rooms wait: " + names
}

// Awaits reports whether any room of the store with an ID waits for a restore.
func (l Loss) Awaits(id uint32) bool { return l.IsOpen(id) || len(l.Waiting()) > 0 }

// Read reads the table. A record that cannot be decoded is zero.
func Read(ctx context.Context, store snapshot.Tables) (Loss, error) {
	t, err := store.Table(ctx, Table, 0)
	l := Loss{Damaged: map[wire.RoomID]Damage{}, revision: t.Revision}
	if json.Unmarshal(t.Rows[Table], &l.Record) != nil {
		l.Record = Record{}
	}
	l.Watched = l.Watched || l.Was != 0 && l.Cause == "" // before release 0.15.0, only running hosts have noticed a loss
	for name, row := range t.Rows {
		var d Damage
		if room, ok := strings.CutPrefix(name, damagePrefix); ok && json.Unmarshal(row, &d) == nil {
			l.Damaged[wire.RoomID(room)] = d
		}
	}
	return l, err
}

// Update reads the table, lets change modify it, and writes what differs. It starts over if another process has changed the
// table meanwhile, and returns the result.
func Update(ctx context.Context, store snapshot.Tables, change func(*Loss) error) (Loss, error) {
	for {
		l, err := Read(ctx, store)
		if err != nil {
			return l, err
		}
		before := l.rows()
		if err := change(&l); err != nil {
			return l, err
		}
		rows := l.rows()
		for name, row := range before {
			switch after, stays := rows[name]; {
			case !stays:
				rows[name] = nil
			case string(after) == string(row):
				delete(rows, name)
			}
		}
		if len(rows) == 0 {
			return l, nil
		}
		switch err := store.ChangeTable(ctx, Table, l.revision, l.revision+1, rows); {
		case err == nil:
			return l, nil
		case !errors.Is(err, snapshot.ErrTableChanged):
			return l, fmt.Errorf("record the loss: %w", err)
		}
	}
}

func (l Loss) rows() map[string][]byte {
	rows := map[string][]byte{}
	if l.Store != 0 {
		rows[Table] = l.Row()
	}
	for room, d := range l.Damaged {
		rows[damagePrefix+string(room)], _ = json.Marshal(d) // it has only numbers
	}
	return rows
}

// Row returns the record as the table has it.
func (r Record) Row() []byte {
	row, _ := json.Marshal(r) // only a time beyond the year 9999 fails
	return row
}

// Settle ends the loss of the store with an ID: all rooms may start, from the state that they have. If no record is open, the
// one that it leaves says only when that was. One that is accepted stays, because each host accepts it, and a restore needs it.
func (l *Loss) Settle(id uint32, now time.Time) {
	if !l.IsOpen(id) && !l.IsAccepted(id) {
		l.Record = Record{Store: id, Since: now}
	}
	l.Settled = true
	for room, d := range l.Damaged {
		d.Settled = true
		l.Damaged[room] = d
	}
}
