package engine

import (
	"context"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// This file decides who may create a room. That is up to hosts, because gateways do not know the kinds.

// requestOf tells who asks for a room. The backend and other rooms always send a Made.
func requestOf(made *directory.Made) creator.Request {
	if made == nil {
		return creator.Request{By: creator.Join}
	}
	q := creator.Request{By: creator.Backend, Settings: made.Settings, Public: made.Public, HasState: made.ForRestore}
	switch {
	case made.ByPlayer():
		q.By, q.Named = creator.Player, made.Creator.Named
	case transfer.IsRequestID(made.ID):
		q.By, q.Public = creator.Transfer, !made.Private
	case made.By != "":
		q.By = creator.QuickPlay
	case made.ByMessage:
		q.By = creator.Message
	case made.After != 0:
		q.By = creator.Ticket
	}
	return q
}

// allowedMode returns the effective mode of a request. If it may only join, missing is the error for a room that does
// not exist.
func (h *Host) allowedMode(id wire.RoomID, mode wire.Mode, made *directory.Made) (_ wire.Mode, missing *wire.Error, err error) {
	k, q := h.kinds[id.Kind()], requestOf(made)
	if k == nil {
		return mode, nil, nil
	}
	forbidden, matchmade := h.makers[k.Name].Check(q), made != nil && made.By != ""
	switch {
	case q.By == creator.Player && forbidden != nil:
		return mode, nil, forbidden
	case len(k.Names) > 0:
		mode, err = globalMode(k, id, mode)
		return mode, nil, err
	case k.PerUser && matchmade:
		return mode, nil, errNoMatchmaking
	case forbidden == nil, mode == wire.ModeJoin:
		return mode, nil, nil
	case matchmade && forbidden.Code == wire.CodeNoRoom:
		return mode, nil, wire.Refuse(wire.CodeNoRoom, "no room is open")
	case matchmade, mode == wire.ModeCreate && q.By == creator.Backend:
		return mode, nil, forbidden
	case mode == wire.ModeCreate:
		return mode, nil, wire.Refuse(wire.CodeUnauthorized, strings.TrimPrefix(forbidden.Text, "no such room, and "))
	case forbidden.Code == wire.CodeNoRoom: // a player may have mistyped the name, and the kind's rules do not help her
		return wire.ModeJoin, wire.Refuse(wire.CodeNoRoom, "no such room"), nil
	}
	return wire.ModeJoin, forbidden, nil
}

// mayComplete reports whether a request may start a room whose record has no state.
func (h *Host) mayComplete(f *pendingActivation) bool {
	rule := h.makers[f.kind.Name]
	return rule.Check(requestOf(f.made)) == nil || rule.Check(creator.Request{By: creator.Join}) == nil
}

// globalMode is allowedMode for a kind with Names. Rooms that an earlier build has created under other names can still be joined.
func globalMode(k *rooms.Kind, id wire.RoomID, mode wire.Mode) (wire.Mode, error) {
	switch named := slices.Contains(k.Names, id.Name()); {
	case named && mode == wire.ModeJoin:
		return wire.ModeJoinOrCreate, nil
	case named:
		return mode, nil
	case mode == wire.ModeCreate:
		return mode, wire.Refuse(wire.CodeNoRoom, "rooms of this kind have fixed names, such as "+k.Names[0])
	}
	return wire.ModeJoin, nil
}

// closeHalfCreated deletes the record of a room that no join may create, if its host crashed between the claim and
// the first save, and returns snapshot.ErrNoRoom. Otherwise a join would start the room without its settings. A request
// that may create the room keeps the record, and completes the creation.
func (h *Host) closeHalfCreated(ctx context.Context, f *pendingActivation, g grant) error {
	if h.mayComplete(f) || g.Data != nil || g.Damage != nil || len(g.Journal.Entries) > 0 {
		return nil
	}
	if err := h.claims.Tombstone(ctx, g.Claim); err != nil {
		return err
	}
	return snapshot.ErrNoRoom
}
