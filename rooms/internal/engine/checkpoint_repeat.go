package engine

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/rewrite"
	"github.com/limpet-games/limpet/wire"
)

// registerCheckpoints makes live rooms repeat their checkpoints, from memory.
func registerCheckpoints(cfg *Config, rewrites *rewrite.Scheduler, table *roomTable) *rewrite.Log[wire.RoomID, wire.RoomID] {
	return rewrite.Register[wire.RoomID](rewrites, rewrite.Kind[wire.RoomID]{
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

// repeatIfDue repeats the last checkpoint, unless the room has changed and will replace it anyway. It must directly
// precede the checkpoint, so that a repeat contains no new change.
func (r *room) repeatIfDue(now time.Time) {
	if r.repeatDue.Load() && r.repeatDue.Swap(false) && !r.save.busy && !r.actor.Dirty() {
		r.actor.Touch()
		r.save.due, r.save.repeat = now, r.wantsSave()
	}
}
