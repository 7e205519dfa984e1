package statesync

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
	"github.com/limpet-games/limpet/internal/base/state/schema"
)

// checkAudience returns an error for each field that Go code declares hidden, but that members would receive. Sharing
// such a field could give away a secret, and hiding it could break a page, so its author must choose with a tag.
func checkAudience(view reflect.Type) error {
	var errs []error
	walkShared(view, func(f sharedField) {
		if why := f.looksHidden(); why != "" {
			errs = append(errs, fmt.Errorf("%s %s", f.path, why))
		}
	})
	return errors.Join(errs...)
}

// Exposed returns a warning, with a suggested fix, for each field that is shared with all members although it has the
// name of a secret or is not saved.
func (p *Plan) Exposed() (warnings []string) {
	walkShared(p.view, func(f sharedField) {
		if f.ownerOnly || f.tagged("all") {
			return
		}
		if why := f.looksPrivate(); why != "" {
			warnings = append(warnings, f.path+" "+why+": "+hideOrShow)
		}
	})
	return warnings
}

// Defined lists the field types that may be defined from rooms.Applied or
// Connected, except where a tag declares the intent. Reflection cannot determine
// that; it takes the source code.
func (p *Plan) Defined() (all []schema.Defined) {
	walkShared(p.view, func(f sharedField) {
		if f.tagged("connected") || f.tagged("applied") {
			return
		}
		for _, t := range f.types {
			if isDefined(t) && (t.Kind() == reflect.Bool || t.Kind() == reflect.Uint64) {
				all = append(all, schema.Defined{Field: f.path, Package: t.PkgPath(), Name: baseName(t)})
			}
		}
	})
	return all
}

// sharedField is a field that at least one member sees.
type sharedField struct {
	reflect.StructField
	path      string
	types     []reflect.Type // its type, followed by its element types
	ownerOnly bool           // it is an Own, or is inside one
	view      reflect.Type   // the struct that Shared returns, if this is one of its own fields
}

func (f *sharedField) tagged(word string) bool {
	return gotype.ShareTagOf(f.StructField).Has(word)
}

// walkShared visits the shared fields of a view type. A struct that is used in
// several places is visited at most once outside an Own and once inside.
func walkShared(view reflect.Type, visit func(sharedField)) {
	type use struct {
		of        reflect.Type
		ownerOnly bool
	}
	seen := map[use]bool{}
	var walk func(u use, path string)
	walk = func(u use, path string) {
		if u.of.Kind() != reflect.Struct || seen[u] {
			return
		}
		seen[u] = true
		for g := range u.of.Fields() {
			f := sharedField{StructField: g, path: path + "." + g.Name, types: withElements(g.Type)}
			inner := f.types[len(f.types)-1]
			if f.tagged("-") || !g.IsExported() && (!g.Anonymous || inner.Kind() != reflect.Struct) {
				continue
			}
			f.ownerOnly = u.ownerOnly || special(g.Type) == "Own" || f.tagged("own")
			if u.of == view.Elem() {
				f.view = u.of
			}
			visit(f)
			walk(use{inner, f.ownerOnly}, f.path)
		}
	}
	walk(use{of: view.Elem()}, rootName(view.Elem()))
}

// withElements returns t and its element types, down to one that is not a
// pointer, list or map.
func withElements(t reflect.Type) (all []reflect.Type) {
	for !slices.Contains(all, t) {
		all = append(all, t)
		switch t.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
			t = t.Elem()
		}
	}
	return all
}

func isDefined(t reflect.Type) bool { return t.PkgPath() != "" && special(t) == "" }

func baseName(t reflect.Type) string {
	name, _, _ := strings.Cut(t.Name(), "[")
	return name
}

var (
	// hidingTag matches tags that hide a field from an encoder or a logger, such
	// as json:"-", and share options under a misspelt key.
	hidingTag = regexp.MustCompile(`(?i)\S+:"-"|\bshar\w*:"(own|near)"|\b(private|secret|sensitive|hidden|redact):"(true)?"`)
	// privateName matches identifiers that suggest a private value.
	privateName = regexp.MustCompile(`(^(secret|password|private|hidden)|Secret|Password|Private|Hidden)s?($|[^a-z])`)
)

const (
	hideOrShow = `tag it share:"-", or share:"all" if players may see it`
	unsavedTag = `cbor:"-"`
)

// looksHidden returns why a field looks hidden and how to settle that, or "".
func (f *sharedField) looksHidden() string {
	if f.Anonymous && !f.IsExported() && f.Type.Kind() == reflect.Pointer && hasExported(f.Type.Elem()) {
		return `is an unexported embedded pointer, whose fields cannot be shared: embed it by value, name it, or tag it share:"-"`
	}
	if f.tagged("all") {
		return ""
	}
	for i, t := range f.types {
		declared := i == 0 && (f.tagged("own") || f.tagged("near"))
		switch {
		case !isDefined(t) || declared:
		case hasOwnJSON(t):
			return fmt.Sprintf("is a %v, whose MarshalJSON hides nothing in shared state: tag its secret fields share:\"-\", and this one share:\"all\"", t)
		case f.ownerOnly:
		case byMember(t):
			return fmt.Sprintf(`is a %v, which is not a rooms.Own even if it is defined from one: tag it share:"own", or share:"all" if all players may see all entries`, t)
		case located(t):
			return fmt.Sprintf(`is a %v, which is not a rooms.Near even if it is defined from one: tag it share:"near", or share:"all" if all players may see all entries`, t)
		}
	}
	if f.declaresSharing() {
		return ""
	}
	if f.view != nil && hasOwnJSON(f.view) {
		return fmt.Sprintf("is shared whatever %v.MarshalJSON does: %s", f.view, hideOrShow)
	}
	for _, tag := range hidingTag.FindAllString(string(f.Tag), -1) {
		if tag != unsavedTag {
			return "has the tag " + tag + ", which does not hide it from players: " + hideOrShow
		}
	}
	return ""
}

// declaresSharing reports whether a field's tag or type says that it is meant for clients.
func (f *sharedField) declaresSharing() bool {
	isProtobufInternal := strings.HasPrefix(f.Name, "XXX_") // a game cannot tag those
	name := special(f.Type)
	return f.Tag.Get("share") != "" || name != "" && name != "MemberID" || isProtobufInternal
}

// hasOwnJSON reports whether t is a struct whose own code writes its JSON, and may leave out some of its fields.
func hasOwnJSON(t reflect.Type) bool {
	if t.Kind() != reflect.Struct || !hasExported(t) || !gotype.MethodsOf(t).Has(gotype.WritesJSON) {
		return false
	}
	f, _ := t.FieldByName("Time")
	embedsTime := f.Anonymous && f.Type == timeType
	return !embedsTime
}

// looksPrivate returns why a field may be meant to be private, or "".
func (f *sharedField) looksPrivate() string {
	if gotype.SavedTagOf(f.StructField).Skip {
		return "has the tag " + unsavedTag + ", which does not hide it from players"
	}
	for _, t := range f.types {
		if isDefined(t) && t.Kind() != reflect.Bool && privateName.MatchString(baseName(t)) {
			return fmt.Sprintf("is a %v", t)
		}
	}
	if f.Type.Kind() != reflect.Bool && privateName.MatchString(f.Name) {
		return "has a name that suggests a secret"
	}
	return ""
}
