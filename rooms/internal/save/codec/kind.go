package codec

import (
	"reflect"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/document"
)

var durationType = reflect.TypeFor[time.Duration]()

// KindAt returns the kind of the values that p.Each visits in an export.
func (f Form) KindAt(p document.Path) document.Kind { return f.node.kindAt(p) }

func (n *node) kindAt(p document.Path) document.Kind {
	if n.class == pointer {
		n = n.elem
	}
	switch n.class {
	case pointer, dynamic, custom, complexes:
		return document.Mixed
	}
	if len(p) == 0 {
		return n.kind()
	}
	switch n.class {
	case record:
		return n.kindOfFields(p)
	case table:
		if k := n.key.class; k != text && k != signed && k != unsigned { // a list of pairs
			return document.Mixed
		}
		return n.elem.kindAt(p[1:])
	case list:
		return n.elem.kindAt(p[1:])
	}
	return document.Missing
}

func (n *node) kindOfFields(p document.Path) document.Kind {
	found := document.Missing
	for i := range n.fields {
		f := &n.fields[i]
		if p[0] != document.Any && !strings.EqualFold(f.name, p[0]) {
			continue
		}
		switch k := f.node.kindAt(p[1:]); {
		case f.name == p[0]:
			return k
		case found == document.Missing:
			found = k
		case k != document.Missing && k != found:
			found = document.Mixed
		}
	}
	return found
}

func (n *node) kind() document.Kind {
	if n.t == durationType {
		return document.Duration
	}
	switch n.class {
	case boolean:
		return document.Bool
	case signed, unsigned, floating:
		return document.Number
	case moment:
		return document.Time
	case text, octets:
		return document.Text
	}
	return document.Container
}
