package route

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
)

// Traits is what a value shows of the type in which it was written. Its paths have no map keys or indexes.
type Traits struct {
	// Needs lists what a reader needs: the path of each field, and the sort and the range of each value.
	Needs []string
	// Filled has the paths of the fields that are not zero.
	Filled []string
	// Absent has the paths of the fields that the value lacks, although the layout's type always writes them.
	Absent []string
}

// Traits returns the traits of a parsed value, with paths that begin with root. l must be from LayoutOf.
func (l Layout) Traits(root string, v any) (t Traits) {
	t.add(root, v, l.at(0))
	return t
}

func (t *Traits) add(path string, v any, p place) {
	if v == nil || p.node == nil {
		return
	}
	if !p.accepts(v) || p.target().Custom {
		p = Anything.at(0)
	}
	p = p.target()
	t.Needs = append(t.Needs, fmt.Sprintf("%s: %T", path, v))
	switch v := v.(type) {
	case []any:
		if p.Form == arrayForm {
			t.Needs = append(t.Needs, fmt.Sprintf("%s: %d elements", path, len(v)))
		}
		for i, x := range v {
			t.add(path+"[]", x, p.index(i))
		}
	case map[string]any:
		t.addObject(path, v, p)
	case json.Number:
		t.addNumber(path, v)
	}
}

func (t *Traits) addObject(path string, v map[string]any, p place) {
	present := map[string]bool{}
	for key, x := range v {
		field, name := p.field(key), strings.ToLower(key)
		switch inner := path + "." + name; {
		case p.Form == mapForm:
			t.add(path+"[]", x, field)
		case field.node != nil:
			present[name], t.Needs = true, append(t.Needs, inner)
			if field.hasData(x) {
				t.Filled = append(t.Filled, inner)
			}
			t.add(inner, x, field)
		}
	}
	for _, name := range p.always {
		if !present[name] {
			t.Absent = append(t.Absent, path+"."+name)
		}
	}
}

func (t *Traits) addNumber(path string, v json.Number) {
	f, _ := v.Float64() // infinite if it is out of range
	if f < 0 {
		t.Needs = append(t.Needs, path+": negative")
	}
	if f != math.Trunc(f) {
		t.Needs = append(t.Needs, path+": fraction")
	}
	for _, bits := range [...]int{7, 8, 15, 16, 24, 31, 32, 53, 63} {
		if math.Abs(f) >= math.Ldexp(1, bits) {
			t.Needs = append(t.Needs, fmt.Sprintf("%s: over %d bits", path, bits))
		}
	}
}
