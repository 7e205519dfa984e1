package engine

import (
	"strconv"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/cooldown"
	"github.com/limpet-games/limpet/wire"
)

// This file handles failures in actions, which a room limits by itself; see package cooldown.

// ownCooldowns returns a room's cooldowns, which it creates if there are none.
func (f *quarantine) ownCooldowns(id wire.RoomID) *cooldown.Table {
	f.mu.Lock()
	defer f.mu.Unlock()
	r := f.roomLocked(id)
	if r.cooldowns == nil {
		r.cooldowns = cooldown.NewTable()
	}
	return r.cooldowns
}

// forgetCooldowns ends the cooldowns for a room's next instance.
func (f *quarantine) forgetCooldowns(id wire.RoomID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r, known := f.rooms.Get(id); known {
		r.cooldowns = nil
	}
}

// cooldownsOf returns a room's cooldowns, or nil.
func (f *quarantine) cooldownsOf(id wire.RoomID) *cooldown.Table {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r, known := f.rooms.Get(id); known {
		return r.cooldowns
	}
	return nil
}

// keepRewind keeps a failed instance's rewind for the next one.
func (f *quarantine) keepRewind(id wire.RoomID, w actor.Rewind) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.roomLocked(id).rewind = w
}

// rewindOf returns what keepRewind has kept. A room ignores it unless it fits the checkpoint.
func (f *quarantine) rewindOf(id wire.RoomID) actor.Rewind {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r, known := f.rooms.Get(id); known {
		return r.rewind
	}
	return actor.Rewind{}
}

// addCooldown makes the sender wait if the instance has failed in an action, and reports whether it has.
func (r *room) addCooldown(hung bool) bool {
	if !r.durable() || !r.actor.InAction() {
		return false
	}
	r.actor.AddCooldown(r.host.Supervisor.quarantine.ownCooldowns(r.id), hung)
	return true
}

// survivalReporter returns a room's actor.Config.Survived. Operators learn of such a panic like of any other.
func (h *Host) survivalReporter(k *rooms.Kind, id wire.RoomID) actor.Survivor {
	if k.Durability != rooms.None() {
		return nil
	}
	return func(p *actor.Panic, sender string) {
		countFailure(h.Calls, id, "failed", p)
		h.Supervisor.failures.panics.Add(1)
		h.metrics.kinds[k.Name].ended(&failedError{err: p})
		h.log.Error().Err(p).Str("room", string(id)).Str("sender", sender).Bool("continues", true).
			Str("at", p.At()).Bytes("stack", p.Stack).Msg(reason.LogRoomFailed)
		h.cfg.recordEvent(history.RoomFailed, id, describeFailure(id, p, sender))
	}
}

// describeFailure returns the text of a history.RoomFailed. It names the sender, if any, whom an operator may want to ban.
func describeFailure(id wire.RoomID, cause error, sender string) string {
	text := "the code of " + string(id) + " failed: " + firstLine(cause)
	if sender != "" {
		text += " (sent by " + strconv.Quote(sender) + ")"
	}
	return text
}
