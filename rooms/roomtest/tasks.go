package roomtest

import (
	"github.com/limpet-games/limpet/rooms/internal/actor"
)

// runTasks runs the tasks that are due on the test's goroutine, and reports
// whether there were any.
func (rt *Room) runTasks() bool {
	rt.t.Helper()
	due := rt.outside.tasks
	rt.outside.tasks = nil
	for _, a := range due {
		o := a.Run(rt.w.Context())
		if o.Stack != nil {
			rt.t.Fatalf("task %s %v\n%s", a.Task.Name, o.Err, o.Stack)
		}
		rt.actor.Finish(rt.w.now, actor.TaskResult(o))
	}
	return len(due) > 0
}

// stopClosed calls Stop for a closed room and saves the result, so that its
// tasks run. It reports whether it did so.
func (rt *Room) stopClosed() bool {
	rt.t.Helper()
	if !rt.actor.StopClosed(rt.w.now) {
		return false
	}
	rt.check()
	if rt.kind.Durability.Interval() > 0 && rt.actor.Failure() == nil {
		rt.save()
	}
	return true
}
