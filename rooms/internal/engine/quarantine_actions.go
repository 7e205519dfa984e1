package engine

import (
	"strconv"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
	"github.com/limpet-games/limpet/wire"
)

// This file handles failures in actions, which a room limits by itself; see package cooldown.

// survivalReporter returns a room's actor.Config.Survived. Operators learn of such a panic like of any other.
func (h *Host) survivalReporter(k *rooms.Kind, id wire.RoomID) call.Survivor {
	if k.Durability != rooms.None() {
		return nil
	}
	return func(p *panics.Error, sender string) {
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
