package sqlitestore

import (
	"crypto/rand"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/snapshot/sqlitestore/internal/btree"
	"github.com/limpet-games/limpet/wire"
)

// wreck is a damaged database, read page by page.
type wreck struct {
	btree.File
	conn       *conn
	roots      map[string]uint32 // of tables and indexes
	lostSchema bool              // roots is incomplete
	orphans    iter.Seq[btree.Row]
	unread     error // the last error of reading a page
}

// openWreck reads through a connection that is in a transaction, and so sees the pages in the log.
func openWreck(c *conn) (*wreck, error) {
	var pages int
	if err := c.QueryRow("PRAGMA page_count").Scan(&pages); err != nil {
		return nil, err
	}
	w := &wreck{conn: c, roots: map[string]uint32{"sqlite_schema": 1}}
	w.File = btree.File{Pages: uint32(pages), Read: func(n uint32) (page []byte) {
		if err := c.QueryRow("SELECT data FROM sqlite_dbpage WHERE pgno = ?", int64(n)).Scan(&page); err != nil {
			w.unread = err
		}
		return page
	}}
	for r := range w.Rows(1) {
		w.lostSchema = !w.addRoot(r) || w.lostSchema
	}
	if w.lostSchema = w.lostSchema || w.roots["room"] == 0; w.lostSchema {
		for r := range w.Orphans(nil) {
			w.addRoot(r)
		}
	}
	return w, nil
}

// addRoot reports whether r is a row of sqlite_schema.
func (w *wreck) addRoot(r btree.Row) bool {
	if len(r.Values) != 5 || !r.HasID {
		return false
	}
	name, isName := r.Values[1].(string)
	root, isRoot := r.Values[3].(int64)
	if isName && root > 0 && w.roots[name] == 0 {
		w.roots[name] = uint32(root)
	}
	return isName && isRoot
}

// shape describes the rows of a table. In a table without row IDs, the columns of the primary key must come first.
type shape struct {
	hasID   bool
	columns []shapeColumn
	least   int // columns of a row that an earlier release has written
}

type shapeColumn struct {
	name, kind string
	notNull    bool
	isID       bool // it is stored as NULL
}

func readShape(c *conn, table string) (s shape, err error) {
	rows := c.Query(`SELECT NOT wr, c.name, c.type, "notnull" OR pk, pk = 1 AND c.type = 'INTEGER'
		FROM pragma_table_list(?1), pragma_table_info(?1) c ORDER BY cid`, table)
	defer rows.Close()
	for rows.Next() {
		var col shapeColumn
		if err := rows.Scan(&s.hasID, &col.name, &col.kind, &col.notNull, &col.isID); err != nil {
			return s, err
		}
		s.columns = append(s.columns, col)
	}
	s.least = len(s.columns) - grownTables[table]
	return s, rows.Err()
}

// fits reports whether r can be a row of the table. An outdated or orphaned page may be of another.
func (s shape) fits(r btree.Row) bool {
	if r.HasID != s.hasID || len(r.Values) < s.least || len(r.Values) > len(s.columns) {
		return false
	}
	for i, v := range r.Values {
		c, fits := s.columns[i], false
		// The store reads texts and blobs alike, but only their difference tells the journal from an index of reminders.
		eitherBytes := s.hasID && c.kind != "INTEGER"
		switch v.(type) {
		case nil:
			fits = c.isID || !c.notNull || r.Cut
		case int64:
			fits = c.kind == "INTEGER" && !c.isID
		case string:
			fits = c.kind == "TEXT" || eitherBytes
		case []byte:
			fits = c.kind == "BLOB" || eitherBytes
		}
		if !fits {
			return false
		}
	}
	return true
}

// insert adds a row that fits, unless the table has one with its key, or it lacks a value that it needs.
func (s shape) insert(to *conn, table string, r btree.Row) error {
	var names, values []string
	for i := range r.Values {
		names, values = append(names, s.columns[i].name), append(values, "CAST(? AS "+s.columns[i].kind+")")
		if s.columns[i].isID {
			r.Values[i] = r.ID
		}
	}
	return to.Exec(fmt.Sprintf("INSERT OR IGNORE INTO %s (%s) VALUES (%s)", table, strings.Join(names, ", "), strings.Join(values, ", ")), r.Values...)
}

// eachRow calls f with the readable rows of a table, and reports whether the table is intact. If it is not, the rows include
// those that fit it from orphaned pages.
func (w *wreck) eachRow(table string, s shape, f func(btree.Row) error) (intact bool, err error) {
	root := w.roots[table]
	if root == 0 && !w.lostSchema { // a file of an earlier release
		return true, nil
	}
	intact = w.lostSchema || checkTable(w.conn, table) == nil
	for r := range w.Rows(root) {
		intact = intact && s.fits(r) && !r.Cut
		if !s.fits(r) {
			continue
		}
		if err := f(r); err != nil {
			return false, err
		}
	}
	if w.orphans == nil {
		w.orphans = w.Orphans(slices.Collect(maps.Values(w.roots)))
	}
	// An outdated page of a table can be valid, and lack the links to later pages. But if the freelist is damaged, orphans
	// also hold deleted rows.
	lostFreelist := w.lostSchema || checkTable(w.conn, "sqlite_schema") != nil
	if intact && lostFreelist {
		return true, nil
	}
	for r := range w.orphans {
		if s.fits(r) {
			if intact, err = false, f(r); err != nil {
				return false, err
			}
		}
	}
	return intact, nil
}

// copyTable copies the readable rows of a table other than room to an empty table of the same name.
func (w *wreck) copyTable(to *conn, table string, found *damageLog) error {
	s, err := readShape(to, table)
	if err != nil {
		return err
	}
	intact, err := w.eachRow(table, s, func(r btree.Row) error {
		if r.Cut && table != "spool" {
			return nil
		}
		if r.Cut { // its contents still name the rooms
			r.Values[len(r.Values)-1] = []byte{}
		}
		return s.insert(to, table, r)
	})
	if err != nil || intact {
		return err
	}
	switch table {
	case "mark":
		return to.Exec("INSERT OR IGNORE INTO mark (one, value) VALUES (1, ?)", rand.Text())
	case "_witness":
		return to.Exec("DELETE FROM _witness WHERE name = ''")
	case "_logged":
		err = w.eachIndexed("sqlite_autoindex__logged_1", func(room wire.RoomID, key int64) error {
			return to.Exec("INSERT OR IGNORE INTO _logged (key, name) VALUES (?, ?)", key, string(room))
		})
	case "spooled":
		err = w.eachIndexed("sqlite_autoindex_spooled_1", func(room wire.RoomID, key int64) error {
			return to.Exec("INSERT OR IGNORE INTO spooled (key, name, writer) VALUES (?, ?, 0)", key, string(room))
		})
	}
	found.incomplete(table)
	return err
}

// isWhole reports whether all pages of a table or an index are readable.
func (w *wreck) isWhole(name string) bool {
	for r := range w.Rows(w.roots[name]) {
		if r.Cut {
			return false
		}
	}
	return true
}

// eachIndexed calls f with the readable entries of an index of room names.
func (w *wreck) eachIndexed(index string, f func(room wire.RoomID, rowID int64) error) error {
	entry := shape{columns: []shapeColumn{{kind: "TEXT", notNull: true}, {kind: "INTEGER", notNull: true}}, least: 2}
	for r := range w.Rows(w.roots[index]) {
		if r.Cut || !entry.fits(r) {
			continue
		}
		if room, invalid := wire.ParseRoom(r.Values[0].(string)); invalid == nil {
			if err := f(room, r.Values[1].(int64)); err != nil {
				return err
			}
		}
	}
	return nil
}
