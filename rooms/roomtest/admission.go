package roomtest

import (
	"context"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// lookUp implements admit.LookupFunc. Lookups take no time.
func (w *World) lookUp(_ context.Context, l admit.Lookup) ([]byte, error) {
	w.lookups.Lock()
	defer w.lookups.Unlock()
	if w.lone() && w.byID[l.To] == nil {
		return nil, rooms.ErrNoRoom
	}
	if k := w.kinds[l.To.Kind()]; w.byID[l.To] == nil && route.OnlyReads(k.Routes, l.Data) && route.IsOnDemand(k.New) {
		return nil, rooms.ErrNoRoom
	}
	target, err := w.open(l.To, nil)
	if err != nil {
		return nil, rooms.ErrNoRoom
	}
	reply, err := target.actor.HandleLookup(w.now, l)
	target.endEvent()
	if err != nil {
		return nil, err
	}
	return reply.Result()
}
