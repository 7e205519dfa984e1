package codec

import (
	"fmt"
	"slices"
	"strings"
)

// maxLostName limits a key in a path. The keys of a former map can be any data.
const maxLostName = 64

// lose reports that the data at a step from the current path has no place.
func (d *decoder) lose(step string) {
	if d.lost == nil {
		return
	}
	var fields []*field
	for _, f := range d.path {
		if i := slices.Index(fields, f); i >= 0 { // all depths of a recursive type have one path
			fields = fields[:i]
		}
		fields = append(fields, f)
	}
	path := "State"
	for _, f := range fields {
		path += "." + f.name
	}
	d.lost(path + step)
}

// loseEntry reports the map entry at an offset if it has data, and returns where
// it ends.
func (d *decoder) loseEntry(key int) (end int) {
	at := decoder{b: d.b, off: key}
	value := at.end()
	if at.off = value; at.skip() && d.lost != nil {
		d.lose(strings.ToValidUTF8(fmt.Sprintf(".%.*s", maxLostName, fmt.Sprint(Plain(d.b[key:value]))), "?"))
	}
	return at.off
}

// HasData reports whether an encoded state differs from the zero value of its
// type.
func HasData(b []byte) bool {
	return len(b) > 0 && (wellFormed.Wellformed(b) != nil || (&decoder{b: b}).skip())
}

// zeroTime is the encoding of time.Time{}.
const zeroTime = "0001-01-01T00:00:00Z"

// skip skips an item, and reports whether it has data. The item's Go type is
// unknown, so a slice of zeros counts as a zero array, and a map of zeros as a
// zero struct. A map of empty structs is a set, whose keys are data.
func (d *decoder) skip() (hasData bool) {
	first := d.b[d.off]
	if kind := first &^ 0x1f; kind == isBytes {
		return nonZeroFrom(d.bytes(), 0)
	} else if kind == isText {
		s := d.bytes()
		return len(s) > 0 && string(s) != zeroTime
	}
	switch kind, n := d.head(); kind {
	case isArray:
		for range n {
			hasData = d.skip() || hasData
		}
		return hasData
	case isMap:
		set := n > 0
		for range n {
			d.off = d.end()
			set = set && d.b[d.off] == isMap
			hasData = d.skip() || hasData
		}
		return hasData || set
	case isTag:
		return d.skip()
	case isSimple:
		return first == isSimple|21 || first >= isSimple|24 && n != 0 // true, or the bits of a float
	default:
		return kind == isNegative || n != 0
	}
}

// nonZeroFrom reports whether b has a byte other than 0 at index i or later.
func nonZeroFrom(b []byte, i int) bool {
	return slices.ContainsFunc(b[min(i, len(b)):], func(c byte) bool { return c != 0 })
}
