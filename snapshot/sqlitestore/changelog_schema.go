package sqlitestore

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// changeLogSchema has the last round in which each unit has changed. Earlier releases ignore tables whose names begin with
// an underscore.
const changeLogSchema = `
CREATE TABLE _backup_state (id TEXT NOT NULL, fingerprint TEXT NOT NULL, note BLOB, forgotten INTEGER NOT NULL DEFAULT 0);
CREATE TABLE _backup_round (round INTEGER NOT NULL);
INSERT INTO _backup_round VALUES (1);
CREATE TABLE _backup_change (tab TEXT, key1, key2, round INTEGER NOT NULL, PRIMARY KEY (tab, key1, key2)) WITHOUT ROWID;
`

// catalog is a store's schema. Layers follow it, so they include the tables and columns of any release.
type catalog struct {
	Version int
	Tables  []string // statements
	Others  []string // statements for indexes, views and triggers

	layout      layout
	copied      []copiedTable
	hasLog      bool
	ignoresLogs bool   // that log is blind to what hosts write to theirs, and must make way for a new one
	fingerprint string // of the store's ID and whole schema, with the triggers of the log
}

// copiedTable is a table whose rows are copied in units.
type copiedTable struct {
	name    string
	columns []string
	key     []string // the one or two columns that identify a unit
	order   []string // the columns in whose order the rows are stored
}

// partsOfRoom are the tables whose changes count as changes of the room in their column "name".
var partsOfRoom = []string{"journal", "spooled"}

// isCopied reports whether a table has units of its own. Layers hold rooms as if logs and spools were applied.
// Hosts derive the witnesses again.
func isCopied(table string) bool {
	return !slices.Contains([]string{"journal", "_witness", "_log", "_logged"}, table) && !strings.HasPrefix(table, "spool")
}

func readCatalog(c *conn) (l catalog, err error) {
	if err := c.QueryRow("PRAGMA user_version").Scan(&l.Version); err != nil {
		return l, err
	}
	if err := checkVersion(l.Version); err != nil {
		return l, err
	}
	if l.layout, err = readLayout(c); err != nil {
		return l, err
	}
	if l.fingerprint, err = readFingerprint(c); err != nil {
		return l, err
	}
	rows := c.Query("SELECT type, name, sql FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*' AND tbl_name NOT GLOB '_damaged_*' ORDER BY rowid")
	defer rows.Close()
	for rows.Next() {
		var kind, name, statement string
		if err := rows.Scan(&kind, &name, &statement); err != nil {
			return l, err
		}
		switch {
		case strings.HasPrefix(name, "_backup"):
			l.hasLog = l.hasLog || name == "_backup_state"
			l.ignoresLogs = l.ignoresLogs || name == triggerOnLogged
			continue
		case kind != "table":
			l.Others = append(l.Others, statement)
			continue
		}
		l.Tables = append(l.Tables, statement)
		if isCopied(name) {
			t, err := readCopiedTable(c, name)
			if err != nil {
				return l, err
			}
			l.copied = append(l.copied, t)
		}
	}
	return l, rows.Err()
}

func readFingerprint(c *conn) (string, error) {
	texts, err := column[string](c, "SELECT value FROM mark UNION SELECT sql FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*' ORDER BY 1")
	return fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(texts, ";")))), err
}

func readCopiedTable(c *conn, name string) (t copiedTable, err error) {
	t.name = name
	if t.columns, err = column[string](c, "SELECT name FROM pragma_table_info(?) ORDER BY cid", name); err != nil {
		return t, err
	}
	primary, err := column[string](c, "SELECT name FROM pragma_table_info(?) WHERE pk > 0 ORDER BY pk", name)
	if err != nil {
		return t, err
	}
	t.key, t.order = t.columns[:1], []string{"rowid"}
	if len(primary) > 0 {
		t.key = primary[:min(len(primary), 2)]
	}
	var withoutRowID bool
	err = c.QueryRow("SELECT wr FROM pragma_table_list(?)", name).Scan(&withoutRowID)
	if withoutRowID {
		t.order = primary
	}
	return t, err
}

// identifiers returns names as a list in SQL.
func identifiers(names ...string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
	}
	return strings.Join(quoted, ", ")
}

func parameters(n int) string { return strings.TrimSuffix(strings.Repeat("?, ", n), ", ") }

// maxChanges limits a log that nothing confirms, as while a bucket is gone.
const maxChanges = 2_000_000

// readState reads the log's ID and note, and reports whether the log is intact and has seen every change since it began.
func (l *ChangeLog) readState() (valid bool, err error) {
	if !l.catalog.hasLog || l.catalog.ignoresLogs {
		return false, nil
	}
	err = l.conn.QueryRow("SELECT id, note FROM _backup_state WHERE fingerprint = ?", l.catalog.fingerprint).Scan(&l.id, &l.note)
	var changes int
	if err == nil { // counting visits every page
		err = l.conn.QueryRow("SELECT (SELECT count(*) FROM _backup_change) FROM _backup_round").Scan(&changes)
	}
	if errors.Is(err, sql.ErrNoRows) || isDamage(err) {
		return false, nil
	}
	return err == nil && changes <= maxChanges, err
}

// install creates the log.
func (l *ChangeLog) install() (err error) {
	if l.catalog, err = readCatalog(l.conn); err != nil {
		return err
	}
	script := changeLogSchema
	for _, t := range l.catalog.copied {
		script += changeTriggers(t.name, t.name, t.key)
	}
	for _, table := range partsOfRoom {
		script += changeTriggers(table, "room", []string{"name"})
	}
	if err := l.conn.Script(script); err != nil {
		return err
	}
	if l.catalog.fingerprint, err = readFingerprint(l.conn); err != nil {
		return err
	}
	return l.conn.Exec("INSERT INTO _backup_state (id, fingerprint) VALUES (?, ?)", l.id, l.catalog.fingerprint)
}

// changeTriggers returns the triggers that log a table's changes as those of the units of owner. Only a unit's first
// change in a round writes anything.
func changeTriggers(table, owner string, key []string) (script string) {
	for i, on := range [][2]string{{"INSERT", "new"}, {"UPDATE", "new"}, {"UPDATE OF " + identifiers(key...), "old"}, {"DELETE", "old"}} {
		values := []string{"'" + strings.ReplaceAll(owner, "'", "''") + "'", "0", "0"}
		for j, column := range key {
			values[1+j] = on[1] + "." + identifiers(column)
		}
		script += fmt.Sprintf(`CREATE TRIGGER %s AFTER %s ON %s BEGIN
			INSERT INTO _backup_change VALUES (%s, (SELECT round FROM _backup_round))
			ON CONFLICT (tab, key1, key2) DO UPDATE SET round = excluded.round WHERE round != excluded.round; END;`,
			identifiers(fmt.Sprintf("_backup_%s_%d", table, i)), on[0], identifiers(table), strings.Join(values, ", "))
	}
	return script
}

// remove drops the log. A damaged table cannot be dropped, so it gets another name.
func (l *ChangeLog) remove(ctx context.Context) error {
	err := l.removeWith(ctx, "DROP TABLE %s")
	if isDamage(err) {
		err = l.removeWith(ctx, "ALTER TABLE %[1]s RENAME TO %[1]s_"+rand.Text())
	}
	return err
}

func (l *ChangeLog) removeWith(ctx context.Context, removeTable string) error {
	return l.update(ctx, func() error {
		triggers, err := column[string](l.conn, `SELECT format('DROP TRIGGER "%w"', name) FROM sqlite_schema
			WHERE type = 'trigger' AND name GLOB '_backup_*'`)
		if err != nil {
			return err
		}
		tables, err := column[string](l.conn, "SELECT name FROM sqlite_schema WHERE name IN ('_backup_state', '_backup_round', '_backup_change')")
		if err != nil {
			return err
		}
		for i, name := range tables {
			tables[i] = fmt.Sprintf(removeTable, name)
		}
		return l.conn.Script(strings.Join(slices.Concat(triggers, tables), ";"))
	})
}
