package mirror

import (
	"reflect"
	"unsafe"
)

// A map within a row is compared as the memory that Go keeps it in: if none of that has changed, neither has the map. That
// is several times faster than iterating over it. The types here are prefixes of those in package internal/runtime/maps, and
// are used only if knownMapLayout is set.

const knownMapLayout = mapLayoutTested && unsafe.Sizeof(uintptr(0)) == 8

// mapHeader is what a map points to.
type mapHeader struct {
	used      uint64
	seed      uintptr
	directory unsafe.Pointer // to the tables' addresses; if there are no tables, to the only group, or nil
	tables    int
}

// tableHeader describes a part of a map that has outgrown one group.
type tableHeader struct {
	used, capacity, growthLeft uint16
	depth                      uint8
	index                      int
	groups                     unsafe.Pointer
	lastGroup                  uint64
}

const (
	groupSlots = 8
	// maxInline is the size of the largest key or value that Go stores in a group itself.
	maxInline = 128
)

var (
	mapHeaderLayout   = &layout{t: reflect.TypeFor[mapHeader](), size: unsafe.Sizeof(mapHeader{})}
	tableHeaderLayout = &layout{t: reflect.TypeFor[tableHeader](), size: unsafe.Sizeof(tableHeader{})}
	directoryLayout   = &layout{t: reflect.TypeFor[unsafe.Pointer](), size: unsafe.Sizeof(unsafe.Pointer(nil))}
)

// group returns the layout of the groups of a map type. A vacant slot is treated like any other: Go clears its references.
func (c *compiler) group(of reflect.Type) *layout {
	if l := c.groups[of]; l != nil {
		return l
	}
	t := groupType(of)
	l := &layout{t: t, size: t.Size(), plain: isPlain(t)}
	c.groups[of] = l // before its contents, which may refer to it
	for i := range uintptr(groupSlots) {
		for j, part := range [...]reflect.Type{of.Key(), of.Elem()} {
			offset := offsetInGroup(t, i, j)
			if part.Size() > maxInline {
				l.refs = append(l.refs, ref{offset: offset, kind: reflect.Pointer, to: c.layout(part)})
			} else {
				c.add(l, part, offset, Follow)
			}
		}
	}
	return l
}

// groupType returns the type of the groups of a map type.
func groupType(of reflect.Type) reflect.Type {
	control, key, value := reflect.StructField{Name: "Control", Type: reflect.TypeFor[uint64]()}, inGroup(of.Key()), inGroup(of.Elem())
	if splitGroups {
		return reflect.StructOf([]reflect.StructField{
			control, {Name: "Keys", Type: reflect.ArrayOf(groupSlots, key)}, {Name: "Values", Type: reflect.ArrayOf(groupSlots, value)},
		})
	}
	slot := reflect.StructOf([]reflect.StructField{{Name: "Key", Type: key}, {Name: "Value", Type: value}})
	return reflect.StructOf([]reflect.StructField{control, {Name: "Slots", Type: reflect.ArrayOf(groupSlots, slot)}})
}

// offsetInGroup returns where a group of type t has a slot's key, which is part 0, or its value, which is part 1.
func offsetInGroup(t reflect.Type, slot uintptr, part int) uintptr {
	if splitGroups {
		array := t.Field(1 + part)
		return array.Offset + slot*array.Type.Elem().Size()
	}
	slots := t.Field(1)
	return slots.Offset + slot*slots.Type.Elem().Size() + slots.Type.Elem().Field(part).Offset
}

// inGroup returns what a group holds for a key or a value of type t.
func inGroup(t reflect.Type) reflect.Type {
	if t.Size() > maxInline {
		return reflect.PointerTo(t)
	}
	return t
}

// followMap is like follow, for a map whose groups have the given layout.
func (c *capture) followMap(group *layout, m *mapHeader) bool {
	if !c.add(mapHeaderLayout, unsafe.Pointer(m), 1) {
		return false
	}
	if m.tables == 0 {
		return m.directory == nil || c.add(group, m.directory, 1)
	}
	if !c.add(directoryLayout, m.directory, m.tables) {
		return false
	}
	tables := unsafe.Slice((**tableHeader)(m.directory), m.tables)
	for i, t := range tables {
		if i > 0 && t == tables[i-1] {
			continue
		}
		if !c.add(tableHeaderLayout, unsafe.Pointer(t), 1) || !c.add(group, t.groups, int(t.lastGroup)+1) {
			return false
		}
	}
	return true
}
