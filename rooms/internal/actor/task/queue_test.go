package task

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
)

var start = time.Unix(5000, 0)

// newQueue returns the queue of a checkpointed room whose task "do" returns *err.
func newQueue(err *error) (*Queue, *commit.Log) {
	log := commit.New(true, 0)
	do := func(_ context.Context, t rooms.Task) ([]byte, error) { return t.Payload, *err }
	q := NewQueue(Owner{Room: "k/x", Incarnation: 5, Funcs: map[string]rooms.TaskFunc{"do": do}, Log: slog.New(slog.DiscardHandler)}, &log)
	q.Number(5, false)
	return q, &log
}

func TestTaskRunsWhenDurableAndSettlesWhenItsResultIs(t *testing.T) {
	q, log := newQueue(new(error))
	q.Add(start, "do", []byte("x"))
	if n := len(q.Attempts(start)); n != 0 || !log.Urgent() {
		t.Fatalf("%d attempts before the checkpoint, which is urgent: %t", n, log.Urgent())
	}
	log.Saved(log.Mark())
	due := q.Attempts(start)
	if len(due) != 1 || !q.Running() || len(q.Attempts(start)) != 0 {
		t.Fatalf("attempts after the checkpoint: %+v, want one, once", due)
	}
	o := due[0].Run(t.Context())
	if !q.Tried(start, &o) {
		t.Fatal("a success is not final")
	}
	var done []string
	for range 2 {
		q.Finish(start, o.N, func(t rooms.Task) { done = append(done, t.Key) })
	}
	if len(done) != 1 || done[0] != due[0].Task.Key || q.Settled() {
		t.Errorf("delivered %q, want %s once; settled before the checkpoint: %t", done, due[0].Task.Key, q.Settled())
	}
	if log.Saved(log.Mark()); !q.Settled() {
		t.Error("not settled after the checkpoint")
	}
}

func TestFailingTaskBacksOffAndIsAbandoned(t *testing.T) {
	q, log := newQueue(new(errors.New("away")))
	q.Add(start, "do", nil)
	log.Saved(log.Mark())
	var waits []time.Duration
	for now := start; ; now = q.Next() {
		o := q.Attempts(now)[0].Run(t.Context())
		if q.Tried(now, &o) {
			if o.Failed == nil || now.Sub(start) < maxAge {
				t.Errorf("ended after %s with %v", now.Sub(start), o.Failed)
			}
			break
		}
		waits = append(waits, q.Next().Sub(now))
	}
	if want := []time.Duration{time.Second, time.Second, 2 * time.Second, 4 * time.Second}; !slices.Equal(waits[:4], want) || slices.Max(waits) != maxRetry {
		t.Errorf("waited %v and at most %s, want %v and %s", waits[:4], slices.Max(waits), want, maxRetry)
	}
}

func TestLimits(t *testing.T) {
	q, _ := newQueue(new(error))
	if q.Check("other", nil) == nil || (*Queue)(nil).Check("do", nil) == nil || q.Check("do", make([]byte, rooms.MaxTaskBytes+1)) == nil {
		t.Error("an unknown or oversized task is accepted")
	}
	for q.Check("do", nil) == nil {
		q.Add(start, "do", nil)
	}
	if q.Len() != rooms.MaxTasks {
		t.Errorf("the queue takes %d tasks, want %d", q.Len(), rooms.MaxTasks)
	}
	if q.Restore(&List{Last: 1, Waiting: []*task{{N: 2}}}, 5) == nil {
		t.Error("a task with a future number is restored")
	}
}

func TestOrphansKeepTheirKeys(t *testing.T) {
	q, log := newQueue(new(error))
	q.Add(start, "do", []byte("x"))
	log.Saved(log.Mark())
	key := q.Attempts(start)[0].Task.Key
	b, err := q.Orphans().Encode()
	if err != nil {
		t.Fatal(err)
	}
	l, err := ReadOrphans(rooms.Kind{Tasks: q.owner.Funcs}, "k/x", 5, b, q.owner.Log)
	if err != nil {
		t.Fatal(err)
	}
	due := l.Attempts(start)
	if len(due) != 1 || due[0].Task.Key != key || !due[0].Task.Again {
		t.Fatalf("got %+v, want key %s again", due, key)
	}
	l.Finish(start, due[0].Run(t.Context()))
	if all, _ := l.Waiting(); all != 0 {
		t.Errorf("%d tasks are left", all)
	}
}
