package sqlitestore

import "context"

// This file knows the files of earlier releases. They all have the same schema version, because a host rejects any other,
// and hosts of two releases share a file during a rollout.

// A layout says which of the parts a file has that the schema version does not cover. Open adds the missing ones, but
// backups and read-only stores are read as they are.
type layout int

const (
	withSpool     layout = 1 // since 0.10.0
	withWitnesses layout = 2 // since 0.11.0
	withLogs      layout = 3 // since 0.14.0
)

func readLayout(q *conn) (l layout, err error) {
	err = q.QueryRow("SELECT count(*) FROM sqlite_schema WHERE name IN ('spool', '_witness', '_log')").Scan((*int)(&l))
	return l, err
}

// selectHasOlderTrigger finds the trigger of releases up to 0.12.0. It takes the last rows for the latest, which they are
// not in a ring.
const selectHasOlderTrigger = "SELECT EXISTS (SELECT 1 FROM sqlite_schema WHERE name = 'spool_apply' AND sql LIKE '%ORDER BY s.id DESC%')"

// triggerOnLogged marks a [ChangeLog] that release 0.13.0 has begun, to which _logged was a table like any other.
const triggerOnLogged = "_backup__logged_0"

// dropOlderTriggers removes the triggers with which earlier releases have served hosts that know no spool, or no log.
const dropOlderTriggers = `
DROP TRIGGER IF EXISTS spool_older_lease;
DROP TRIGGER IF EXISTS spool_older_renewal;
DROP TRIGGER IF EXISTS spool_older_claim;
DROP TRIGGER IF EXISTS logged_claim;
`

// migrate gives a file the current layout. It writes nothing to one that has it.
func migrate(tx *conn) error {
	l, err := readLayout(tx)
	if err != nil {
		return err
	}
	var hasOlderTrigger bool
	if err := tx.QueryRow(selectHasOlderTrigger).Scan(&hasOlderTrigger); err != nil {
		return err
	}
	script := sideTables + dropOlderTriggers
	if l < withSpool {
		script += spoolSchema
	}
	if l < withWitnesses || hasOlderTrigger {
		script += spoolTrigger
	}
	if l < withWitnesses {
		script += witnessSchema
	}
	if l < withLogs {
		script += logSchema
	}
	return tx.Script(script)
}

// grownTables has the number of last columns that the rows of earlier releases may lack.
var grownTables = map[string]int{"lease": 2, "journal": 1, "spool_writer": 1}

// triggerSpools applies all records of a database that no host uses, and that may have no spool.
func triggerSpools(ctx context.Context, db execer) error {
	var exists bool
	err := db.QueryRowContext(ctx, "SELECT EXISTS (SELECT 1 FROM sqlite_schema WHERE name = 'spool')").Scan(&exists)
	if err == nil && exists {
		_, err = db.ExecContext(ctx, "DELETE FROM spool_writer")
	}
	return err
}
