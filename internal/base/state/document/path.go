package document

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Path names a value by its keys and indexes. The empty Path is the whole document.
type Path []string

// Any is the step that matches all keys and indexes in [Path.Each].
const Any = "*"

// ParsePath parses steps that are separated by dots, as in Items.sword or Friends.0. A step may be quoted as in Go.
func ParsePath(text string) (p Path, err error) {
	for rest, more := text, text != ""; more; {
		var step string
		if quoted, err := strconv.QuotedPrefix(rest); err == nil && quoted[0] == '"' {
			step, _ = strconv.Unquote(quoted) // cannot fail
			if rest, more = strings.CutPrefix(rest[len(quoted):], "."); !more && rest != "" {
				return nil, fmt.Errorf("field %q: want a dot after a quoted name", text)
			}
		} else if step, rest, more = strings.Cut(rest, "."); step == "" {
			return nil, fmt.Errorf("field %q: want names separated by dots, such as Items.sword", text)
		}
		p = append(p, step)
	}
	return p, nil
}

// String returns the path in the syntax of ParsePath.
func (p Path) String() string {
	steps := slices.Clone(p)
	for i, s := range steps {
		if quoted := strconv.Quote(s); s == "" || strings.ContainsAny(s, ". ") || quoted[1:len(quoted)-1] != s {
			steps[i] = quoted
		}
	}
	return strings.Join(steps, ".")
}

// Get returns the value at p.
func (p Path) Get(doc any) (any, error) {
	for i, step := range p {
		next, ok := child(doc, step)
		if !ok {
			return nil, missing(p[:i+1], doc)
		}
		doc = next
	}
	return doc, nil
}

// With returns a document that has v at p, and shares the rest with doc. The last step may be a new key, or the index
// after the last.
func (p Path) With(doc, v any) (any, error) { return p.with(0, doc, v) }

func (p Path) with(i int, doc, v any) (_ any, err error) {
	if i == len(p) {
		return v, nil
	}
	old, exists := child(doc, p[i])
	if !exists && i < len(p)-1 {
		return nil, missing(p[:i+1], doc)
	}
	if v, err = p.with(i+1, old, v); err != nil {
		return nil, err
	}
	switch parent := doc.(type) {
	case nil: // a nil map
		return map[string]any{p[i]: v}, nil
	case map[string]any:
		parent = maps.Clone(parent)
		parent[p[i]] = v
		return parent, nil
	case []any:
		if n, err := strconv.Atoi(p[i]); err == nil && n >= 0 && n <= len(parent) {
			return slices.Concat(parent[:n], []any{v}, parent[min(n+1, len(parent)):]), nil
		}
	}
	return nil, missing(p[:i+1], doc)
}

func child(doc any, step string) (v any, ok bool) {
	switch parent := doc.(type) {
	case map[string]any:
		v, ok = parent[step]
	case []any:
		if n, err := strconv.Atoi(step); err == nil && n >= 0 && n < len(parent) {
			return parent[n], true
		}
	}
	return v, ok
}

// ErrMissing means that a path leads to no value.
var ErrMissing = errors.New("no such field")

const maxKeysNamed = 12

func missing(p Path, parent any) error {
	if object, _ := parent.(map[string]any); len(object) > 0 && len(object) <= maxKeysNamed {
		return fmt.Errorf("%s: %w; there are %.300q", p, ErrMissing, slices.Sorted(maps.Keys(object)))
	}
	return fmt.Errorf("%s: %w", p, ErrMissing)
}

// Each calls visit for the values at p, which may have the step Any. It looks through Same and Value, and
// ignores the case of a step that no key equals.
func (p Path) Each(doc any, visit func(any)) { p.each(doc, doc, visit) }

func (p Path) each(root, doc any, visit func(any)) {
	doc = target(root, doc)
	if len(p) == 0 {
		visit(doc)
		return
	}
	if next, ok := child(doc, p[0]); ok && p[0] != Any {
		p[1:].each(root, next, visit)
		return
	}
	switch parent := doc.(type) {
	case map[string]any:
		for key, next := range parent {
			if p[0] == Any || strings.EqualFold(key, p[0]) {
				p[1:].each(root, next, visit)
			}
		}
	case []any:
		for i := 0; i < len(parent) && p[0] == Any; i++ {
			p[1:].each(root, parent[i], visit)
		}
	}
}

// target returns what doc stands for. References must not form a cycle.
func target(root, doc any) any {
	for {
		object, _ := doc.(map[string]any)
		if v, wrapped := object[Value]; wrapped {
			doc = v
		} else if p, is := Reference(doc); is {
			doc, _ = p.Get(root) // nil matches nothing
		} else {
			return doc
		}
	}
}

// Reference returns the path in an object with the key Same.
func Reference(doc any) (p Path, is bool) {
	object, _ := doc.(map[string]any)
	text, is := object[Same].(string)
	p, err := ParsePath(text)
	return p, is && err == nil && len(object) == 1
}
