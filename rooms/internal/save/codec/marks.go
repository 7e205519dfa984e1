package codec

import (
	"errors"
	"slices"
	"strconv"
	"strings"
)

// mark annotates the CBOR item at an offset.
type mark struct {
	at   int
	same int // the pointer's number, if any, which is appended to what; if negative, that of a run
	what string
}

// Marks other than the type of an interface value.
const (
	toNil    = "&"  // the null is the target of a non-nil pointer
	noSuch   = "-"  // prefix for the name of a nil embedded pointer
	inZone   = "@"  // prefix for the name of a time's location
	atOffset = "@=" // prefix for the name of a time's fixed zone
)

// isType reports whether a mark is the type of an interface value.
func isType(what string) bool {
	return what != "" && !strings.Contains(toNil+noSuch+inZone+"=", what[:1])
}

// sameAs returns the prefix of an aliasing mark, which is followed by a number
// shared by all pointers to the same target. A pointer to a pointer has the
// same offset as its target, so it gets one more "=".
func sameAs(n *node) string {
	signs := "="
	for n = n.elem; n.class == pointer; n = n.elem {
		signs += "="
	}
	return signs
}

// Marks holds the information that a state's CBOR cannot express. A state
// without Marks comes from an older build, which omitted zero values.
type Marks struct {
	_     struct{} `cbor:",toarray"`
	What  []string
	Where []uint64 // per mark: len(What) times the distance from the previous mark, plus its index in What
}

// packMarks encodes marks with offsets relative to start. It keeps a pointer's
// mark only if the pointer is aliased.
func packMarks(marks []mark, pointers, start int) Marks {
	var m Marks
	if pointers > 0 {
		times := make([]int32, pointers+1)
		for _, k := range marks {
			times[k.same]++
		}
		marks = slices.DeleteFunc(marks, func(k mark) bool { return k.same > 0 && times[k.same] == 1 })
		last := int32(0) // renumber in encoded order, independently of map iteration order
		clear(times)
		for i := range marks {
			k := &marks[i]
			if k.same > 0 && times[k.same] == 0 {
				last++
				times[k.same] = last
			}
			if k.same > 0 {
				k.what += strconv.Itoa(int(times[k.same]))
			}
		}
	}
	if len(marks) == 0 {
		return m
	}
	index := map[string]int{}
	for _, k := range marks {
		if _, known := index[k.what]; !known {
			index[k.what] = len(m.What)
			m.What = append(m.What, k.what)
		}
	}
	for _, k := range marks {
		m.Where = append(m.Where, uint64((k.at-start)*len(m.What)+index[k.what]))
		start = k.at
	}
	return m
}

// unpack returns the marks in their original order.
func (m *Marks) unpack() ([]mark, error) {
	marks := make([]mark, 0, len(m.Where))
	at, kinds := uint64(0), uint64(len(m.What))
	for _, w := range m.Where {
		if kinds == 0 || w/kinds > 1<<40 {
			return nil, errors.New("marks of a state are out of range")
		}
		at += w / kinds
		marks = append(marks, mark{at: int(at), what: m.What[w%kinds]})
	}
	return marks, nil
}

// Equal reports whether two states have the same marks.
func (m Marks) Equal(n Marks) bool {
	return slices.Equal(m.What, n.What) && slices.Equal(m.Where, n.Where)
}
