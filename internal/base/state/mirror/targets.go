package mirror

import (
	"math"
	"reflect"
	"unsafe"
)

// Limits on what one row refers to, beyond which it is volatile.
const (
	maxTargets     = 256
	maxTargetBytes = 64 << 10
)

// targets holds copies of the memory that a row refers to, directly or not. If
// the row's own memory is unchanged, it still refers to the same addresses.
type targets struct {
	list     []target
	volatile bool
}

type target struct {
	at, copy unsafe.Pointer
	of       *layout
	size     uintptr
}

func (t *targets) same() bool {
	for i := range t.list {
		if x := &t.list[i]; !equal(x.at, x.copy, x.size) {
			return false
		}
	}
	return !t.volatile
}

// capture lists the targets of one row.
type capture struct {
	list []target
	left uintptr // of maxTargetBytes
}

// copyTargets updates t with the targets of the row at p.
func (c *capture) copyTargets(t *targets, row *layout, p unsafe.Pointer) {
	c.list, c.left = c.list[:0], maxTargetBytes
	c.keep(t, c.follow(row, p))
}

// copyMap updates t with the memory of a map, whose groups have no references to follow. Only maxTargets limits its size.
func (c *capture) copyMap(t *targets, group *layout, m unsafe.Pointer) {
	c.list, c.left = c.list[:0], math.MaxInt
	c.keep(t, m != nil && c.followMap(group, (*mapHeader)(m)))
}

// keep copies the listed targets into t, or makes that volatile if they are incomplete.
func (c *capture) keep(t *targets, complete bool) {
	defer clear(c.list)
	if !complete {
		*t = targets{volatile: true}
		return
	}
	for i := range c.list {
		x := &c.list[i]
		n := int(x.size / x.of.size)
		if i < len(t.list) && t.list[i].of == x.of && t.list[i].size == x.size {
			x.copy = t.list[i].copy
		} else {
			x.copy = x.of.alloc(n)
		}
		x.of.copy(x.copy, x.at, n)
	}
	clear(t.list)
	*t = targets{list: append(t.list[:0], c.list...)}
}

// follow lists the targets of the value at p. It returns false if they cannot
// be compared, or exceed a limit.
func (c *capture) follow(l *layout, p unsafe.Pointer) bool {
	for _, r := range l.refs {
		word := unsafe.Add(p, r.offset)
		at := *(*unsafe.Pointer)(word)
		var ok bool
		switch {
		case at == nil:
			continue
		case r.to == nil || r.to.volatile:
		case r.kind == reflect.Map:
			ok = c.followMap(r.to, (*mapHeader)(at))
		case r.kind == reflect.Slice:
			ok = c.add(r.to, at, (*sliceHeader)(word).len)
		default:
			ok = c.add(r.to, at, 1)
		}
		if !ok {
			return false
		}
	}
	return !l.volatile
}

// add lists n consecutive values, and their targets. Its result is like that of follow.
func (c *capture) add(of *layout, at unsafe.Pointer, n int) bool {
	size := uintptr(n) * of.size
	if size == 0 {
		return true
	}
	if size > c.left || len(c.list) == maxTargets {
		return false
	}
	c.list, c.left = append(c.list, target{at: at, of: of, size: size}), c.left-size
	for i := 0; i < n && !of.simple(); i++ {
		if !c.follow(of, of.index(at, i)) {
			return false
		}
	}
	return true
}
