package schema

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// This file decides what a change of a JSON type does to clients of the previous program. breaks_text.go words that.

// A Break is a change of a type that clients or backends of the previous program may notice.
type Break struct {
	Type   TypeRef
	Change Change
	Effect Effect

	// These are set if the effect is LooksRenamed.
	Instead  []string // the paths of the added fields that may have replaced the removed one
	Obsolete string   // the name with which Kind.Obsolete says that the field is not renamed
}

// An Effect is what a Break does.
type Effect int

// The effects on the types that clients receive, and then on those that they send.
const (
	Lost    Effect = iota // a field or the type is removed
	Misread               // a field has another type

	Ignored      // the join data is removed, or a field that Kind.Obsolete lists
	Dropped      // another field is removed; hosts ignore it, unless they have never had it
	LooksRenamed // a field is removed, and others are added
	TypeRemoved  // no route takes the type
	Retyped      // a field has another type, which takes some of its values
	NeverDecodes // a field has another type of JSON
)

// Rejects reports whether hosts reject whatever has a value in the changed field or type.
func (e Effect) Rejects() bool { return e == LooksRenamed || e == TypeRemoved || e == NeverDecodes }

// A TypeRef identifies one of a kind's JSON types.
type TypeRef struct {
	Role Role
	Name string // "" for JoinData and Settings, of which a kind has one each
}

// A Role is the use that a kind makes of a type.
type Role string

// The roles of the types that clients and backends send, and then of those that they receive.
const (
	input    Role = "input"
	request  Role = "request"
	command  Role = "command"
	JoinData Role = "join"
	Settings Role = "create"

	message         Role = "message"
	requestResponse Role = "response to" // its TypeRef has the name of the request
	commandResponse Role = "response to command"
)

// SentBreaks returns the changes of the types that a kind's clients and backends send.
func (p *Program) SentBreaks(kind string, next *Program) []Break { return p.breaks(kind, next, sent) }

func (p *Program) breaks(kind string, next *Program, f flow) (all []Break) {
	was, is := p.Data[kind], next.Data[kind]
	if was == nil || is == nil {
		return nil
	}
	c := newComparison(p.Structs, next.Structs, f)
	now, then := p.jsonTypes(kind, f), next.jsonTypes(kind, f)
	for _, ref := range slices.SortedFunc(maps.Keys(now), compareRefs) {
		all = append(all, c.breaks(ref, now[ref], then[ref], is.Obsolete)...)
	}
	for _, name := range slices.Sorted(maps.Keys(was.Commands)) {
		a, b := was.Commands[name], is.Commands[name]
		c := newComparison(a.Structs, b.Structs, f)
		if f == sent {
			all = append(all, c.breaks(TypeRef{command, name}, a.Data, b.Data, is.Obsolete)...)
		} else if b.Data.Form != "" {
			all = append(all, c.breaks(TypeRef{commandResponse, name}, a.Response, b.Response, nil)...)
		}
	}
	return all
}

// breaks returns the changes of one type. b is zero if the type is removed.
func (c *comparison) breaks(ref TypeRef, a, b Type, obsolete []string) (all []Break) {
	if b.Form == "" {
		return []Break{{Type: ref, Effect: c.effectOfRemoval(ref)}}
	}
	added := Lacks(Paths(a, c.now), Paths(b, c.next))
	for _, change := range c.compare(a, b) {
		names := c.obsoleteNames(ref, b, change.Field)
		isObsolete := slices.ContainsFunc(names, func(name string) bool { return covers(obsolete, name) })
		x := Break{Type: ref, Change: change, Effect: c.effectOf(change, isObsolete, len(added) > 0)}
		if x.Effect == LooksRenamed {
			x.Instead, x.Obsolete = replacements(change.Field, added), names[0]
		}
		all = append(all, x)
	}
	return all
}

// effectOfRemoval returns the effect of removing a whole type.
func (c *comparison) effectOfRemoval(ref TypeRef) Effect {
	switch {
	case c.flow == received:
		return Lost
	case ref.Role == JoinData:
		return Ignored
	}
	return TypeRemoved
}

// effectOf returns the effect of a change within a type.
func (c *comparison) effectOf(change Change, isObsolete, hasNewFields bool) Effect {
	removed := change.Is == ""
	switch {
	case c.flow == received && removed:
		return Lost
	case c.flow == received:
		return Misread
	case change.neverDecodes():
		return NeverDecodes
	case !removed:
		return Retyped
	case isObsolete:
		return Ignored
	case hasNewFields:
		return LooksRenamed
	}
	return Dropped
}

// obsoleteNames returns the names that a field of a sent type has in Kind.Obsolete, the usual one first.
func (c *comparison) obsoleteNames(ref TypeRef, t Type, field string) []string {
	byRole := string(ref.Role) + "." + field
	if ref.Name != "" {
		return []string{ref.Name + "." + field, byRole}
	}
	if s := c.next[t.Struct]; s != nil {
		return []string{byRole, s.Name + "." + field}
	}
	return []string{byRole}
}

// neverDecodes reports whether the old type and the new one are different types of JSON.
func (c Change) neverDecodes() bool {
	distinct := []Form{Boolean, Number, Text, List, Object}
	return c.Was != c.Is && slices.Contains(distinct, Form(c.Was)) && slices.Contains(distinct, Form(c.Is))
}

// jsonTypes returns the types that a kind's clients send or receive.
func (p *Program) jsonTypes(kind string, f flow) map[TypeRef]Type {
	k, all := p.Data[kind], map[TypeRef]Type{}
	add := func(role Role, types []Type) {
		for i, t := range types {
			name := fmt.Sprint("#", i+1)
			if len(t.Texts) > 0 { // what tells the type from the others on the wire
				name = strings.Join(slices.Sorted(maps.Values(t.Texts)), "/")
			} else if s := p.Structs[t.Struct]; s != nil {
				name = s.Name
			}
			all[TypeRef{role, name}] = t
		}
	}
	if f == sent {
		add(input, k.Inputs)
		add(request, k.Requests)
		if k.Join != nil {
			all[TypeRef{Role: JoinData}] = *k.Join
		}
		if k.Create != nil {
			all[TypeRef{Role: Settings}] = *k.Create
		}
		return all
	}
	add(message, k.Messages)
	for name, t := range k.Responses {
		if t.Form != Unknown {
			all[TypeRef{requestResponse, name}] = t
		}
	}
	return all
}
