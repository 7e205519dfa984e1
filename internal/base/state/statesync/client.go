package statesync

import (
	"encoding/binary"
	"errors"
	"fmt"
	"unicode/utf8"
)

// Client is a member's replica of the shared state. It decodes what a Shadow
// encodes. The zero value has no state.
type Client struct {
	all, alone held
}

// held is the common or the private part of a state.
type held struct {
	form  *form
	value *value
}

// Take applies a full state or a delta. After an error the client has no state
// until it gets a full one.
func (c *Client) Take(state []byte) error {
	d := decoder{rest: state, rows: maxRows + len(state)}
	had, alone := *c, false
	*c = Client{}
	for len(d.rest) > 0 {
		switch flags := d.byte(); flags {
		case partWhole | partAlone:
			had.alone, alone = d.part(), true
		case partWhole:
			if had.all = d.part(); !alone {
				had.alone = held{}
			}
		case partAlone:
			d.partChanges(had.alone)
		case 0:
			d.partChanges(had.all)
		default:
			d.fail("unknown part type")
		}
	}
	if d.err != nil {
		return fmt.Errorf("shared state: %w", d.err)
	}
	*c = had
	return nil
}

func (d *decoder) part() (h held) {
	if h.form = d.form(0); d.err == nil && h.form.kind != kindStruct {
		d.fail("state is not a struct")
	}
	if d.err == nil {
		h.value = d.whole(h.form)
	}
	return h
}

func (d *decoder) partChanges(h held) {
	if h.form == nil {
		d.fail("delta without a previous state")
		return
	}
	d.changes(h.form, h.value)
}

// decoder reads a state. After an error, all reads return zero.
type decoder struct {
	rest []byte
	rows int // remaining row budget, so that a small input cannot exhaust memory
	err  error
}

var errShort = errors.New("unexpected end of data")

func (d *decoder) fail(text string) {
	if d.err == nil {
		d.err = errors.New(text)
	}
	d.rest = nil
}

func (d *decoder) bytes(n uint64) []byte {
	if n > uint64(len(d.rest)) {
		if d.err == nil {
			d.err = errShort
		}
		d.rest = nil
		return nil
	}
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

func (d *decoder) byte() byte {
	if b := d.bytes(1); len(b) == 1 {
		return b[0]
	}
	return 0
}

func (d *decoder) uint() uint64 {
	n, size := binary.Uvarint(d.rest)
	if size <= 0 {
		d.bytes(uint64(len(d.rest)) + 1)
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

// count reads a row count or a row index.
func (d *decoder) count(most int) int {
	n := d.uint()
	if n > uint64(most) {
		d.fail("too many rows")
		return 0
	}
	return int(n)
}

func (d *decoder) number(was uint64) uint64 {
	n, size := binary.Varint(d.rest)
	if size <= 0 {
		d.bytes(uint64(len(d.rest)) + 1)
		return 0
	}
	d.rest = d.rest[size:]
	if n < -2*maxNumber || n > 2*maxNumber {
		d.fail("number out of range")
		return 0
	}
	if n += int64(was); n < -maxNumber || n > maxNumber {
		d.fail("number out of range")
		return 0
	}
	return uint64(n)
}

func (d *decoder) text() string {
	b := d.bytes(d.uint())
	if !utf8.Valid(b) {
		d.fail("text is not UTF-8")
		return ""
	}
	return string(b)
}

// maxNested is the maximum nesting depth of lists, maps and structs.
const maxNested = 100

// form reads what describe wrote.
func (d *decoder) form(depth int) *form {
	f := &form{kind: kind(d.byte()), per: 1}
	if depth > maxNested {
		d.fail("nested too deeply")
		return f
	}
	switch f.kind {
	case kindBool, kindFloat, kindSingle, kindText, kindBytes:
	case kindNumber:
		per := d.uint()
		if per < 1 || per > maxPer {
			d.fail("precision out of range")
		}
		f.per = float64(per)
	case kindOptional, kindList:
		f.of = d.form(depth + 1)
	case kindKeyed:
		f.of = d.form(depth + 1)
		for _, x := range f.of.fields {
			if x.marks&markKey != 0 {
				f.key = x
			}
		}
	case kindMap:
		f.key = d.form(depth + 1)
		f.of = d.form(depth + 1)
	case kindStruct:
		names := map[string]bool{}
		for range d.count(len(d.rest)) {
			name, marks := d.text(), d.byte()
			x := d.form(depth + 1)
			if x.name, x.marks = name, marks; names[name] {
				d.fail("duplicate field name")
			}
			if d.err != nil {
				break
			}
			names[name] = true
			x.noteWide()
			f.fields = append(f.fields, x)
		}
	default:
		d.fail("unknown value type")
	}
	if f.kind == kindKeyed || f.kind == kindMap {
		if f.key == nil || f.key.kind != kindText && f.key.kind != kindNumber {
			d.fail("row keys are neither strings nor numbers")
		}
	}
	return f
}
