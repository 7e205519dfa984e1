package sim

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// thinker is a room that runs a task for each command, which is "once DURATION" or "always DURATION". With "always", it
// starts the next task as soon as it has the result.
type thinker struct{ turnstile }

func (*thinker) Command(r rooms.Room, data []byte) ([]byte, error) {
	return nil, rooms.RunTask(r, "think", data)
}

func (*thinker) Done(r rooms.Room, t rooms.Task, _ []byte, _ *rooms.TaskError) {
	if strings.HasPrefix(string(t.Payload), "always") {
		if err := rooms.RunTask(r, "think", t.Payload); err != nil {
			panic(err)
		}
	}
}

// thoughts runs the tasks of thinkers.
type thoughts struct {
	mu   sync.Mutex
	lost time.Duration // the highest age at which a task has started again
}

func (w *thoughts) think(ctx context.Context, t rooms.Task) ([]byte, error) {
	if t.Again {
		w.mu.Lock()
		w.lost = max(w.lost, t.Age)
		w.mu.Unlock()
	}
	d, err := time.ParseDuration(strings.Fields(string(t.Payload))[1])
	if err != nil {
		return nil, err
	}
	sleep(ctx, d)
	return nil, ctx.Err()
}

// plannedMoves take the rooms out of the process of the first host, and return when they run again.
var plannedMoves = map[string]func(s *script, all []string){
	"move": func(s *script, all []string) {
		var wg sync.WaitGroup
		for _, room := range all {
			wg.Go(func() {
				body := fmt.Sprintf(`{"room":%q,"to":%q}`, room, s.hosts[1].name)
				if res := s.callNode(s.hosts[1], http.MethodPost, "/v1/move", "", body); !res.ok() {
					s.failf(room, "its migration is answered %s", res)
				}
			})
		}
		wg.Wait()
	},
	"drain": func(s *script, all []string) {
		s.request(http.MethodPost, "/v1/drain", fmt.Sprintf(`{"host":%q}`, s.hosts[0].name))
		for _, room := range all {
			eventually(retryFor, func() bool { return s.hostOf(room) == s.hosts[1] })
		}
	},
	"restart": func(s *script, all []string) {
		if got := s.restartInPlace(s.r, s.hosts[0], func(random, *process, *launch) {}); got.Shared != len(all) {
			s.t.Errorf("the successor reports %+v", got)
		}
	},
	"stop": func(s *script, _ []string) {
		s.hosts[0].stopping.Store(true)
		s.current(s.hosts[0]).stop()
		eventually(retryFor, s.current(s.hosts[0]).Dead)
	},
}

func TestScriptedPlannedMovesWaitForTasks(t *testing.T) {
	const unlimited = time.Hour
	for _, c := range []struct {
		name, moves  string
		commands     []string      // for each room
		pause        time.Duration // after each command
		takes, loses time.Duration // at most
	}{
		{"one task", "move drain restart stop", []string{"once 6s"}, 3 * time.Second, 6 * time.Second, 0},
		{"a long task", "move", []string{"once 25s"}, time.Second, 26 * time.Second, 0},
		{"one after the other", "move drain restart", []string{"always 6s"}, 3 * time.Second, 6 * time.Second, time.Second},
		{"overlapping", "restart", []string{"always 8s", "always 8s"}, 4 * time.Second, 32 * time.Second, unlimited},
		{"timing out", "restart", []string{"once 1h"}, 65 * time.Second, time.Second, unlimited},
	} {
		for _, move := range strings.Fields(c.moves) {
			t.Run(c.name+"/"+move, func(t *testing.T) {
				runScript(t, 2, func(s *script) {
					var w thoughts
					var kinds []rooms.Kind
					var all []string
					for _, k := range turnstileKinds {
						k.New, k.Tasks = func() rooms.Handler { return &thinker{} }, map[string]rooms.TaskFunc{"think": w.think}
						k.Routes = []rooms.Route{rooms.OnInput((*thinker).Input), rooms.OnCommand((*thinker).Command)}
						kinds, all = append(kinds, k), append(all, k.Name+"/a")
					}
					s.serve(kinds...)
					players := s.enterTurnstiles(s.hosts[0], kinds...)
					defer players.close()
					for _, command := range c.commands {
						for _, room := range all {
							s.command(room, command)
						}
						time.Sleep(c.pause)
					}
					began := time.Now()
					s.background.Go(func() {
						time.Sleep(time.Second)
						players.pass()
						if waited := time.Since(began) - time.Second; waited > time.Second {
							s.t.Errorf("the players have waited for %v", waited)
						}
					})
					plannedMoves[move](s, all)
					took := time.Since(began)
					s.background.Wait()
					time.Sleep(time.Second)
					players.wantUndisturbed()
					w.mu.Lock()
					defer w.mu.Unlock()
					if took > c.takes || w.lost > c.loses {
						s.t.Errorf("the move took %v and cost a task %v, want at most %v and %v", took, w.lost, c.takes, c.loses)
					}
				})
			})
		}
	}
}
