package roomtest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// shop has players buy things from a service that may be away.
type shop struct {
	state struct {
		Bought []string
		Errors []string
	}
}

var shopRoutes = []rooms.Route{rooms.OnJoin((*shop).Join), rooms.OnInput((*shop).Input)}

func (s *shop) State() any { return &s.state }

func (s *shop) Join(rooms.Room, rooms.Member, []byte) error { return nil }

func (s *shop) Input(r rooms.Room, m rooms.Member, data []byte) error {
	if string(data) == "close" {
		_ = rooms.RunTask(r, "buy", []byte("receipt"))
		r.Close("shut")
		return nil
	}
	if err := rooms.RunTask(r, "buy", data); err != nil {
		m.Send([]byte(err.Error()))
	}
	return nil
}

func (s *shop) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

func (s *shop) Done(r rooms.Room, t rooms.Task, answer []byte, failed *rooms.TaskError) {
	if failed != nil {
		s.state.Errors = append(s.state.Errors, fmt.Sprintf("%s: %d %s", t.Payload, failed.Status, failed.Text))
		return
	}
	s.state.Bought = append(s.state.Bought, string(answer))
	r.All().Send(answer)
}

// service remembers the keys that it was given.
type service struct {
	away  bool
	keys  []string
	tries int
}

func (s *service) buy(_ context.Context, t rooms.Task) ([]byte, error) {
	s.tries++
	switch {
	case s.away:
		return nil, errors.New("nobody there")
	case string(t.Payload) == "moon":
		return nil, &rooms.TaskError{Status: 402, Text: "too dear"}
	}
	if !slices.Contains(s.keys, t.Key) {
		s.keys = append(s.keys, t.Key)
	}
	return append([]byte("a "), t.Payload...), nil
}

func TestTasksOutliveCrashes(t *testing.T) {
	for name, d := range map[string]rooms.Durability{"checkpoint": rooms.Checkpoint(time.Second), "journal": rooms.Journal()} {
		t.Run(name, func(t *testing.T) {
			var s service
			rt := New(t, rooms.Kind{
				Name: "shop", New: func() rooms.Handler { return new(shop) }, Routes: shopRoutes, Durability: d,
				Tasks: map[string]rooms.TaskFunc{"buy": s.buy},
			})
			ann := rt.Join("ann", nil)
			ann.Input("hat")
			rt.Crash() // ahead of the checkpoint with the answer
			ann.Input("moon")
			s.away = true
			ann.Input("coat")
			rt.Crash()
			rt.Advance(10 * time.Second)
			tried := s.tries
			rt.Advance(10 * time.Second)
			if s.tries == tried || s.tries > tried+2 {
				t.Errorf("tried %d times in the second ten seconds", s.tries-tried)
			}
			s.away = false
			rt.Advance(time.Minute)
			state := &rt.Handler().(*shop).state
			if !slices.Equal(state.Bought, []string{"a hat", "a coat"}) || !slices.Equal(state.Errors, []string{"moon: 402 too dear"}) {
				t.Errorf("the room has %+v", *state)
			}
			if len(s.keys) != 2 {
				t.Errorf("the service sold %d things", len(s.keys))
			}
			s.away = true
			ann.Input("close")
			s.away = false
			rt.Advance(time.Minute)
			if len(s.keys) != 3 {
				t.Errorf("the service sold %d things after the room closed", len(s.keys))
			}
		})
	}
}

func TestTasksAreBounded(t *testing.T) {
	s := service{away: true}
	rt := New(t, rooms.Kind{
		Name: "shop", New: func() rooms.Handler { return new(shop) }, Routes: shopRoutes, Tasks: map[string]rooms.TaskFunc{"buy": s.buy},
	})
	ann := rt.Join("ann", nil)
	for range 7 {
		ann.Input(strings.Repeat("x", 10_000))
	}
	if m := ann.Next(); m.String() != `run task "buy": too many pending tasks: 6 with 60000 bytes` {
		t.Errorf("ann is told %s", m)
	}
	rt.Advance(25 * time.Hour)
	if n := len(rt.Handler().(*shop).state.Errors); n != 6 {
		t.Errorf("%d tasks were given up", n)
	}
}
