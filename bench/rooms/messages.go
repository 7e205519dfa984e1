package rooms

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"time"

	api "github.com/limpet-games/limpet/rooms"
)

// Messages returns the kinds of the benchmark of messages between rooms.
func Messages() []api.Kind {
	relays := func() api.Handler { return new(relay) }
	routes := []api.Route{
		api.OnRequest((*relay).request), api.OnMessage((*relay).receive), api.OnReply((*relay).reply), api.OnCommand((*relay).command),
	}
	const anybody = api.Clients | api.Rooms
	tasks := map[string]api.TaskFunc{"call": call}
	return []api.Kind{
		{Name: "journaled", New: relays, Routes: routes, Durability: api.Journal(), Tasks: tasks, EmptyAfter: time.Hour, CreatedBy: anybody},
		{Name: "checkpointed", New: relays, Routes: routes, Durability: api.Checkpoint(time.Second), EmptyAfter: time.Hour, CreatedBy: anybody},
		{Name: "large", New: largeRelay, Routes: routes, Durability: api.Checkpoint(time.Second), EmptyAfter: time.Hour, CreatedBy: anybody},
		{
			Name: "sender", New: func() api.Handler { return new(sender) }, Routes: []api.Route{api.OnMessage((*sender).receive)},
			Durability: api.None(), CreatedBy: anybody,
		},
	}
}

// CallRun is a command that makes a room call another.
type CallRun struct {
	Calls   int
	Window  int    // calls in flight
	To      string // the room that gets messages
	Through string // if set, each message is sent by a new room with this prefix
	URL     string // if set, tasks post to it instead
}

// Latency is the time from Send until the message is handled, and until its reply is.
type Latency struct{ OneWay, RoundTrip time.Duration }

// TokenVariable is the environment variable with the token for the backend API.
const TokenVariable = "BENCH_TOKEN"

// payload is the data of a message or a command in a run.
var payload = []byte(`{"gold":5,"item":"oar","from":"ann"}`)

// relay sends and receives. It reads the system clock, which all processes of the benchmark share.
type relay struct {
	api.Base
	state struct {
		Run        CallRun
		Sent, Done int
		Rows       []row
	}
}

// LargeRows is the number of rows in a room of the kind "large".
const LargeRows = 40_000

func largeRelay() api.Handler {
	g := new(relay)
	for i := range LargeRows {
		g.state.Rows = append(g.state.Rows, newRow(i))
	}
	return g
}

func (g *relay) State() any { return &g.state }

// ping is a message whose latency is measured.
type ping struct {
	Sent    int64
	Request api.ResponseID
}

// request responds immediately to an empty request. Otherwise it pings the named room.
func (g *relay) request(r api.Room, _ api.Member, data []byte) ([]byte, error) {
	if len(data) == 0 {
		return nil, nil
	}
	return nil, api.Send(r, string(data), ping{time.Now().UnixNano(), api.Defer(r)})
}

func (g *relay) receive(_ api.Room, _ string, data []byte) ([]byte, error) {
	var p ping
	if err := json.Unmarshal(data, &p); err != nil || p.Sent == 0 {
		return nil, err
	}
	return json.Marshal(time.Since(time.Unix(0, p.Sent)))
}

func (g *relay) reply(r api.Room, _ string, sent, reply []byte, err error) {
	var p ping
	var took Latency
	if len(reply) == 0 || json.Unmarshal(sent, &p) != nil || json.Unmarshal(reply, &took.OneWay) != nil {
		g.next(r, err == nil)
		return
	}
	took.RoundTrip = time.Since(time.Unix(0, p.Sent))
	if err := api.Respond(r, p.Request, took, nil); err != nil {
		panic(err)
	}
}

func (g *relay) Done(r api.Room, _ api.Task, _ []byte, failed *api.TaskError) {
	g.next(r, failed == nil)
}

// command starts a run, or returns the number of calls that are done. To a task it is what receive is to a message.
func (g *relay) command(r api.Room, data []byte) ([]byte, error) {
	var run CallRun
	if err := json.Unmarshal(data, &run); err != nil {
		return nil, err
	}
	if run.Calls > 0 {
		g.state.Run, g.state.Sent, g.state.Done = run, 0, 0
		for range run.Window {
			g.send(r)
		}
	}
	return json.Marshal(g.state.Done)
}

func (g *relay) next(r api.Room, ok bool) {
	if !ok {
		panic("a call has failed")
	}
	g.state.Done++
	g.send(r)
}

func (g *relay) send(r api.Room) {
	s := &g.state
	if s.Sent == s.Run.Calls {
		return
	}
	var err error
	switch s.Sent++; {
	case s.Run.URL != "":
		err = api.RunTask(r, "call", []byte(s.Run.URL))
	case s.Run.Through != "":
		err = api.Send(r, fmt.Sprint(s.Run.Through, s.Sent), []byte(s.Run.To))
	default:
		err = api.Send(r, s.Run.To, payload)
	}
	if err != nil {
		panic(err)
	}
}

// call posts a command to the URL in the task's payload.
func call(ctx context.Context, t api.Task) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, string(t.Payload), bytes.NewReader(payload))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+os.Getenv(TokenVariable))
	return t.Do(req)
}

// sender sends one message to the room that it is given, and closes.
type sender struct{ api.Base }

func (*sender) receive(r api.Room, _ string, data []byte) ([]byte, error) {
	r.Close("sent")
	return nil, api.Send(r, string(data), payload)
}
