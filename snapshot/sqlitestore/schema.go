package sqlitestore

import (
	"context"
	"crypto/rand"
	"database/sql"
	"fmt"
	"os"
	"time"

	"github.com/limpet-games/limpet/snapshot"
)

// schemaVersion is the file's user_version.
const schemaVersion = 5

// Nonces are unsigned 64-bit numbers, stored as SQLite's signed integers. An ended lease has expiry 0, so that setting
// the clock back does not revive it.
//
// In room, base is the last journal entry that the checkpoint covers, and prev is the previous checkpoint. mended is
// the epoch of the claim that replaced a damaged checkpoint. owed is set when a running instance reclaims a room that
// the file had lost: until the instance saves, the room has a record but no state.
//
// aside holds unreadable data with the time of its removal in milliseconds: a checkpoint as entry 0, or journal
// entries.
const schema = `
CREATE TABLE room (
	name TEXT PRIMARY KEY,
	incarnation INTEGER NOT NULL,
	epoch INTEGER NOT NULL,
	nonce INTEGER NOT NULL,
	created INTEGER NOT NULL,
	holder TEXT NOT NULL,
	seq INTEGER NOT NULL,
	closed INTEGER NOT NULL,
	data BLOB,
	base INTEGER NOT NULL DEFAULT 0,
	prev BLOB,
	mended INTEGER,
	noted INTEGER NOT NULL DEFAULT 0,
	note BLOB,
	owed INTEGER NOT NULL DEFAULT 0
);
CREATE INDEX room_closed ON room (closed) WHERE closed > 0;
CREATE TABLE journal (
	name TEXT NOT NULL,
	n INTEGER NOT NULL,
	entry BLOB NOT NULL,
	PRIMARY KEY (name, n)
) WITHOUT ROWID;
CREATE TABLE aside (
	name TEXT NOT NULL,
	entry INTEGER NOT NULL,
	at INTEGER NOT NULL,
	data BLOB
);
CREATE TABLE lease (
	holder TEXT PRIMARY KEY,
	expires INTEGER NOT NULL,
	seen INTEGER NOT NULL
);
CREATE TABLE mark (one INTEGER PRIMARY KEY CHECK (one = 1), value TEXT NOT NULL);
`

// sideTables creates the tables of what is not a room, unless they exist.
const sideTables = reminders + tables + receipts + roomCopies

// createTables creates the tables that a file lacks. It rejects a file with another schema version, and an empty one that
// has been used.
func createTables(tx *conn, used bool) error {
	var have int
	if err := tx.QueryRow("PRAGMA user_version").Scan(&have); err != nil {
		return err
	}
	switch {
	case have == schemaVersion:
		return migrate(tx)
	case have != 0:
		return checkVersion(have)
	case used:
		return errVanished
	}
	identity := fmt.Sprintf("PRAGMA user_version = %d; INSERT INTO mark VALUES (1, '%s');", schemaVersion, rand.Text())
	return tx.Script(schema + identity + sideTables + spoolSchema + spoolTrigger + witnessSchema + logSchema + insertAllWitnessed)
}

// queryer is a transaction or a pool.
type queryer interface {
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// execer is a queryer that can also write.
type execer interface {
	queryer
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

func readVersion(ctx context.Context, q queryer) (have int, err error) {
	err = q.QueryRowContext(ctx, "PRAGMA user_version").Scan(&have)
	return have, err
}

func checkVersion(have int) error {
	if have == schemaVersion {
		return nil
	}
	return fmt.Errorf("%s has schema version %d, this build reads only %d: use the build that wrote it",
		FileName, have, schemaVersion)
}

// Beat implements [snapshot.Store]. It returns the store ID, which is generated with the file. The file loses no committed
// writes while the machine runs, so heartbeats are not stored. The server changes only if somebody has removed this
// process's log, so that its rooms are saved again. Beat fails if the file was removed or replaced.
func (s *Store) Beat(ctx context.Context, _ string, n uint64) (snapshot.Beat, error) {
	b := snapshot.Beat{Last: n, Time: time.Now().Round(0), Server: "local"}
	if s.hostLog != nil && s.hostLog.lostOwn.Load() != 0 {
		b.Server = fmt.Sprint("local without log ", s.hostLog.lostOwn.Load())
	}
	if err := s.view(ctx, func(c *conn) error { return c.QueryRow("SELECT value FROM mark").Scan(&b.Mark) }); err != nil {
		return snapshot.Beat{}, fmt.Errorf("read store ID: %w", err)
	}
	if now, err := os.Stat(s.path); err != nil || !os.SameFile(now, s.file) {
		return snapshot.Beat{}, fmt.Errorf("%s was removed or replaced while in use: restart its hosts", s.path)
	}
	return b, nil
}
