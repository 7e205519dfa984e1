package engine

import (
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/renames"
	"github.com/limpet-games/limpet/rooms/internal/route"
)

// FieldHistory returns what tells the host's rooms which fields of their inputs have been renamed. The caller runs it.
func (h *Host) FieldHistory() renames.History {
	history := renames.History{Store: h.Tables(), Log: h.log}
	for name := range h.kinds {
		history.Kinds = append(history.Kinds, h.metrics.kinds[name].handlers.renames)
	}
	return history
}

// CheckFields implements actor.FieldChecker.
func (p *callWatch) CheckFields(h actor.Handler, data []byte) (typ string, err error) {
	if h == actor.OnConfigure { // only the settings of players are checked
		return p.counts.kind.renames.Check(route.Create, data)
	}
	return p.counts.kind.renames.Check(route.Role(handlerNames[h]), data)
}
