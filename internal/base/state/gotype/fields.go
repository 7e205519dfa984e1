package gotype

import (
	"cmp"
	"encoding/json/jsontext"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// Role is what package json does with a field that a struct declares.
type Role uint8

// Values of Role.
const (
	Skipped    Role = iota // it is tagged "-"
	Unexported             // package json cannot reach it
	Member                 // it is a member of the struct's object
	Embedded               // it is a struct whose fields are members; its methods are not called
	Rest                   // it is a map or raw JSON that holds all members without a field
)

// InJSON reports whether a field with the role is written and read.
func (r Role) InJSON() bool { return r >= Member }

// RoleOf returns the role of a field.
func RoleOf(f reflect.StructField) Role {
	tag, t := JSONTagOf(f), Indirect(f.Type)
	isStruct := t.Kind() == reflect.Struct
	embeds := tag.Name == "" && (tag.Embed || f.Anonymous && isStruct)
	switch {
	case tag.Skip:
		return Skipped
	case !f.IsExported() && (!f.Anonymous || !isStruct):
		return Unexported
	case embeds && isStruct:
		return Embedded
	case !f.IsExported() && (Custom(t) || tag.OmitZero && reflect.PointerTo(t).Implements(isZeroer)):
		return Unexported // its methods cannot be called
	case embeds && (t == reflect.TypeFor[jsontext.Value]() || t.Kind() == reflect.Map && t.Key().Kind() == reflect.String && !Custom(t.Key())):
		return Rest
	}
	return Member
}

var isZeroer = reflect.TypeFor[interface{ IsZero() bool }]()

// Field is a field that package json reads and writes.
type Field struct {
	Name, GoName string
	Type         reflect.Type
	Index        []int // from the outermost struct
	Share        ShareTag

	Omitted   bool // it is left out if it is empty or zero
	Lent      bool // it is behind an embedded pointer, and left out if that is nil
	Quoted    bool // its value is written within a string
	ExactCase bool // a key must have the case of Name
	Format    bool // as in JSONTag

	tagged bool // Name comes from the tag
}

// Object describes the JSON of a struct without methods of its own.
type Object struct {
	Fields []Field // in the order in which they are written
	Rest   *Field  // nil if members without a field are ignored
}

// objects caches the result of ObjectOf. Its size is limited by the program's types.
var objects sync.Map

// ObjectOf describes a struct type. The result must not be modified.
func ObjectOf(t reflect.Type) *Object {
	known, ok := objects.Load(t)
	if !ok {
		known, _ = objects.LoadOrStore(t, newObject(t))
	}
	return known.(*Object)
}

func newObject(t reflect.Type) *Object {
	members, rests := candidates(t)
	o := new(Object)
	for _, f := range members {
		if !slices.ContainsFunc(members, f.yieldsTo) {
			o.Fields = append(o.Fields, f)
		}
	}
	slices.SortFunc(o.Fields, func(a, b Field) int { return slices.Compare(a.Index, b.Index) })
	if len(rests) == 1 || len(rests) > 1 && len(rests[0].Index) < len(rests[1].Index) {
		o.Rest = &rests[0]
	}
	return o
}

// yieldsTo reports whether g hides f. Of the fields with one name, only the shallowest counts, or the only tagged one at its depth.
func (f Field) yieldsTo(g Field) bool {
	rivals := f.Name == g.Name && !slices.Equal(f.Index, g.Index)
	return rivals && (len(g.Index) < len(f.Index) || len(g.Index) == len(f.Index) && (g.tagged || !f.tagged))
}

// candidates lists the fields of a struct and of those that it embeds, shallowest first.
func candidates(outer reflect.Type) (members, rests []Field) {
	type embedding struct {
		Field
		repeated bool // the structs that it embeds have been listed
	}
	seen := map[reflect.Type]bool{outer: true}
	for queue := []embedding{{Field: Field{Type: outer}}}; len(queue) > 0; queue = queue[1:] {
		in := queue[0]
		for declared := range Indirect(in.Type).Fields() {
			f := in.inner(declared)
			switch RoleOf(declared) {
			case Member:
				members = append(members, f)
			case Rest:
				rests = append(rests, f)
			case Embedded:
				if !in.repeated {
					queue = append(queue, embedding{f, seen[Indirect(f.Type)]})
				}
				seen[Indirect(f.Type)] = true
			}
		}
	}
	return members, rests
}

// inner describes a field of the struct that f embeds.
func (f Field) inner(g reflect.StructField) Field {
	tag := JSONTagOf(g)
	if tag.Embed && tag.Name == "" { // it excludes all other options
		tag = JSONTag{}
	}
	return Field{
		Name: cmp.Or(tag.Name, g.Name), GoName: g.Name, Type: g.Type, Index: slices.Concat(f.Index, g.Index), Share: ShareTagOf(g),
		Omitted: tag.OmitZero || tag.OmitEmpty && canBeEmpty(g.Type), Lent: f.Lent || f.Type.Kind() == reflect.Pointer,
		Quoted: tag.String && canBeQuoted(Indirect(g.Type)), ExactCase: tag.ExactCase, Format: tag.Format, tagged: tag.Name != "",
	}
}

func canBeEmpty(t reflect.Type) bool {
	return t.Kind() != reflect.Struct && (t.Kind() != reflect.Array || t.Len() == 0)
}

func canBeQuoted(t reflect.Type) bool {
	return (t.Kind() <= reflect.Float64 || t.Kind() == reflect.String) && !Custom(t)
}

// Find returns the field into which package json reads the member with a key, or nil. It does not return Rest.
func (o *Object) Find(key string) (found *Field) {
	for i := range o.Fields {
		switch f := &o.Fields[i]; {
		case f.Name == key:
			return f
		case f.ExactCase || !strings.EqualFold(f.Name, key):
		case found == nil || len(f.Index) < len(found.Index):
			found = f
		}
	}
	return found
}
