package actor

import (
	"context"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
)

// hoarder has a state of type S, and calls start in a new room.
type hoarder[S any] struct {
	rooms.Base
	state S
	start func(rooms.Room)
}

func (h *hoarder[S]) State() any { return &h.state }

func (h *hoarder[S]) Start(r rooms.Room, s rooms.Start) {
	if s.Why == rooms.Created {
		h.start(r)
	}
}

type timedHoarder[S any] struct{ hoarder[S] }

func (*timedHoarder[S]) Timer(rooms.Room, string) {}

type upgradingHoarder[S any] struct{ timedHoarder[S] }

func (h *upgradingHoarder[S]) Upgrade(_ uint32, decode func(any) error) error {
	return decode(&h.state)
}

// pickyHoarder decodes an older state into each of some values.
type pickyHoarder struct {
	timedHoarder[int]
	into []any
}

func (h *pickyHoarder) Upgrade(_ uint32, decode func(any) error) error {
	for _, v := range h.into {
		if err := decode(v); err != nil {
			return err
		}
	}
	return nil
}

// redeploy saves a new room of one kind, and restores it as another.
func redeploy(t *testing.T, old, next rooms.Kind) (game.Losses, error) {
	t.Helper()
	var lost game.Losses
	cfg := Config{Room: "hoard/one", Incarnation: 1, Lost: &lost}
	start := func(k rooms.Kind) (*Room, error) {
		k.Name = "hoard"
		k, err := k.Checked()
		if err != nil {
			t.Fatal(err)
		}
		cfg.Kind = &k
		cfg.Epoch++
		return New(cfg, time.Now())
	}
	r, err := start(old)
	if err == nil {
		cfg.Saved, _, err = r.Encoder().Encode()
	}
	if err != nil {
		t.Fatal(err)
	}
	_, err = start(next)
	return lost, err
}

func TestLossesOfARestore(t *testing.T) {
	type purse struct{ Gold, Golden int }
	type before struct{ Purse purse }
	type after struct{ Purse struct{ Coins int } }
	tasks := map[string]rooms.TaskFunc{"pay": func(context.Context, rooms.Task) ([]byte, error) { return nil, nil }}
	old := rooms.Kind{Tasks: tasks, New: func() rooms.Handler {
		return &timedHoarder[before]{hoarder[before]{state: before{purse{1, 1}}, start: func(r rooms.Room) {
			if rooms.RunTask(r, "pay", nil) != nil || rooms.SetAlarm(r, "reset", r.Now().Add(time.Hour)) != nil {
				t.Error("no task, or no alarm")
			}
		}}}
	}}
	renamed := func() rooms.Handler { return &timedHoarder[after]{} }
	upgrading := func() rooms.Handler { return &upgradingHoarder[after]{} }
	decoding := func(into ...any) rooms.Kind {
		return rooms.Kind{Tasks: tasks, StateVersion: 1, New: func() rooms.Handler { return &pickyHoarder{into: into} }}
	}
	const both = "State.Purse.Gold, State.Purse.Golden"
	for name, tt := range map[string]struct {
		next rooms.Kind
		lost string
	}{
		"same build":        {old, ""},
		"renamed":           {rooms.Kind{Tasks: tasks, New: renamed}, both},
		"one obsolete":      {rooms.Kind{Tasks: tasks, New: renamed, Obsolete: []string{"State.Purse.Gold"}}, "State.Purse.Golden"},
		"all obsolete":      {rooms.Kind{New: renamed, Obsolete: []string{"State.Purse", "task pay"}}, ""},
		"only the version":  {rooms.Kind{Tasks: tasks, New: renamed, StateVersion: 1}, both},
		"only Upgrade":      {rooms.Kind{Tasks: tasks, New: upgrading}, both},
		"unread by Upgrade": {rooms.Kind{Tasks: tasks, New: upgrading, StateVersion: 1}, both},
		"upgraded":          {decoding(new(before)), ""},
		"upgraded in parts": {decoding(new(struct{}), new(struct{ Purse struct{ Gold int } })), "State.Purse.Golden"},
		"never decoded":     {decoding(), "State"},
		"nothing left":      {rooms.Kind{New: func() rooms.Handler { return rooms.Base{} }}, "State, alarms, task pay"},
	} {
		if lost, err := redeploy(t, old, tt.next); err != nil || lost.String() != tt.lost {
			t.Errorf("%s: lost %q, %v; want %q", name, lost, err, tt.lost)
		}
	}
}
