package rooms

import (
	"context"
	"fmt"
	"time"
)

// RunTask schedules a task, such as a webhook: it runs the function with the
// given name in [Kind.Tasks] outside the room, once everything up to now is
// durable. A failed task is retried for up to 24 hours, also after a crash or a
// migration. Tasks run concurrently, in no particular order. If the handler
// implements [Tasked], it receives the result.
//
// The payload is copied. RunTask logs and returns an error if the kind has no
// such task, or if the room's pending tasks would exceed [MaxTasks] or
// [MaxTaskBytes].
//
// A fake Room in a test can support RunTask by implementing the method
// RunTask(name string, payload []byte) error.
//
// If the host crashes, another runs the task within about 10 s. Pending tasks
// neither keep an empty room loaded nor a closed room's name taken. While the
// store is down, new tasks wait, and so do those of closed and unloaded rooms.
//
// If the store loses writes while the host fails too, or a checkpoint is corrupt,
// the room is rewound. Tasks from the lost time may then never run, or may have
// reported events that are undone.
func RunTask(r Room, name string, payload []byte) error {
	if runs, ok := r.(interface {
		RunTask(name string, payload []byte) error
	}); ok {
		return runs.RunTask(name, payload)
	}
	return fmt.Errorf("run task %s: %T does not support tasks", name, r)
}

// Tasked is implemented by handlers that receive the results of tasks. Without
// it, results are discarded. Tasks that are pending when the room closes still
// run, but their results are discarded too.
type Tasked interface {
	// Done is called once for each task. answer is the result of the task's
	// function and is valid only during the call. failed is nil if the task
	// succeeded, and otherwise describes why it failed permanently.
	Done(r Room, t Task, answer []byte, failed *TaskError)
}

// Task describes one call of [RunTask].
type Task struct {
	Room string // the room's ID, KIND/NAME
	Name string // the key in Kind.Tasks
	// Key is the task's idempotency key: a UUID that is the same for every
	// attempt. A service that deduplicates by this key performs each task exactly
	// once, despite failures.
	Key     string
	Payload []byte // as passed to RunTask; must not be modified
	// Again reports whether the task may have been run before.
	Again bool
	Age   time.Duration // time since the call of RunTask
}

// TaskFunc performs a task on its own goroutine. It must not access the Room or
// the handler's state. ctx is canceled after 30 seconds, or when the room
// migrates.
//
// If the error is nil or a [*TaskError], the result is final and is passed to
// the room. After any other error or a panic, the task is retried with
// exponential backoff, starting at one second. An error can request a longer
// delay by implementing RetryAfter() time.Duration. The result must not exceed
// [MaxTaskBytes].
type TaskFunc func(ctx context.Context, t Task) (answer []byte, err error)

// TaskError is a permanent failure of a task. The task is not retried.
type TaskError struct {
	Status int    // HTTP status code, if there was a response
	Text   string // at most 256 bytes
}

// Error returns e.Text.
func (e *TaskError) Error() string { return e.Text }

// Limits for tasks.
const (
	MaxTasks     = 64       // pending tasks per room
	MaxTaskBytes = 64 << 10 // size of one result, and of all pending payloads of a room together
)
