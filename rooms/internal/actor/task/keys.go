package task

import (
	"cmp"

	"github.com/limpet-games/limpet/wire"
)

// Keys lists, by number, the tasks that a room has from an earlier incarnation. That may have run them, so they keep
// its keys. It is part of the checkpoint format.
type Keys map[uint64]wire.Incarnation

// Inherit returns k with the remaining tasks of l, which belong to the given incarnation.
func (k Keys) Inherit(l *List, from wire.Incarnation) Keys {
	all := Keys{}
	for _, t := range l.Waiting {
		if t != nil {
			all[t.N] = cmp.Or(k[t.N], from)
		}
	}
	return all
}

// Keys returns the queue's Keys, or nil if it has none.
func (q *Queue) Keys() (k Keys) {
	for _, t := range q.list.Waiting {
		if t.keyed != 0 {
			if k == nil {
				k = Keys{}
			}
			k[t.N] = t.keyed
		}
	}
	return k
}

// RestoreKeys loads the result of Keys.
func (q *Queue) RestoreKeys(k Keys) {
	for _, t := range q.list.Waiting {
		t.keyed = k[t.N]
	}
}

// KeepKeys gives the pending tasks the keys that they had in an earlier incarnation.
func (q *Queue) KeepKeys(from wire.Incarnation) { q.RestoreKeys(q.Keys().Inherit(&q.list, from)) }
