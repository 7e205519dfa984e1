package statesync

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/limpet-games/limpet/internal/base/state/schema"
)

// Describe returns the type of the shared state as clients see it. It adds
// named structs to s.
func (p *Plan) Describe(s *schema.Structs) schema.Type {
	all := slices.Concat(p.all.fields, p.alone.fields)
	slices.SortStableFunc(all, func(a, b *form) int { return cmp.Compare(a.offset, b.offset) })
	t, _ := s.Object(p.view.Elem(), false, func() ([]schema.Field, error) { return describeFields(all, s), nil })
	return t
}

func describeFields(all []*form, s *schema.Structs) []schema.Field {
	fields := []schema.Field{}
	for _, f := range all {
		t := f.schema(s)
		switch {
		case f.marks&markApplied != 0:
			t.Note = schema.NoteApplied
		case f.source == fromConnected:
			t.Note = "whether this row's member is connected"
		case f.source == fromSight && f.kind == kindMap:
			t.Note = "the entries in your area of interest"
		case f.source == fromSight:
			t.Note = "visible only to you"
		}
		fields = append(fields, schema.Field{Name: f.name, Type: t})
	}
	return fields
}

// schema returns the JavaScript type of the form.
func (f *form) schema(s *schema.Structs) schema.Type {
	of := func(f *form) *schema.Type {
		t := f.schema(s)
		return &t
	}
	switch f.kind {
	case kindBool:
		return schema.Type{Form: schema.Boolean}
	case kindText:
		return schema.Type{Form: schema.Text}
	case kindBytes:
		return schema.Type{Form: schema.Bytes}
	case kindOptional:
		return schema.Type{Form: schema.Optional, Of: of(f.of)}
	case kindList, kindKeyed:
		return schema.Type{Form: schema.List, Of: of(f.of)}
	case kindMap:
		key, k := of(f.key), reflect.Kind(f.key.source)
		key.Wide = !f.key.digits && (k == reflect.Int64 || k == reflect.Uint64) && special(f.key.goType) != "MemberID"
		return schema.Type{Form: schema.Map, Key: key, Of: of(f.of)}
	case kindStruct:
		t, _ := s.Object(f.goType, false, func() ([]schema.Field, error) { return describeFields(f.fields, s), nil })
		return t
	}
	goKind := reflect.Kind(f.source)
	t := schema.Type{Form: schema.Number, Integer: goKind != reflect.Float32 && goKind != reflect.Float64}
	switch f.source {
	case fromTime:
		t.Note = "milliseconds since 1970, as room.now()"
	case fromDuration:
		t.Note = "milliseconds"
	}
	return t
}
