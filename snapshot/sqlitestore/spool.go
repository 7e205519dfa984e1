package sqlitestore

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/sys/fault"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	busyWrites    = 2        // since the last flush, from which a room is spooled
	maxSpooled    = 8 << 10  // rooms; it bounds the time to apply the spool after a crash
	maxCounted    = 64 << 10 // rooms whose writes are counted; then the counts restart
	maxSpoolWrite = 32 << 10 // bytes; a larger record fills its pages anyway

	// A flush begins at any of these limits, which bound the time to read the spool after a crash. They apply to each half of
	// the ring, which can exceed them until the flush ends.
	flushAfter   = time.Minute
	flushRecords = 64 << 10
	flushBytes   = 32 << 20
	// Few rooms are cheap to flush, so their ring stays small: the limit is flushBytesPerRoom, but at least minFlushBytes.
	flushBytesPerRoom = 16 << 10
	minFlushBytes     = 2 << 20
	// flushStep is the number of rooms that a transaction flushes, at least.
	flushStep = 16
	// flushSpread is the part of the way to the next flush over which one is spread. A busy core has no time for a burst,
	// but until the flush ends, a transaction may write to both halves of the ring.
	flushSpread = 0.25
	// abandonedAfter is the time without a write after which other processes apply a spool.
	abandonedAfter = 5 * time.Minute
)

// spool stores the checkpoints and journal entries of busy rooms in the order of their arrival, in a [ring]. A small
// transaction then writes one page, instead of several per room. The rooms' rows catch up in a flush, from drafts in memory.
// Any process can also apply the spool from the file, so the drafts may be dropped at any time. See spoolSchema.
//
// It belongs to the writer, and is used only in transactions.
type spool struct {
	clock  func() int64
	damage *damageLog
	busy   func(writes int) bool // whether to spool a room

	ring   *ring                  // nil until a room is spooled
	drafts map[wire.RoomID]*draft // of the spooled rooms

	// Since the last flush began.
	began   time.Time
	writes  map[wire.RoomID]int // of other rooms
	records int

	unflushed []wire.RoomID // what remains of that flush; only these rooms may need the ring's other half
	flushSize int           // their number when it began

	// The current transaction.
	used  bool // it has checked that the ring exists, and may have changed it or the drafts
	added int  // records
}

func newSpool(clock func() int64, damage *damageLog) *spool {
	s := &spool{clock: clock, damage: damage, busy: func(writes int) bool { return writes >= busyWrites }}
	s.forget()
	return s
}

// forget drops the drafts. The records that were committed are then applied like those of another process.
func (s *spool) forget() {
	*s = spool{clock: s.clock, damage: s.damage, busy: s.busy, drafts: map[wire.RoomID]*draft{}, writes: map[wire.RoomID]int{}, began: time.Now()}
}

// id returns the ID in spool_writer, or 0.
func (s *spool) id() int64 {
	if s.ring == nil {
		return 0
	}
	return s.ring.writer
}

// use must precede any use of the ring or the drafts. Another process may have applied the spool since the last transaction.
func (s *spool) use(tx *conn) error {
	if !s.used && s.ring != nil {
		var exists bool
		if err := tx.QueryRow("SELECT EXISTS (SELECT 1 FROM spool_writer WHERE id = ?)", s.id()).Scan(&exists); err != nil {
			return err
		}
		if !exists {
			s.forget()
		}
	}
	s.used = true
	return nil
}

// draft returns the draft for a write with records of the given size, or else the reason why the claim is not valid.
func (s *spool) draft(tx *conn, c snapshot.Claim, size int) (d *draft, verdict, err error) {
	if err := s.use(tx); err != nil {
		return nil, nil, err
	}
	if d := s.drafts[c.Room]; d != nil && d.claim.Epoch == c.Epoch && d.claim.Nonce == c.Nonce {
		if !d.changed() {
			d.half = s.ring.current
		}
		return d, nil, nil
	}
	if d, verdict, err = readDraft(tx, c); verdict != nil || err != nil {
		return nil, verdict, err
	}
	if d.key != 0 {
		if err := s.release(tx, c.Room); err != nil {
			return nil, nil, err
		}
		return readDraft(tx, c)
	}
	if hasState := d.saved || d.journal.Last() > 0; !hasState { // a room's rows always show whether it has state
		return d, nil, nil
	}
	if len(s.writes) >= maxCounted {
		clear(s.writes)
	}
	s.writes[c.Room]++
	fits := size <= maxSpoolWrite && len(s.drafts) < maxSpooled
	if fits && !s.damage.blocking.Load() && s.busy(s.writes[c.Room]) {
		err = s.admit(tx, d)
	}
	return d, nil, err
}

// admit starts to spool a room.
func (s *spool) admit(tx *conn, d *draft) error {
	if s.ring == nil {
		r, err := newRing(tx, s.clock)
		if err != nil {
			return err
		}
		s.ring, s.began = r, time.Now()
	}
	s.drafts[d.claim.Room], d.half = d, s.ring.current
	return tx.QueryRow("INSERT INTO spooled (name, writer) VALUES (?, ?) RETURNING key", string(d.claim.Room), s.id()).Scan(&d.key)
}

// release brings a room's rows up to date, and stops spooling it. It must precede any other use of its checkpoint or journal.
func (s *spool) release(tx *conn, room wire.RoomID) error {
	if err := s.use(tx); err != nil {
		return err
	}
	if d := s.drafts[room]; d != nil {
		delete(s.drafts, room)
		return d.release(tx)
	}
	if s.damage.blocking.Load() {
		return applyRoom(tx, s.damage, room)
	}
	return applyOther(tx, s.damage, "SELECT writer FROM spooled WHERE name = ?", string(room))
}

// save stores a checkpoint, and returns the room's result.
func (s *spool) save(tx *conn, r snapshot.SaveRequest) (verdict, err error) {
	d, verdict, err := s.draft(tx, r.Claim, len(r.Data))
	if verdict != nil || err != nil || r.Seq <= d.seq {
		return verdict, err
	}
	// A room's row always shows whether it has a checkpoint. A spooled room stays so, and the entries that the checkpoint
	// covers never reach its rows.
	if d.key == 0 || !d.saved || len(r.Data) > maxSpoolWrite {
		d.save(r.Seq, r.Journal, r.Data)
		return nil, d.write(tx)
	}
	d.save(r.Seq, r.Journal, append(d.previous[:0], r.Data...))
	s.add(d, record{seq: d.seq, n: d.base, data: r.Data})
	return nil, nil
}

// append stores journal entries, and returns the room's result.
func (s *spool) append(tx *conn, r snapshot.AppendRequest) (verdict, err error) {
	size := 0
	for _, e := range r.Entries {
		size += len(e)
	}
	d, verdict, err := s.draft(tx, r.Claim, size/max(1, len(r.Entries)))
	if verdict != nil || err != nil {
		return verdict, err
	}
	entries, verdict := d.missing(r)
	if d.key == 0 {
		d.journal.Entries = entries
		return verdict, d.write(tx)
	}
	for _, e := range entries {
		d.journal.Entries = append(d.journal.Entries, bytes.Clone(e))
		s.add(d, record{n: d.journal.Last(), data: e})
	}
	return verdict, nil
}

// add adds a record of a draft to the transaction. Its data must not change until that ends.
func (s *spool) add(d *draft, r record) {
	r.key, r.sum = d.key, r.sumFor(d.claim)
	d.half.pending = append(d.half.pending, r)
	s.added, s.records = s.added+1, s.records+1
}

// finish is the last step of a transaction. It writes the records, and does a part of the upkeep.
func (s *spool) finish(tx *conn) error {
	if s.added > 0 {
		if err := s.ring.writePending(tx); err != nil {
			return err
		}
	}
	if !s.needsWitness() && !s.flushIsDue() {
		return nil
	}
	if err := s.use(tx); err != nil {
		return err
	}
	if s.needsWitness() {
		if err := s.ring.witness(tx); err != nil {
			return err
		}
	}
	switch {
	case !s.flushIsDue():
		return nil
	case len(s.unflushed) > 0:
		return s.flush(tx, flushStep+s.added*s.records/flushRecords) // it must keep up
	case s.hasSurplus():
		return s.ring.shrink(tx)
	case s.ring != nil && len(s.drafts) == 0 && s.ring.isSmall():
		return s.close(tx)
	}
	return s.beginFlush(tx)
}

func (s *spool) needsWitness() bool { return s.ring != nil && s.ring.needsWitness() }

func (s *spool) hasSurplus() bool { return s.ring != nil && s.ring.surplus() > 0 }

// flushIsDue reports whether it is time for the next step of a flush, or for its beginning.
func (s *spool) flushIsDue() bool {
	if left := len(s.unflushed); left > 0 {
		return float64(s.flushSize-left) <= float64(s.flushSize)*s.fullness()/flushSpread
	}
	return s.hasSurplus() || s.fullness() >= 1
}

// fullness returns how near the next flush is, from 0 to 1.
func (s *spool) fullness() float64 {
	full := max(float64(s.records)/flushRecords, float64(time.Since(s.began))/float64(fault.Interval(flushAfter)))
	if s.ring != nil {
		limit := min(max(len(s.drafts)*flushBytesPerRoom, minFlushBytes), flushBytes)
		full = max(full, float64(s.ring.current.bytes)/float64(limit))
	}
	return full
}

// crowd returns for how many rooms the writer should gather, however few its last transaction had. Hundreds of rooms that each
// write now and then would otherwise get a commit, and so a page, for each write. Few rooms, or few writes, are not delayed.
func (s *spool) crowd() int {
	const roomsEach, period = 64, 50 * time.Millisecond
	recordsPerPeriod := s.records / int(1+time.Since(s.began)/period)
	return min(len(s.drafts)/roomsEach, recordsPerPeriod)
}

// end follows a transaction.
func (s *spool) end(committed bool) {
	if s.used && !committed {
		s.forget()
	}
	s.used, s.added = false, 0
}

// beginFlush also applies a spool that another process has abandoned.
func (s *spool) beginFlush(tx *conn) error {
	s.unflushed = slices.Sorted(maps.Keys(s.drafts)) // neighbors share pages
	s.flushSize = len(s.unflushed)
	s.began, s.writes, s.records = time.Now(), map[wire.RoomID]int{}, 0
	if s.ring != nil {
		if err := s.ring.swap(tx); err != nil {
			return err
		}
	}
	if s.damage.blocking.Load() {
		return nil
	}
	return applyOther(tx, s.damage, "SELECT id FROM spool_writer WHERE seen < ? AND id != ?", s.clock()-abandonedAfter.Milliseconds(), s.id())
}

// flush writes up to n drafts. It releases the rooms that have been idle.
func (s *spool) flush(tx *conn, n int) (err error) {
	for ; n > 0 && len(s.unflushed) > 0 && err == nil; n-- {
		if d := s.drafts[s.unflushed[0]]; d != nil && d.changed() {
			err = d.write(tx)
		} else if d != nil {
			err = s.release(tx, d.claim.Room)
		}
		s.unflushed = s.unflushed[1:]
	}
	return err
}

// close applies the spool.
func (s *spool) close(tx *conn) error {
	if err := s.use(tx); err != nil {
		return err
	}
	defer s.forget()
	return apply(tx, s.id(), maps.Values(s.drafts))
}
