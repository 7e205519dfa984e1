package codec

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"
	"sort"
	"strings"
	"unsafe"

	"github.com/limpet-games/limpet/internal/base/state/mirror"
)

// cachedTable holds the encoded rows of a list or a map, in the order in which
// they are saved.
type cachedTable struct {
	of         *node
	mirror     *mirror.Follower
	blocks     []*block // none is empty; those of a list are full, except the last
	made, used int      // rounds
}

// blockRows is the number of rows in a block. That of a map has up to twice as many.
const blockRows = 128

// block holds consecutive rows: for a map, their keys and values.
type block struct {
	data  []byte
	rows  []span
	live  int // rows
	marks int // of all rows
}

// span locates a row in its block. It starts at the end of the previous one.
type span struct {
	value, end int
	at         unsafe.Pointer // the element if that is a pointer, or else the value of a live row of a map
	marks      []rowMark      // except that of the element itself
	live       bool           // the value is not in the block, but is encoded each time
}

func (b *block) start(i int) int {
	if i == 0 {
		return 0
	}
	return b.rows[i-1].end
}

func (b *block) key(i int) []byte { return b.data[b.start(i):b.rows[i].value] }

// replace replaces the rows [i, j) with at most one, whose offsets refer to data.
func (b *block) replace(i, j int, data []byte, with ...span) {
	from, to := b.start(i), b.start(j)
	for _, s := range b.rows[i:j] {
		if b.marks -= len(s.marks); s.live {
			b.live--
		}
	}
	b.shift(j, len(data)-(to-from))
	b.data = slices.Replace(b.data, from, to, data...)
	b.rows = slices.Replace(b.rows, i, j, with...)
	if len(with) > 0 {
		s := &b.rows[i]
		b.marks += len(s.marks)
		if s.value, s.end = s.value+from, s.end+from; s.live {
			b.live++
		}
	}
}

// shift moves the offsets of the rows from i.
func (b *block) shift(i, by int) {
	for ; by != 0 && i < len(b.rows); i++ {
		b.rows[i].value += by
		b.rows[i].end += by
	}
}

// split moves the rows from i to a new block.
func (b *block) split(i int) *block {
	from := b.start(i)
	rest := &block{data: slices.Clone(b.data[from:]), rows: slices.Clone(b.rows[i:]), live: b.live, marks: b.marks}
	rest.shift(0, -from)
	b.replace(i, len(b.rows), nil)
	rest.live, rest.marks = rest.live-b.live, rest.marks-b.marks
	return rest
}

// update encodes the rows that have changed. count is the new number of rows.
// It uses the end of e's buffer as scratch.
func (t *cachedTable) update(e *encoder, changes []mirror.Change, count int) error {
	cache, seen, start, isMap := e.cache, e.seen, len(e.b), t.of.class == table
	e.cache, e.seen = nil, nil
	defer func() { e.cache, e.seen, e.b = cache, seen, e.b[:start] }()
	if isMap {
		slices.SortFunc(changes, t.compareKeys) // so that a new table is filled by appending
	} else {
		t.truncate(count)
	}
	for _, c := range changes {
		if e.b = e.b[:start]; isMap {
			t.appendKey(e, c.Key)
		}
		if c.Gone {
			t.remove(e.b[start:])
			continue
		}
		s, err := t.encodeRow(e, c, start)
		if err != nil {
			return err
		}
		if isMap {
			t.put(e.b[start:], s)
			continue
		}
		at, i := int(c.Key.Number/blockRows), int(c.Key.Number%blockRows)
		if at == len(t.blocks) {
			t.blocks = append(t.blocks, t.newBlock())
		}
		t.blocks[at].replace(i, min(i+1, len(t.blocks[at].rows)), e.b[start:], s)
	}
	return nil
}

// newBlock returns a block to follow the last, with space for as much as that has.
func (t *cachedTable) newBlock() *block {
	b := &block{rows: make([]span, 0, blockRows)}
	if n := len(t.blocks); n > 0 {
		size := len(t.blocks[n-1].data)
		b.data = make([]byte, 0, size+size/16)
	}
	return b
}

// encodeRow appends a row's value, unless that is live. The offsets of the
// result are relative to start.
func (t *cachedTable) encodeRow(e *encoder, c mirror.Change, start int) (span, error) {
	of, value, marks := t.of.elem, len(e.b), len(e.marks)
	s := span{value: value - start, live: c.Volatile}
	indirect := of.class == pointer
	if indirect {
		of = of.elem
	}
	if c.Row == nil {
		e.b = append(e.b, null)
	} else if !s.live {
		if err := e.value(reflect.NewAt(of.t, c.Row).Elem(), of); err != nil {
			return s, err
		}
		s.marks = e.takeMarks(marks, value)
		if indirect && e.b[value] == null { // the pointer needs the mark toNil
			e.b, s.marks, s.live = e.b[:value], nil, true
		}
	}
	if s.end = len(e.b) - start; indirect || s.live && t.of.class == table {
		s.at = c.Row
	}
	return s, nil
}

func (t *cachedTable) appendKey(e *encoder, k mirror.Key) {
	switch class := t.of.key.class; {
	case class == text:
		e.text(k.Text)
	case class == signed && int64(k.Number) < 0:
		e.head(isNegative, ^k.Number)
	default:
		e.head(isUnsigned, k.Number)
	}
}

// compareKeys orders changes as their encoded keys, except among negative numbers.
func (t *cachedTable) compareKeys(a, b mirror.Change) int {
	if c := cmp.Or(cmp.Compare(a.Key.Number, b.Key.Number), cmp.Compare(len(a.Key.Text), len(b.Key.Text))); c != 0 {
		return c
	}
	return strings.Compare(a.Key.Text, b.Key.Text)
}

// find returns where an encoded key is or belongs. The table must not be empty.
func (t *cachedTable) find(key []byte) (at, i int, found bool) {
	at = len(t.blocks) - 1
	b := t.blocks[at]
	if bytes.Compare(key, b.key(len(b.rows)-1)) > 0 {
		return at, len(b.rows), false
	}
	at = max(0, sort.Search(len(t.blocks), func(i int) bool { return bytes.Compare(t.blocks[i].key(0), key) > 0 })-1)
	b = t.blocks[at]
	i, found = sort.Find(len(b.rows), func(i int) int { return bytes.Compare(key, b.key(i)) })
	return at, i, found
}

// put adds or replaces a row of a map.
func (t *cachedTable) put(data []byte, s span) {
	at, i, found := -1, blockRows, false
	if len(t.blocks) > 0 {
		at, i, found = t.find(data[:s.value])
	}
	if at == len(t.blocks)-1 && i >= blockRows && (at < 0 || i == len(t.blocks[at].rows)) {
		t.blocks, at, i = append(t.blocks, t.newBlock()), at+1, 0
	}
	b := t.blocks[at]
	if found {
		b.replace(i, i+1, data, s)
	} else if b.replace(i, i, data, s); len(b.rows) >= 2*blockRows {
		t.blocks = slices.Insert(t.blocks, at+1, b.split(blockRows))
	}
}

// remove deletes a row of a map.
func (t *cachedTable) remove(key []byte) {
	at, i, _ := t.find(key)
	b := t.blocks[at]
	switch b.replace(i, i+1, nil); len(b.rows) {
	case 0:
		t.blocks = slices.Delete(t.blocks, at, at+1)
	case blockRows / 8: // release the memory of the others
		b.data, b.rows = slices.Clone(b.data), slices.Clone(b.rows)
	}
}

// truncate cuts a list to at most n rows.
func (t *cachedTable) truncate(n int) {
	if keep := (n + blockRows - 1) / blockRows; keep < len(t.blocks) {
		t.blocks = slices.Delete(t.blocks, keep, len(t.blocks))
	}
	if at, i := n/blockRows, n%blockRows; at < len(t.blocks) && i < len(t.blocks[at].rows) {
		t.blocks[at].replace(i, len(t.blocks[at].rows), nil)
	}
}

// appendRows appends all rows of v.
func (t *cachedTable) appendRows(e *encoder, v reflect.Value) error {
	size, of := 0, t.of.elem
	for _, b := range t.blocks {
		size += len(b.data)
	}
	e.b = slices.Grow(e.b, size)
	for at, b := range t.blocks {
		from := 0
		e.runMarks += len(b.rows) + b.marks
		for i := 0; b.live > 0 && i < len(b.rows); i++ {
			s := &b.rows[i]
			if !s.live {
				continue
			}
			t.appendRun(e, b, from, i)
			e.b, from = append(e.b, b.key(i)...), i+1
			var row reflect.Value
			switch {
			case t.of.class != table:
				row = v.Index(at*blockRows + i)
			case of.class == pointer:
				row = reflect.NewAt(of.t, unsafe.Pointer(&s.at)).Elem()
			default:
				row = reflect.NewAt(of.t, s.at).Elem()
			}
			if err := e.value(row, of); err != nil {
				return err
			}
		}
		t.appendRun(e, b, from, len(b.rows))
	}
	return nil
}

// appendRun appends the rows [i, j) of a block, none of which is live.
func (t *cachedTable) appendRun(e *encoder, b *block, i, j int) {
	if i < j && (t.of.elem.class == pointer || b.marks > 0) {
		e.runs = append(e.runs, run{t.of.elem, b.rows[i:j], b.start(i)})
		e.marks = append(e.marks, mark{at: len(e.b), same: -len(e.runs)})
	}
	e.b = append(e.b, b.data[b.start(i):b.start(j)]...)
}
