package statesync

import (
	"math"
	"strconv"
)

// Tree returns the state as generic data, like that which package encoding/json
// decodes. Bytes are a []byte, and numeric map keys become strings.
func (c *Client) Tree() map[string]any {
	tree := map[string]any{}
	for _, part := range []held{c.alone, c.all} {
		if part.form != nil {
			part.value.fields(part.form, tree)
		}
	}
	return tree
}

func (x *value) fields(f *form, to map[string]any) {
	for i, g := range f.fields {
		to[g.name] = x.list[i].tree(g)
	}
}

func (x *value) tree(f *form) any {
	switch f.kind {
	case kindBool:
		return x.number == 1
	case kindNumber, kindFloat, kindSingle:
		return x.float(f)
	case kindText:
		if n, ok := x.safe(f); ok {
			return float64(n)
		}
		return x.text
	case kindBytes:
		return []byte(x.text)
	case kindOptional:
		if x.of == nil {
			return nil
		}
		return x.of.tree(f.of)
	case kindStruct:
		to := map[string]any{}
		x.fields(f, to)
		return to
	case kindMap:
		to := map[string]any{}
		for _, row := range x.slots {
			k := row.of.text
			if f.key.kind == kindNumber {
				k = strconv.FormatInt(int64(row.of.number), 10)
			}
			to[k] = row.list[0].tree(f.of)
		}
		return to
	}
	list := []any{}
	for _, row := range x.sorted(f) {
		list = append(list, row.tree(f.of))
	}
	return list
}

// safe returns an integer that was sent as a string only because another value
// of its field exceeds 2^53.
func (x *value) safe(f *form) (int64, bool) {
	if !f.digits {
		return 0, false
	}
	n, err := strconv.ParseInt(x.text, 10, 64)
	return n, err == nil && n >= -maxNumber && n <= maxNumber
}

// float returns a number of any form.
func (x *value) float(f *form) float64 {
	switch f.kind {
	case kindFloat:
		return math.Float64frombits(x.number)
	case kindSingle:
		return float64(math.Float32frombits(uint32(x.number)))
	}
	return float64(int64(x.number)) / f.per
}
