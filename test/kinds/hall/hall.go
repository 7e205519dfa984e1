// Package hall is a room kind that leads its members to another room of the same kind, as 0.13.0 does.
package hall

import (
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/support/oldlead"
)

// Go is the input after which all members are led on.
const Go = "go"

// Kind is both the lobby and the match.
func Kind() rooms.Kind {
	return rooms.Kind{Name: "hall", New: func() rooms.Handler { return &hall{} }, Routes: hallRoutes, Durability: rooms.Checkpoint(100 * time.Millisecond)}
}

// State is what a member sees: how it came, its data, and how many are here.
type State struct {
	From, Data rooms.Own[string]
	Here       int
}

type hall struct{ state State }

var hallRoutes = []rooms.Route{rooms.OnJoin((*hall).Join), rooms.OnInput((*hall).Input)}

func (h *hall) State() any         { return &h.state }
func (h *hall) Shared() rooms.View { return &h.state }

func (h *hall) Join(r rooms.Room, m rooms.Member, data []byte) error {
	if h.state.From == nil {
		h.state.From, h.state.Data = rooms.Own[string]{}, rooms.Own[string]{}
	}
	h.state.From[m.ID()], h.state.Data[m.ID()] = rooms.LedFrom(m), string(data)
	h.state.Here = r.Len()
	return nil
}

func (h *hall) Leave(r rooms.Room, m rooms.Member, _ rooms.Reason) { h.state.Here = r.Len() }

func (h *hall) Input(r rooms.Room, _ rooms.Member, data []byte) error {
	if string(data) != Go {
		return nil
	}
	var all []rooms.Member
	for m := range r.Members {
		all = append(all, m)
	}
	team := func(m rooms.Member) any { return []byte("team of " + h.state.Data[m.ID()]) }
	if _, err := oldlead.Start(r, rooms.To{Kind: "hall", Join: team}, all...); err != nil {
		r.Log().Error("members are not led on", "err", err)
	}
	return nil
}
