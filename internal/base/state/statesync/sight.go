package statesync

import (
	"cmp"
	"math"
	"slices"
	"unsafe"
)

// sightRows holds the rows of an Own or a Near. Each row is compared and
// encoded once, regardless of how many members see it.
type sightRows struct {
	*sight
	locations // of a Near

	t       *table
	seats   [2]map[uint64]int32       // Own of pointers: the slot of each member's entry
	first   map[unsafe.Pointer]uint64 // the lowest member ID of each team, while reading
	done    []outcome                 // result of the last comparison, by slot
	buf     []byte
	faulty  map[int32]bool // Own: the slots with faults in the last comparison
	grid    grid
	indexed bool      // grid has the current positions
	used    []int32   // the slots with encodings in buf
	listed  bool      // used is complete
	inSight []sighted // scratch
	found   func(slot int32, p unsafe.Pointer)
	r       *reader

	// Scratch for the member that is being served, and otherwise all zero. Unlike
	// a copy for each member, it stays in the CPU's cache.
	numbers []int32 // the inverse of part.slots
	kept    []bool  // by row number: the row stays visible
}

// outcome locates a row's encodings in sightRows.buf.
type outcome struct {
	from, to int32 // the delta
	at, end  int32 // the full row, encoded on demand
	size     int32 // upper limit on the size of the full row
	left     int32 // bytes of deltas until the size must be measured again
}

// reset forgets the encodings.
func (o *outcome) reset() { *o = outcome{size: o.size, left: o.left} }

// slack is how much a row of a Near may grow before it is measured again.
const slack = 32

func newSightRows(s *sight, m *mover) *sightRows {
	v := &sightRows{sight: s, t: newTable(s.rows, &s.rows.rows, m)}
	if s.team {
		v.seats, v.first = [2]map[uint64]int32{{}, {}}, map[unsafe.Pointer]uint64{}
	}
	if s.near {
		v.locations, v.found = newLocations(s.rows.goType), v.locate
	} else {
		v.faulty = map[int32]bool{}
	}
	return v
}

func (v *sightRows) read(r *reader, p unsafe.Pointer) {
	clear(v.faulty)
	v.enter(r, -1)
	if v.r = r; v.team {
		v.readTeams(r, p)
	} else if !v.near {
		r.collection(v.rows, p, v.t, nil)
	} else if !r.collection(v.rows, p, v.t, v) {
		v.indexed = false
	}
	r.own = nil
}

// enter attributes the faults that follow to a slot, if v is an Own. Slot -1 stands for the members without an entry.
func (v *sightRows) enter(r *reader, slot int) {
	if !v.near {
		r.own, r.entry = v, int32(slot)
	}
}

// readTeams reads an Own whose entries are pointers. Members with the same
// pointer form a team. A team is identified by its lowest member ID instead of
// the pointer, because a game may rebuild the Own for every call.
func (v *sightRows) readTeams(r *reader, p unsafe.Pointer) {
	m := *(*map[uint64]unsafe.Pointer)(p)
	for id, at := range m {
		if first, ok := v.first[at]; !ok || id < first {
			v.first[at] = id
		}
	}
	v.t.begin(r.side)
	seats := v.seats[r.side]
	clear(seats)
	b := batch{r: r, t: v.t}
	for id, at := range m {
		if at == nil {
			continue
		}
		k := key{number: v.first[at]}
		slot, ok := v.t.find(k)
		if !ok {
			slot = v.t.add(k)
		}
		seats[id] = slot
		if s := &v.t.sides[r.side]; s.live[slot] == 0 {
			s.live[slot] = 1
			s.count++
			r.enter(v.rows, k)
			b.add(slot, at)
		}
	}
	b.flush()
	clear(v.first)
}

// compare encodes the delta of each row.
func (v *sightRows) compare(r *reader, from int) {
	to, limit := r.side, MaxOwn
	if v.near {
		limit = MaxAlone
	}
	v.buf = v.buf[:0]
	was, is := &v.t.sides[from], &v.t.sides[to]
	for len(v.done) < len(is.live) {
		v.done = append(v.done, outcome{})
	}
	dirty, count, known := v.t.dirty(len(is.live))
	sparse := known && v.listed
	if sparse {
		for _, i := range v.used {
			v.done[i].reset()
		}
	} else {
		count = len(is.live)
	}
	v.used, v.listed = append(v.used[:0], dirty...), known
	for i := range count {
		if sparse {
			i = int(dirty[i])
		}
		o := &v.done[i]
		if o.reset(); is.live[i] == 0 {
			continue
		}
		if was.live[i] == 0 {
			o.left = -1
		} else {
			o.from = int32(len(v.buf))
			v.buf = v.t.rowChanges(v.buf, i, from, to)
			o.to = int32(len(v.buf))
			growth := int32(v.t.mover.growth(int(o.to - o.from)))
			o.size, o.left = o.size+growth, o.left-growth
		}
		if o.left >= 0 {
			continue
		}
		if excess := len(v.whole(to, i)) - limit; excess > 0 && !v.shed(r, i, excess, limit) {
			continue
		}
		n := o.end - o.at
		if o.size, o.left = n, int32(limit)-n; v.near {
			o.left = min(o.left, slack)
		}
	}
}

// shed omits the largest values of a row that exceeds its limit, and encodes it
// again. It returns false if it had to omit the whole row.
func (v *sightRows) shed(r *reader, i, excess, limit int) bool {
	o, in := &v.done[i], v.t.row(r.side, i)
	had := v.t.sides[1-r.side].live[i] != 0
	if v.buf = v.buf[:o.at]; had {
		v.buf = v.buf[:o.from]
	}
	*o, v.indexed = outcome{}, false
	v.enter(r, i)
	defer func() { r.own = nil }()
	if len(v.t.keys[i].text) > limit/2 || !r.shed(v.rows.of, &in, excess, limit) {
		r.report(v.rows, TooLarge)
		v.t.drop(r.side, i)
		return false
	}
	if v.t.touch(i); had {
		o.from = int32(len(v.buf))
		v.buf = v.t.rowChanges(v.buf, i, 1-r.side, r.side)
		o.to = int32(len(v.buf))
	}
	v.whole(r.side, i)
	return true
}

// slotOf returns the slot of a member's entry in an Own, or -1.
func (v *sightRows) slotOf(side int, member uint64) int32 {
	slot, ok := v.seats[side][member]
	if !v.team {
		slot, ok = v.t.find(key{number: member})
	}
	if !ok || v.t.sides[side].live[slot] == 0 {
		return -1
	}
	return slot
}

// whole returns a full row: the key and value for a Near, or only the value for
// an Own.
func (v *sightRows) whole(side, i int) []byte {
	o := &v.done[i]
	if o.end == 0 {
		if v.listed {
			v.used = append(v.used, int32(i))
		}
		o.at = int32(len(v.buf))
		if v.near {
			v.buf = v.t.newRow(v.buf, side, i)
		} else {
			r := v.t.row(side, i)
			v.buf = v.rows.of.whole(v.buf, &r)
		}
		o.end = int32(len(v.buf))
	}
	return v.buf[o.at:o.end]
}

// far is the hysteresis factor: a visible row stays visible up to this multiple
// of the reach, so that rows at the edge do not flicker.
const far = 1.1

// MaxNear is the maximum number of rows of a Near that a member sees. Beyond that
// or MaxView, it sees the nearest ones, and has the fault Crowded.
const MaxNear = 20_000

// sighted is a row within an area of interest.
type sighted struct {
	slot int32
	away float64 // squared distance, divided by far² if the row was already visible
}

// around lists the rows in an area of interest. seen holds the member's row
// numbers, by slot. The rows' sizes are taken from view.
func (v *sightRows) around(e Eye, seen []int32, view *budget) []sighted {
	v.inSight = v.inSight[:0]
	if !(e.Reach > 0) {
		return v.inSight
	}
	reach := e.Reach * e.Reach
	most := reach * far * far
	size := 0
	w := v.grid.search(point{e.X, e.Y}, e.Reach*far)
	for line := w.top; line <= w.bottom; line++ {
		v.gather(v.grid.spotsIn(w, line), e, most)
	}
	v.gather(v.grid.loose(), e, most)
	visible := v.inSight[:0]
	for _, x := range v.inSight {
		if seen[x.slot] != 0 {
			x.away /= far * far
		}
		if x.away <= reach {
			visible = append(visible, x)
			size += int(v.done[x.slot].size)
		}
	}
	v.inSight = visible
	if len(v.inSight) > MaxNear || size > view.left {
		size = v.crowd(view.left)
		view.exceeded = cmp.Or(view.exceeded, Fault{v.rows.path, Crowded})
	}
	view.left -= size
	return v.inSight
}

// gather adds the spots to inSight whose squared distance is at most limit.
func (v *sightRows) gather(spots []spot, e Eye, limit float64) {
	n, halves := len(v.inSight), v.halves
	all := slices.Grow(v.inSight, len(spots))[:n+len(spots)]
	for _, p := range spots {
		dx, dy := p.x-e.X, p.y-e.Y
		if halves != nil { // to the row's nearest point
			half := halves[p.slot]
			dx, dy = max(math.Abs(dx)-half.x, 0), max(math.Abs(dy)-half.y, 0)
		}
		away := dx*dx + dy*dy
		all[n] = sighted{p.slot, away}
		n += oneIf(away <= limit) // the CPU would often mispredict a branch
	}
	v.inSight = all[:n]
}

func oneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}

// budget is what is left of MaxView while a member's private part is encoded.
type budget struct {
	left     int
	exceeded Fault // for the first field that has lost rows
}

// crowd keeps only the nearest rows, up to MaxNear and the given size, and returns their size.
func (v *sightRows) crowd(limit int) (size int) {
	slices.SortFunc(v.inSight, func(a, b sighted) int {
		return cmp.Or(cmp.Compare(a.away, b.away), cmp.Compare(a.slot, b.slot))
	})
	for i, x := range v.inSight {
		next := size + int(v.done[x.slot].size)
		if i == MaxNear || next > limit {
			v.inSight = v.inSight[:i]
			break
		}
		size = next
	}
	return size
}
