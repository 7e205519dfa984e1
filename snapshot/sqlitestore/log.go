package sqlitestore

import (
	"database/sql"
	"errors"
	"io/fs"
	"maps"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/logfile"
	"github.com/limpet-games/limpet/wire"
)

const (
	busyWrites          = 2        // since the last flush, from which a room enters the log
	maxLogged           = 32 << 10 // rooms; the writes of further ones go to their rows
	maxCounted          = 64 << 10 // rooms whose writes are counted; then the counts restart
	maxLoggedCheckpoint = 1 << 20  // bytes; a larger one would hold up the other rooms, and goes to its row

	// notCommitted stands for the number of a commit that has not happened yet.
	notCommitted = math.MaxUint64
)

// hostLog lets a process store the checkpoints and journal entries of busy rooms with one write to a file of its own, and without
// a transaction. The rooms' rows catch up in a flush, from drafts in memory. These hold:
//
//  1. A room is its rows and, while it is in _logged, the records with its key.
//  2. A log takes a room's records only once the commit that has given the room its key is durable.
//  3. A transaction releases a room from its log before it uses the room's checkpoint or journal, or changes its claim. To
//     release it from the log of another process, it seals that log first. That fences the process, even if it is suspended.
//  4. A file is removed only once a durable commit shows that no room needs it.
//
// The methods of hostLog are called in transactions of the writer, unless they say otherwise.
type hostLog struct {
	prefix string
	mode   fs.FileMode // of the database
	clock  func() int64
	syncer *syncer
	damage *damageLog
	behind *damageLog
	cache  *logCache
	busy   func(writes int) bool // whether a room should enter the log

	own     atomic.Pointer[ownLog] // nil until a room has entered
	running sync.WaitGroup         // the goroutines of all that this process has had

	lostOwn atomic.Uint64 // the ID of the last log of this process that has lost batches
	closing atomic.Bool
	paused  atomic.Bool

	writes map[wire.RoomID]int // to rows, since the last flush

	// The current transaction.
	used     *ownLog // it has checked that this is not sealed, and may have changed its drafts
	admitted []*draft
}

// use returns this process's log, or nil if it has none that goes on. Only a transaction seals a log, so that cannot change.
func (h *hostLog) use() *ownLog {
	l := h.own.Load()
	if l == nil {
		return nil
	}
	if l != h.used && l.file.Sealed() {
		l.end()
	}
	if _, live := l.progress(); !live {
		return nil
	}
	h.used = l
	return l
}

// wrote follows a write to a room's rows, and lets the room enter the log if it is busy.
func (h *hostLog) wrote(tx *conn, d *draft) error {
	if len(h.writes) >= maxCounted {
		clear(h.writes)
	}
	h.writes[d.claim.Room]++
	hasState := d.saved || d.journal.Last() > 0 // a room's rows always show that
	if !hasState || !h.busy(h.writes[d.claim.Room]) || h.isShunned() || h.damage.blocking.Load() {
		return nil
	}
	l := h.use()
	if l == nil {
		var err error
		if l, err = h.begin(tx); l == nil {
			return err
		}
	}
	if !l.admit(d) {
		return nil
	}
	h.admitted = append(h.admitted, d)
	return tx.Exec("INSERT INTO _logged (key, name) VALUES (?, ?)", d.key, string(d.claim.Room))
}

// isShunned reports whether all rooms must leave their logs. It may be called at any time.
func (h *hostLog) isShunned() bool {
	return h.closing.Load() || h.paused.Load()
}

// begin begins a log. If it cannot create the files it returns none, because writes can still go to the rows.
func (h *hostLog) begin(tx *conn) (*ownLog, error) {
	id := 1 + rand.Int64N(math.MaxInt64>>keyBits)
	file, err := logfile.Create(h.prefix, id, h.mode)
	if err != nil {
		h.syncer.reportLogFailure(err)
		return nil, nil
	}
	l := &ownLog{id: id, file: file, syncer: h.syncer, running: &h.running, drafts: map[wire.RoomID]*draft{}, began: time.Now()}
	l.lastKey, _ = keysOf(id)
	h.own.Store(l)
	h.used, h.admitted = l, nil
	if err := tx.Exec("INSERT INTO _log (id, first, last, seen, committed) VALUES (?, 1, 0, ?, 0)", id, h.clock()); err != nil {
		return nil, err
	}
	return l, nil
}

// release brings a room's rows up to date, and takes it out of its log. It reports whether the room was in one.
func (h *hostLog) release(tx *conn, room wire.RoomID, p purpose) (released bool, err error) {
	if released, err := h.releaseOwn(tx, room); released || err != nil {
		return released, err
	}
	var key int64
	if err := tx.QueryRow("SELECT key FROM _logged WHERE name = ?", string(room)).Scan(&key); errors.Is(err, sql.ErrNoRows) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	drafts, err := selectDrafts(tx, "_logged", "key = ?", key)
	if err != nil || len(drafts) == 0 { // the records of a room whose row is lost stay for a repair
		return false, err
	}
	if err := h.seal(tx, logOf(key)); err != nil {
		return false, err
	}
	if err := h.cache.replaySealed(tx, drafts, h.behind); err != nil {
		return false, err
	}
	behind := drafts[key].behind
	if l := h.own.Load(); behind != nil && l != nil && l.id == logOf(key) {
		h.lostOwn.Store(uint64(l.id))
	}
	if behind != nil && p == toContinue {
		return false, behind
	}
	return true, release(tx, "_logged", maps.Values(drafts))
}

// releaseOwn is like release, for this process's log alone.
func (h *hostLog) releaseOwn(tx *conn, room wire.RoomID) (released bool, err error) {
	var d *draft
	if l := h.use(); l != nil {
		d = l.remove(room)
	}
	if d == nil {
		return false, nil
	}
	if _, err := writeOwn(tx, d); err != nil {
		return false, err
	}
	return true, tx.Exec("DELETE FROM _logged WHERE key = ?", d.key)
}

// writeOwn writes a draft of this process, unless damage has cost the room its claim.
func writeOwn(tx *conn, d *draft) (written bool, err error) {
	if verdict, err := checkClaim(tx, d.claim, false); verdict != nil || err != nil {
		return false, err
	}
	return true, d.write(tx)
}

// seal fences the writer of a log, and has the next upkeep of any process release the log's other rooms.
func (h *hostLog) seal(tx *conn, log int64) error {
	if l := h.own.Load(); l != nil && l.id == log {
		l.end()
	}
	if h.cache.isSealed(log) {
		return nil
	}
	if err := logfile.Seal(h.prefix, log); err != nil {
		return err
	}
	return tx.Exec("UPDATE _log SET seen = 0 WHERE id = ?", log)
}

// finish is the last step of a transaction.
func (h *hostLog) finish(tx *conn) error {
	var id int64
	var durable uint64
	if l := h.own.Load(); l != nil {
		var live bool
		if durable, live = l.progress(); live {
			id = l.id
		}
	}
	return tx.Exec("UPDATE _log SET committed = ?1, last = iif(id = ?2, ?3, last), seen = iif(id = ?2 AND seen > 0, ?4, seen)",
		time.Now().UnixNano(), id, int64(durable), h.clock())
}

// committed follows a transaction that is committed under that number of the syncer.
func (h *hostLog) committed(commit uint64) {
	if h.used != nil {
		h.used.committed(h.admitted, commit)
	}
	h.used, h.admitted = nil, nil
}

// rolledBack follows a transaction that has failed, after which the drafts may lack changes that the rows lack too.
func (h *hostLog) rolledBack() {
	if h.used != nil {
		h.used.end()
	}
	h.used, h.admitted = nil, nil
}

// close waits for the files to be closed. No transaction may follow.
func (h *hostLog) close() {
	if l := h.own.Load(); l != nil {
		l.end()
	}
	h.running.Wait()
}
