package rooms

import (
	"context"
	"math/rand/v2"
	"time"

	api "github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/leaderboard"
)

// Features returns the kinds of the benchmark of features: those of Leaderboard, tables with default settings, an Economy,
// and parties, which have codes.
func Features() []api.Kind {
	return append(Leaderboard(), economy.Kind(), api.Kind{
		Name: "party", New: func() api.Handler { return new(table) }, Codes: true,
	}, api.Kind{
		Name: "table", New: func() api.Handler { return new(table) }, EmptyAfter: time.Hour, MaxSpectators: 100,
		Tasks: map[string]api.TaskFunc{"nothing": func(context.Context, api.Task) ([]byte, error) { return nil, nil }},
		Routes: []api.Route{
			api.OnRequest((*table).move), api.OnCommand((*table).command), api.OnRequest((*table).work),
			api.OnRequest((*table).submit), api.OnReply((*table).submitted),
			api.OnRequest((*table).buy), api.OnRequest((*table).pass), api.OnMessage((*table).passed),
		},
	})
}

// Requests to a table. A Move is also a command.
type (
	// Move changes the state.
	Move struct{}
	// Work is answered when a task has run.
	Work struct{}
	// Submit is answered when the score of a random one of so many players counts.
	Submit struct{ Players int }
)

// table takes one Submit at a time.
type table struct {
	api.Base
	state struct {
		Moves  int
		Submit api.ResponseID
	}
}

func (t *table) State() any       { return &t.state }
func (t *table) Shared() api.View { return &t.state }

func (t *table) Start(r api.Room, _ api.Start) { r.SetPrivate(r.Kind() != "table") } // for the lobby's page

func (t *table) move(r api.Room, _ api.Member, m Move) (int, error) { return t.command(r, m) }

func (t *table) command(api.Room, Move) (int, error) {
	t.state.Moves++
	return t.state.Moves, nil
}

func (t *table) work(r api.Room, _ api.Member, _ Work) (any, error) {
	return nil, api.RunTask(r, "nothing", []byte(api.Defer(r)))
}

// Done implements api.Tasked.
func (t *table) Done(r api.Room, task api.Task, _ []byte, _ *api.TaskError) {
	respond(r, api.ResponseID(task.Payload), nil)
}

func (t *table) submit(r api.Room, _ api.Member, s Submit) (any, error) {
	t.state.Submit = api.Defer(r)
	return nil, Board.Submit(r, leaderboard.Score{User: BoardUser(rand.IntN(s.Players)), Score: rand.Int64N(maxScore)})
}

func (t *table) submitted(r api.Room, _ string, _ leaderboard.Score, _ any, err error) {
	respond(r, t.state.Submit, err)
}

func respond(r api.Room, id api.ResponseID, failure error) {
	if err := api.Respond(r, id, nil, failure); err != nil {
		r.Log().Error("response was not sent", "err", err)
	}
}
