package engine

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/engine/claimer"
	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// This file is for stored rooms that this build does not read in full.

// errReaderIsFull keeps a room from starting until the build that reads it has space.
var errReaderIsFull = &wire.Error{Code: wire.CodeUnavailable, RetryMS: 1000, Text: "no host of the room's build takes it now"}

// passToReader releases a claimed room to a build that reads all of it, and returns an error for its caller. It returns nil if
// no such build runs.
func (h *Host) passToReader(c snapshot.Claim, writer string) error {
	s := h.Supervisor
	reader, found := h.builds.FindReader(h.table.runCtx(), c.Room, writer, s.quarantine.BuildsFailing(c.Room, h.clock.At(time.Now())))
	if !found {
		return nil
	}
	if reader.Earlier { // a rollout must halt before it replaces that build's last host
		s.failures.lost.Add(1)
	}
	if reader.Host == nil {
		return errReaderIsFull
	}
	return s.replays.release(c, reader.Host)
}

// lossesOf returns what this build has no place for in a stored room, without starting it.
func (h *Host) lossesOf(k rooms.Kind, g grant) (game.Losses, error) {
	from, err := h.storedState(k, g)
	if err != nil {
		return nil, err
	}
	p, err := h.prepare(k, g.Claim, from, time.Now())
	return p.lost, err
}

// readsStored reports whether this build loads a stored room without a loss.
func (h *Host) readsStored(ctx context.Context, id wire.RoomID) (bool, error) {
	k := h.kinds[id.Kind()]
	if k == nil {
		return false, nil
	}
	l, err := h.claims.LoadLatest(ctx, id)
	if err != nil {
		return false, err
	}
	lost, err := h.lossesOf(*k, grant{ClaimResult: snapshot.ClaimResult{Claim: l.Claim, Data: l.Data, Journal: l.Journal}})
	return err == nil && len(lost) == 0, nil
}

// spareStored is called before a kind without durability ends a room that it has found in the store. If another build has
// saved data in it, the room goes to that build, or the hooks learn of it. After an error, the room must not end.
func (h *Host) spareStored(k rooms.Kind, g claimer.Grant) error {
	if g.Data == nil && len(g.Journal.Entries) == 0 {
		return nil
	}
	lost, err := h.lossesOf(k, grant{Grant: g})
	if err != nil && !gamedata.Covers(k.Obsolete, "State") {
		lost = game.Losses{"State"}
	}
	if len(lost) == 0 {
		return nil
	}
	if err := h.passToReader(g.Claim, ""); err != nil {
		return err
	}
	h.Supervisor.failures.lost.Add(1)
	return h.cfg.hooks.BeforeStart(h.table.runCtx(), Start{ClaimResult: g.ClaimResult, Lost: lost, Replaced: true})
}
