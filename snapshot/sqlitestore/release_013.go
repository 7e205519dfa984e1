package sqlitestore

import (
	"time"

	"github.com/limpet-games/limpet/internal/storedump"
)

// Release 0.13.0 cannot read logs. So all writes go to the rows while one of its hosts has a lease, and for as long afterwards as
// a rollout might go back to it by itself. The column logs marks the leases of later releases.
const release013Grace = 10 * time.Minute

// triggerOfRelease013 shows that 0.13.0 keeps the store's [ChangeLog], as its serve does from a rollout until it is restarted. Its
// backups would lack what is in logs, so writes go to the rows then too.
const triggerOfRelease013 = "_backup__logged_0"

// release013Schema also has the trigger that keeps such a host from taking a room without its latest writes.
const release013Schema = `
ALTER TABLE lease ADD COLUMN logs INTEGER NOT NULL DEFAULT 0;
CREATE TRIGGER logged_claim BEFORE UPDATE OF epoch ON room WHEN EXISTS (SELECT 1 FROM _logged WHERE name = old.name) BEGIN
	SELECT RAISE(ABORT, 'this room is in the log of a later release of Limpet: if that has crashed, run it again for a minute');
END;
`

// lookForRelease013 notes whether that release uses the store, and reports whether there are logs that it may need.
func (h *hostLog) lookForRelease013(tx *conn) (needsLogs bool, err error) {
	var found, hasLogs bool
	err = tx.QueryRow(`SELECT EXISTS (SELECT 1 FROM lease WHERE NOT logs AND spools > 0 AND seen > ? AND expires - seen <= ?)
		OR EXISTS (SELECT 1 FROM sqlite_schema WHERE name = ?), EXISTS (SELECT 1 FROM _log)`,
		h.clock()-release013Grace.Milliseconds(), storedump.MaxProcessLease.Milliseconds(), triggerOfRelease013).Scan(&found, &hasLogs)
	if err == nil {
		h.besideRelease013.Store(found)
	}
	return found && hasLogs, err
}
