package engine

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/engine/idle"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// This file ends the rooms that expire; see expiry.go in package actor.

// expiry asks an instance to close once it is idle, unless its room has been used since a sweep saw it.
type expiry struct {
	seen  wire.Epoch
	ended func()
}

// Expire is like StartInTurn. The room closes once it is idle, and then calls ended, unless it has been used since the claim.
func (h *Host) Expire(ctx context.Context, c snapshot.Claim, ended func()) bool {
	m := h.reminders
	if !m.awaitTurn(ctx) {
		return false
	}
	if m.start(ctx, c.Room) != nil { // it logs the error, and the next sweep tries again
		return true
	}
	m.background.setExpiry(m.table.find(c.Room), &expiry{c.Epoch, ended})
	return true
}

// expire closes an idle room in place of unloading it, if that is due, and reports whether it has.
func (r *room) expire(now time.Time) bool {
	e := r.host.reminders.background.expiryOf(r)
	switch {
	case e != nil && r.actor.Abandoned(e.seen):
		e.ended()
	case r.idle.Usage() != idle.Used || !r.actor.Game().EndsUnloaded():
		return false
	}
	r.actor.Expire(now)
	r.box.Wake()
	return true
}
