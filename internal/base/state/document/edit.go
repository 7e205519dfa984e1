package document

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Edit is a change of a document. Both sides may omit the keys that it leaves unchanged.
type Edit struct {
	Before json.RawMessage `json:"before"`
	After  json.RawMessage `json:"after"`
}

// NewEdit returns the edit that leads from one document to another, without the unchanged keys.
func NewEdit(before, after any) Edit {
	before, after = trim(before, after)
	return Edit{Encode(before), Encode(after)}
}

func trim(before, after any) (any, any) {
	if !isObject(before) || !isObject(after) {
		return before, after
	}
	b, a := map[string]any{}, map[string]any{}
	for _, key := range keysOf(before, after) {
		x, y := at(before, key), at(after, key)
		if Equal(x, y) {
			continue
		}
		x, y = trim(x, y)
		if x != (absent{}) {
			b[key] = x
		}
		if y != (absent{}) {
			a[key] = y
		}
	}
	return b, a
}

// Reverse returns the edit that takes e back.
func (e Edit) Reverse() Edit { return Edit{e.After, e.Before} }

// Parse returns both sides as documents.
func (e Edit) Parse() (before, after any, err error) {
	if before, err = Parse(e.Before); err != nil {
		return nil, nil, fmt.Errorf("before the edit: %w", err)
	}
	after, err = Parse(e.After)
	return before, after, err
}

// Only returns the part of e that changes the value at p. It is still an edit of the whole document.
func (e Edit) Only(p Path) (Edit, error) {
	before, after, err := e.Parse()
	if err != nil {
		return Edit{}, err
	}
	after, err = p.only(before, after)
	if err != nil {
		return Edit{}, fmt.Errorf("%s: %w", p, err)
	}
	return NewEdit(before, after), nil
}

// only returns before, with the value that after has at p. Either may be absent{}.
func (p Path) only(before, after any) (any, error) {
	if len(p) == 0 {
		return after, nil
	}
	was, is := at(before, p[0]), at(after, p[0])
	if Equal(was, is) {
		return before, nil
	}
	v, err := p[1:].only(was, is)
	if err != nil {
		return nil, err
	}
	if v != (absent{}) {
		return p[:1].With(before, v)
	}
	object, ok := before.(map[string]any)
	if !ok {
		return nil, ErrMissing
	}
	object = maps.Clone(object)
	delete(object, p[0])
	return object, nil
}

// maxConflictsNamed limits the text of a ConflictError.
const maxConflictsNamed = 3

// ConflictError lists the conflicts that have prevented an edit.
type ConflictError []Conflict

// Error implements error.
func (e ConflictError) Error() string {
	var parts []string
	for _, c := range e[:min(len(e), maxConflictsNamed)] {
		field := cmp.Or(c.Field, "the value")
		if c.Removed {
			parts = append(parts, fmt.Sprintf("%.60s has since been removed", field))
		} else {
			parts = append(parts, fmt.Sprintf("%.60s has changed since, from %.40s to %.40s", field, cmp.Or(c.Expected, "(none)"), cmp.Or(c.Found, "(none)")))
		}
	}
	if more := len(e) - len(parts); more > 0 {
		parts = append(parts, fmt.Sprintf("and %d more", more))
	}
	return "conflict: " + strings.Join(parts, "; ")
}

// Apply returns current with the changes of e. If they conflict with others, it returns a [ConflictError], unless force is
// set and e can win.
func (e Edit) Apply(current any, force bool) (any, error) {
	before, after, err := e.Parse()
	if err != nil {
		return nil, err
	}
	merged, conflicts := Merge(before, after, current)
	if force {
		conflicts = slices.DeleteFunc(conflicts, func(c Conflict) bool { return !c.Removed })
	}
	if len(conflicts) > 0 {
		return nil, ConflictError(conflicts)
	}
	return merged, nil
}
