package schema

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Breaks describes, a line each, all changes in next that break clients written for p.
func (p *Program) Breaks(next *Program) (lines []string) {
	for _, kind := range slices.Sorted(maps.Keys(p.Data)) {
		if _, served := next.Data[kind]; !served {
			lines = append(lines, "kind "+kind+" is removed; old clients cannot join it")
			continue
		}
		for _, c := range p.SharedChanges(kind, next) {
			lines = append(lines, c.OfShared(kind))
		}
		lines = append(lines, p.JSONBreaks(kind, next)...)
	}
	return lines
}

// OfShared describes a change of a kind's shared state, and its effect.
func (c Change) OfShared(kind string) string {
	return "kind " + kind + ": " + c.describe(cmp.Or(c.Field, "shared state"), "connected clients lose it", "connected clients may misread it")
}

func (c Change) describe(what, ifRemoved, ifChanged string) string {
	if c.Is == "" {
		return fmt.Sprintf("%s is removed; %s", what, ifRemoved)
	}
	return fmt.Sprintf("%s changes from %s to %s; %s", what, c.Was, c.Is, ifChanged)
}

// JSONBreaks is like Breaks, for one kind and without its shared state.
func (p *Program) JSONBreaks(kind string, next *Program) (lines []string) {
	if p.Data[kind] == nil || next.Data[kind] == nil {
		return nil
	}
	if next.Data[kind].NoInputs && !p.Data[kind].NoInputs {
		lines = append(lines, "kind "+kind+": rooms no longer take inputs; those of old clients are rejected")
	}
	for _, b := range slices.Concat(p.SentBreaks(kind, next), p.breaks(kind, next, received)) {
		lines = append(lines, "kind "+kind+": "+b.Text)
	}
	return lines
}

// A Break is a change of a type that old clients or backends may notice.
type Break struct {
	Type string // such as "request Sell", or JoinData or Settings
	Text string

	// The rest is for the types that they send.
	Rejected    bool // hosts reject whatever has a value there
	TypeRemoved bool
	Obsolete    string // of a field that looks renamed, its name for Kind.Obsolete
}

// The names of the types of which a kind has at most one.
const (
	JoinData = "join data"
	Settings = "settings type"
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
	for _, name := range slices.Sorted(maps.Keys(now)) {
		all = append(all, c.breaks(name, now[name], then[name], is.Obsolete)...)
	}
	for _, name := range slices.Sorted(maps.Keys(was.Commands)) {
		a, b := was.Commands[name], is.Commands[name]
		c := newComparison(a.Structs, b.Structs, f)
		if f == sent {
			all = append(all, c.breaks("command "+name, a.Data, b.Data, is.Obsolete)...)
		} else if b.Data.Form != "" {
			all = append(all, c.breaks("response to command "+name, a.Response, b.Response, nil)...)
		}
	}
	return all
}

// breaks returns the changes of one type. b is zero if the type is removed.
func (c *comparison) breaks(name string, a, b Type, obsolete []string) (all []Break) {
	changes := []Change{{}}
	if b.Form != "" {
		changes = c.compare(a, b)
	}
	added := Lacks(Paths(a, c.now), Paths(b, c.next))
	for _, change := range changes {
		x, names := Break{Type: name}, c.obsoleteNames(name, b, change.Field)
		isObsolete := slices.ContainsFunc(names, func(name string) bool { return covers(obsolete, name) })
		ifRemoved, ifChanged := "what old clients send in it is ignored", "what old clients send may be rejected or misread"
		switch {
		case c.flow == received:
			ifRemoved, ifChanged = "old clients lose it", "old clients may misread it"
		case b.Form == "" && name != JoinData:
			ifRemoved, x.Rejected, x.TypeRemoved = "old clients that send it get an error", true, true
		case b.Form == "":
		case change.Is != "":
			x.Rejected = change.neverDecodes()
		case isObsolete:
		case len(added) > 0:
			ifRemoved, x.Rejected, x.Obsolete = "old clients send it instead of "+Replacements(change.Field, added), true, names[0]
		default:
			ifRemoved += ", unless this is a rollback"
		}
		x.Text = change.describe(strings.TrimSuffix(name+"."+change.Field, "."), ifRemoved, ifChanged)
		all = append(all, x)
	}
	return all
}

// obsoleteNames returns the names that a field of a sent type has in Kind.Obsolete, the usual one first.
func (c *comparison) obsoleteNames(name string, t Type, field string) []string {
	role, typ, _ := strings.Cut(name, " ")
	if name == Settings {
		role = "create"
	}
	if name == Settings || name == JoinData {
		typ = role
		if s := c.next[t.Struct]; s != nil {
			typ = s.Name
		}
		return []string{role + "." + field, typ + "." + field}
	}
	return []string{typ + "." + field, role + "." + field}
}

// neverDecodes reports whether the old type and the new one are different types of JSON.
func (c Change) neverDecodes() bool {
	distinct := []Form{Boolean, Number, Text, List, Object}
	return c.Was != c.Is && slices.Contains(distinct, Form(c.Was)) && slices.Contains(distinct, Form(c.Is))
}

// jsonTypes returns the types that a kind's clients send or receive, by names such as "request Sell".
func (p *Program) jsonTypes(kind string, f flow) map[string]Type {
	k, all := p.Data[kind], map[string]Type{}
	add := func(role string, types []Type) {
		for i, t := range types {
			name := fmt.Sprint("#", i+1)
			if len(t.Texts) > 0 { // what tells the type from the others on the wire
				name = strings.Join(slices.Sorted(maps.Values(t.Texts)), "/")
			} else if s := p.Structs[t.Struct]; s != nil {
				name = s.Name
			}
			all[role+" "+name] = t
		}
	}
	if f == sent {
		add("input", k.Inputs)
		add("request", k.Requests)
		if k.Join != nil {
			all[JoinData] = *k.Join
		}
		if k.Create != nil {
			all[Settings] = *k.Create
		}
		return all
	}
	add("message", k.Messages)
	add("response", k.Answers)
	for request, t := range k.Responses {
		if t.Form != Unknown {
			all["response to "+request] = t
		}
	}
	return all
}
