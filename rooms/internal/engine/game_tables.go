package engine

import (
	"context"

	"github.com/limpet-games/limpet/rooms/internal/engine/lossguard"
	"github.com/limpet-games/limpet/rooms/internal/engine/tablecache"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/handover"
	"github.com/limpet-games/limpet/wire"
)

// newGameTables returns the cache for all tables of the program, also those whose rooms run in other processes.
func (h *Host) newGameTables() *tablecache.Cache {
	kinds := h.cfg.Program
	if kinds == nil {
		kinds = h.cfg.Kinds
	}
	return tablecache.New(tablecache.Config{
		Kinds: kinds, Store: h.cfg.Store, Log: h.log, Metrics: h.cfg.Metrics,
		Vouch: func(ctx context.Context, id wire.RoomID) error {
			return h.Health.Loss.Pass(ctx, id, tableReads{h.cfg.Store})
		},
	})
}

// tableReads implements lossguard.Claims. A table is read only if its room could start.
type tableReads struct{ store snapshot.Store }

func (tableReads) Purpose(wire.RoomID) lossguard.Purpose { return lossguard.StartAny }

func (r tableReads) Load(ctx context.Context, id wire.RoomID) (snapshot.LoadResult, error) {
	return snapshot.LoadOne(ctx, r.store, id)
}

// lacksTablesFor reports whether rooms of a kind cannot start yet, because they may read a table that has no value.
func (h *Host) lacksTablesFor(kind string) bool {
	return h.GameTables.Check() != nil && !h.GameTables.Holds(kind)
}

// putTablesFirst orders the rooms of a handover. The others wait for the tables, which the store may have lost.
func (ho *Handover) putTablesFirst(all []handover.Room) {
	first := 0
	for i := range all {
		if ho.tables.Holds(all[i].Claim.Room.Kind()) {
			all[first], all[i] = all[i], all[first]
			first++
		}
	}
}
