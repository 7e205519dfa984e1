package query

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/document"
)

// Filter is the conditions of a query over stored rooms. Its columns are room, name and state.FIELD. It is not safe for
// concurrent use.
type Filter struct{ conds []fieldCondition }

type fieldCondition struct {
	condition
	path     document.Path // nil for room and name
	kind     document.Kind
	operands []operand
	seen     bool // some room has had the field
}

// ParseFilter parses conditions that are joined by and. The empty text matches all rooms. Its errors are of type *Error.
func ParseFilter(text string) (*Filter, error) {
	if len(text) > MaxText {
		return nil, &Error{MaxText, fmt.Sprintf("%d bytes: at most %d", len(text), MaxText)}
	}
	tokens, err := lex(text)
	if err != nil {
		return nil, err
	}
	p, f := &parser{tokens: tokens}, new(Filter)
	for more := p.take("where") || p.peek().kind != end; more; more = p.take("and") {
		if len(f.conds) == MaxConds {
			return nil, wrong(p.peek(), "more than %d conditions", MaxConds)
		}
		c, err := p.fieldCondition()
		if err != nil {
			return nil, err
		}
		c.kind = document.Mixed
		for _, text := range c.texts {
			c.operands = append(c.operands, newOperand(text))
		}
		f.conds = append(f.conds, c)
	}
	if t := p.peek(); t.kind != end {
		return nil, wrong(t, "unexpected %s: want and, or quotes around a value with spaces", t)
	}
	return f, nil
}

func (p *parser) fieldCondition() (c fieldCondition, err error) {
	t := p.next()
	c.col = &column{name: t.text}
	if field, ok := strings.CutPrefix(t.text, "state."); ok && field != "" {
		if c.path, err = document.ParsePath(field); err != nil {
			return c, wrong(t, "%v", err)
		}
	} else if t.text != "room" && t.text != "name" {
		return c, wrong(t, "%s: want room, name or a field of the state, such as state.Gold", t)
	}
	switch t = p.next(); {
	case t.is("in"):
		c.op = "in"
		return c, p.values(&c.condition)
	case t.kind != sign || strings.Contains("(),", t.text):
		return c, wrong(t, "%s after %s: want = != < <= > >= ~ !~ or in", t, c.col.name)
	}
	c.op = t.text
	return c, p.value(&c.condition)
}

// Bind makes the conditions compare by the types of their fields, and rejects one that does not fit its field. Without
// it, each value is compared by its form.
func (f *Filter) Bind(kindOf func(document.Path) document.Kind) error {
	for i := range f.conds {
		c := &f.conds[i]
		if c.path == nil {
			continue
		}
		c.kind = kindOf(c.path)
		if c.kind == document.Missing && c.op[0] == '!' {
			return fmt.Errorf("no room has %s, so all would meet the condition", c.col.name)
		}
		if c.isPattern() && c.kind != document.Container {
			continue
		}
		for _, o := range c.operands {
			if why := o.misfit(c.kind, c.isOrdered()); why != "" {
				return fmt.Errorf("%s %s %.60q: the field %s", c.col.name, c.op, o.text, why)
			}
		}
	}
	return nil
}

// CheckZone rejects a time of day without an offset, which counts as UTC, if its writer's zone differs from that.
func (f *Filter) CheckZone(local *time.Location) error {
	for _, c := range f.conds {
		for _, o := range c.operands {
			if c.isPattern() || o.period == nil || !o.period.lacksZone {
				continue
			}
			if offset := o.period.start.In(local).Format("Z07:00"); offset != "Z" {
				return fmt.Errorf("%q has no time zone: append %s for this machine's, or Z for UTC", o.text, offset)
			}
		}
	}
	return nil
}

func (c *fieldCondition) isPattern() bool { return c.op == "~" || c.op == "!~" }
func (c *fieldCondition) isOrdered() bool { return c.op[0] == '<' || c.op[0] == '>' }

// Match reports whether a room meets all conditions, and lists the values of its state that do. A condition with a
// wildcard is met by any value; a negated one is met if no value matches.
func (f *Filter) Match(room string, state any) (found string, ok bool) {
	ok = true
	var values []string
	for i := range f.conds {
		c := &f.conds[i]
		var least string // of the values that match, for a stable result
		visit := func(v any) {
			if c.seen = true; c.accepts(v) {
				if text := fmt.Sprintf("%.80s", document.Encode(v)); least == "" || text < least {
					least = text
				}
			}
		}
		switch _, name, _ := strings.Cut(room, "/"); c.col.name {
		case "room":
			visit(room)
		case "name":
			visit(name)
		default:
			c.path.Each(state, visit)
		}
		if ok = ok && (least != "") != (c.op[0] == '!'); least != "" && c.path != nil {
			values = append(values, c.path.String()+" = "+least)
		}
	}
	return strings.Join(values, ", "), ok
}

// Unknown lists the fields that no room has had so far.
func (f *Filter) Unknown() []string {
	names := []string{}
	for _, c := range f.conds {
		if !c.seen {
			names = append(names, c.col.name)
		}
	}
	return names
}

// accepts is like condition.names, for any value.
func (c *fieldCondition) accepts(v any) bool {
	switch v.(type) {
	case map[string]any, []any:
		return false
	}
	if c.isPattern() {
		return c.names(scalarText(v))
	}
	return slices.ContainsFunc(c.operands, func(o operand) bool {
		kind := c.kind
		if kind == document.Mixed {
			kind = o.kindOf(v)
		}
		if !c.isOrdered() {
			return o.equals(kind, v)
		}
		order, ok := o.compare(kind, v)
		return ok && strings.IndexByte(c.op, "<=>"[order+1]) >= 0
	})
}
