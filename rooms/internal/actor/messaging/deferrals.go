package messaging

import (
	"cmp"
	"maps"
	"slices"

	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/wire"
)

// deferrals holds a room's deferred responses.
type deferrals struct {
	byID     map[uint64]checkpoint.Deferral
	byMember map[wire.MemberID][]uint64
	current  uint64 // deferred in the current event, or 0
	unsent   []unsent
}

func (d *deferrals) len() int { return len(d.byID) }

func (d *deferrals) add(k checkpoint.Deferral) {
	if d.byID == nil {
		d.byID, d.byMember = map[uint64]checkpoint.Deferral{}, map[wire.MemberID][]uint64{}
	}
	d.byID[k.ID] = k
	if k.Member != 0 {
		d.byMember[k.Member] = append(d.byMember[k.Member], k.ID)
	}
}

func (d *deferrals) take(id uint64) (checkpoint.Deferral, bool) {
	k, ok := d.byID[id]
	delete(d.byID, id)
	if ids := slices.DeleteFunc(d.byMember[k.Member], func(other uint64) bool { return other == id }); len(ids) > 0 {
		d.byMember[k.Member] = ids
	} else {
		delete(d.byMember, k.Member)
	}
	return k, ok
}

func (d *deferrals) sorted() []checkpoint.Deferral {
	return slices.SortedFunc(maps.Values(d.byID), func(a, b checkpoint.Deferral) int { return cmp.Compare(a.ID, b.ID) })
}

// deferState is what has become of the response in a request's or a message's
// own event.
type deferState uint8

const (
	immediate deferState = iota // the handler's result is the response
	waiting
	responded // or dropped
)

// endEvent ends a request or a message whose handler returned err.
func (d *deferrals) endEvent(err error) deferState {
	id := d.current
	if id == 0 {
		return immediate
	}
	d.current = 0
	if _, waits := d.byID[id]; !waits {
		return responded
	}
	if err != nil {
		d.take(id)
		return immediate
	}
	return waiting
}
