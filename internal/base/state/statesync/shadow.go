package statesync

import (
	"fmt"
	"reflect"
	"slices"
	"time"
	"unsafe"

	"github.com/limpet-games/limpet/internal/base/state/mirror"
)

// Size limits, in bytes of a full state.
const (
	MaxAll   = 2 << 20   // the common part
	MaxOwn   = 128 << 10 // a member's entry of an Own
	MaxAlone = 64 << 10  // a row of a Near
	MaxView  = 3 << 19   // a member's view of all Nears. With the others, it must fit into the 4 MiB that clients accept.
)

// Shadow holds a room's shared state as its clients have it. It is not safe for
// concurrent use. The results of its methods are valid until the next Compare.
type Shadow struct {
	plan        *Plan
	adaptations []adaptation // applied to the type's plan to get plan
	reader      reader
	marks       marks
	mover       mover
	all         *table // one row
	sights      []*sightRows
	side        int    // the side of the tables that clients have
	number      uint64 // of the last comparison
	renewed     bool   // the last comparison produced a full state
	blank       bool   // clients may have received Blank

	now        time.Time // see SetTime, as for holds
	holds      bool
	rare       map[string]rareField // by path
	lastFaults []Fault              // of the previous comparison

	changes []byte
	whole   []byte // encoded on demand
	size    int    // upper limit on the size of a full state
}

// Members supplies the values of rooms.Applied and rooms.Connected fields.
type Members interface {
	Applied(member uint64) uint64 // the member's last applied input
	Connected(member uint64) bool // whether the member is connected
}

// NewShadow returns an empty shadow. If members is nil, all members count as
// disconnected, with no inputs applied.
func NewShadow(p *Plan, members Members) *Shadow {
	s := &Shadow{number: 1}
	s.reader.members, s.reader.thresholds = members, defaultThresholds
	s.reset(p)
	return s
}

// OnScan makes Compare call f whenever it has searched a large list or map for changed rows, so that others need not repeat that.
// f must neither modify nor keep the changes.
func (s *Shadow) OnScan(f func(*mirror.Mirror, []mirror.Change)) { s.reader.scanned = f }

// reset discards the state, so that a full state is sent with plan p.
func (s *Shadow) reset(p *Plan) {
	old := s.reader
	s.plan, s.reader, s.all, s.sights, s.renewed = p, newReader(p), newTable(nil, &p.rows, &s.mover), nil, true
	s.reader.members, s.reader.scanned, s.reader.thresholds, s.reader.marks = old.members, old.scanned, old.thresholds, &s.marks
	s.all.grow(1)
	if p.rare != nil {
		s.rare = map[string]rareField{}
	}
	for _, x := range p.sight {
		s.sights = append(s.sights, newSightRows(x, &s.mover))
	}
}

// Compare reads the value that a handler's Shared returned, and encodes the
// changes. A value that cannot be shared as declared is listed in Faults, and
// does not affect others. Compare fails only if view is nil or has the wrong
// type; the shadow is then unchanged.
func (s *Shadow) Compare(view any) error {
	s.changes = s.changes[:0]
	p := reflect.ValueOf(view)
	if p.IsValid() && p.Type() != s.plan.view {
		return inShared(fmt.Errorf("it returned a %v after a %v: it must always return the same type", p.Type(), s.plan.view))
	}
	if !p.IsValid() || p.IsNil() {
		return inShared(fmt.Errorf("it returned nil, not a %v", s.plan.view))
	}
	s.marks.begin()
	defer s.marks.end()
	s.renewed = s.number == 1
	for { // terminates: each form has few adaptations, and none is requested twice
		if s.read(p.UnsafePointer()); len(s.reader.wanted) == 0 {
			s.write()
		}
		if len(s.reader.wanted) == 0 {
			break
		}
		s.adaptations = append(s.adaptations, s.reader.wanted...)
		adapted, err := newPlan(s.plan.view, s.plan.looks, s.adaptations)
		if err != nil {
			return err
		}
		s.reset(adapted)
	}
	if s.renewed && (s.number > 1 || s.blank) {
		s.changes = append(s.changes[:0], s.whole...)
	}
	s.side = s.reader.side
	s.number++
	return nil
}

func (s *Shadow) read(p unsafe.Pointer) {
	r := &s.reader
	s.lastFaults, r.faults = r.faults, s.lastFaults[:0]
	r.side, r.number, r.panicked = 1-s.side, s.number, nil
	r.recent.reset()
	was, to := s.all.row(s.side, 0), s.all.row(r.side, 0)
	for _, f := range s.plan.all.fields {
		if s.hold(f.path) {
			to.keep(f, &was)
			continue
		}
		r.read(f, unsafe.Add(p, f.offset), &to)
		s.noteRead(f.path, func() bool { return f.differs(&was, &to) })
	}
	for _, x := range s.sights {
		if s.hold(x.rows.path) {
			x.keep(r.side)
			continue
		}
		x.read(r, unsafe.Add(p, x.rows.offset))
		s.noteRead(x.rows.path, x.changed)
	}
}

func (s *Shadow) write() {
	is := s.all.row(s.reader.side, 0)
	s.writeChanges(&is)
	if s.size += s.mover.growth(len(s.changes)); s.renewed || s.size > MaxAll {
		s.whole = s.appendWhole(s.whole[:0], &is)
		if excess := len(s.whole) - MaxAll; excess > 0 && s.reader.shed(s.plan.all, &is, excess, MaxAll) {
			s.writeChanges(&is)
			s.whole = s.appendWhole(s.whole[:0], &is)
		}
		s.size = len(s.whole)
		s.renewed = s.renewed || len(s.changes) > MaxAll
	} else if len(s.changes) > 0 {
		s.whole = s.whole[:0]
	}
	for _, x := range s.sights {
		x.compare(&s.reader, s.side)
	}
}

func (s *Shadow) writeChanges(is *row) {
	s.changes = s.changes[:0]
	if was := s.all.row(s.side, 0); !s.renewed && !was.same(is) {
		s.changes = s.plan.all.changes(append(s.changes, 0), &was, is)
	}
}

// Renewed reports whether Changes and AppendAlone return full states instead of
// deltas.
func (s *Shadow) Renewed() bool { return s.renewed }

// Plan returns the current plan, including adaptations.
func (s *Shadow) Plan() *Plan { return s.plan }

// Blank returns a full state in which every field is null, for clients that
// attach before any comparison has succeeded.
func (s *Shadow) Blank() []byte {
	s.blank = true
	blank := form{kind: kindStruct}
	for _, f := range slices.Concat(s.plan.all.fields, s.plan.alone.fields) {
		blank.fields = append(blank.fields, &form{name: f.name, kind: kindOptional, of: &form{kind: kindBool}})
	}
	return append(blank.describe([]byte{partWhole}), make([]byte, len(blank.fields))...)
}

// Changes returns the delta of the common part, or nil if it is unchanged.
func (s *Shadow) Changes() []byte {
	if len(s.changes) == 0 {
		return nil
	}
	return s.changes
}

// Whole returns the full common part, or nil if no comparison has succeeded
// yet.
func (s *Shadow) Whole() []byte {
	if s.number == 1 {
		return nil
	}
	if len(s.whole) == 0 {
		is := s.all.row(s.side, 0)
		s.whole = s.appendWhole(s.whole, &is)
	}
	return s.whole
}

func (s *Shadow) appendWhole(b []byte, is *row) []byte {
	return s.plan.all.whole(s.plan.all.describe(append(b, partWhole)), is)
}

// Bits of a part's first byte.
const (
	partWhole = 1 << iota
	partAlone
)
