package roomtest

import (
	"fmt"
	"reflect"
)

// A test's state is mostly zeros and repetitions, which take next to no space in a checkpoint. This file warns of a state
// that real play could make too large.

// checkFullSize warns once if the state, of which a checkpoint holds the given bytes before compression, could take more
// than half of the limit.
func (rt *Room) checkFullSize(encoded int) {
	rt.t.Helper()
	// A number takes at least one byte, and grows to at most eight. The margin is for those that are omitted while they are 0.
	const mostGrowth = 32
	half := checkpointLimit() / 2
	mayBeLarge := encoded*mostGrowth > half
	hasGrown := encoded > rt.size.weighed+rt.size.weighed/8
	if rt.size.warned || rt.size.reported || !mayBeLarge || !hasGrown || rt.kind.Durability.Interval() == 0 {
		return
	}
	rt.size.weighed = encoded
	full := encoded
	if full <= half {
		full = max(full, rt.fullWidth())
	}
	if full <= half {
		return
	}
	rt.size.warned = true
	rt.w.observer.nearsLimit(rt, fmt.Sprintf("the state of %s is on its way to the size limit: it has %d bytes without compression and with "+
		"its numbers at their full width, and a host stops saving a room at %d bytes after compression.\n"+
		"Use narrower types, limit its maps and lists, or divide it among several rooms.", rt.ID(), full, checkpointLimit()))
}

// fullWidth returns the bytes of the saved strings and numbers, if each number takes all that its type has.
func (rt *Room) fullWidth() (bytes int) {
	weigh := func(v reflect.Value) {
		switch {
		case !v.CanInterface(): // an unexported field is not saved
		case v.Kind() == reflect.String:
			bytes += v.Len()
		case v.CanInt(), v.CanUint(), v.CanFloat(), v.Kind() == reflect.Bool:
			bytes += int(v.Type().Size())
		}
	}
	if all := stateOf(rt.Handler()); len(all) > 0 {
		w := walker{visit: weigh, open: map[uintptr]bool{}}
		w.enter(level{path: "State"}, all[0])
	}
	return bytes
}
