package sqlitestore

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/sys/invariant"
)

const (
	// rowSize is the size of a row's contents and data together. Such a row fills one page of 4 KiB.
	rowSize = 4040
	// overflowSize is what each further page of a row holds.
	overflowSize = 4092
	// spareRows is the number of empty rows that are added when a half has run out of rows.
	spareRows = 16
	// shrinkStep is the number of rows that a transaction deletes, at most.
	shrinkStep = 64
	// witnessAfter is the time after which the writer's row in spool_writer learns of a write.
	witnessAfter = 2 * time.Second
)

// The cases that the simulation should reach.
const (
	caseReuse     = "sqlitestore: records overwrite a half of the ring"
	caseOtherHalf = "sqlitestore: a room that is not flushed yet writes to the other half"
)

func init() {
	invariant.Declare(caseReuse)
	invariant.Declare(caseOtherHalf)
}

// ring is a writer's rows in the table spool. Each fills a page, and is overwritten in place, because inserting or deleting a
// row also writes the file's first page, the freelist, the table's parent page and the tally.
//
// The rows form two halves. Rooms write to the current one until a flush begins. The halves then swap, and each room
// changes over when it is flushed. So these hold, which readers of the table rely on:
//
//  1. The records that a room's rows lack are all in one half, in the order of the rows' IDs.
//  2. Any other record is already in its room's rows, or its key is no longer in spooled. Readers skip it.
//
// After a failed transaction, a ring must not be used again.
type ring struct {
	clock  func() int64
	writer int64 // the ID in spool_writer

	current, other *half

	stamp stamp // of the last write
	last  *half // whose head that was; nil if the witness knows of it

	witnessed time.Time // when witness was last called

	contents, data []byte // buffers for writing a row
}

// half is a sequence of rows that are filled in order.
type half struct {
	rows  []ringRow // by ID
	head  int       // the index of the row that is being filled; it may not exist yet
	bytes int       // of the rows before the head

	contents, data []byte   // the head's records
	pending        []record // of the current transaction
}

type ringRow struct {
	id      int64
	written uint64 // as in its stamp
}

// newRing registers a writer.
func newRing(tx *conn, clock func() int64) (*ring, error) {
	now := clock()
	r := &ring{clock: clock, current: new(half), other: new(half), stamp: stamp{written: uint64(now) * stampsPerMS}, witnessed: time.Now()}
	return r, tx.QueryRow("INSERT INTO spool_writer (seen, tally) VALUES (?, 0) RETURNING id", now).Scan(&r.writer)
}

// writePending writes the records of the transaction.
func (r *ring) writePending(tx *conn) error {
	for _, h := range [...]*half{r.current, r.other} {
		if len(h.pending) == 0 {
			continue
		}
		if h == r.other {
			invariant.Reached(caseOtherHalf)
		}
		if h.headIsEmpty() && len(h.rows) > 0 {
			invariant.Reached(caseReuse)
		}
		if err := r.fill(tx, h); err != nil {
			return err
		}
		clear(h.pending) // they refer to the callers' data
		h.pending = h.pending[:0]
	}
	return nil
}

// fill writes a half's pending records to its head if they all fit there, and otherwise to the rows after it.
func (r *ring) fill(tx *conn, h *half) error {
	if h.tryAdd(rowSize, h.pending...) {
		return r.writeHead(tx, h)
	}
	if !h.headIsEmpty() {
		h.advance()
	}
	for _, next := range h.pending {
		if h.tryAdd(padded(h.headSize()), next) {
			continue
		}
		if !h.headIsEmpty() {
			if err := r.writeHead(tx, h); err != nil {
				return err
			}
			h.advance()
		}
		h.contents, h.data = next.appendTo(h.contents, h.data) // a large record extends its row
	}
	return r.writeHead(tx, h)
}

// tryAdd adds records to the head, unless that would then exceed the given size.
func (h *half) tryAdd(size int, records ...record) bool {
	contents, data := h.contents, h.data
	for _, r := range records {
		if rowBytes(contents, data)+len(r.data) > size {
			return false
		}
		contents, data = r.appendTo(contents, data)
	}
	if rowBytes(contents, data) > size {
		return false
	}
	h.contents, h.data = contents, data
	return true
}

func (h *half) headIsEmpty() bool { return len(h.contents) == 0 }

func (h *half) headSize() int { return rowBytes(h.contents, h.data) }

// advance makes the next row the head.
func (h *half) advance() {
	h.head, h.bytes = h.head+1, h.bytes+padded(h.headSize())
	h.contents, h.data = h.contents[:0], h.data[:0]
}

// padded returns the size of the smallest row that holds n bytes, and ends with a full page.
func padded(n int) int {
	overflows := (max(n-rowSize, 0) + overflowSize - 1) / overflowSize
	return rowSize + overflows*overflowSize
}

// writeHead writes a half's head with a new stamp.
func (r *ring) writeHead(tx *conn, h *half) error {
	if h.head == len(h.rows) {
		if err := r.grow(tx, h); err != nil {
			return err
		}
	}
	row := &h.rows[h.head]
	now := max(uint64(r.clock())*stampsPerMS, r.stamp.written+1)
	r.stamp, row.written = stamp{written: now, sum: r.stamp.sum - row.written + now}, now
	r.last = h
	r.encode(h.contents, h.data, r.stamp)
	err := tx.Exec("UPDATE spool SET contents = CAST(? AS TEXT), data = ? WHERE id = ? AND writer = ?", r.contents, r.data, row.id, r.writer)
	if err == nil && tx.Changes() != 1 {
		return damagef("a row of the spool is missing")
	}
	return err
}

// encode puts a row with the given records in the buffers.
func (r *ring) encode(contents, data []byte, s stamp) {
	r.contents = s.appendTo(append(r.contents[:0], contents...))
	r.contents = appendSeal(r.contents, r.contents)
	if r.data = append(r.data[:0], data...); len(data) == 0 {
		r.data = append(r.data, framedData)
	}
	size := len(r.contents) + len(r.data)
	r.data = append(r.data, make([]byte, padded(size)-size)...)
}

// grow adds empty rows to a half.
func (r *ring) grow(tx *conn, h *half) error {
	r.encode(nil, nil, stamp{})
	var ids int64
	for range spareRows {
		if err := tx.Exec("INSERT INTO spool (writer, contents, data) VALUES (?, CAST(? AS TEXT), ?)", r.writer, r.contents, r.data); err != nil {
			return err
		}
		h.rows, ids = append(h.rows, ringRow{id: tx.LastInsertID()}), ids+tx.LastInsertID()
	}
	return r.addToTally(tx, ids)
}

// addToTally keeps the writer's tally equal to the sum of the IDs of its rows, by which readers notice a missing one.
func (r *ring) addToTally(tx *conn, ids int64) error {
	return tx.Exec("UPDATE spool_writer SET tally = tally + ? WHERE id = ?", ids, r.writer)
}

// swap begins to overwrite the other half. No room may need its records any more.
func (r *ring) swap(tx *conn) error {
	h := r.other
	r.current, r.other = h, r.current
	*h = half{rows: h.rows}
	if len(h.rows) == 0 {
		return nil
	}
	return r.writeHead(tx, h) // shrink never deletes this row, so its old records might otherwise stay forever
}

// surplus returns the number of rows that the other half has not reached when it was last filled.
func (r *ring) surplus() int { return max(len(r.other.rows)-(r.other.head+1), 0) }

// shrink deletes some of the surplus rows, of which there must be at least one.
func (r *ring) shrink(tx *conn) error {
	h := r.other
	keep := len(h.rows) - min(r.surplus(), shrinkStep)
	var ids int64
	for _, row := range slices.Backward(h.rows[keep:]) {
		if err := tx.Exec("DELETE FROM spool WHERE id = ? AND writer = ?", row.id, r.writer); err != nil {
			return err
		}
		ids, r.stamp.sum = ids+row.id, r.stamp.sum-row.written
	}
	h.rows = h.rows[:keep]
	if err := r.addToTally(tx, -ids); err != nil {
		return err
	}
	return r.writeHead(tx, h) // for the new sum
}

// isSmall reports whether one transaction may delete all rows.
func (r *ring) isSmall() bool { return len(r.current.rows)+len(r.other.rows) <= shrinkStep }

// needsWitness reports whether it is time to call witness.
func (r *ring) needsWitness() bool {
	return r.last != nil && time.Since(r.witnessed) >= witnessAfter
}

// witness notes the time of the last write on a page outside the ring, which reveals if the page of that write is outdated.
func (r *ring) witness(tx *conn) error {
	// The note is in milliseconds, so the last write is repeated in one that no other has.
	r.stamp.written = uint64(r.stamp.time()+1) * stampsPerMS
	if err := r.writeHead(tx, r.last); err != nil {
		return err
	}
	r.last, r.witnessed = nil, time.Now()
	return tx.Exec("UPDATE spool_writer SET seen = ? WHERE id = ?", r.stamp.time(), r.writer)
}
