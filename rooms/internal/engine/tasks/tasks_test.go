package tasks

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/task"
	"github.com/limpet-games/limpet/rooms/internal/engine/reminder"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

type handler struct{}

func (handler) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

// kindWith returns a kind whose task "report" runs f.
func kindWith(t *testing.T, f rooms.TaskFunc) *rooms.Kind {
	t.Helper()
	k, err := rooms.Kind{
		Name: "tally", New: func() rooms.Handler { return handler{} }, Durability: rooms.None(), Tasks: map[string]rooms.TaskFunc{"report": f},
	}.Checked()
	if err != nil {
		t.Fatal(err)
	}
	return &k
}

// roomWithTask returns a room that has started a task, and the attempts that it asks for.
func roomWithTask(t *testing.T, k *rooms.Kind, born wire.Incarnation) (*actor.Room, []task.Attempt) {
	t.Helper()
	r, err := actor.New(actor.Config{Kind: k, Room: "tally/one", Incarnation: born, Epoch: 1}, time.Now())
	if err == nil {
		err = rooms.RunTask(r.API(), "report", nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	var due attempts
	r.Dispatch(time.Now(), &due)
	return r, due.list
}

func TestTasksOfOneFunctionAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runner := NewRunner(Config{})
		var running, most, done, late int
		var mu sync.Mutex
		count := func(n int) {
			mu.Lock()
			defer mu.Unlock()
			running += n
			most = max(most, running)
		}
		kind := kindWith(t, func(ctx context.Context, _ rooms.Task) ([]byte, error) {
			count(1)
			defer count(-1)
			<-ctx.Done() // as a service that does not answer
			return nil, ctx.Err()
		})
		for n := range maxTaskRuns + maxTaskQueue + 10 {
			if n == maxNewTaskRuns+1 {
				synctest.Wait()
				count(0)
				if most != maxNewTaskRuns {
					t.Errorf("%d runs began at once", most)
				}
			}
			if n > maxNewTaskRuns {
				time.Sleep(taskIsNewFor / 50) // slower than they may begin
			}
			_, due := roomWithTask(t, kind, wire.Incarnation(n+1))
			for _, a := range due {
				runner.run(t.Context(), "tally", a, func(o task.Outcome) {
					mu.Lock()
					defer mu.Unlock()
					done++
					if errors.Is(o.Err, task.ErrQueueFull) {
						late++
					}
				})
			}
		}
		time.Sleep(time.Hour)
		synctest.Wait()
		if most != maxTaskRuns || late != 10 || done != maxTaskRuns+maxTaskQueue+10 || running != 0 {
			t.Errorf("%d ran at once, %d were put off, %d of all ended, %d run", most, late, done, running)
		}
	})
}

// attempts collects the tasks that a room asks for.
type attempts struct {
	part.Outside
	list []task.Attempt
}

func (a *attempts) RunTask(t task.Attempt) { a.list = append(a.list, t) }

func TestWithheldTaskFailsWithoutRunning(t *testing.T) {
	why := &rooms.TaskError{Text: "withheld"}
	var got task.Outcome
	runner := NewRunner(Config{Withhold: func(rooms.Task) *rooms.TaskError { return why }})
	runner.run(t.Context(), "shop", task.Attempt{N: 7}, func(o task.Outcome) { got = o })
	if got.N != 7 || got.Failed != why || got.Err != nil || len(runner.lines) > 0 {
		t.Errorf("the outcome is %+v, and %d functions have run", got, len(runner.lines))
	}
}

func TestAttemptEndsWithItsInstanceUnlessTheRoomHasClosed(t *testing.T) {
	for _, closed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var finished atomic.Bool
			kind := kindWith(t, func(ctx context.Context, _ rooms.Task) ([]byte, error) {
				finished.Store(retry.Sleep(ctx, time.Second))
				return nil, ctx.Err()
			})
			var running sync.WaitGroup
			reminders := reminder.NewWriter(reminder.WriterConfig{Now: time.Now, Rewrites: recentwrites.New(time.Second, zerolog.Nop())})
			runner := NewRunner(Config{Reminders: reminders, Context: t.Context, Go: running.Go})
			room, due := roomWithTask(t, kind, 1)
			var s Set
			s.Start(runner, kind.Name, due[0], make(signal, 1))
			if !s.DelaysMove(time.Now()) {
				t.Error("a move does not wait for the attempt")
			}
			if closed {
				s.Leave(runner, snapshot.Claim{Room: "tally/one", Incarnation: 1, Epoch: 1}, room)
			}
			left := s.End()
			time.Sleep(2 * time.Second)
			running.Wait()
			if left != closed || finished.Load() != closed {
				t.Errorf("closed: %t; left: %t; finished: %t", closed, left, finished.Load())
			}
		})
	}
}
