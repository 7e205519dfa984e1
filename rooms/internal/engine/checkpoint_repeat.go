package engine

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/rooms/internal/save/saving"
	"github.com/limpet-games/limpet/wire"
)

// registerCheckpoints makes live rooms repeat their checkpoints, from memory.
func registerCheckpoints(cfg *Config, rewrites *recentwrites.Scheduler, table *roomTable) *recentwrites.Log[wire.RoomID, wire.RoomID] {
	return recentwrites.Register[wire.RoomID](rewrites, recentwrites.Kind[wire.RoomID]{
		Name: "checkpoints", Delay: cfg.beatInterval(),
		Repeat: func(_ context.Context, ids []wire.RoomID) error {
			for _, id := range ids {
				if r := table.find(id); r != nil {
					r.repeatDue.Store(true)
					r.box.wake()
				}
			}
			return nil
		},
		RepeatAll: func(context.Context) error {
			for _, r := range table.all() {
				r.post(event{kind: evSaveAgain})
			}
			return nil
		},
	})
}

// takeRepeat makes the room repeat its last checkpoint if that is due, and reports whether it has. A room that has changed
// will replace that checkpoint anyway.
func (r *room) takeRepeat(now time.Time) bool {
	due := r.repeatDue.Load() && r.repeatDue.Swap(false)
	if !due || r.save.InFlight() != saving.None || r.actor.Dirty() {
		return false
	}
	r.actor.Touch()
	r.save.SetDue(now)
	return true
}
