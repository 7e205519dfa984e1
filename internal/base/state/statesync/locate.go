package statesync

import (
	"math"
	"reflect"
	"unsafe"

	"github.com/limpet-games/limpet/internal/base/state/mirror"
	"github.com/limpet-games/limpet/rooms"
)

// This file asks the rows of a Near where they are.

// locator is a pointer to a row of a Near.
type locator interface{ At() (x, y float64) }

// extended is a locator with an extent.
type extended interface{ Extent() rooms.Extent }

type point struct{ x, y float64 }

// nowhere is not within any distance of any point.
var nowhere = point{math.NaN(), math.NaN()}

func (p point) finite() bool { return p.x-p.x == 0 && p.y-p.y == 0 }

// locations holds where the rows of a Near are, by slot.
type locations struct {
	rowType  reflect.Type
	indirect bool // the map has pointers to its rows

	points []point
	halves []point // of the extents; nil if the rows have none

	// watched has the rows of a tracked table without the tag marked, or copies
	// of them if the map has values. The methods of a row may read anything, so
	// they are called even if its memory is unchanged.
	watched []locator
}

func newLocations(rows reflect.Type) locations {
	l := locations{rowType: rows.Elem()}
	if l.rowType.Kind() == reflect.Pointer {
		l.rowType, l.indirect = l.rowType.Elem(), true
	}
	if reflect.PointerTo(l.rowType).Implements(reflect.TypeFor[extended]()) {
		l.halves = []point{}
	}
	return l
}

func (l *locations) rowAt(p unsafe.Pointer) locator {
	return reflect.NewAt(l.rowType, p).Interface().(locator)
}

// half returns half the extent of the row in a slot.
func (l *locations) half(slot int32) point {
	if l.halves == nil {
		return point{}
	}
	return l.halves[slot]
}

func (l *locations) set(slot int32, at, half point) {
	l.points = withSlot(l.points, slot)
	l.points[slot] = at
	if l.halves != nil {
		l.halves = withSlot(l.halves, slot)
		l.halves[slot] = half
	}
}

// withSlot extends s with zero values until it has a slot.
func withSlot[T any](s []T, slot int32) []T {
	var zero T
	for len(s) <= int(slot) {
		s = append(s, zero)
	}
	return s
}

// halfOf returns half the extent of a row that has one.
func halfOf(row locator) point {
	half := func(length float64) float64 {
		if math.IsNaN(length) {
			return 0
		}
		return math.Abs(length) / 2
	}
	e := row.(extended).Extent()
	return point{half(e.Width), half(e.Height)}
}

// ask calls the methods of the row at p. It is nowhere if one of them panics.
func (v *sightRows) ask(p unsafe.Pointer) (at, half point) {
	returned := false
	defer func() {
		if !returned {
			at, v.r.panicked = nowhere, recover()
			v.r.report(v.rows, NoPosition)
		}
	}()
	row := v.rowAt(p)
	at.x, at.y = row.At()
	if v.halves != nil {
		half = halfOf(row)
	}
	returned = true
	return at, half
}

// locate records where a row is. A row without a finite position is visible to
// no member.
func (v *sightRows) locate(slot int32, p unsafe.Pointer) {
	at, half := v.ask(p)
	v.set(slot, at, half)
}

// move is like locate, for a tracked table. It reports whether the row has moved
// or has another extent. had is false for a new row, and p is nil for a deleted one.
func (v *sightRows) move(slot int32, had bool, p unsafe.Pointer) bool {
	if !had {
		v.set(slot, nowhere, point{})
	}
	v.watch(slot, p)
	if p == nil {
		return v.moveTo(slot, nowhere, point{})
	}
	at, half := v.ask(p)
	return v.moveTo(slot, at, half)
}

// moveTo is like set, but also updates the grid, and reports whether that was necessary.
func (v *sightRows) moveTo(slot int32, to, half point) bool {
	if !to.finite() {
		to = nowhere
	}
	from := v.points[slot]
	moved := (from != to || half != v.half(slot)) && (from.finite() || to.finite())
	v.set(slot, to, half)
	if moved && v.indexed {
		v.indexed = v.grid.move(slot, from, to)
	}
	return moved
}

// watch keeps the row at p for askWatched, or forgets it if p is nil.
func (v *sightRows) watch(slot int32, p unsafe.Pointer) {
	if v.rows.marked {
		return
	}
	v.watched = withSlot(v.watched, slot)
	switch row := &v.watched[slot]; {
	case p == nil:
		*row = nil
	case v.indirect:
		*row = v.rowAt(p)
	default:
		if *row == nil {
			*row = reflect.New(v.rowType).Interface().(locator)
		}
		reflect.ValueOf(*row).Elem().Set(reflect.NewAt(v.rowType, p).Elem())
	}
}

// watchAll watches the rows of a new mirror.
func (v *sightRows) watchAll(rows []mirror.Change) {
	for _, c := range rows {
		if slot, ok := v.t.find(key{c.Key.Number, validText(c.Key.Text)}); ok && c.Row != nil {
			v.watch(slot, c.Row)
		}
	}
}

// askWatched updates where the watched rows are. It returns false if one of
// them panics, which a full read then reports.
func (v *sightRows) askWatched() (ok bool) {
	defer func() { _ = recover() }()
	for i, row := range v.watched {
		if row == nil {
			continue
		}
		var at, half point
		at.x, at.y = row.At()
		if v.halves != nil {
			half = halfOf(row)
		}
		if slot := int32(i); at != v.points[i] || half != v.half(slot) {
			v.moveTo(slot, at, half)
		}
	}
	return true
}
