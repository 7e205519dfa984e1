package query

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/state/document"
)

// Filter is the conditions of a query over stored rooms. Its columns are room, name and state.FIELD. It is not safe for
// concurrent use.
type Filter struct{ conds []fieldCondition }

type fieldCondition struct {
	condition
	path document.Path // nil for room and name
	seen bool          // some room has had the field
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
	var text string
	_, isNumber := v.(json.Number)
	switch v := v.(type) {
	case map[string]any, []any:
		return false
	case nil:
		text = "null"
	default:
		text = fmt.Sprint(v)
	}
	switch c.op {
	case "~", "!~":
		return c.names(text)
	case "=", "!=", "in":
		return slices.ContainsFunc(c.texts, func(want string) bool {
			order, ok := compareNumbers(text, want)
			return text == want || isNumber && ok && order == 0
		})
	}
	order, numbers := compareNumbers(text, c.texts[0]) // large integers are strings
	if !numbers {
		if _, isString := v.(string); !isString {
			return false
		}
		order = cmp.Compare(text, c.texts[0])
	}
	return order < 0 && c.op[0] == '<' || order > 0 && c.op[0] == '>' || order == 0 && len(c.op) == 2
}

// maxDigits limits the work of parsing a player's text as a number.
const maxDigits = 32

func compareNumbers(a, b string) (order int, ok bool) {
	var x [2]*big.Float
	for i, s := range [...]string{a, b} {
		if _, exponent, _ := strings.Cut(s, "e"); len(s) > maxDigits || len(exponent) > len("-308") || strings.Trim(s, "+-.0123456789e") != "" {
			return 0, false
		}
		if x[i], ok = new(big.Float).SetPrec(128).SetString(s); !ok {
			return 0, false
		}
	}
	return x[0].Cmp(x[1]), true
}
