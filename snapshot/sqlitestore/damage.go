package sqlitestore

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	sqlite3 "modernc.org/sqlite/lib"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore/internal/prepared"
	"github.com/limpet-games/limpet/wire"
)

// DamageError describes the damage of a database. Its lists are sorted, and empty if the damage has cost nothing.
type DamageError struct {
	Lost    []wire.RoomID // rooms whose state is unreadable
	Rewound []wire.RoomID // rooms that lack their latest writes
	Tables  []string      // tables that may lack rows, besides those of these rooms
	cause   error         // the first sign of damage
}

// Error returns one line, which names the first few rooms.
func (e *DamageError) Error() string {
	return cmp.Or(e.cause, errDamaged).Error() + some("unreadable rooms", e.Lost) +
		some("rooms without their latest writes", e.Rewound) + some("incomplete tables", e.Tables)
}

// Unwrap returns the first sign of the damage.
func (e *DamageError) Unwrap() error { return e.cause }

func some[T ~string](what string, names []T) string {
	const shown = 5
	if len(names) == 0 {
		return ""
	}
	text := "; " + what + ": " + strings.Trim(fmt.Sprintf("%q", names[:min(len(names), shown)]), "[]")
	if len(names) > shown {
		text += fmt.Sprintf(" and %d more", len(names)-shown)
	}
	return text
}

var errDamaged = errors.New(FileName + " is damaged")

// damagef returns an error for damage that SQLite has not noticed.
func damagef(format string, args ...any) error {
	return fmt.Errorf("%w: %s", errDamaged, fmt.Sprintf(format, args...))
}

// isDamage reports whether an error shows that the database is damaged.
func isDamage(err error) bool {
	if err == nil {
		return false
	}
	e, isSQLite := errors.AsType[sqliteError](err)
	if isTruncated := isSQLite && e.Code() == sqlite3.SQLITE_IOERR_SHORT_READ; isTruncated {
		return true
	}
	return errors.Is(err, errDamaged) || errors.Is(err, prepared.ErrMismatch) || hasCode(err, sqlite3.SQLITE_CORRUPT)
}

// maxDamagedRooms is the number of damaged rooms that an open store names.
const maxDamagedRooms = 4 << 10

// damageLog collects the damage that has been found. It is safe for concurrent use.
type damageLog struct {
	limit int // of rooms, or 0

	// blocking is set once damage has failed a statement. From then on, the store avoids work that ties rooms together.
	blocking atomic.Bool

	mu     sync.Mutex
	cause  error
	rooms  map[wire.RoomID]bool // whether the room is lost; otherwise it is rewound
	tables []string
}

func (l *damageLog) add(cause error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cause == nil {
		l.cause, l.rooms = plain(cause), map[wire.RoomID]bool{}
	}
}

func (l *damageLog) addRoom(room wire.RoomID, lost bool, cause error) {
	l.add(cause)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.limit == 0 || len(l.rooms) < l.limit {
		l.rooms[room] = lost || l.rooms[room]
	}
}

// lost records that a room is unreadable, and returns the room's result.
func (l *damageLog) lost(room wire.RoomID, cause error) error {
	l.addRoom(room, true, cause)
	return fmt.Errorf("%w: %w", snapshot.ErrMissing, plain(cause))
}

// rewound records that a room has lost its latest writes.
func (l *damageLog) rewound(room wire.RoomID) { l.addRoom(room, false, errDamaged) }

// incomplete records that a table may have lost rows that cannot be named.
func (l *damageLog) incomplete(table string) {
	l.add(errDamaged)
	l.mu.Lock()
	defer l.mu.Unlock()
	if at, found := slices.BinarySearch(l.tables, table); !found {
		l.tables = slices.Insert(l.tables, at, table)
	}
}

// names returns the rooms in order.
func (l *damageLog) names() []wire.RoomID {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Sorted(maps.Keys(l.rooms))
}

func (l *damageLog) forget(room wire.RoomID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.rooms, room)
}

func (l *damageLog) inTable(table string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Contains(l.tables, table)
}

// err returns a *DamageError, or nil.
func (l *damageLog) err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cause == nil {
		return nil
	}
	e := &DamageError{Tables: slices.Clone(l.tables), cause: l.cause}
	for _, room := range slices.Sorted(maps.Keys(l.rooms)) {
		if l.rooms[room] {
			e.Lost = append(e.Lost, room)
		} else {
			e.Rewound = append(e.Rewound, room)
		}
	}
	return e
}

// Damage returns a [*DamageError] with the damage that calls and [Store.Verify] have found so far, or nil. Rooms in the
// intact parts of the file still work. The results of the others wrap [snapshot.ErrMissing].
func (s *Store) Damage() error { return s.damage.err() }
