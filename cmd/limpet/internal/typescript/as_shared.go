package typescript

import (
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/base/state/schema"
)

// A Go struct can occur both in the shared state, where its field ToX is toX, and in JSON, where it is ToX. Rooms decode
// JSON regardless of case, so a page may send such a struct as it reads it.

// asShared returns the second spelling of those sent types that have one.
func (w *writer) asShared(sent []schema.Type) (all []schema.Type) {
	for _, t := range sent {
		if respelled, differs := w.respell(t, nil); differs {
			all = append(all, respelled)
		}
	}
	return all
}

// respell returns t with the field names of the shared state. within lists the enclosing structs.
func (w *writer) respell(t schema.Type, within []string) (_ schema.Type, differs bool) {
	if t.Of != nil {
		of, differs := w.respell(*t.Of, within)
		t.Of = &of
		return t, differs
	}
	if slices.Contains(within, t.Struct) {
		return t, false
	}
	var shared []schema.Field
	if s := w.structs[t.Struct]; s != nil {
		shared, within = w.sharedFields(s), append(within, t.Struct)
	}
	fields := slices.Clone(w.fieldsOf(t))
	for i, f := range fields {
		inner, innerDiffers := w.respell(f.Type, within)
		fields[i].Type = inner
		if _, constant := t.Texts[f.Name]; !constant {
			fields[i].Name = sharedName(f, fields, shared)
		}
		differs = differs || innerDiffers || fields[i].Name != f.Name
	}
	if differs {
		t.Struct, t.Fields = "", fields
	}
	return t, differs
}

// sharedName returns the name that f, one of the fields sent, has among shared. A field keeps its name if only case tells
// it from another, or if it has a note: a duration, for example, has another unit in the state.
func sharedName(f schema.Field, sent, shared []schema.Field) string {
	alike := func(g schema.Field) bool { return strings.EqualFold(f.Name, g.Name) }
	ambiguous := slices.ContainsFunc(sent, func(g schema.Field) bool { return alike(g) && g.Name != f.Name })
	i := slices.IndexFunc(shared, alike)
	if i < 0 || ambiguous || noteOf(f.Type) != "" {
		return f.Name
	}
	return shared[i].Name
}

// sharedFields returns the fields that a struct has in the shared state, or nil if it does not occur there.
func (w *writer) sharedFields(sent *schema.Struct) []schema.Field {
	for _, s := range w.structs {
		if !s.JSON && s.Package == sent.Package && s.Name == sent.Name {
			return s.Fields
		}
	}
	return nil
}

func (w *writer) fieldsOf(t schema.Type) []schema.Field {
	if s := w.structs[t.Struct]; s != nil {
		return s.Fields
	}
	return t.Fields
}

// predicts reports whether a shared type, which may be nil, has a row that a page can predict.
func (w *writer) predicts(t *schema.Type, seen map[string]bool) bool {
	if t == nil || seen[t.Struct] {
		return false
	}
	if t.Struct != "" {
		seen[t.Struct] = true
	}
	return t.Note == schema.NoteApplied || w.predicts(t.Of, seen) ||
		slices.ContainsFunc(w.fieldsOf(*t), func(f schema.Field) bool { return w.predicts(&f.Type, seen) })
}
