package task

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"runtime/debug"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/redact"
)

// Attempt is one run of a task's function.
type Attempt struct {
	N    uint64 // the task's number
	Task rooms.Task
	run  rooms.TaskFunc
}

// Outcome is the result of an Attempt. If Err is set, the task is retried;
// otherwise the result is final.
type Outcome struct {
	N      uint64
	Answer []byte
	Failed *rooms.TaskError
	Err    error
	Stack  []byte // set after a panic
}

var errNoTask = errors.New("the kind has no such task")

// ErrQueueFull is the error for an attempt that the host did not run because
// too many are queued for the same function.
var ErrQueueFull = errors.New("too many tasks are queued for this function")

// Run runs the task's function. It may be called on any goroutine.
func (a Attempt) Run(ctx context.Context) (o Outcome) {
	o.N = a.N
	defer func() {
		if v := recover(); v != nil {
			o.Err, o.Stack = fmt.Errorf("panicked: %v", v), debug.Stack()
		}
	}()
	if a.run == nil { // the task was created by another build
		o.Err = errNoTask
		return o
	}
	o.Answer, o.Err = a.run(ctx, a.Task)
	if errors.As(o.Err, &o.Failed) {
		o.Err = nil
	}
	if errors.As(o.Err, new(*url.Error)) { // it contains the URL, and will be logged
		o.Err = redact.Quoted(o.Err)
	}
	if len(o.Answer) > rooms.MaxTaskBytes && o.Err == nil {
		o.Answer = nil
		if o.Failed == nil {
			o.Failed = &rooms.TaskError{Text: fmt.Sprintf("the result exceeds %d bytes", rooms.MaxTaskBytes)}
		}
	}
	return o
}
