package engine

import (
	"errors"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/engine/claimer"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/engine/lossguard"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	storeTimeout  = batch.Timeout // for one store call
	maxRetryDelay = batch.MaxRetryDelay
)

// grant is a claim, with what its instance needs to know about its cause.
type grant struct {
	claimer.Grant
	made     directory.Made  // labels and settings, if the claim creates the room
	request  creator.Request // for a room that is created
	edit     *pendingEdit    // if the claim is for one
	progress *progress       // of the room's start; may be nil
}

// granted converts a result of the claimer.
func granted(g claimer.Grant, err error) (grant, error) { return grant{Grant: g}, err }

// isMade reports whether the room starts with something from its creation that must not be lost: labels, settings, or that it is public.
func (g *grant) isMade() bool {
	return g.Data == nil && len(g.Journal.Entries) == 0 && (g.made.Lasting() || g.request.Access() == creator.Public)
}

// refusal converts a claim's error into the error for the caller.
func refusal(err error) error {
	var held *snapshot.HeldError
	switch {
	case errors.As(err, new(*directory.HeldElsewhere)):
		return err
	case errors.As(err, &held):
		return &directory.HeldElsewhere{Node: lease.NodeOf(held.Holder), Epoch: held.Epoch}
	case errors.Is(err, snapshot.ErrNoRoom):
		return wire.Refuse(wire.CodeNoRoom, "no such room")
	case errors.Is(err, claimer.ErrTicketsRoomEnded):
		return wire.Refuse(wire.CodeEnded, "the ticket's room has ended")
	case errors.Is(err, snapshot.ErrExists):
		return wire.Refuse(wire.CodeRoomExists, "room exists")
	case errors.Is(err, snapshot.ErrMissing):
		return wire.Refuse(wire.CodeStateLost, "the store has lost the room's state")
	case errors.Is(err, snapshot.ErrBadRequest):
		return wire.Refuse(wire.CodeBadRequest, err.Error())
	case errors.Is(err, lossguard.ErrAwaitsRestore), errors.Is(err, snapshot.ErrBehind): // like a broken room, it needs an operator
		return &wire.Error{Code: wire.CodeRoomBroken, RetryMS: uint32(brokenRetry.Milliseconds()), Text: lossguard.ErrAwaitsRestore.Error()}
	case errors.Is(err, claimer.ErrLeftToNeighbor):
		return &wire.Error{Code: wire.CodeUnavailable, RetryMS: 500, Text: "room is waiting for its host to start"}
	}
	return &wire.Error{Code: wire.CodeUnavailable, RetryMS: 500, Text: "store is unreachable"}
}

// Local implements claimer.Rooms.
func (t *roomTable) Local(id wire.RoomID) (live, starting bool) {
	r, f := t.lookup(id)
	return r != nil, f != nil
}

// Purpose implements claimer.Rooms.
func (t *roomTable) Purpose(id wire.RoomID) lossguard.Purpose {
	switch _, f := t.lookup(id); {
	case f == nil:
		return lossguard.Command
	case f.mayHaveExisted():
		return lossguard.StartAny
	}
	return lossguard.StartNew
}

// mayHaveExisted reports whether an earlier room of the same name may have had stored state.
func (f *pendingActivation) mayHaveExisted() bool {
	m := f.made
	switch {
	case f.kind.Durability == rooms.None():
		return false
	case m == nil || f.kind.PerUser || f.kind.Codes || f.floor > 0: // a code is too short to be new for certain
		return true
	}
	byMatchmaking, unnamedByPlayer := m.By != "", m.ByPlayer() && !m.Creator.Named
	return !m.RandomName && !byMatchmaking && !unnamedByPlayer
}

// CheckClaims returns the store's error while it keeps rejecting this host's claims, and otherwise nil.
func (h *Host) CheckClaims() error { return h.claims.CheckRejections() }
