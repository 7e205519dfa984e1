package statesync

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"unsafe"

	"github.com/limpet-games/limpet/internal/base/state/mirror"
)

// maxMarks is the number of marks per comparison above which all rows count as marked.
const maxMarks = 1 << 14

// marks holds what the game has marked as changed since the last comparison.
// Marks only save work: an audit, which compares all rows, finds the changes
// that lack one.
type marks struct {
	list     []mark
	keys     []mirror.Key // of list, during a comparison
	overflow bool

	audit      bool     // the next comparison is an audit
	unaudited  bool     // a comparison has relied on marks since the last audit
	distrusted []string // paths of the fields in which a mark was missing
	missing    []error  // found by the last comparison
}

type mark struct {
	rows unsafe.Pointer // the identity of a map or slice
	all  bool
	key  mirror.Key
}

func (m mark) compareRows(rows unsafe.Pointer) int {
	return cmp.Compare(uintptr(m.rows), uintptr(rows))
}

// Mark records that a row of a map or slice has changed. rows is what
// reflect.Value.UnsafePointer returns for it. The row's index or key is number
// or text.
func (s *Shadow) Mark(rows unsafe.Pointer, number uint64, text string) {
	s.mark(mark{rows: rows, key: mirror.Key{Number: number, Text: text}})
}

// MarkAll records that any row of a map or slice may have changed.
func (s *Shadow) MarkAll(rows unsafe.Pointer) { s.mark(mark{rows: rows, all: true}) }

func (s *Shadow) mark(x mark) {
	switch m := &s.marks; {
	case !s.plan.marked:
	case len(m.list) == maxMarks:
		m.overflow = true
	default:
		m.list = append(m.list, x)
	}
}

// Audit makes the next comparison check all rows of marked fields.
func (s *Shadow) Audit() { s.marks.audit = true }

// Unaudited reports whether clients may lack a change whose mark was missing.
func (s *Shadow) Unaudited() bool { return s.marks.unaudited }

// MissingMarks returns an error for each field in which the last comparison
// found a change without a mark. The change is part of its result, and later
// comparisons ignore the field's marks. The errors name keys, so they must not
// be sent to clients.
func (s *Shadow) MissingMarks() []error { return s.marks.missing }

// begin prepares the marks for a comparison.
func (m *marks) begin() {
	m.unaudited, m.missing = m.unaudited && !m.audit, nil
	slices.SortFunc(m.list, func(a, b mark) int { return cmp.Or(a.compareRows(b.rows), a.key.Compare(b.key)) })
	m.list, m.keys = slices.Compact(m.list), m.keys[:0]
	for _, x := range m.list {
		m.keys = append(m.keys, x.key)
	}
}

// end discards the marks after a comparison.
func (m *marks) end() {
	clear(m.list)
	clear(m.keys)
	m.list, m.overflow, m.audit = m.list[:0], false, false
}

// of returns the marked keys of a map or slice in ascending order, or false if
// all rows are marked.
func (m *marks) of(rows unsafe.Pointer) ([]mirror.Key, bool) {
	from, _ := slices.BinarySearchFunc(m.list, rows, mark.compareRows)
	to := from
	for ; to < len(m.list) && m.list[to].rows == rows; to++ {
		if m.list[to].all {
			return nil, false
		}
	}
	return m.keys[from:to], !m.overflow
}

// trusts reports whether the game is relied upon to mark the changes of f.
func (m *marks) trusts(f *form) bool { return f.marked && !slices.Contains(m.distrusted, f.path) }

// distrust records that the row with key k has changed without a mark.
func (m *marks) distrust(f *form, k mirror.Key) {
	if !m.trusts(f) {
		return
	}
	key, call := strconv.FormatInt(int64(k.Number), 10), "Changed"
	switch {
	case f.kind != kindMap:
		call = "ChangedAt"
	case f.key.source.unsigned():
		key = strconv.FormatUint(k.Number, 10)
	case !f.key.source.integer():
		key = fmt.Sprintf("%.70q", k.Text)
	}
	m.distrusted = append(m.distrusted, f.path)
	m.missing = append(m.missing, fmt.Errorf(`%s[%s] changed without a mark: call rooms.%s for each row that you change, `+
		`or drop the tag share:"marked"`, f.path, key, call))
}

// setMarked applies the tag option marked to the form of a field's rows.
func (c *compiler) setMarked(f *form, tag tag, own bool) error {
	switch k := f.goType.Kind(); {
	case !tag.marked:
		return nil
	case own:
		return fmt.Errorf("%s is tagged marked, which is not for a rooms.Own: tag a map or slice inside its entries instead", f.path)
	case k != reflect.Map && k != reflect.Slice || f.kind == kindBytes:
		return fmt.Errorf("%s is tagged marked, which is for maps and for slices other than []byte: drop marked", f.path)
	case tag.sparse || tag.compact:
		return fmt.Errorf("%s is tagged marked, which is not for slices with nil rows: drop marked, or make it a map", f.path)
	case f.kind == kindMap && f.key.source == fromDuration:
		return fmt.Errorf("%s is tagged marked, which is not for maps keyed by time.Duration: drop marked", f.path)
	}
	if x := f.supplied(); x != nil {
		return fmt.Errorf("%s is tagged marked, but the room changes %s without a mark: "+
			"keep the rows of members in a field of their own", f.path, x.path)
	}
	f.marked, c.plan.marked = true, true
	return nil
}

// supplied returns a value within f that the room supplies, or nil.
func (f *form) supplied() *form {
	if f == nil || f.source == fromApplied || f.source == fromConnected {
		return f
	}
	for _, x := range f.fields {
		if s := x.supplied(); s != nil {
			return s
		}
	}
	return f.of.supplied()
}
