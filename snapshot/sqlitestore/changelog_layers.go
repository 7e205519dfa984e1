package sqlitestore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// unit is the rows of a table that have one key. It replaces the units with that key in older layers, so one without rows
// is a deletion. A layer is a sequence of CBOR items: the catalog, and then units. Units of one layer add up.
type unit struct {
	_       struct{} `cbor:",toarray"`
	Table   string
	Key     []any
	Rows    [][]any
	Journal snapshot.Journal // of a room
}

// layerWriter writes one layer.
type layerWriter struct {
	conn    *conn
	layout  layout
	drafts  map[wire.RoomID]*draft // nil if the layer ignores logs and spools
	out     *cbor.Encoder
	raw     io.Writer // below out
	damaged []string

	anyBytes bool // see ChangeLog
}

func (l *ChangeLog) newLayer(out io.Writer) *layerWriter {
	return &layerWriter{conn: l.conn, layout: l.catalog.layout, out: cbor.NewEncoder(out), raw: out, anyBytes: l.anyBytes}
}

// yield lets the caller's writer pace or cancel work that writes nothing.
func (w *layerWriter) yield() error {
	_, err := w.raw.Write(nil)
	return err
}

// maxNamed limits the names of damaged data that a layer reports.
const maxNamed = 1000

func (w *layerWriter) report(name string) {
	if len(w.damaged) < maxNamed {
		w.damaged = append(w.damaged, name)
	}
}

var errSchemaChanged = errors.New("the store's schema has just changed")

// WriteSince writes a layer with everything that has changed after a round, as it is at one instant, which it returns. It
// omits and names what is damaged. It holds a read transaction, so out should not be slow.
func (l *ChangeLog) WriteSince(ctx context.Context, round int64, out io.Writer) (at time.Time, damaged []string, err error) {
	var w *layerWriter
	err = atOneInstant(ctx, l.path, func(logs *logCut) error {
		w = l.newLayer(out)
		return l.view(ctx, func() error {
			at = time.Now()
			return l.writeSince(w, logs, round)
		})
	})
	if err != nil {
		return at, nil, err
	}
	return at, w.damaged, nil
}

// writeSince writes nothing before it has read the logs.
func (l *ChangeLog) writeSince(w *layerWriter, logs *logCut, round int64) error {
	if now, err := readFingerprint(l.conn); err != nil {
		return err
	} else if now != l.catalog.fingerprint {
		return errSchemaChanged
	}
	if err := w.readDrafts(logs); err != nil {
		return err
	}
	if err := w.out.Encode(l.catalog); err != nil {
		return err
	}
	for _, t := range l.catalog.copied {
		if err := w.writeChanged(t, round); err != nil {
			return err
		}
	}
	return nil
}

// writeChanged writes the units of a table that have changed after a round.
func (w *layerWriter) writeChanged(t copiedTable, round int64) error {
	selectKeys := "SELECT key1, key2 FROM _backup_change WHERE tab = ? AND round > ?"
	if t.name == "room" { // logged and spooled writes change no rows of the room
		if w.layout >= withLogs {
			selectKeys += " UNION SELECT name, 0 FROM _logged"
		}
		selectKeys += " UNION SELECT name, 0 FROM spooled ORDER BY 1, 2"
	}
	selectUnit := fmt.Sprintf("SELECT * FROM %s WHERE (%s) = (%s)", identifiers(t.name), identifiers(t.key...), parameters(len(t.key)))
	keys := w.conn.Query(selectKeys, t.name, round)
	defer keys.Close()
	for keys.Next() {
		key, err := keys.Values()
		if err != nil {
			return err
		}
		u := unit{Table: t.name, Key: key[:len(t.key)]}
		u.Rows, err = selectValues(w.conn, selectUnit, u.Key...)
		if err == nil && t.name == "room" {
			err = w.completeRoom(t, &u)
		}
		switch {
		case isDamage(err):
			w.report(u.String())
		case err != nil:
			return err
		default:
			if err := w.out.Encode(&u); err != nil {
				return err
			}
		}
	}
	return keys.Err()
}

// String names the unit for operators.
func (u *unit) String() string {
	if u.Table == "room" {
		return fmt.Sprint(u.Key[0])
	}
	return fmt.Sprintf("%v in table %s", u.Key[0], u.Table)
}

func selectValues(c *conn, query string, args ...any) (all [][]any, err error) {
	rows := c.Query(query, args...)
	defer rows.Close()
	for rows.Next() {
		row, err := rows.Values()
		if err != nil {
			return nil, err
		}
		all = append(all, row)
	}
	return all, rows.Err()
}

// A step of WriteAll ends at either limit.
const stepRows, stepBytes = 64, 256 << 10

// WriteAll writes a layer with all rows, and names what is damaged; it then lacks more than a [Backup] would. It holds no
// transaction while it writes, so out may be slow, but the rows are of different times. They become consistent
// under a later layer of WriteSince, for a round that had ended before this call.
func (l *ChangeLog) WriteAll(ctx context.Context, out io.Writer) (damaged []string, err error) {
	w := l.newLayer(out)
	before, err := l.schemaCookie(ctx)
	if err != nil {
		return nil, err
	}
	if err := w.out.Encode(l.catalog); err != nil {
		return nil, err
	}
	for _, t := range l.catalog.copied {
		if err := l.writeTable(ctx, w, t); isDamage(err) {
			w.report("table " + t.name)
		} else if err != nil {
			return nil, err
		}
	}
	if err := l.reportAbsentRooms(ctx, w); isDamage(err) {
		w.report("table room")
	} else if err != nil {
		return nil, err
	}
	after, err := l.schemaCookie(ctx)
	if err == nil && after != before {
		err = errSchemaChanged
	}
	return w.damaged, err
}

// schemaCookie returns a number that changes with the schema, and with a VACUUM, which may renumber the rows.
func (l *ChangeLog) schemaCookie(ctx context.Context) (cookie int, err error) {
	err = l.view(ctx, func() error { return l.conn.QueryRow("PRAGMA schema_version").Scan(&cookie) })
	return cookie, err
}

func (l *ChangeLog) writeTable(ctx context.Context, w *layerWriter, t copiedTable) error {
	var position []any
	for {
		var units []unit
		err := l.view(ctx, func() (err error) {
			units, position, err = w.readStep(t, position)
			return err
		})
		if err != nil || len(units) == 0 {
			return err
		}
		for i := range units {
			if err := w.out.Encode(&units[i]); err != nil {
				return err
			}
		}
	}
}

// readStep reads some rows after a position, which is nil at first, and returns the position of the last.
func (w *layerWriter) readStep(t copiedTable, after []any) (units []unit, last []any, err error) {
	order, where := identifiers(t.order...), ""
	if after != nil {
		where = fmt.Sprintf("WHERE (%s) > (%s)", order, parameters(len(after)))
	}
	rows := w.conn.Query(fmt.Sprintf("SELECT %[1]s, * FROM %s %s ORDER BY %[1]s", order, identifiers(t.name), where), after...)
	defer rows.Close()
	for size := 0; len(units) < stepRows && size < stepBytes && rows.Next(); {
		row, err := rows.Values()
		if err != nil {
			return nil, nil, err
		}
		last, row = row[:len(t.order)], row[len(t.order):]
		u := unit{Table: t.name, Rows: [][]any{row}}
		for _, column := range t.key {
			u.Key = append(u.Key, row[slices.Index(t.columns, column)])
		}
		if t.name == "room" {
			if err := w.completeRoom(t, &u); isDamage(err) {
				w.report(u.String())
			} else if err != nil {
				return nil, nil, err
			}
		}
		units, size = append(units, u), size+u.size()
	}
	return units, last, rows.Err()
}

// size returns the bytes of the unit's blobs.
func (u *unit) size() (n int) {
	for _, entry := range u.Journal.Entries {
		n += len(entry)
	}
	for _, row := range u.Rows {
		for _, value := range row {
			blob, _ := value.([]byte)
			n += len(blob)
		}
	}
	return n
}
