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

// JSONBreaks is like Breaks, for one kind and without its shared state.
func (p *Program) JSONBreaks(kind string, next *Program) (lines []string) {
	if p.Data[kind] == nil || next.Data[kind] == nil {
		return nil
	}
	if next.Data[kind].NoInputs && !p.Data[kind].NoInputs {
		lines = append(lines, "kind "+kind+": rooms no longer take inputs; those of old clients are rejected")
	}
	for _, b := range slices.Concat(p.breaks(kind, next, sent), p.breaks(kind, next, received)) {
		lines = append(lines, "kind "+kind+": "+b.String())
	}
	return lines
}

// OfShared describes a change of a kind's shared state, and its effect.
func (c Change) OfShared(kind string) string {
	effect := "connected clients may misread it"
	if c.Is == "" {
		effect = "connected clients lose it"
	}
	return "kind " + kind + ": " + c.describe(cmp.Or(c.Field, "shared state"), effect)
}

func (c Change) describe(what, effect string) string {
	if c.Is == "" {
		return fmt.Sprintf("%s is removed; %s", what, effect)
	}
	return fmt.Sprintf("%s changes from %s to %s; %s", what, c.Was, c.Is, effect)
}

var effectTexts = [...]string{
	Lost:         "old clients lose it",
	Misread:      "old clients may misread it",
	Ignored:      "what old clients send in it is ignored",
	Dropped:      "what old clients send in it is ignored, unless this is a rollback",
	LooksRenamed: "old clients send it instead of ",
	TypeRemoved:  "old clients that send it get an error",
	Retyped:      "what old clients send may be rejected or misread",
	NeverDecodes: "what old clients send may be rejected or misread",
}

// String describes the change and its effect.
func (b Break) String() string {
	what := strings.TrimSuffix(b.Type.String()+"."+b.Change.Field, ".")
	return b.Change.describe(what, effectTexts[b.Effect]+PathName(strings.Join(b.Instead, " or ")))
}

// String returns the type's name in messages, such as "request Sell".
func (r TypeRef) String() string {
	switch r.Role {
	case JoinData:
		return "join data"
	case Settings:
		return "settings type"
	}
	return string(r.Role) + " " + r.Name
}

// compareRefs orders types as messages list them.
func compareRefs(a, b TypeRef) int { return strings.Compare(a.String(), b.String()) }
