package record

import (
	"bytes"
	"reflect"
	"testing"
)

type part struct {
	n     int64
	later string
	parts []part
}

func (p *part) older(c *Coder) {
	Number(c, &p.n)
	List(c, &p.parts, (*part).older)
}

func (p *part) newer(c *Coder) {
	Number(c, &p.n)
	List(c, &p.parts, (*part).newer)
	String(c, &p.later)
}

var whole = part{-1, "a", []part{{300, "\xff", []part{}}, {2, "c", nil}}}

func TestBuildsReadWhatTheyKnow(t *testing.T) {
	known := part{-1, "", []part{{300, "", []part{}}, {2, "", nil}}}
	for i, c := range []struct {
		writer, reader func(*part, *Coder)
		want           part
	}{{(*part).newer, (*part).newer, whole}, {(*part).newer, (*part).older, known}, {(*part).older, (*part).newer, known}} {
		var got part
		rest, err := Read(append(Append(nil, &whole, c.writer), "next"...), &got, c.reader)
		if err != nil || string(rest) != "next" || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%d: read %+v before %q, %v", i, got, rest, err)
		}
	}
}

func TestDamageStaysInItsRecord(t *testing.T) {
	b := Append(nil, &whole, (*part).newer)
	for at := range b {
		if _, err := Read(b[:at], new(part), (*part).newer); err == nil {
			t.Errorf("%d of %d bytes are read as a record", at, len(b))
		}
		for v := range 256 {
			damaged := append(bytes.Clone(b), "next"...)
			damaged[at] = byte(v)
			if rest, _ := Read(damaged, new(part), (*part).newer); at >= lengthBytes && string(rest) != "next" {
				t.Errorf("with %#x at %d, %q follows", v, at, rest)
			}
		}
	}
}
