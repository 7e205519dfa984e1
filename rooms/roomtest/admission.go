package roomtest

import (
	"context"
	"errors"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/admit"
)

// startAdmissions schedules the calls of Kind.Admit. They run between events,
// because their lookups may reach any room.
func (rt *Room) startAdmissions() {
	w, caller := rt.w, rt.actor
	for _, app := range caller.Applications(w.now) {
		w.after(0, func() {
			w.t.Helper()
			if rt.actor != caller || rt.unloaded {
				return
			}
			result, err := app.Run(context.Background(), w.lookUp)
			if _, panicked := errors.AsType[*actor.Panic](err); panicked {
				rt.fail(err)
			}
			caller.FinishApplication(w.now, app, result, err)
			rt.endEvent()
		})
	}
}

// lookUp implements admit.LookupFunc. Lookups take no time.
func (w *World) lookUp(_ context.Context, l admit.Lookup) ([]byte, error) {
	w.lookups.Lock()
	defer w.lookups.Unlock()
	if w.lone() && w.byID[l.To] == nil {
		return nil, rooms.ErrNoRoom
	}
	target, err := w.open(l.To, nil)
	if err != nil {
		return nil, rooms.ErrNoRoom
	}
	reply, err := target.actor.HandleLookup(w.now, l)
	target.endEvent()
	if err != nil {
		return nil, err
	}
	return reply.Result()
}
