package task

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

const (
	minRetry = time.Second // initial backoff, which then doubles
	maxRetry = 5 * time.Minute
	maxAge   = 24 * time.Hour // after this, a failing task is abandoned
)

// List holds pending tasks and schedules their attempts. It is part of the
// checkpoint format.
type List struct {
	_       struct{} `cbor:",toarray"`
	Last    uint64   // number of the latest task; 0 before the first
	Waiting []*task  // oldest first
}

type task struct {
	_       struct{} `cbor:",toarray"`
	N       uint64
	Name    string
	Payload []byte
	Asked   int64 // room time of RunTask, in Unix nanoseconds

	keyed wire.Incarnation // in its key, if that is not its owner's; see Keys
	asked commit.Promise   // must be durable before the task runs
	again bool             // it may have been run before
	runs  bool
	due   time.Time // time of the next retry; zero before the first attempt
}

// Owner identifies the incarnation of a room that tasks belong to.
type Owner struct {
	Room        wire.RoomID
	Incarnation wire.Incarnation
	Funcs       map[string]rooms.TaskFunc
	Log         *slog.Logger
}

// check validates a decoded list, and marks its tasks as possibly run before.
func (l *List) check() error {
	for _, t := range l.Waiting {
		if t == nil || t.N == 0 || t.N > l.Last {
			return errors.New("a task's number is out of range")
		}
		t.again = true
	}
	if n := l.size(); len(l.Waiting) > rooms.MaxTasks || n > rooms.MaxTaskBytes {
		return fmt.Errorf("%d tasks with %d bytes: the limit is %d tasks with %d bytes", len(l.Waiting), n, rooms.MaxTasks,
			rooms.MaxTaskBytes)
	}
	return nil
}

// size returns the total size of the payloads.
func (l *List) size() (n int) {
	for _, t := range l.Waiting {
		n += len(t.Payload)
	}
	return n
}

func (l *List) running() (n int) {
	for _, t := range l.Waiting {
		if t.runs {
			n++
		}
	}
	return n
}

// attempts starts an attempt for each task that is due and for which may
// returns true.
func (l *List) attempts(o Owner, at time.Time, may func(*task) bool) (due []Attempt) {
	for _, t := range l.Waiting {
		if !t.runs && !t.due.After(at) && may(t) {
			due = append(due, Attempt{N: t.N, Task: o.describe(t, at), run: o.Funcs[t.Name]})
			t.runs, t.again = true, true
		}
	}
	return due
}

// next returns the time of the next retry, or zero if none is scheduled.
func (l *List) next() (at time.Time) {
	for _, t := range l.Waiting {
		if !t.runs {
			at = deadline.Earlier(at, t.due)
		}
	}
	return at
}

// take removes and returns task n, or returns nil.
func (l *List) take(n uint64) *task {
	i := slices.IndexFunc(l.Waiting, func(t *task) bool { return t.N == n })
	if i < 0 {
		return nil
	}
	t := l.Waiting[i]
	l.Waiting = slices.Delete(l.Waiting, i, i+1)
	return t
}

// tried reports whether an attempt's outcome is final. If not, it schedules a
// retry after a delay equal to the task's age, which gives exponential backoff.
func (l *List) tried(owner Owner, now time.Time, o *Outcome) (final bool) {
	i := slices.IndexFunc(l.Waiting, func(t *task) bool { return t.N == o.N })
	if i < 0 {
		return false
	}
	t := l.Waiting[i]
	t.runs = false
	log := owner.Log.With(slog.String("task", t.Name), slog.String("key", t.key(owner)))
	age := now.Sub(time.Unix(0, t.Asked))
	if o.Err != nil && age >= maxAge {
		o.Failed = &rooms.TaskError{Text: "abandoned after 24 hours: " + o.Err.Error()}
	} else if o.Err != nil {
		wait := min(max(age, minRetry), maxRetry)
		if e := (interface{ RetryAfter() time.Duration })(nil); errors.As(o.Err, &e) {
			wait = max(wait, min(e.RetryAfter(), time.Hour))
		}
		t.due = now.Add(wait)
		if o.Stack != nil {
			log = log.With(slog.String("stack", string(o.Stack)))
		}
		level := slog.LevelWarn
		if errors.Is(o.Err, ErrQueueFull) { // the other attempts log the cause
			level = slog.LevelDebug
		}
		log.Log(context.Background(), level, "task failed and will be retried", slog.String("error", stream.Reason(o.Err.Error())), slog.String("after", wait.Round(time.Second).String()))
		return false
	}
	if o.Failed != nil {
		o.Failed = &rooms.TaskError{Status: min(max(o.Failed.Status, 0), 999), Text: stream.Reason(o.Failed.Text)}
		log.Warn("task failed permanently", slog.Int("status", o.Failed.Status), slog.String("error", o.Failed.Text))
	}
	return true
}

// describe returns a task as its function and the handler see it.
func (o Owner) describe(t *task, now time.Time) rooms.Task {
	return rooms.Task{
		Room: string(o.Room), Name: t.Name, Key: t.key(o), Payload: t.Payload, Again: t.again,
		Age: max(0, now.Sub(time.Unix(0, t.Asked))),
	}
}

// key returns the task's idempotency key, a version 8 UUID. It also covers the
// name and payload, because a rewound room may reuse a number for a different
// task.
func (t *task) key(o Owner) string {
	b := binary.BigEndian.AppendUint64(nil, uint64(cmp.Or(t.keyed, o.Incarnation)))
	b = binary.BigEndian.AppendUint64(b, t.N)
	b = wire.AppendStr8(wire.AppendStr8(b, string(o.Room)), t.Name)
	k := sha256.Sum256(append(b, t.Payload...))
	k[6], k[8] = k[6]&0x0f|0x80, k[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", k[:4], k[4:6], k[6:8], k[8:10], k[10:16])
}
