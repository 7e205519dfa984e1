package actor

import (
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// A room never ends without its game's last word. One that expires is loaded once more, so that its timers fire. Then it
// closes instead of being unloaded, as does an empty room that has no durability, so that Stop can send what it holds.

// HasLastWord reports whether a stored room of a kind would run the game's code if it expired.
func (l *CheckpointSummary) HasLastWord(k *rooms.Kind) (has bool) {
	if len(l.Members) > 0 || !l.LastTimer.IsZero() || l.failedCalls > 0 {
		return true
	}
	defer func() { has = recover() != nil || has }() // a panic in New is reported when the room starts
	_, has = k.New().(rooms.Stopper)
	return has
}

// Abandoned reports whether nobody has asked anything of the room since the instance of the given epoch, and no alarm keeps it.
func (r *Room) Abandoned(since wire.Epoch) bool {
	return !r.visited && r.base.Epoch <= since && r.Needs().Alarm.IsZero()
}

// EndsUnloaded reports whether unloading the room would end it, although its handler may have a last word.
func (r *Room) EndsUnloaded() bool {
	_, stops := r.game.handler.(rooms.Stopper)
	return stops && r.cfg.Kind.Durability == rooms.None()
}

// Expire closes an empty room.
func (r *Room) Expire(now time.Time) { r.AdminClose(now, "the room has expired") }

// Ending implements rooms.Ending.
func (r *Room) Ending() bool { return r.ending.on }
