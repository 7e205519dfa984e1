package statesync

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/schema"
)

// Plan describes how values of one type are shared with clients. It is
// immutable, so rooms can share it.
type Plan struct {
	view  reflect.Type
	all   *form    // the common part, a struct
	alone *form    // the private part, a struct whose fields are sights
	sight []*sight // in the order of alone's fields
	rows  layout   // layout of the single row that holds the common part
	walks []*form  // all maps
	looks bool     // the handler has an Eye method

	marked   bool                     // a field is tagged marked
	rare     map[string]time.Duration // the intervals of rare fields, by path
	warnings []string
	scales   scales
}

// sight is an Own or Near field.
type sight struct {
	rows *form // the game's map, by member (Own) or by key (Near)
	near bool
	team bool // the Own's entries are pointers, which members may share
}

// NewPlan compiles the plan for the type that a handler's Shared returns. looks
// reports whether the handler has an Eye method.
func NewPlan(view reflect.Type, looks bool) (*Plan, error) {
	p, err := newPlan(view, looks, nil)
	if err != nil {
		return nil, err
	}
	if err := checkAudience(view); err != nil {
		return nil, inShared(err)
	}
	return p, nil
}

func newPlan(view reflect.Type, looks bool, adaptations []adaptation) (*Plan, error) {
	if view == nil || view.Kind() != reflect.Pointer || view.Elem().Kind() != reflect.Struct {
		return nil, inShared(fmt.Errorf("it returns %v: want a pointer to a struct, such as &state.Table", view))
	}
	c := compiler{plan: &Plan{view: view, looks: looks}, looks: looks}
	t := view.Elem()
	top, err := c.structure(t, rootName(t), nil)
	if err != nil {
		return nil, inShared(err)
	}
	p := c.plan
	p.all, p.alone = &form{kind: kindStruct, path: top.path}, &form{kind: kindStruct, path: top.path}
	for _, f := range top.fields {
		if f.source == fromSight {
			p.alone.fields = append(p.alone.fields, f)
		} else {
			p.all.fields = append(p.all.fields, f)
		}
	}
	p.adapt(adaptations)
	if err := p.all.findMembers(false); err != nil {
		return nil, inShared(err)
	}
	p.rows.place(p.all)
	p.all.planRows()
	for i, s := range p.sight {
		if err := s.rows.findMembers(false); err != nil {
			return nil, inShared(err)
		}
		s.rows.offset = p.alone.fields[i].offset
		var l layout
		l.place(s.rows)
		s.rows.planRows()
	}
	return p, nil
}

// plans caches all compiled plans. A host runs many rooms of few kinds.
var plans sync.Map // planKey to *Plan

type planKey struct {
	view  reflect.Type
	looks bool
}

// PlanOf is like NewPlan, but caches the result.
func PlanOf(view reflect.Type, looks bool) (*Plan, error) {
	if p, ok := plans.Load(planKey{view, looks}); ok {
		return p.(*Plan), nil
	}
	p, err := NewPlan(view, looks)
	if err != nil {
		return nil, err
	}
	plans.Store(planKey{view, looks}, p)
	return p, nil
}

// inShared attributes an error to the handler's Shared method.
func inShared(err error) error { return fmt.Errorf("%s: %w", "Shared", err) }

func rootName(t reflect.Type) string {
	if t.Name() == "" {
		return "struct"
	}
	return t.Name()
}

// HasAlone reports whether the state has a private part.
func (p *Plan) HasAlone() bool { return len(p.sight) > 0 }

// HasNear reports whether the state has a Near field.
func (p *Plan) HasNear() bool {
	return slices.ContainsFunc(p.sight, func(s *sight) bool { return s.near })
}

// home is the package that defines Own, Near, Applied and Connected.
const home = "github.com/limpet-games/limpet/rooms"

// special returns the name, without type arguments, of a special type of
// package rooms, or "".
func special(t reflect.Type) string {
	if t.PkgPath() != home {
		return ""
	}
	name, _, _ := strings.Cut(t.Name(), "[")
	switch {
	case (name == "Own" || name == "Near") && t.Kind() == reflect.Map,
		(name == "Applied" || name == "MemberID") && t.Kind() == reflect.Uint64, name == "Connected" && t.Kind() == reflect.Bool:
		return name
	}
	return ""
}

type compiler struct {
	plan   *Plan
	looks  bool
	within []reflect.Type // the enclosing types
}

var (
	timeType     = reflect.TypeFor[time.Time]()
	durationType = reflect.TypeFor[time.Duration]()
)

// value compiles the form for type t. A tag's options for numbers also apply to
// the elements of lists and maps.
func (c *compiler) value(t reflect.Type, path string, tag tag) (*form, error) {
	f := &form{path: path, source: source(t.Kind()), goType: t, per: 1, length: -1}
	switch t {
	case timeType:
		f.kind, f.source = kindNumber, fromTime
		return f, tag.check(f)
	case durationType:
		f.kind, f.source = kindNumber, fromDuration
		return f, tag.check(f)
	}
	switch name := tag.special(t); name {
	case "Own", "Near":
		return nil, fmt.Errorf("%s is a nested rooms.%s: make it a top-level field of %s",
			path, name, rootName(c.plan.view.Elem()))
	case "Applied":
		f.kind, f.source, f.marks = kindNumber, fromApplied, markApplied
		return f, tag.check(f)
	case "Connected":
		f.kind, f.source = kindBool, fromConnected
		return f, tag.check(f)
	}
	var err error
	if k := t.Kind(); k == reflect.Pointer || k == reflect.Slice || k == reflect.Array || k == reflect.Map {
		if err := c.descend(t, path); err != nil {
			return nil, err
		}
		defer c.ascend()
	}
	switch t.Kind() {
	case reflect.Bool:
		f.kind = kindBool
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64,
		reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		if f.kind = kindNumber; tag.text {
			f.kind, f.digits = kindText, true
		}
	case reflect.Float64, reflect.Float32:
		switch {
		case tag.per > 0:
			f.kind, f.per = kindNumber, tag.per
		case t.Kind() == reflect.Float64:
			f.kind = kindFloat
		default:
			f.kind = kindSingle
		}
	case reflect.String:
		f.kind = kindText
	case reflect.Pointer:
		if t.Elem().Kind() == reflect.Pointer {
			return nil, fmt.Errorf("%s is a pointer to a pointer: use a single pointer, or tag it share:\"-\"", path)
		}
		f.kind = kindOptional
		f.of, err = c.value(t.Elem(), path, tag)
		return f, err
	case reflect.Slice, reflect.Array:
		return c.list(f, t, tag)
	case reflect.Map:
		return c.mapOf(f, t, tag)
	case reflect.Struct:
		if _, err := c.structure(t, path, f); err != nil {
			return nil, err
		}
		if err := tag.spread(path, f.fields); err != nil {
			return nil, err
		}
		tag.per = 0
	default:
		return nil, fmt.Errorf("%s is %s, which cannot be shared: %s", path, article(t), wayOut(t))
	}
	return f, tag.check(f)
}

func article(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Interface:
		return "an interface"
	case reflect.Func:
		return "a function"
	case reflect.Chan:
		return "a channel"
	}
	return "a " + t.Kind().String()
}

func wayOut(t reflect.Type) string {
	if t.Kind() == reflect.Interface {
		return `use a concrete type, or tag it share:"-"`
	}
	return `tag it share:"-"`
}

func (c *compiler) list(f *form, t reflect.Type, tag tag) (*form, error) {
	if t.Kind() == reflect.Array {
		f.length = t.Len()
	}
	if schema.IsBytes(t, tag.bytes) {
		f.kind = kindBytes
		return f, tag.check(f)
	}
	if f.length > maxRows {
		return nil, fmt.Errorf("%s has %d rows, and the limit is %d: make it smaller, or tag it share:\"-\"", f.path, f.length, maxRows)
	}
	f.kind = kindList
	of, err := c.value(t.Elem(), f.path, tag)
	if err != nil {
		return nil, err
	}
	f.of = of
	row := of
	if row.kind == kindOptional {
		row = row.of
	}
	if row.kind != kindStruct {
		return f, nil
	}
	if i := slices.IndexFunc(row.fields, (*form).marksKey); i >= 0 {
		f.kind, f.of, f.key, f.compact = kindKeyed, row, row.fields[i], tag.compact
		if of != row && !tag.compact && (tag.sparse || f.length >= 0) {
			f.byPlace()
		}
		return f, nil
	}
	c.warnUnusedKey(f, row)
	if s := row.smooth(); s != nil {
		return nil, fmt.Errorf("%s is smooth, but the rows of %s have no key: "+
			"tag one of their fields share:\"key\", or make it a map", s.path, f.path)
	}
	return f, nil
}

// smooth returns an interpolated field in f's row, or nil.
func (f *form) smooth() *form {
	if f == nil || f.key != nil {
		return nil
	}
	for _, x := range f.fields {
		if x.marks&(markSmooth|markSmoothArray) != 0 {
			return x
		}
		if s := x.smooth(); s != nil {
			return s
		}
	}
	return f.of.smooth()
}

// findMembers marks the rows that belong to a member, and checks that every
// Applied and Connected is in one. known is set if f is already inside such a
// row.
func (f *form) findMembers(known bool) error {
	if f == nil {
		return nil
	}
	if (f.source == fromApplied || f.source == fromConnected) && !known {
		return fmt.Errorf("%s is a rooms.%s, but is not in a member's row: "+
			"put it in the rows of a map keyed by rooms.MemberID", f.path, f.goType.Name())
	}
	if f.key != nil && special(f.key.goType) == "MemberID" {
		f.ofMembers, known = true, true
	}
	for _, x := range f.fields {
		if err := x.findMembers(known); err != nil {
			return err
		}
	}
	return f.of.findMembers(known)
}

func (c *compiler) mapOf(f *form, t reflect.Type, tag tag) (*form, error) {
	f.kind = kindMap
	switch t.Key().Kind() {
	case reflect.String, reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64,
		reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
	default:
		return nil, fmt.Errorf("%s has keys of type %v: shared maps need string or integer keys; "+
			"use one of those, or tag it share:\"-\"", f.path, t.Key())
	}
	var err error
	keys, integers := none, source(t.Key().Kind()).integer() && t.Key() != durationType
	if keys.text = tag.textKeys && integers; tag.text && integers && !holdsIntegers(t) { // the tag can only refer to the keys
		keys.text, tag.text = true, false
	}
	if f.key, err = c.value(t.Key(), f.path, keys); err != nil {
		return nil, err
	}
	if f.key.source == fromApplied {
		return nil, fmt.Errorf("%s has keys of type rooms.Applied, which the room fills in: choose another type", f.path)
	}
	if f.of, err = c.value(t.Elem(), f.path, tag); err != nil {
		return nil, err
	}
	if f.of.kind == kindOptional { // a nil entry counts as absent
		f.of = f.of.of
	}
	f.walk = len(c.plan.walks)
	c.plan.walks = append(c.plan.walks, f)
	return f, nil
}
