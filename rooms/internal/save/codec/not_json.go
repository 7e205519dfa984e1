package codec

import (
	"reflect"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
)

// A field that is tagged json:"-" is saved like any other. But Go programs also put that tag on what no encoder can take, such
// as a pointer to a parent. Where saving the field could fail while a room runs, its author has to choose with a cbor tag.

// isNotJSON reports whether a field of the struct t, or a struct through which it is embedded, has only the tag json:"-".
func isNotJSON(t reflect.Type, index []int) bool {
	for depth := range index {
		if gotype.SavedTagOf(t.FieldByIndex(index[:depth+1])).NotJSON {
			return true
		}
	}
	return false
}

// ambiguity returns why a field of n needs a cbor tag beside its json:"-", or "".
func (n *node) ambiguity(f *field) string {
	switch {
	case !f.notJSON:
		return ""
	case n.array:
		return "would change the length of its struct's stored arrays"
	case f.node.mayFail(map[*node]bool{}):
		return "may hold an interface or a cycle"
	}
	return ""
}

// mayFail reports whether n leads to an interface or to a type that contains itself. open is true for the nodes that enclose n,
// and false for those that have passed.
func (n *node) mayFail(open map[*node]bool) bool {
	if encloses, known := open[n]; known || n == nil {
		return encloses
	}
	open[n] = true
	fails := n.class == dynamic || n.key.mayFail(open) || n.elem.mayFail(open)
	for i := range n.fields {
		fails = fails || n.fields[i].node.mayFail(open)
	}
	open[n] = false
	return fails
}
