package main

import (
	"context"

	"github.com/limpet-games/limpet/rooms"
)

func init() {
	kinds["purse"].Tasks = map[string]rooms.TaskFunc{
		"mail": func(_ context.Context, t rooms.Task) ([]byte, error) { return nil, finish(t.Room) },
	}
	actions["task"] = func(_ *purse, r rooms.Room, _ rooms.Member) error { return rooms.RunTask(r, "mail", nil) }
}

// Done also finishes a task that has become too old to run.
func (p *purse) Done(r rooms.Room, _ rooms.Task, _ []byte, _ *rooms.TaskError) { p.Timer(r, "") }
