package sim

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// A cue is a call of a puppet's handler.
type cue struct {
	rooms.Room
	member rooms.Member // nil if the call has none
	notes  *[]string
}

// notef adds to the room's state.
func (c cue) notef(format string, args ...any) {
	*c.notes = append(*c.notes, fmt.Sprintf(format, args...))
}

// cues say what a puppet does. A key is the name of a callback, or the data of an input, request, command, message or
// join. Other data is noted as it is.
type cues map[string]func(cue)

// puppet is a room whose behavior a script supplies. Its state is a list of notes, which the command "notes" returns.
type puppet struct {
	cues  cues `cbor:"-"`
	state struct{ Notes []string }
}

var puppetRoutes = []rooms.Route{
	rooms.OnJoin((*puppet).Join),
	rooms.OnInput((*puppet).Input),
	rooms.OnRequest((*puppet).Request),
	rooms.OnMessage((*puppet).Receive),
	rooms.OnReply((*puppet).Reply),
	rooms.OnCommand((*puppet).Command),
}

func puppetKind(name string, d rooms.Durability, c cues) rooms.Kind {
	return rooms.Kind{Name: name, Durability: d, Grace: longGrace, CreatedBy: rooms.Clients | rooms.Rooms, New: func() rooms.Handler { return &puppet{cues: c} }, Routes: puppetRoutes}
}

// admittingPuppetKind is like puppetKind, with an admission before each join.
func admittingPuppetKind(name string, d rooms.Durability, admit func(context.Context, rooms.Applicant) ([]byte, error)) rooms.Kind {
	k := puppetKind(name, d, nil)
	k.Routes = slices.Clone(k.Routes)
	k.Routes[0] = rooms.OnAdmit(admit, func(p *puppet, r rooms.Room, m rooms.Member, data, _ []byte) error { return p.Join(r, m, data) })
	return k
}

func (p *puppet) call(name string, r rooms.Room, m rooms.Member) {
	if f := p.cues[name]; f != nil {
		f(cue{r, m, &p.state.Notes})
	}
}

func (p *puppet) Input(r rooms.Room, m rooms.Member, data []byte) error {
	if p.cues[string(data)] == nil && len(data) > 0 {
		p.state.Notes = append(p.state.Notes, string(data))
	}
	p.call(string(data), r, m)
	return nil
}

func (p *puppet) Join(r rooms.Room, m rooms.Member, data []byte) error {
	_ = p.Input(r, m, data)
	return nil
}

func (p *puppet) Request(r rooms.Room, m rooms.Member, data []byte) ([]byte, error) {
	_ = p.Input(r, m, data)
	return nil, nil
}

func (p *puppet) Receive(r rooms.Room, _ string, data []byte) ([]byte, error) {
	return p.Request(r, nil, data)
}

func (p *puppet) Command(r rooms.Room, data []byte) ([]byte, error) {
	if string(data) == "notes" {
		return []byte(strings.Join(p.state.Notes, "; ")), nil
	}
	return p.Request(r, nil, data)
}

func (p *puppet) TransferDone(_ rooms.Room, t rooms.TransferResult) {
	p.state.Notes = append(p.state.Notes, fmt.Sprint("transfer: ", t.Err))
}

func (p *puppet) Reply(_ rooms.Room, _ string, payload []byte, _ []byte, err error) {
	p.state.Notes = append(p.state.Notes, fmt.Sprintf("%s: %v", payload, err))
}

// Drain keeps the room on its host while its last note is "busy".
func (p *puppet) Drain(rooms.Room, time.Duration) bool {
	n := len(p.state.Notes)
	return n == 0 || p.state.Notes[n-1] != "busy"
}

func (p *puppet) State() any                                         { return &p.state }
func (p *puppet) Start(r rooms.Room, _ rooms.Start)                  { p.call("Start", r, nil) }
func (p *puppet) Timer(r rooms.Room, name string)                    { _ = p.Input(r, nil, []byte(name)) }
func (p *puppet) Sync(r rooms.Room, m rooms.Member)                  { p.call("Sync", r, m) }
func (p *puppet) Dropped(r rooms.Room, m rooms.Member)               { p.call("Dropped", r, m) }
func (p *puppet) Back(r rooms.Room, m rooms.Member)                  { p.call("Back", r, m) }
func (p *puppet) Leave(r rooms.Room, m rooms.Member, _ rooms.Reason) { p.call("Leave", r, m) }
func (p *puppet) Measure(r rooms.Room, _ func(string, float64))      { p.call("Measure", r, nil) }

// runDurableScript runs a script on two hosts, once for checkpointed rooms and once for journaled ones.
func runDurableScript(t *testing.T, f func(*script, rooms.Durability)) {
	t.Run("checkpoint", func(t *testing.T) { runScript(t, 2, func(s *script) { f(s, rooms.Checkpoint(time.Second)) }) })
	t.Run("journal", func(t *testing.T) { runScript(t, 2, func(s *script) { f(s, rooms.Journal()) }) })
}

// crashHostOf replaces the process that runs a room, and waits for the failover.
func (s *script) crashHostOf(room string) {
	s.replace(s.hostOf(room))
	time.Sleep(propagationTime)
}

func (s *script) wantNotes(room string, want ...string) {
	s.t.Helper()
	if got := s.command(room, "notes"); got != strings.Join(want, "; ") {
		s.t.Errorf("%s has the notes %q, want %q", room, got, want)
	}
}

func (s *script) wantCode(what string, err error, want wire.Code) {
	s.t.Helper()
	if !hasCode(err, want) {
		s.t.Errorf("%s: got %v, want %v", what, err, want)
	}
}

// caller is a client that records its events.
type caller struct {
	tab
	s *script

	mu     sync.Mutex
	events []string
}

// dialAs connects a user. The script closes the client when it ends.
func (s *script) dialAs(user string, cfg client.Config) *caller {
	c := &caller{s: s}
	if cfg.Token == nil {
		cfg.Token = playerToken(user)
	}
	cfg.URLs, cfg.NetDial = s.gatewayURLs(), s.newPlayer(user).dial
	cfg.OnEvent = func(r *client.Room, e client.Event) {
		s.noteEvent(user, string(r.ID()), e)
		text := fmt.Sprintf("%T %+v", e, e)
		if m, ok := e.(*client.Message); ok {
			text = fmt.Sprintf("message %.100s", m.Payload)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.events = append(c.events, text)
	}
	var err error
	c.Client, err = client.Dial(s.t.Context(), cfg)
	s.must(err)
	s.t.Cleanup(c.Close)
	return c
}

// joinAs connects a user, and joins a room.
func (s *script) joinAs(user, room string) *caller {
	s.t.Helper()
	c := s.dialAs(user, client.Config{})
	s.must(c.join(wire.ModeJoinOrCreate, room, ""))
	return c
}

func (c *caller) join(mode wire.Mode, room, data string) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	kind, name, _ := strings.Cut(room, "/")
	c.room, err = c.Join(ctx, mode, kind, name, []byte(data))
	return err
}

// do sends a request, which must succeed.
func (c *caller) do(data string) {
	c.s.t.Helper()
	_, err := c.ask([]byte(data))
	c.s.must(err)
}

func (c *caller) send(data string) {
	c.s.t.Helper()
	_, err := c.room.Send([]byte(data))
	c.s.must(err)
}

// wantEvents checks the number of events so far that contain a text.
func (c *caller) wantEvents(text string, want int) {
	c.s.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	matching := slices.DeleteFunc(slices.Clone(c.events), func(e string) bool { return !strings.Contains(e, text) })
	if len(matching) != want {
		c.s.t.Errorf("%s has %d events with %q, want %d: %.100q", c.User(), len(matching), text, want, c.events)
	}
}
