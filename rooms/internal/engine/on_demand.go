package engine

import (
	"context"
	"sync"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// onDemandRooms keeps the lookups that only read from creating the rooms of route.OnDemand kinds. It is safe for concurrent use.
type onDemandRooms struct {
	kinds map[string][]rooms.Route // static
	// found holds the IDs of those that have existed, so that the store is not asked again. Kind.Names limits its size.
	found sync.Map
}

func newOnDemandRooms(kinds []rooms.Kind) *onDemandRooms {
	d := &onDemandRooms{kinds: map[string][]rooms.Route{}}
	for _, k := range kinds {
		if len(k.Names) > 0 && route.IsOnDemand(k.New) {
			d.kinds[k.Name] = k.Routes
		}
	}
	return d
}

// wouldCreate reports whether a lookup would create its room only to read it.
func (ls *roomLookups) wouldCreate(ctx context.Context, l admit.Lookup) bool {
	d := ls.onDemand
	routes, isOnDemand := d.kinds[l.To.Kind()]
	if !isOnDemand {
		return false
	}
	if _, exists := d.found.Load(l.To); exists || ls.table.find(l.To) != nil || !route.OnlyReads(routes, l.Data) {
		return false
	}
	return ls.absent(ctx, l.To)
}

// noteFound records that a room has responded to a lookup.
func (d *onDemandRooms) noteFound(l admit.Lookup) {
	if _, isOnDemand := d.kinds[l.To.Kind()]; isOnDemand {
		d.found.Store(l.To, nil)
	}
}
