// Package match is a room kind that calls a webhook during play and at its end.
package match

import (
	"encoding/json"
	"os"

	"github.com/limpet-games/limpet/rooms"
)

// ServiceVariable names the variable with the service's URL.
const ServiceVariable = "MATCH_SERVICE"

// Report is what a match posts.
type Report struct {
	Match   string
	Played  int
	Reports int  // that the match has made, with this one
	Over    bool // no other follows
}

// Kind makes matches.
func Kind(name string, d rooms.Durability) rooms.Kind {
	return rooms.Kind{Name: name, New: func() rooms.Handler { return &match{} }, Routes: matchRoutes, Durability: d,
		Tasks: map[string]rooms.TaskFunc{"report": rooms.Post(os.Getenv(ServiceVariable), nil)}}
}

type match struct{ state state }

var matchRoutes = []rooms.Route{rooms.OnJoin((*match).Join), rooms.OnInput((*match).Input)}

type state struct{ Played, Reports, Taken int }

func (m *match) State() any { return &m.state }

func (m *match) Shared() rooms.View { return &m.state }

func (m *match) Join(rooms.Room, rooms.Member, []byte) error { return nil }

func (m *match) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

// Input counts what was played. Every third time is reported, and "end" ends the match.
func (m *match) Input(r rooms.Room, _ rooms.Member, data []byte) error {
	m.state.Played++
	over := string(data) == "end"
	if m.state.Played%3 != 0 && !over {
		return nil
	}
	m.state.Reports++
	report, _ := json.Marshal(Report{r.Kind() + "/" + r.Name(), m.state.Played, m.state.Reports, over}) // plain data
	if err := rooms.RunTask(r, "report", report); err != nil {
		panic(err)
	}
	if over {
		r.Close("the match is over")
	}
	return nil
}

func (m *match) Done(_ rooms.Room, _ rooms.Task, _ []byte, failed *rooms.TaskError) {
	if failed != nil {
		panic(failed)
	}
	m.state.Taken++
}
