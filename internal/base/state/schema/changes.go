package schema

import (
	"slices"
	"strconv"
	"strings"
)

// Change describes a field whose type differs between two
// programs, or that was removed.
type Change struct {
	Field string `json:"field"`        // such as players.hp; "" for the whole state
	Was   string `json:"was"`          // the old type
	Is    string `json:"is,omitempty"` // the new type; "" if the field was removed
}

// maxChanges limits the changes listed per kind.
const maxChanges = 100

// SharedChanges lists the fields of a kind's shared state that next removes or
// changes, which could break clients written for p. Added fields are compatible
// and are not listed.
func (p *Program) SharedChanges(kind string, next *Program) []Change {
	return p.sharedChanges(kind, next, shared)
}

// SharedLosses returns those of SharedChanges by which clients no longer get a field, or get a value of another form. It
// leaves out the fields that next lists as obsolete.
func (p *Program) SharedLosses(kind string, next *Program) []Change {
	return slices.DeleteFunc(p.sharedChanges(kind, next, sharedForms), func(c Change) bool {
		return next.Data[kind] == nil || covers(next.Data[kind].Obsolete, c.SharedName())
	})
}

// SharedName returns the name that a changed field of the shared state has in rooms.Kind.Obsolete.
func (c Change) SharedName() string { return strings.TrimSuffix("shared."+c.Field, ".") }

// covers reports whether name is one of names, or lies within one.
func covers(names []string, name string) bool {
	return slices.ContainsFunc(names, func(outer string) bool { return strings.HasPrefix(name+".", outer+".") })
}

func (p *Program) sharedChanges(kind string, next *Program, f flow) []Change {
	now, then := p.shared(kind), next.shared(kind)
	switch {
	case now == nil:
		return nil
	case then == nil:
		return []Change{{Was: now.String()}}
	}
	return newComparison(p.Structs, next.Structs, f).compare(*now, *then)
}

func (p *Program) shared(kind string) *Type {
	if k := p.Data[kind]; k != nil {
		return k.Shared
	}
	return nil
}

// flow is the way in which data travels, which decides what is compatible.
type flow int

const (
	shared      flow = iota // state, to clients
	sharedForms             // the same, whether or not a value may be null or have a fraction
	received                // JSON, to clients
	sent                    // JSON, from clients
)

func newComparison(now, next map[string]*Struct, f flow) *comparison {
	return &comparison{flow: f, now: now, next: next, known: map[[2]string][]Change{}}
}

type comparison struct {
	flow      flow
	now, next map[string]*Struct
	known     map[[2]string][]Change // cached results, by pair of struct names
}

// compare lists the changes from a to b, with field paths relative to them.
func (c *comparison) compare(a, b Type) []Change {
	if a.Form == Optional { // a value that is no longer optional is compatible
		a = *a.Of
		if b.Form == Optional {
			b = *b.Of
		}
	}
	if (c.flow == sent || c.flow == sharedForms) && b.Form == Optional {
		b = *b.Of
	}
	writer, reader := b, a
	if c.flow == sent {
		writer, reader = a, b
	}
	if reader.takesAny(writer.Form) {
		return nil
	}
	if a.Form != b.Form || a.Form == Map && a.Key.Form != b.Key.Form {
		return []Change{{Was: a.String(), Is: b.String()}}
	}
	losesFractions := reader.Integer && !writer.Integer
	otherUnit := c.flow != shared && a.Note != b.Note // the notes of shared state also say who sees it
	if (losesFractions || otherUnit) && c.flow != sharedForms {
		return []Change{{Was: a.detailed(), Is: b.detailed()}}
	}
	if c.flow == sent && b.narrows(a) { // clients have one type for all integers that they read
		return []Change{{Was: a.integerName(), Is: b.integerName()}}
	}
	switch a.Form {
	case List, Map, Record:
		return c.compare(*a.Of, *b.Of)
	case Object:
		return c.objects(a, b)
	}
	return nil
}

// objects compares two structs. Each pair of named structs is compared only
// once.
func (c *comparison) objects(a, b Type) []Change {
	names := [2]string{a.Struct, b.Struct}
	if known, ok := c.known[names]; ok && a.Struct != "" && b.Struct != "" {
		return known
	}
	c.known[names] = nil
	next := b.fields(c.next)
	var all []Change
	for _, f := range a.fields(c.now) {
		i := slices.IndexFunc(next, func(o Field) bool { return o.Name == f.Name })
		if i < 0 && c.flow == sent { // decoding ignores case
			i = slices.IndexFunc(next, func(o Field) bool { return strings.EqualFold(o.Name, f.Name) })
		}
		if i < 0 {
			all = append(all, Change{Field: f.Name, Was: f.Type.String()})
			continue
		}
		is := next[i].Type
		if c.flow != sent && next[i].Omitted && !f.Omitted {
			all = append(all, Change{Field: f.Name, Was: f.Type.String(), Is: is.String() + " or nothing"})
		}
		for _, inside := range c.compare(f.Type, is) {
			if inside.Field != "" {
				inside.Field = "." + inside.Field
			}
			inside.Field = f.Name + inside.Field
			all = append(all, inside)
		}
	}
	all = all[:min(len(all), maxChanges)]
	c.known[names] = all
	return all
}

// fields returns an object's fields, looking up a named type in structs.
func (t Type) fields(structs map[string]*Struct) []Field {
	if s := structs[t.Struct]; s != nil {
		return s.Fields
	}
	return t.Fields
}

// takesAny reports whether the type can hold all values of a form.
func (t Type) takesAny(f Form) bool {
	anyObject := t.Form == Record && t.Of.Form == Unknown
	return t.Form == Unknown || (anyObject && f == Object)
}

// narrows reports whether t is known to lack some values of the integer type old.
func (t Type) narrows(old Type) bool {
	switch {
	case t.Bits == 0 || old.Bits == 0:
		return false
	case t.Unsigned == old.Unsigned:
		return t.Bits < old.Bits
	}
	return t.Unsigned || t.Bits <= old.Bits
}

// integerName returns a name such as uint8.
func (t Type) integerName() string {
	if t.Unsigned {
		return "uint" + strconv.Itoa(t.Bits)
	}
	return "int" + strconv.Itoa(t.Bits)
}

// detailed is like String, and also tells integers and units apart.
func (t Type) detailed() string {
	text := t.String()
	if t.Integer {
		text = "integer"
	}
	if t.Note != "" {
		text += " (" + t.Note + ")"
	}
	return text
}

// String returns a short description of the type.
func (t Type) String() string {
	switch {
	case t.Form == Optional && t.Of != nil:
		return t.Of.String() + " or null"
	case t.Form == Map && t.Key != nil:
		return "map by " + t.Key.String()
	}
	return string(t.Form)
}
