package sqlitestore

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/invariant"
	"github.com/limpet-games/limpet/internal/base/sys/logfile"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/snapshot"
)

// caseSealed is a case that the simulation should reach.
const caseSealed = "sqlitestore: a room is recovered from a sealed log"

func init() { invariant.Declare(caseSealed) }

// logSpan is the batches of a log from the beginning of one of its files.
type logSpan struct {
	id    int64
	first uint64
}

// logRow is a row of _log.
type logRow struct {
	logSpan
	last      uint64
	committed int64
}

// readLogRow reads the row of a log. Without one, the log is needed from its beginning.
func readLogRow(tx *conn, log int64) (logRow, error) {
	r := logRow{logSpan: logSpan{log, 1}}
	err := tx.QueryRow("SELECT first, last, committed FROM _log WHERE id = ?", log).Scan(&r.first, &r.last, &r.committed)
	if errors.Is(err, sql.ErrNoRows) {
		err = nil
	}
	return r, err
}

// logRecords is what has been read of a span.
type logRecords struct {
	cursor logfile.Cursor
	next   uint64 // the number of the next batch
	byKey  map[int64][]record
	// sinceGap has the keys with records after the last batch that is missing or malformed. It is nil if there is none.
	sinceGap map[int64]bool
	gap      uint64 // the number of the first such batch
}

func newLogRecords(s logSpan) *logRecords {
	return &logRecords{cursor: logfile.At(s.id, s.first), next: s.first, byKey: map[int64][]record{}}
}

func (r *logRecords) add(log int64, batches []logfile.Batch) {
	for _, b := range batches {
		if b.Number != r.next {
			r.noteGap()
		}
		wellFormed := parseRecords(log, b.Data, func(rec record) {
			if r.byKey[rec.key] = append(r.byKey[rec.key], rec); r.sinceGap != nil {
				r.sinceGap[rec.key] = true
			}
		})
		if !wellFormed {
			r.noteGap()
		}
		r.next = b.Number + 1
	}
}

func (r *logRecords) noteGap() { r.sinceGap, r.gap = map[int64]bool{}, cmp.Or(r.gap, r.next) }

// mayLack reports whether a batch that the log has lost may be the last with a key.
func (r *logRecords) mayLack(row logRow, key int64) bool {
	return r.next <= row.last || r.sinceGap != nil && !r.sinceGap[key]
}

// lossOf names the file in which the first batch that the log lacks should be.
func (r *logRecords) lossOf(row logRow) error {
	name := logfile.Name{Prefix: FileName + logSuffix, Log: row.id, First: row.first}.Path()
	if cmp.Or(r.gap, r.next) == row.first {
		return fmt.Errorf("%w: the file %s is missing or unreadable", snapshot.ErrBehind, name)
	}
	return fmt.Errorf("%w: the file %s is damaged or cut short, or the next of that log is missing", snapshot.ErrBehind, name)
}

// replayLogs adds the records of their logs to drafts, and reports the rooms that are behind to found.
func replayLogs(tx *conn, drafts map[int64]*draft, found *damageLog, read func(logRow) (*logRecords, error)) error {
	var row logRow
	var records *logRecords
	for _, key := range slices.Sorted(maps.Keys(drafts)) {
		if records == nil || row.id != logOf(key) {
			var err error
			if row, err = readLogRow(tx, logOf(key)); err != nil {
				return err
			}
			if records, err = read(row); err != nil {
				return err
			}
		}
		d := drafts[key]
		for _, r := range records.byKey[key] {
			if r.epoch == d.claim.Epoch {
				d.replay(r, true)
			}
		}
		switch {
		case records.mayLack(row, key), d.rewound && records.gap != 0:
			d.rewound, d.behind = true, records.lossOf(row)
		case d.rewound:
			d.behind = errJournalDamaged
		default:
			continue
		}
		found.addRoom(d.claim.Room, false, d.behind)
	}
	return nil
}

// errFlushed means that a file may have been flushed and removed since a transaction has begun, which should begin again.
var errFlushed = errors.New("a file of a host's log is missing")

// missedFiles has the spans of which the attempts of one read have missed a file. If a later transaction still needs such a span,
// the file is really lost. It is nil if no file can be removed meanwhile.
type missedFiles map[logSpan]bool

// check returns errFlushed, unless the file at the cursor is there or is lost.
func (m missedFiles) check(files *logfile.Reader, s logSpan, at logfile.Cursor) error {
	if m == nil || m[s] || files.Has(at) {
		return nil
	}
	m[s] = true
	return errFlushed
}

// despiteFlushes calls read until it has not lost a race with a flush.
func despiteFlushes(read func(missedFiles) error) error {
	for missed := (missedFiles{}); ; {
		if err := read(missed); !errors.Is(err, errFlushed) {
			return err
		}
	}
}

// logCache reads logs for a store, and keeps their records for as long as a room needs them, because a takeover or a search uses them
// in many calls. It has no clock, so a slow disk reads nothing twice, even if the call that began the read has given up. It holds
// little more than the files that exist, and is safe for concurrent use.
type logCache struct {
	prefix string

	mu    sync.Mutex
	spans map[logSpan]*cachedLog
}

type cachedLog struct {
	*logRecords
	sealed bool // before it was last read
}

// replay adds all records so far to drafts.
func (c *logCache) replay(tx *conn, drafts map[int64]*draft, found *damageLog, missed missedFiles) error {
	return c.replayAll(tx, drafts, found, missed, false)
}

// replaySealed is like replay, under the write lock, for logs that are sealed.
func (c *logCache) replaySealed(tx *conn, drafts map[int64]*draft, found *damageLog) error {
	invariant.Reached(caseSealed)
	return c.replayAll(tx, drafts, found, nil, true)
}

func (c *logCache) replayAll(tx *conn, drafts map[int64]*draft, found *damageLog, missed missedFiles, sealed bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	files := logfile.NewReader(c.prefix)
	defer files.Close()
	return replayLogs(tx, drafts, found, func(row logRow) (*logRecords, error) {
		log := c.spans[row.logSpan]
		if log == nil {
			c.pruneLocked(tx)
			log = &cachedLog{logRecords: newLogRecords(row.logSpan)}
			c.spans[row.logSpan] = log
		}
		if log.sealed {
			return log.logRecords, nil
		}
		if err := files.Open(); err != nil {
			return nil, err
		}
		if err := missed.check(files, row.logSpan, log.cursor); err != nil {
			return nil, err
		}
		batches, err := files.Read(&log.cursor)
		log.add(row.id, batches)
		log.sealed = sealed && err == nil
		return log.logRecords, err
	})
}

// isSealed reports whether a log is known to be sealed.
func (c *logCache) isSealed(log int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for s, cached := range c.spans {
		if s.id == log && cached.sealed {
			return true
		}
	}
	return false
}

// prune frees the spans that no room needs. It does not wait for a read.
func (c *logCache) prune(tx *conn) {
	if c.mu.TryLock() {
		defer c.mu.Unlock()
		c.pruneLocked(tx)
	}
}

func (c *logCache) pruneLocked(tx *conn) {
	maps.DeleteFunc(c.spans, func(s logSpan, _ *cachedLog) bool {
		lowest, highest := keysOf(s.id)
		var needed bool
		err := tx.QueryRow(`SELECT EXISTS (SELECT 1 FROM _logged WHERE key BETWEEN ? AND ?)
			AND NOT EXISTS (SELECT 1 FROM _log WHERE id = ? AND first > ?)`, lowest, highest, s.id, int64(s.first)).Scan(&needed)
		return err != nil || !needed // whoever needs the span meets that error too
	})
}

// logCut reads all logs as they were at one instant, at which the database was as a transaction sees it. A backup thus has a
// message between two rooms exactly once, whichever hosts they are on.
//
// Any time from the last commit that the transaction sees until the next is such an instant. The cut takes that commit's time, or
// its own beginning if that is later, so that it also has every write that was confirmed before.
type logCut struct {
	files  *logfile.Reader
	began  time.Time
	missed missedFiles
}

// atOneInstant calls read, which must begin a transaction and may be called again, with a cut of the logs of a database.
func atOneInstant(ctx context.Context, database string, read func(*logCut) error) error {
	return despiteFlushes(func(missed missedFiles) error {
		c := &logCut{files: logfile.NewReader(database + logSuffix), began: time.Now(), missed: missed}
		defer c.files.Close()
		if err := c.files.Open(); err != nil { // they may be removed before a long transaction gets to them
			return err
		}
		if !c.files.IsEmpty() { // a batch that is already confirmed may have the very time of the beginning
			const tick = time.Millisecond
			c.began = c.began.Add(tick)
			retry.Sleep(ctx, tick)
		}
		return read(c)
	})
}

// drafts returns the drafts of all logged rooms by their keys.
func (c *logCut) drafts(tx *conn, found *damageLog) (map[int64]*draft, error) {
	drafts, err := selectDrafts(tx, "_logged", "TRUE")
	if err != nil || len(drafts) == 0 {
		return nil, err
	}
	if err := c.files.Open(); err != nil {
		return nil, err
	}
	return drafts, replayLogs(tx, drafts, found, func(row logRow) (*logRecords, error) {
		records := newLogRecords(row.logSpan)
		if err := c.missed.check(c.files, row.logSpan, records.cursor); err != nil {
			return nil, err
		}
		batches, err := c.files.Read(&records.cursor)
		for len(batches) > 0 && c.excludes(batches[len(batches)-1], row) {
			batches = batches[:len(batches)-1]
		}
		records.add(row.id, batches)
		return records, err
	})
}

// excludes reports whether a batch was written after the instant. One from the future was written before the clock was set back.
func (c *logCut) excludes(b logfile.Batch, row logRow) bool {
	instant := max(c.began.UnixNano(), row.committed)
	return b.Number > row.last && b.Time.UnixNano() >= instant && !b.Time.After(time.Now())
}

// apply writes all records to the rows of a database that no host uses, and forgets the logs.
func (c *logCut) apply(tx *conn, found *damageLog) error {
	drafts, err := c.drafts(tx, found)
	if err == nil {
		err = release(tx, "_logged", maps.Values(drafts))
	}
	if err != nil {
		return err
	}
	return tx.Script("DELETE FROM _logged; DELETE FROM _log")
}
