// Package loss summarizes the stored data that a build has no place for, for the
// reports of "limpet rehearse" and "rollout".
package loss

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// maxNames limits the names in a Tally. The keys of a map that has become a
// struct are names too, so their number is unlimited.
const maxNames = 100

// Tally counts the rooms that would lose data, by kind and name. The zero value
// is ready for use.
type Tally struct {
	Rooms int // that lose anything

	names   map[name]count
	kinds   map[string]bool
	omitted bool
}

type name struct{ kind, data string }

type count struct {
	rooms   int
	example string
}

// Add records what a room, given as KIND/NAME, would lose.
func (t *Tally) Add(room string, lost []string) {
	if len(lost) == 0 {
		return
	}
	if t.Rooms++; t.names == nil {
		t.names, t.kinds = map[name]count{}, map[string]bool{}
	}
	kind, _, _ := strings.Cut(room, "/")
	t.kinds[kind] = true
	for _, data := range lost {
		c, known := t.names[name{kind, data}]
		if !known && len(t.names) == maxNames {
			t.omitted = true
			continue
		}
		t.names[name{kind, data}] = count{c.rooms + 1, min(cmp.Or(c.example, room), room)}
	}
}

// Kinds returns the kinds that would lose data, sorted.
func (t *Tally) Kinds() []string { return slices.Sorted(maps.Keys(t.kinds)) }

// String returns a line for each name, without a final newline.
func (t *Tally) String() string {
	var lines []string
	for _, n := range slices.SortedFunc(maps.Keys(t.names), func(a, b name) int {
		return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.data, b.data))
	}) {
		c := t.names[n]
		rooms := fmt.Sprintf("%d rooms, such as %s,", c.rooms, c.example)
		if c.rooms == 1 {
			rooms = "1 room, " + c.example + ","
		}
		lines = append(lines, fmt.Sprintf("  kind %s: %q has data in %s and no place in this build", n.kind, n.data, rooms))
	}
	if t.omitted {
		lines = append(lines, "  and more")
	}
	return strings.Join(lines, "\n")
}

// Advice tells a game's developer what to do about the losses. It ends with a line of code for each kind.
func (t *Tally) Advice() string {
	byKind := map[string][]string{}
	for n := range t.names {
		byKind[n.kind] = append(byKind[n.kind], n.data)
	}
	return "Keep the old name (a field's in a tag such as `json:\"Old,renamed\"`), type and constants, or increase " +
		"Kind.StateVersion and implement Upgrade. If the field still exists, Upgrade has left it empty: let it copy the field, and not " +
		"assign the whole state. If the loss is intended, add the name to Kind.Obsolete:" + obsoleteLines(byKind)
}
