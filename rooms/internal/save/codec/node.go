package codec

import (
	"reflect"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/mirror"
)

// class is the encoding of a type.
type class uint8

const (
	nothing class = iota // functions and channels, which are skipped
	boolean
	signed
	unsigned
	floating
	complexes
	text
	octets // slices and arrays of bytes
	list   // slices and arrays
	table  // maps
	record // structs
	pointer
	dynamic // interfaces
	moment  // time.Time
	custom  // types with their own marshaler
)

// node describes how values of one type are encoded.
type node struct {
	t      reflect.Type
	id     uintptr // identifies t, and is cheaper to hash
	class  class
	reads  reads
	refers bool  // its values may refer to other memory
	key    *node // of a map
	elem   *node // of a map, list or pointer
	layout

	known  sync.Once
	names  names
	open   bool // the type contains interfaces
	points bool // the type contains pointers or interfaces

	entries sync.Pool // *entry, of a map

	shaped sync.Once
	rows   *mirror.Shape // of a list or map; nil if it cannot be cached
}

// entry is scratch memory for one key and value of a map.
type entry struct{ key, elem reflect.Value }

var nodes sync.Map // reflect.Type to *node

// nodeOf returns the node of a type.
func nodeOf(t reflect.Type) *node {
	if n, ok := nodes.Load(t); ok {
		return n.(*node)
	}
	made := map[reflect.Type]*node{}
	makeNode(t, made)
	for t, n := range made { // publish only complete nodes
		nodes.LoadOrStore(t, n)
	}
	n, _ := nodes.Load(t)
	return n.(*node)
}

func makeNode(t reflect.Type, made map[reflect.Type]*node) *node {
	if n, ok := nodes.Load(t); ok {
		return n.(*node)
	}
	if n := made[t]; n != nil {
		return n
	}
	n := &node{t: t, id: reflect.ValueOf(t).Pointer(), class: classOf(t), refers: refers(t)}
	made[t] = n
	if n.class != moment && n.class != pointer {
		_, n.reads = codesItself(t)
	}
	switch n.class {
	case pointer, list, octets:
		n.elem = makeNode(t.Elem(), made)
	case table:
		n.key, n.elem = makeNode(t.Key(), made), makeNode(t.Elem(), made)
		n.entries.New = func() any {
			return &entry{reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()}
		}
	case record:
		n.layout = layoutOf(t, made)
	}
	if n.elem != nil && n.elem.class == nothing || n.key != nil && n.key.class == nothing {
		n.class = nothing
	}
	return n
}

var timeType = reflect.TypeFor[time.Time]()

func classOf(t reflect.Type) class {
	if t.Kind() == reflect.Pointer {
		return pointer
	}
	if t == timeType {
		return moment
	}
	if writes, _ := codesItself(t); writes {
		return custom
	}
	switch t.Kind() {
	case reflect.Bool:
		return boolean
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return signed
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr:
		return unsigned
	case reflect.Float32, reflect.Float64:
		return floating
	case reflect.Complex64, reflect.Complex128:
		return complexes
	case reflect.String:
		return text
	case reflect.Slice, reflect.Array:
		if t.Elem().Kind() == reflect.Uint8 {
			return octets
		}
		return list
	case reflect.Map:
		return table
	case reflect.Struct:
		return record
	case reflect.Interface:
		return dynamic
	}
	return nothing
}
