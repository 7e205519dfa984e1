// Package sqlguide is the example of docs/guides/sql.md. A test checks that the guide shows this code.
package sqlguide

import (
	"encoding/json"

	"github.com/limpet-games/limpet/rooms"
)

// Kinds returns a profile that keeps the tables up to date, and a global room that removes deleted users from them.
func Kinds(db DB) []rooms.Kind {
	return []rooms.Kind{{
		Name: "profile", New: func() rooms.Handler { return new(profile) }, PerUser: true,
		Routes: []rooms.Route{rooms.OnRequest((*profile).win)},
		Tasks:  map[string]rooms.TaskFunc{"save": db.save, "record": db.record},
	}, {
		Name: "eraser", New: func() rooms.Handler { return new(eraser) }, Names: []string{"main"},
		Routes: []rooms.Route{rooms.OnCommand((*eraser).deleted)},
		Tasks:  map[string]rooms.TaskFunc{"erase": db.erase},
	}}
}

type profile struct {
	rooms.Base
	state struct {
		Player        Player
		Saving, Saved int64 // versions of Player
	}
}

func (p *profile) State() any { return &p.state }

// Win stands for whatever changes a profile in your game.
type Win struct{ Prize string }

func (p *profile) win(r rooms.Room, m rooms.Member, in Win) (any, error) {
	if len(in.Prize) > 64 {
		return nil, rooms.Refuse("no such prize")
	}
	version := max(p.state.Player.Version+1, r.Now().UnixMicro())
	if run(r, "record", Prize{m.User(), version, in.Prize}) != nil { // 64 tasks are pending, so change nothing
		return nil, rooms.Refuse("try again later")
	}
	p.state.Player = Player{User: m.User(), Level: p.state.Player.Level + 1, Version: version}
	p.save(r)
	return nil, nil
}

// save writes the row if it is out of date. It uses one task at a time, so that an outage does not pile them up.
func (p *profile) save(r rooms.Room) {
	if s := &p.state; s.Saving == 0 && s.Saved != s.Player.Version && run(r, "save", s.Player) == nil {
		s.Saving = s.Player.Version
	}
}

func (p *profile) Done(r rooms.Room, t rooms.Task, _ []byte, failed *rooms.TaskError) {
	if s := &p.state; t.Name == "save" {
		if failed == nil {
			s.Saved = s.Saving
		}
		s.Saving = 0
	} else if failed != nil { // it has been tried for 24 hours
		_ = rooms.RunTask(r, t.Name, t.Payload) // it takes the place of the failed task
	}
	p.save(r)
}

type eraser struct{ rooms.Base }

func (*eraser) deleted(r rooms.Room, d rooms.UserDeleted) (any, error) {
	return nil, rooms.RunTask(r, "erase", []byte(d.User)) // after an error, the deletion tries again
}

func (*eraser) Done(r rooms.Room, t rooms.Task, _ []byte, failed *rooms.TaskError) {
	if failed != nil {
		_ = rooms.RunTask(r, t.Name, t.Payload) // as above
	}
}

func run(r rooms.Room, task string, v any) error {
	payload, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return rooms.RunTask(r, task, payload)
}
