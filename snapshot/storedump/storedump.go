// Package storedump describes the contents of a store, independently of its layout, for copying them from one kind of
// store to another. Data is passed as stored, so a copy needs neither the game's code nor its checkpoint keys.
package storedump

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Source is a store that does not change while it is read.
type Source interface {
	// ID returns the store ID.
	ID() string
	// Each calls f for every record, in the same order each time, and stops at the first error. f may keep the record.
	// Rooms and their entries come last.
	Each(ctx context.Context, f func(Record) error) error
}

// Target is a store that can take what it lacks from another, while hosts write to it.
type Target interface {
	// AddMissing stores the reminders, receipts, copies and leases that the store lacks. A reminder that it has becomes due at the
	// earlier of both times.
	AddMissing(ctx context.Context, records []Record) error
	// ReplaceRooms stores rooms, each atomically, and reports for each whether it did. It leaves one that has changed.
	ReplaceRooms(ctx context.Context, rooms []Replacement) (replaced []bool, err error)
}

// Replacement is a room with its journal, and what the store had in its place when that was read.
type Replacement struct {
	Room    Room
	Entries [][]byte
	Seen    Seen
}

// Seen says how far a room had come. It is zero for one that was absent. The room has changed if it has another epoch, a higher
// number of a save or an entry, or has closed.
type Seen struct {
	Epoch      wire.Epoch
	Seq, Entry uint64
	Closed     bool
}

// Record is one of the types of this package that describe stored data.
type Record interface{ record() }

// Room is a room or its tombstone. Archives are rooms too.
type Room struct {
	Claim          snapshot.Claim
	Holder         snapshot.Holder
	Seq            uint64
	Created, Owed  bool
	Closed         time.Time // zero unless it is a tombstone
	Data, Previous []byte    // checkpoints; nil if there is none, which differs from an empty one
	Base, Entries  uint64    // the last journal entry that Data covers, and the number of entries after it
	Mended         wire.Epoch
	Noted          uint64
	Note           []byte
}

// Entry is a journal entry. A room's entries come in order, directly before the room.
type Entry struct {
	Room  wire.RoomID
	Index int64 // 0 for the first after the checkpoint
	Data  []byte
}

// Damaged is unreadable data that was set aside for inspection.
type Damaged struct {
	Room  wire.RoomID
	Entry uint64 // the journal entry, or 0 for a checkpoint
	At    time.Time
	Data  []byte
}

// Reminder is a reminder. Its version is a record of its own.
type Reminder struct {
	Room        wire.RoomID
	Incarnation wire.Incarnation
	At          time.Time
	Data        []byte
}

// ReminderVersion is the last version of a reminder, which may have been deleted.
type ReminderVersion struct {
	Room        wire.RoomID
	Incarnation wire.Incarnation
	Version     uint64
	Written     time.Time
}

// Receipts is a batch of a room's receipts.
type Receipts struct {
	Room wire.RoomID
	snapshot.ReceiptBatch
}

// Copy is an earlier state of a room. Copies come in the order in which they expire.
type Copy snapshot.Copy

// Row is a row of a table. The row with the empty name holds the table's revision, in decimal.
type Row struct {
	Table, Name string
	Data        []byte
}

// Lease is a lease longer than MaxProcessLease. Such leases record facts, such as a confirmed state version.
type Lease struct {
	Holder  snapshot.Holder
	Expires time.Time
}

// MaxProcessLease exceeds the duration of any lease that belongs to a running process. Those leases are not copied.
const MaxProcessLease = 24 * time.Hour

func (Room) record()            {}
func (Entry) record()           {}
func (Damaged) record()         {}
func (Reminder) record()        {}
func (ReminderVersion) record() {}
func (Receipts) record()        {}
func (Copy) record()            {}
func (Row) record()             {}
func (Lease) record()           {}

// Size returns the bytes of a record's data, if that can be large.
func Size(record Record) int {
	switch r := record.(type) {
	case Room:
		return len(r.Data) + len(r.Previous)
	case Entry:
		return len(r.Data)
	case Reminder:
		return len(r.Data)
	case Receipts:
		return len(r.Data)
	case Copy:
		return len(r.Data)
	}
	return 0
}

// Totals counts records.
type Totals struct {
	Rooms      int `json:"rooms"` // including archives
	Tombstones int `json:"tombstones"`
	Entries    int `json:"journal_entries"`
	Reminders  int `json:"reminders"`  // rooms with pending tasks, messages or alarms
	Rows       int `json:"table_rows"` // bans and maintenance
	Other      int `json:"other_records"`
}

// accessTable holds bans and maintenance.
const accessTable = "access"

// Add counts a record.
func (t *Totals) Add(r Record) {
	count := &t.Other
	switch r := r.(type) {
	case Room:
		if count = &t.Rooms; !r.Closed.IsZero() {
			count = &t.Tombstones
		}
	case Entry:
		count = &t.Entries
	case Reminder:
		count = &t.Reminders
	case Row:
		if r.Table == accessTable && r.Name != "" {
			count = &t.Rows
		}
	}
	*count++
}

// Progress is how far a copy has come.
type Progress struct {
	Verifying bool // everything is written, and the totals count what has been read back
	Totals
}
