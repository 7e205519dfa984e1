package document

import (
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// Limits of a Difference.
const (
	MaxChanges = 200
	maxShown   = 200 // bytes of a value
)

// Difference lists how two documents differ.
type Difference struct {
	Changes []Change `json:"changes"` // the first MaxChanges
	Count   int      `json:"count"`   // of all
}

// Change is a value that was changed, added or removed. Old and New are JSON, which may be truncated, or empty.
type Change struct {
	Field string `json:"field"`
	Old   string `json:"old,omitempty"`
	New   string `json:"new,omitempty"`
}

// Compare returns the difference between two documents that are at the path p.
func Compare(p Path, old, next any) Difference {
	d := Difference{Changes: []Change{}}
	d.compare(slices.Clip(p), old, next)
	return d
}

// absent stands for a value that one document lacks.
type absent struct{}

func (d *Difference) compare(p Path, old, next any) {
	switch a := old.(type) {
	case map[string]any:
		if b, ok := next.(map[string]any); ok {
			d.objects(p, a, b)
			return
		}
	case []any:
		if b, ok := next.([]any); ok {
			d.lists(p, a, b)
			return
		}
	default:
		if old == next {
			return
		}
	}
	if d.Count++; d.Count <= MaxChanges {
		d.Changes = append(d.Changes, Change{p.String(), shown(old), shown(next)})
	}
}

func (d *Difference) objects(p Path, a, b map[string]any) {
	for _, k := range keysOf(a, b) {
		d.compare(append(p, k), at(a, k), at(b, k))
	}
}

// lists ignores the common end of lists of different lengths, so that an insertion is one change.
func (d *Difference) lists(p Path, a, b []any) {
	for len(a) != len(b) && len(a) > 0 && len(b) > 0 && reflect.DeepEqual(a[len(a)-1], b[len(b)-1]) {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	for i := range max(len(a), len(b)) {
		k := strconv.Itoa(i)
		d.compare(append(p, k), at(a, k), at(b, k))
	}
}

func at(parent any, step string) any {
	if v, ok := child(parent, step); ok {
		return v
	}
	return absent{}
}

func shown(v any) string {
	if v == (absent{}) {
		return ""
	}
	text := string(Encode(v))
	if len(text) > maxShown {
		text = strings.ToValidUTF8(text[:maxShown], "") + "…"
	}
	return text
}
