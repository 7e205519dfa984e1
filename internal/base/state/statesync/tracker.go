package statesync

import (
	"reflect"
	"unsafe"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
	"github.com/limpet-games/limpet/internal/base/state/mirror"
)

// A large table in which few rows change is not read in full. Its tracker
// learns from a mirror, or from the game's marks, which rows may have changed.
// The side to be read is made equal to the other, and only those rows are read
// into it. Anything unusual, such as a fault, stops the tracker, and the table
// is read in full again.

// tracker tracks the changes of a table.
type tracker struct {
	mirror  *mirror.Mirror // nil while stopped
	current [2]bool        // the side has the mirror's rows
	number  uint64         // of the last comparison that read the table

	known     bool    // the next two fields are valid
	dirty     []int32 // the rows in which the sides differ, in ascending order
	reordered bool    // the sides have different orders
	visits    []visit // scratch

	debt    int // rows read beyond what makes tracking worthwhile
	wait    int // comparisons until it may start again
	backoff int // the last value of wait, which decays
}

// thresholds are the numbers of rows from which tables without marks are tracked.
type thresholds struct{ list, table, near, nested int }

// Tracking pays off earlier for a Near, which also keeps its grid, and for rows with lists or maps, which are slow to read.
var defaultThresholds = thresholds{list: 128, table: 1024, near: 48, nested: 16}

// of returns the threshold for a list or a map.
func (t thresholds) of(f *form) int {
	switch {
	case len(f.rows.kids) > 0:
		return t.nested
	case f.located:
		return t.near
	case f.kind == kindMap:
		return t.table
	}
	return t.list
}

// calm returns the inverse of the share of changing rows up to which tracking is worthwhile.
func (f *form) calm() int {
	if len(f.rows.kids) > 0 {
		return 2
	}
	return 8
}

const (
	// maxBackoff is the longest wait, in comparisons.
	maxBackoff = 255
	// maxTrackedRow is the size in bytes of the largest row that is copied without the tag marked.
	maxTrackedRow = 1 << 10
)

// planTracking computes the shape of a list or map that can be tracked.
func (f *form) planTracking() {
	switch {
	case f.kind < kindList, f.supplied() != nil:
		return
	case f.kind == kindList && f.key != nil: // finding duplicate keys takes all rows
		return
	case f.kind == kindMap && (f.key.adapted || f.key.source == fromDuration):
		return
	}
	s := mirror.NewShape(f.goType, mirror.Rules{Field: func(g reflect.StructField) mirror.Rule {
		tag := gotype.ShareTagOf(g)
		hidden := tag == "-" || !g.IsExported() && !g.Anonymous
		switch {
		case hidden && f.located && f.marked: // At may read it, and is called only for the rows that the mirror reports
			return mirror.Opaque
		case hidden:
			return mirror.Skip
		case tag.Has("marked"): // an audit must reach it
			return mirror.Opaque
		}
		return mirror.Follow
	}})
	if f.marked || s.RowSize() <= maxTrackedRow {
		f.shape = s
	}
}

// collection reads a list or a map. near is set for the rows of a Near. It
// reports whether it has read only the rows that may have changed.
func (r *reader) collection(f *form, p unsafe.Pointer, t *table, near *sightRows) bool {
	if k := t.tracker; k != nil && k.mirror != nil {
		if r.patch(f, p, t, near) {
			return true
		}
		t.untrack()
	}
	reports := r.reports
	switch {
	case f.kind != kindMap:
		r.list(f, p, t)
	case near != nil:
		near.watched = nil
		r.mapOf(f, p, t, near.found)
	default:
		r.mapOf(f, p, t, nil)
	}
	if f.shape != nil && (t.sides[r.side].count >= r.thresholds.of(f) || r.marks.trusts(f)) {
		r.track(f, p, t, near, r.reports-reports)
	}
	return false
}

// track starts the tracker of a table that was just read in full, if that is
// worthwhile. reports is the number of faults and adaptations of that read.
func (r *reader) track(f *form, p unsafe.Pointer, t *table, near *sightRows, reports int) {
	if t.tracker == nil {
		t.tracker = new(tracker)
	}
	k := t.tracker
	if k.wait > 0 {
		k.wait--
		return
	}
	_, n := f.shape.Locate(p)
	marked := r.marks.trusts(f)
	if reports > 0 || n > maxRows || f.kind == kindKeyed && t.sides[r.side].count != n || !marked && t.differsInMore(r.side, n/f.calm()) {
		k.pause()
		return
	}
	m := mirror.New(f.shape)
	rows := m.Scan(p)
	if !marked && m.Volatile() > n/f.calm() {
		k.wait = 4 * maxBackoff
		return
	}
	if near != nil {
		near.watchAll(rows)
	}
	k.mirror, k.number, k.debt = m, r.number, 0
	k.current[r.side], k.current[1-r.side] = true, t.same(0, 1)
}

func (k *tracker) pause() {
	k.backoff = min(2*k.backoff+1, maxBackoff)
	k.wait = k.backoff
}

// untrack stops the tracker, because a side is changed without it.
func (t *table) untrack() {
	if k := t.tracker; k != nil && k.mirror != nil {
		*k = tracker{backoff: k.backoff}
		k.pause()
	}
}

// dirty returns the rows in which the sides may differ: those listed, if known
// is set, and otherwise the first n. count is their number.
func (t *table) dirty(n int) (rows []int32, count int, known bool) {
	if k := t.tracker; k != nil && k.known {
		return k.dirty, len(k.dirty), true
	}
	return nil, n, false
}

// extent returns the number of slots or positions of a side.
func (t *table) extent(side int) int {
	if t.form.keyed() {
		return len(t.sides[side].live)
	}
	return t.sides[side].count
}

// has reports whether a side has a row at a slot or position.
func (t *table) has(side, i int) bool {
	if t.form.keyed() {
		return t.sides[side].live[i] != 0
	}
	return i < t.sides[side].count
}

// differsAt reports whether the sides differ at a slot or position.
func (t *table) differsAt(i int) bool {
	if a, b := t.has(0, i), t.has(1, i); !a || !b {
		return a != b
	}
	x, y := t.row(0, i), t.row(1, i)
	return !x.same(&y)
}

// differsInMore reports whether more than limit slots or positions of a side
// differ from the other side.
func (t *table) differsInMore(side, limit int) bool {
	_, n, known := t.dirty(t.extent(side))
	if known {
		return n > limit
	}
	for i := 0; i < n && limit >= 0; i++ {
		if t.differsAt(i) {
			limit--
		}
	}
	return limit < 0
}

// equalize makes the side to equal to the other, also in the tables of its rows.
func (t *table) equalize(to int) {
	from, k := 1-to, t.tracker
	src, dst := &t.sides[from], &t.sides[to]
	dirty, n, known := t.dirty(t.extent(from))
	if !known || k.reordered {
		dst.order = append(dst.order[:0], src.order...)
	}
	dst.count = src.count
	var x, y row
	for i := range n {
		if known {
			i = int(dirty[i])
		}
		if t.form.keyed() {
			dst.live[i] = src.live[i]
		}
		if !t.has(from, i) {
			continue
		}
		x.move(t, from, i)
		y.move(t, to, i)
		copy(y.nums, x.nums)
		copy(y.texts, x.texts)
		for _, kid := range x.kids {
			kid.equalize(to)
		}
		if t.changed != nil {
			t.changed[i] = 0
		}
	}
	if k != nil && k.mirror != nil {
		k.known, k.dirty, k.reordered, k.current[to] = true, k.dirty[:0], false, k.current[from]
	}
}
