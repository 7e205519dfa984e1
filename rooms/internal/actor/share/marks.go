package share

import (
	"errors"
	"time"
	"unsafe"
)

// auditAfter is the longest time for which clients rely on the game's marks
// before all rows are compared.
const auditAfter = 2 * time.Second

// MarkRow records the game's mark for one row. It accepts a nil receiver.
func (s *Sync) MarkRow(rows unsafe.Pointer, number uint64, text string) {
	if s != nil && s.shadow != nil {
		s.shadow.Mark(rows, number, text)
	}
}

// MarkRows records the game's mark for all rows. It accepts a nil receiver.
func (s *Sync) MarkRows(rows unsafe.Pointer) {
	if s != nil && s.shadow != nil {
		s.shadow.MarkAll(rows)
	}
}

// requestAudit makes the next comparison an audit if one is due, or if no
// further update follows. A room without events gets a comparison for it.
func (s *Sync) requestAudit(last bool) {
	due := !s.auditAt.IsZero() && !s.room.Wall().Before(s.auditAt)
	if s.shadow != nil && (due || last) {
		s.shadow.Audit()
		s.stale = s.stale || due
	}
	if due {
		s.auditAt = time.Time{}
	}
}

// noteMarks schedules an audit if the last comparison relied on marks, and
// reports the marks that it found missing.
func (s *Sync) noteMarks() {
	if !s.shadow.Unaudited() {
		s.auditAt = time.Time{}
	} else if s.auditAt.IsZero() {
		s.auditAt = s.room.Wall().Add(auditAfter)
	}
	if s.faults.unmarked = errors.Join(s.shadow.MissingMarks()...); s.faults.unmarked != nil {
		s.shown.LeftOut++
		s.room.Log().Error("clients may have seen an outdated row: comparing all rows of its field from now on", "err", s.faults.unmarked)
	}
}
