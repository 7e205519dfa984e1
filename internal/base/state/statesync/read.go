package statesync

import (
	"math"
	"reflect"
	"strings"
	"time"
	"unicode/utf8"
	"unsafe"

	"github.com/limpet-games/limpet/internal/base/state/mirror"
)

// source is the representation of a value in the game's memory: a reflect.Kind,
// or one of the constants below.
type source uint8

const (
	fromFloat32 = source(reflect.Float32)
	fromFloat64 = source(reflect.Float64)

	fromTime source = iota + 100
	fromDuration
	fromApplied   // a rooms.Applied, which the room supplies
	fromConnected // a rooms.Connected, which the room supplies
	fromSight     // an Own or a Near, which is read separately
	fromSelf      // an optional without a pointer: present unless it is omitted
)

func (s source) integer() bool  { return s >= source(reflect.Int) && s <= source(reflect.Uint64) }
func (s source) unsigned() bool { return s >= source(reflect.Uint) && s <= source(reflect.Uint64) }

const (
	maxNumber = 1<<53 - 1 // the largest safe integer in JavaScript
	maxRows   = 1 << 20   // per map or list
)

// reader copies the game's state into one side of the shadow.
type reader struct {
	side     int
	walks    []walk
	faults   []Fault
	wanted   []adaptation // if not empty, the result must be discarded
	omit     bool         // the value just read must be omitted
	panicked any          // value of the last panic in At
	own      *sightRows   // the Own that is being read, or nil
	entry    int32        // the slot of its entry
	member   uint64       // the member whose row is being read
	members  Members
	scanned  func(*mirror.Mirror, []mirror.Change) // see OnScan; may be nil

	number     uint64 // of the comparison
	reports    int    // count of faults and adaptations, with repetitions
	marks      *marks
	thresholds thresholds
	recent     recentRows
}

// walk iterates over a map without allocating.
type walk struct {
	it         reflect.MapIter
	key, value reflect.Value
	fresh      []key   // keys without a slot
	collided   []int32 // slots claimed by several keys
}

func newReader(p *Plan) reader {
	r := reader{walks: make([]walk, len(p.walks))}
	for i, f := range p.walks {
		r.walks[i].key = reflect.New(f.goType.Key()).Elem()
		r.walks[i].value = reflect.New(f.goType.Elem()).Elem()
	}
	return r
}

// read copies the value at p into a row.
func (r *reader) read(f *form, p unsafe.Pointer, to *row) {
	switch f.kind {
	case kindBool:
		if f.source == fromConnected {
			to.nums[f.cells.num] = r.isConnected(r.member)
			break
		}
		to.nums[f.cells.num] = uint64(*(*uint8)(p))
	case kindNumber:
		to.nums[f.cells.num] = uint64(r.steps(f, p))
	case kindFloat:
		if f.adapted {
			to.nums[f.cells.num] = math.Float64bits(r.float(f, p))
			break
		}
		to.nums[f.cells.num] = *(*uint64)(p)
	case kindSingle:
		to.nums[f.cells.num] = uint64(*(*uint32)(p))
	case kindText:
		if f.digits {
			to.nums[f.cells.num] = r.digits(f, p)
			break
		}
		readText(&to.texts[f.cells.text], *(*string)(p))
	case kindBytes:
		var b []byte
		if f.length >= 0 {
			b = unsafe.Slice((*byte)(p), f.length)
		} else {
			b = *(*[]byte)(p)
		}
		if had := &to.texts[f.cells.text]; *had != string(b) {
			*had = string(b)
		}
	case kindOptional:
		if f.source != fromSelf {
			p = *(*unsafe.Pointer)(p)
		}
		if p != nil {
			to.nums[f.cells.num] = 1
			r.read(f.of, p, to)
		}
		if p == nil || r.omit {
			r.omit = false
			to.clear(f)
		}
	case kindStruct:
		for _, x := range f.fields {
			r.read(x, unsafe.Add(p, x.offset), to)
		}
	case kindList, kindKeyed, kindMap:
		r.collection(f, p, to.kids[f.cells.kid], nil)
	}
}

// clear zeroes the cells of an absent value.
func (r *row) clear(f *form) {
	clear(r.nums[f.cells.num:f.cells.numEnd])
	clear(r.texts[f.cells.text:f.cells.textEnd])
	for _, t := range r.kids[f.cells.kid:f.cells.kidEnd] {
		t.clear(r.side)
	}
}

// steps returns a number quantized to its precision.
func (r *reader) steps(f *form, p unsafe.Pointer) int64 {
	switch f.source {
	case fromFloat64:
		return r.round(f, *(*float64)(p))
	case fromFloat32:
		return r.round(f, float64(*(*float32)(p)))
	case fromTime:
		return r.round(f, milliseconds((*time.Time)(p)))
	case fromDuration:
		return (*time.Duration)(p).Milliseconds()
	case fromApplied:
		return r.lastInput(r.member)
	}
	n := integer(f.source, p)
	if !f.source.fits(n) {
		r.unfit(f)
		return 0
	}
	return int64(n)
}

// fits reports whether an integer is a safe integer in JavaScript.
func (s source) fits(n uint64) bool {
	return n <= maxNumber || !s.unsigned() && -n <= maxNumber
}

// milliseconds is exact within ±2^53, and does not overflow beyond.
func milliseconds(t *time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return float64(t.Unix())*1e3 + float64(t.Nanosecond()/1e6)
}

// digits returns an integer that is sent as text.
func (r *reader) digits(f *form, p unsafe.Pointer) uint64 {
	n := integer(f.source, p)
	switch {
	case !f.adapted || f.source.fits(n):
	case f.isKey:
		r.report(f, BigKey)
	default:
		r.report(f, BigInteger)
	}
	return n
}

// float returns a number that has a precision but is sent as a float. It is
// still rounded if possible.
func (r *reader) float(f *form, p unsafe.Pointer) float64 {
	var x float64
	switch f.source {
	case fromTime:
		x = milliseconds((*time.Time)(p))
	case fromFloat32:
		x = float64(*(*float32)(p))
	default:
		x = *(*float64)(p)
	}
	if steps := math.RoundToEven(x * f.per); math.Abs(steps) <= maxNumber {
		return float64(int64(steps)) / f.per
	}
	r.report(f, NotInSteps)
	return x
}

// lastInput returns the member's last input that the state includes.
func (r *reader) lastInput(member uint64) int64 {
	if r.members == nil {
		return 0
	}
	return int64(min(r.members.Applied(member), maxNumber))
}

// isConnected returns 1 for a member that is connected.
func (r *reader) isConnected(member uint64) uint64 {
	if r.members != nil && r.members.Connected(member) {
		return 1
	}
	return 0
}

func (r *reader) round(f *form, x float64) int64 {
	x = math.RoundToEven(x * f.per)
	if x >= -maxNumber && x <= maxNumber {
		return int64(x)
	}
	r.unfit(f)
	return 0
}

func integer(s source, p unsafe.Pointer) uint64 {
	switch reflect.Kind(s) {
	case reflect.Int:
		return uint64(*(*int)(p))
	case reflect.Int8:
		return uint64(*(*int8)(p))
	case reflect.Int16:
		return uint64(*(*int16)(p))
	case reflect.Int32:
		return uint64(*(*int32)(p))
	case reflect.Uint:
		return uint64(*(*uint)(p))
	case reflect.Uint8:
		return uint64(*(*uint8)(p))
	case reflect.Uint16:
		return uint64(*(*uint16)(p))
	case reflect.Uint32:
		return uint64(*(*uint32)(p))
	}
	return *(*uint64)(p)
}

// readText copies a string, replacing each invalid UTF-8 byte with U+FFFD. It
// allocates only if the string has changed.
func readText(to *string, s string) {
	if *to == s {
		*to = s // alias the game's memory, which makes the next comparison faster
		return
	}
	if utf8.ValidString(s) {
		*to = s
	} else if !sameText(*to, s) {
		*to = validText(s)
	}
}

func validText(s string) string {
	if utf8.ValidString(s) {
		return s
	}
	var b strings.Builder
	for _, c := range s {
		b.WriteRune(c)
	}
	return b.String()
}

// sameText reports whether valid is what validText returns for s.
func sameText(valid, s string) bool {
	for _, c := range s {
		got, n := utf8.DecodeRuneInString(valid)
		if n == 0 || got != c {
			return false
		}
		valid = valid[n:]
	}
	return valid == ""
}

// list reads a slice or an array.
func (r *reader) list(f *form, p unsafe.Pointer, t *table) {
	first, n := p, f.length
	if n < 0 {
		h := (*struct {
			data     unsafe.Pointer
			len, cap int
		})(p)
		first, n = h.data, h.len
	}
	if n > maxRows {
		r.omitRows(f)
		return
	}
	size := f.goType.Elem().Size()
	if f.kind == kindKeyed {
		r.keyed(f, first, n, size, t)
		return
	}
	if f.key != nil {
		r.placed(f, first, n, size, t)
		return
	}
	t.grow(n)
	t.sides[r.side].count = n
	b := batch{r: r, t: t}
	for i := range n {
		b.add(int32(i), unsafe.Add(first, uintptr(i)*size))
	}
	b.flush()
}

// omitRows handles a list or map with more than maxRows rows.
func (r *reader) omitRows(f *form) {
	isSight := f.id == 0 // each member sees only a few of its rows
	switch {
	case f.omissible:
		r.omit = true
	case !isSight:
		r.want(f, toOptional)
	}
	r.report(f, TooManyRows)
}
