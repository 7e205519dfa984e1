package actor

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/actor/task"
)

// errand is a script that gets the results of its tasks.
type errand struct{ *script }

func (e errand) Done(_ rooms.Room, t rooms.Task, answer []byte, _ *rooms.TaskError) {
	e.note("done:%s:%s", t.Payload, answer)
	if string(t.Payload) == "bad" {
		panic("boom")
	}
}

// errands opens a room whose tasks repeat their payload, unless the service is away.
func errands(t *testing.T, s *script, away *bool) *stage {
	return open(t, s, func(c *Config) {
		c.Kind.New = func() rooms.Handler { return errand{s} }
		c.Kind.Tasks = map[string]rooms.TaskFunc{"do": func(_ context.Context, t rooms.Task) ([]byte, error) {
			if *away {
				return nil, errors.New("away")
			}
			return t.Payload, nil
		}}
	})
}

func (st *stage) attempts() (all []task.Attempt) {
	all = st.requests(st.now).tasks
	for _, a := range all {
		st.Finish(st.now, TaskResult(a.Run(st.t.Context())))
	}
	return all
}

func TestTasksWaitForTheirCheckpoint(t *testing.T) {
	away := true
	s := &script{}
	st := errands(t, s, &away)
	if err := st.api.RunTask("do", []byte("x")); err != nil || !st.Urgent() {
		t.Fatalf("%v, urgent %v", err, st.Urgent())
	}
	if n := len(st.attempts()); n != 0 {
		t.Errorf("%d tasks run that a crash would take back", n)
	}
	body := st.saves()
	first := st.attempts()
	if len(first) != 1 || first[0].Task.Again || first[0].Task.Room != "k/x" {
		t.Fatalf("after the checkpoint: %+v", first)
	}
	if next := st.Next(); !next.Equal(st.now.Add(time.Second)) {
		t.Errorf("it is run again at %s", next)
	}

	away = false
	next := st.again(body, s, func(c *Config) { c.Kind.New = func() rooms.Handler { return errand{s} } })
	again := next.attempts()
	if len(again) != 1 || again[0].Task.Key != first[0].Task.Key || !again[0].Task.Again {
		t.Fatalf("after a crash: %+v, was %+v", again, first)
	}
	next.called("done:x:x")
	if all := next.WaitingTasks(); all != 0 || !next.Needs().Unsettled {
		t.Errorf("%d tasks wait; settled ahead of the checkpoint: %v", all, !next.Needs().Unsettled)
	}
	if err := next.api.RunTask("do", []byte("x")); err != nil {
		t.Fatal(err)
	}
	next.saves()
	if other := next.attempts(); len(other) != 1 || other[0].Task.Key == first[0].Task.Key {
		t.Errorf("another task: %+v", other)
	}
	if err := next.api.RunTask("other", nil); err == nil || !strings.Contains(err.Error(), "no such task") {
		t.Errorf("a task that there is not: %v", err)
	}
}

func TestResultOnWhichTheCodeFails(t *testing.T) {
	away := false
	s := &script{}
	st := errands(t, s, &away)
	_, _ = st.api.RunTask("do", []byte("bad")), st.api.RunTask("do", []byte("good"))
	body := st.saves()
	st.attempts()
	failure, blamed := st.Calls().Poisoned()
	if st.Failure() == nil || !blamed || failure.Call() != "Done" {
		t.Fatalf("failure %v, blamed %+v", st.Failure(), failure)
	}
	next := st.again(body, s, func(c *Config) {
		c.Kind.New = func() rooms.Handler { return errand{s} }
		c.Poisoned = []poison.ID{failure}
	})
	next.saves()
	next.attempts()
	next.called("done:good:good")
	if all := next.WaitingTasks(); all != 0 || next.Failure() != nil {
		t.Errorf("%d tasks wait, failure %v", all, next.Failure())
	}
	if calls := next.Retry().Calls(); calls == nil || calls.Calls[0].Method != "Done" {
		t.Errorf("the result is not kept: %+v", calls)
	}
	next.now = next.now.Add(time.Hour)
	if len(next.attempts()) != 0 {
		t.Error("a task is run again after its result")
	}
}
