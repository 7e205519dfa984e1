package statesync

import (
	"fmt"
	"reflect"
)

// structure compiles the form of a struct. f is nil for the top-level struct,
// whose fields may be an Own or a Near.
func (c *compiler) structure(t reflect.Type, path string, f *form) (*form, error) {
	top := f == nil
	if top {
		f = &form{path: path, goType: t}
	}
	f.kind = kindStruct
	if err := c.descend(t, path); err != nil {
		return nil, err
	}
	defer c.ascend()
	if err := c.fields(f, t, 0, path, top); err != nil {
		return nil, err
	}
	if len(f.fields) == 0 && t.NumField() > 0 && !hasExported(t) && !top {
		return nil, fmt.Errorf("%s is a %v, which has no fields that can be shared: "+
			"export its fields, or tag it share:\"-\"", path, t)
	}
	return f, nil
}

// fields adds the fields of t to f. The fields of embedded structs are
// promoted, as in Go.
func (c *compiler) fields(f *form, t reflect.Type, offset uintptr, path string, top bool) error {
	for i := range t.NumField() {
		g := t.Field(i)
		text, tagged := g.Tag.Lookup("share")
		if text == "-" {
			continue
		}
		at := path + "." + g.Name
		if !tagged && misspelt(g.Tag) {
			return fmt.Errorf("%s has the malformed tag `%s`: write it as in `json:\"id\" share:\"key\"`", at, g.Tag)
		}
		tag, err := parseTag(text, at)
		if err != nil {
			return err
		}
		if g.Anonymous && !tagged {
			c.warnEmbedded(g, at)
		}
		vector := tag.per > 0 || tag.marks&markSmooth != 0
		if g.Anonymous && g.Type.Kind() == reflect.Struct && g.Type != timeType && (!tagged || text == "all" || vector) {
			first := len(f.fields)
			if err := c.fields(f, g.Type, offset+g.Offset, at, top); err != nil {
				return err
			}
			if err := tag.spread(at, f.fields[first:]); err != nil {
				return err
			}
			continue
		}
		if !g.IsExported() {
			if tagged {
				return fmt.Errorf("%s has the tag share:%q, but only exported fields are shared: "+
					"export it, or drop the tag", at, text)
			}
			continue
		}
		x, err := c.field(g.Type, at, tag, top)
		if err != nil {
			return err
		}
		x.embedded = g.Anonymous
		if tag.marks&markSmooth != 0 && !x.isNumber() && (x.innermost().kind == kindStruct || x.setSmooth()) {
			tag.marks &^= markSmooth // the mark now applies to the numbers inside
		}
		if err := tag.checkMarks(x); err != nil {
			return err
		}
		if err := c.setEvery(at, tag, top); err != nil {
			return err
		}
		if err := tag.checkRows(x); err != nil {
			return err
		}
		x.name, x.offset, x.marks = sharedName(g), offset+g.Offset, x.marks|tag.marks
		for _, other := range f.fields {
			if other.name == x.name {
				return fmt.Errorf("%s and %s are both %q in JavaScript: rename one, or tag it share:\"-\"", other.path, at, x.name)
			}
			if other.marks&x.marks&markKey != 0 {
				return fmt.Errorf("%s and %s are both tagged share:\"key\": a row has only one key", other.path, at)
			}
		}
		f.fields = append(f.fields, x)
	}
	return nil
}

func (c *compiler) field(t reflect.Type, path string, tag tag, top bool) (*form, error) {
	name, err := tag.sight(t, path, top)
	if err != nil {
		return nil, err
	}
	if !top || name != "Own" && name != "Near" {
		f, err := c.value(t, path, tag)
		if err != nil {
			return nil, err
		}
		return f, c.setMarked(f, tag, false)
	}
	rows, err := c.mapOf(&form{path: path, source: source(reflect.Map), goType: t, per: 1, length: -1}, t, tag)
	if err != nil {
		return nil, err
	}
	if err := c.setMarked(rows, tag, name == "Own"); err != nil {
		return nil, err
	}
	rows.located = name == "Near"
	s := &sight{rows: rows, near: name == "Near", team: name == "Own" && t.Elem().Kind() == reflect.Pointer}
	c.plan.sight = append(c.plan.sight, s)
	if !s.near {
		rows.key.kind, rows.key.digits = kindText, true // never sent, so any number fits
		return &form{kind: kindOptional, source: fromSight, path: path, of: rows.of}, nil
	}
	if !c.looks {
		return nil, fmt.Errorf("%s is a rooms.Near, but the handler defines no area of interest: "+
			"add the method Eye(rooms.Member) (x, y, reach float64)", path)
	}
	return &form{kind: kindMap, source: fromSight, path: path, key: rows.key, of: rows.of}, nil
}
