package storedump

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Live is a store that can be copied while hosts write to it. Its methods are safe for concurrent use.
//
// A copy leaves out what matters only to running processes, such as their leases, the numbers of their saves and the versions
// of their reminders. It also lacks previous checkpoints, and data that was set aside as unreadable.
type Live interface {
	// ListParts calls f with the parts that exist. It may name one twice, and may miss one that changes during the call. If it
	// may have missed others, the error wraps [ErrListingIncomplete].
	ListParts(ctx context.Context, f func([]Part)) error
	// ReadParts returns the records of the first parts: at least one, and as many as fit into [snapshot.MaxBatchBytes]. A part
	// that does not exist has none.
	ReadParts(ctx context.Context, parts []Part) ([][]Record, error)
	// Track begins to note which parts change. The error wraps [ErrNoTracking] if the store cannot do that.
	Track(ctx context.Context) (Tracker, error)
}

// ErrListingIncomplete means that parts have moved within a store while they were listed.
var ErrListingIncomplete = errors.New("rooms may be missing from the list")

// ErrNoTracking means that a store cannot tell which of its parts change.
var ErrNoTracking = errors.New("changes cannot be tracked")

// Tracker follows the changes of a store. It is not safe for concurrent use.
type Tracker interface {
	// Changes returns the parts that have changed since the last call, up to one instant during this call. It may add others
	// of the same [Part.Scope]. After an error, changes may have been missed, and only Close may be called.
	Changes(ctx context.Context) ([]Part, error)
	Close()
}

// Part names some records that are read together.
type Part struct {
	Kind PartKind
	Name string
}

// PartKind says which records a [Part] has, and what its name is.
type PartKind uint8

// The kinds of parts, in the order in which a copy reads them. Tables come before rooms, because a record that a user was
// deleted says that her rooms are gone.
const (
	TablePart    PartKind = iota // the Rows of a table
	LeasePart                    // the Lease of a holder
	ReminderPart                 // one Reminder; see [ReminderOf]
	RoomPart                     // a room's Entries and its Room
	ReceiptsPart                 // a room's Receipts
	CopiesPart                   // a room's Copies
)

// ReminderOf returns the part with the reminder of a room's incarnation.
func ReminderOf(room wire.RoomID, incarnation wire.Incarnation) Part {
	return Part{ReminderPart, string(room) + "@" + strconv.FormatUint(uint64(incarnation), 10)}
}

// Reminder is the inverse of [ReminderOf].
func (p Part) Reminder() (wire.RoomID, wire.Incarnation, error) {
	room, number, _ := strings.Cut(p.Name, "@")
	incarnation, err := strconv.ParseUint(number, 10, 64)
	return wire.RoomID(room), wire.Incarnation(incarnation), err
}

// Scope returns the smallest unit around p of which a [Tracker] knows exactly when it changes. That is p itself, except that
// all reminders of a kind of rooms count as one.
func (p Part) Scope() Part {
	if p.Kind == ReminderPart {
		p.Name, _, _ = strings.Cut(p.Name, "/")
	}
	return p
}

// LoadRooms reads parts of the kind [RoomPart] from any store.
func LoadRooms(ctx context.Context, from snapshot.Store, rooms []wire.RoomID) ([][]Record, error) {
	loaded, err := from.Load(ctx, rooms)
	if err != nil {
		return nil, err
	}
	all := make([][]Record, len(rooms))
	for i, l := range loaded {
		isLost := errors.Is(l.Err, snapshot.ErrMissing)
		switch {
		case errors.Is(l.Err, snapshot.ErrNoRoom):
			continue
		case l.Err != nil && !isLost:
			return nil, l.Err
		}
		for n, entry := range l.Journal.Entries {
			all[i] = append(all[i], Entry{Room: rooms[i], Index: int64(n), Data: entry})
		}
		// A lost room must be lost in the copy too. If it were absent, its players would start anew.
		room := Room{Claim: l.Claim, Holder: l.Holder, Owed: isLost, Data: l.Data, Base: l.Journal.Base, Entries: uint64(len(l.Journal.Entries))}
		if len(l.Note) > 0 {
			room.Noted, room.Note = 1, l.Note
		}
		if l.Closed { // a load does not say when; the day suffices for its expiry, and keeps the record the same until tomorrow
			room.Closed = time.Now().Truncate(24 * time.Hour)
		}
		all[i] = append(all[i], room)
	}
	return all, nil
}
