package sqlitestore

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/pace"
	"github.com/limpet-games/limpet/wire"
)

// Verify rests verifyRest times as long as it has worked, after each verifySlice.
const (
	verifySlice = 2 * time.Millisecond
	verifyRest  = 4
)

// Verify checks the structure of the file and every room, while the store is in use, and adds what it finds to
// [Store.Damage] and [Store.Behind]. It works for at most a fifth of the time, and has no default timeout. An error means that it could not finish.
func (s *Store) Verify(ctx context.Context) error {
	job := pace.Start(verifySlice, pace.Times(verifyRest, time.Second))
	proceed := func() bool { return job.Rest(ctx) }
	for _, step := range []func(context.Context, func() bool) error{s.verifyLogs, s.verifyPages, s.verifyRooms} {
		if err := step(ctx, proceed); isDamage(err) {
			s.damage.add(err)
		} else if err != nil {
			return fmt.Errorf("check %s: %w", FileName, plain(err))
		}
	}
	return nil
}

func (s *Store) verifyLogs(ctx context.Context, _ func() bool) error {
	return s.findBehindInLogs(ctx, &s.behind)
}

// verifyPages reads the file in one transaction, which lets the log grow. So it leaves the index of rooms to verifyRooms.
func (s *Store) verifyPages(ctx context.Context, proceed func() bool) error {
	err := s.read.use(ctx, func(c *conn) error {
		defer c.OnProgress(proceed)()
		if err := c.Script("PRAGMA shrink_memory"); err != nil { // the connection's cache would hide new damage
			return err
		}
		if s.write != nil {
			for _, table := range []string{"_logged", "spooled", "lease", "reminder"} { // against their indexes
				if err := checkTable(c, table); err != nil {
					return err
				}
			}
		}
		return check(c, "PRAGMA quick_check(1)")
	})
	if !isDamage(err) {
		return err
	}
	s.damage.add(err)
	return s.mendSharedTables(ctx)
}

// verifyRooms reads all rooms, a few in each transaction, and gives those a witness that have none.
func (s *Store) verifyRooms(ctx context.Context, proceed func() bool) error {
	for after := ""; proceed(); {
		var names, unwitnessed []wire.RoomID
		err := s.viewRooms(ctx, func(tx *conn, l layout, confine confiner) (err error) {
			if names, err = l.readNames(tx, after, batch); err != nil {
				return err
			}
			for _, room := range names {
				r, err := l.readRoom(tx, room)
				switch {
				case err != nil:
					if _, err := confine(room, err); err != nil {
						return err
					}
				case r.spooled || r.logged: // a later checkpoint may replace these rows
				case r.isCorrupt():
					if err := s.reportCorrupt(tx, room); err != nil {
						return err
					}
				case r.rewound:
					_ = s.behindInRows(room) // nobody has asked for the room
				}
				if err == nil && r.witness.behind(r.version()) {
					unwitnessed = append(unwitnessed, room)
				}
			}
			return nil
		})
		if err == nil {
			err = s.addWitnesses(ctx, unwitnessed)
		}
		if err != nil {
			return err
		}
		if len(names) == 0 {
			return s.completeWitnesses(ctx, proceed)
		}
		after = string(names[len(names)-1])
	}
	return ctx.Err()
}

// reportCorrupt records a room whose checkpoint is corrupt. It is lost unless the previous checkpoint is sound.
func (s *Store) reportCorrupt(tx *conn, room wire.RoomID) error {
	previous := row{name: room}
	err := tx.QueryRow("SELECT prev FROM room WHERE name = ?", string(room)).Scan(&previous.data)
	if err != nil && !isDamage(err) {
		return err
	}
	lost := len(previous.data) == 0 || previous.isCorrupt()
	s.damage.addRoom(room, lost, errDamaged)
	return nil
}

func (s *Store) addWitnesses(ctx context.Context, rooms []wire.RoomID) error {
	if s.write == nil || len(rooms) == 0 {
		return nil
	}
	return s.change(ctx, func(tx *conn) error {
		for _, room := range rooms {
			r, err := readRoom(tx, room)
			if err == nil && r.epoch > 0 {
				err = witness(tx, room, r.version())
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// completeWitnesses follows a pass over the index of rooms. In a damaged file, it gives a witness to the rooms that only the
// table has, so that they do not start empty.
func (s *Store) completeWitnesses(ctx context.Context, proceed func() bool) error {
	if s.write == nil {
		return nil
	}
	if s.Damage() == nil {
		return s.change(ctx, func(tx *conn) error { return tx.Exec(insertAllWitnessed) })
	}
	var hidden []wire.RoomID
	err := s.read.use(ctx, func(c *conn) (err error) {
		defer c.OnProgress(proceed)()
		hidden, err = column[wire.RoomID](c, `SELECT name FROM room NOT INDEXED WHERE closed = 0 AND name NOT IN (SELECT name FROM _witness)
			AND name NOT IN (SELECT name FROM room INDEXED BY sqlite_autoindex_room_1)`)
		return err
	})
	if err != nil {
		return err
	}
	_, err = s.each(ctx, "record unreadable rooms", len(hidden), func(i int) wire.RoomID { return hidden[i] }, func(tx *conn, i int) (error, error) {
		return s.damage.lost(hidden[i], errOutdated), witness(tx, hidden[i], version{incarnation: 1, epoch: 1})
	})
	return err
}

// checkTable checks the structure of a table and its indexes, and the types of its values. For sqlite_schema, it also checks
// the freelist.
func checkTable(c *conn, table string) error {
	if err := check(c, "PRAGMA integrity_check("+table+")"); err != nil {
		return err
	}
	wrong, err := column[string](c, "SELECT printf(iif(type LIKE 'INT%', ?, ?), name) FROM pragma_table_info(?)",
		"typeof(%s) NOT IN ('null', 'integer')", "typeof(%s) IN ('integer', 'real')", table)
	if err != nil {
		return err
	}
	return check(c, fmt.Sprintf("SELECT iif(EXISTS (SELECT 1 FROM %[1]s WHERE %[2]s), 'a value in %[1]s has the wrong type', 'ok')",
		table, strings.Join(wrong, " OR ")))
}

// check runs a query that answers like an integrity check: with "ok", or with what is wrong.
func check(c *conn, query string) error {
	var result string
	if err := c.QueryRow(query).Scan(&result); err != nil || result == "ok" {
		return err
	}
	first, _, _ := strings.Cut(strings.TrimPrefix(result, "*** in database main ***\n"), "\n")
	return damagef("%s", first)
}
