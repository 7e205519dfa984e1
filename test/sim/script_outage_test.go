package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

const showdownTurn = 10 * time.Second

// showdown has the rules that an outage could decide. Whoever is disconnected loses, and so does whoever has not moved when
// the turn ends.
type showdown struct {
	rooms.Base
	state showdownState
}

var showdownRoutes = []rooms.Route{rooms.OnInput((*showdown).Input), rooms.OnCommand((*showdown).Command)}

type showdownState struct {
	Ends, Ended time.Time
	Moves       int
	Absent      map[string]bool
	Down        time.Duration
}

func (g *showdown) State() any { return &g.state }

func (g *showdown) Command(r rooms.Room, data []byte) ([]byte, error) {
	if string(data) == "begin" {
		g.state.Ends = r.Now().Add(showdownTurn)
		r.SetTimer("turn", showdownTurn)
	}
	return mustJSON(g.state), nil
}

func (g *showdown) look(r rooms.Room) {
	for m := range r.Members {
		if !m.Connected() {
			g.state.Absent[m.User()] = true
		}
	}
}

func (g *showdown) Input(r rooms.Room, _ rooms.Member, _ []byte) error {
	g.look(r)
	if g.state.Ended.IsZero() && r.Now().Before(g.state.Ends) {
		g.state.Moves++
	}
	return nil
}

func (g *showdown) Timer(r rooms.Room, _ string) {
	g.look(r)
	g.state.Ended = r.Now()
}

func (g *showdown) Dropped(r rooms.Room, _ rooms.Member) { g.look(r) }
func (g *showdown) Back(r rooms.Room, _ rooms.Member)    { g.look(r) }

type tickingShowdown struct{ *showdown }

var tickingShowdownRoutes = []rooms.Route{rooms.OnInput(tickingShowdown.Input), rooms.OnCommand(tickingShowdown.Command)}

func (g tickingShowdown) Tick(r rooms.Room, _ time.Duration) { g.look(r) }

// Input leaves the deadline to the timer, because ticks and the time need not wait for clients that reconnect.
func (g tickingShowdown) Input(rooms.Room, rooms.Member, []byte) error {
	if g.state.Ended.IsZero() {
		g.state.Moves++
	}
	return nil
}

type pausingShowdown struct{ *showdown }

var pausingShowdownRoutes = []rooms.Route{rooms.OnInput(pausingShowdown.Input), rooms.OnCommand(pausingShowdown.Command)}

func (g pausingShowdown) Recovered(r rooms.Room, down time.Duration) {
	g.state.Down += down
	if !g.state.Ends.IsZero() && g.state.Ended.IsZero() {
		g.state.Ends = g.state.Ends.Add(down)
		r.SetTimer("turn", g.state.Ends.Sub(r.Now()))
	}
}

// showdowns is a room of each sort, with three players.
type showdowns struct {
	*script
	rooms []string
	tabs  map[string][]*tab // by user
}

// beginShowdowns returns shortly before the turns end.
func beginShowdowns(s *script, before time.Duration) *showdowns {
	w := &showdowns{script: s, tabs: map[string][]*tab{}}
	plain := func() *showdown { return &showdown{state: showdownState{Absent: map[string]bool{}}} }
	kinds := []rooms.Kind{
		{Name: "plain", New: func() rooms.Handler { return plain() }, Routes: showdownRoutes},
		{Name: "ticking", New: func() rooms.Handler { return tickingShowdown{plain()} }, Routes: tickingShowdownRoutes},
		{Name: "pausing", New: func() rooms.Handler { return pausingShowdown{plain()} }, Routes: pausingShowdownRoutes},
	}
	for _, k := range kinds {
		k.Name, k.Durability = k.Name+"-journal", rooms.Journal()
		kinds = append(kinds, k)
	}
	s.serve(kinds...)
	for _, k := range kinds {
		room := k.Name + "/one"
		w.rooms = append(w.rooms, room)
		for _, user := range []string{"ann", "bob", "cyd"} {
			t, err := s.newPlayer(user).open(room, nil, nil, nil)
			s.must(err)
			w.tabs[user] = append(w.tabs[user], t)
		}
		if len(s.hosts) > 1 {
			s.moveOff(room, s.hosts[1])
		}
	}
	time.Sleep(time.Second)
	ends := time.Now().Add(showdownTurn)
	for _, room := range w.rooms {
		s.command(room, "begin")
	}
	time.Sleep(time.Until(ends) - before)
	return w
}

func (w *showdowns) move() {
	for _, tabs := range w.tabs {
		for _, t := range tabs {
			_, err := t.room.Send([]byte("move"))
			w.must(err)
		}
	}
}

// quit closes a user's connections, and keeps its seats.
func (w *showdowns) quit(user string) {
	for _, p := range w.players {
		if p.name == user {
			p.Kill()
		}
	}
	for _, t := range w.tabs[user] {
		t.Close()
	}
	delete(w.tabs, user)
}

// check checks that the remaining players' moves have counted, and that only the others ever seemed absent.
func (w *showdowns) check(more func(room string, got showdownState)) {
	time.Sleep(15 * time.Second)
	for _, room := range w.rooms {
		var got showdownState
		w.query(w.r, room, "get", &got)
		if got.Ended.IsZero() || got.Moves != len(w.tabs) || len(got.Absent) != 3-len(w.tabs) {
			w.failf(room, "ends with %+v, want the moves of %d players who are present", got, len(w.tabs))
		}
		if more != nil {
			more(room, got)
		}
	}
	for user := range w.tabs {
		w.quit(user)
	}
}

func TestScriptedOutageDecidesNoGame(t *testing.T) {
	const down = 4 * time.Second
	kill := func(p *process) { p.kill() }
	stop := func(p *process) { p.stop(); p.hurry(); <-p.ended }
	for _, tc := range []struct {
		name            string
		gateways, hosts bool
		end             func(*process)
	}{
		{"host killed", false, true, kill},
		{"gateways killed", true, false, kill},
		{"server killed", true, true, kill},
		{"server stopped", true, true, stop},
	} {
		t.Run(tc.name, func(t *testing.T) {
			runScript(t, 1, func(s *script) {
				w := beginShowdowns(s, 2*time.Second)
				var victims []*node
				if tc.gateways {
					victims = append(victims, s.gateways...)
				}
				if tc.hosts {
					victims = append(victims, s.hosts...)
				}
				began := time.Now()
				for _, n := range victims {
					tc.end(s.current(n))
				}
				w.move()
				time.Sleep(down)
				for _, n := range victims {
					s.start(n)
				}
				s.awaitReady()
				w.check(func(room string, got showdownState) {
					// The turn has 2 s left, and down may include up to 2 s before the crash.
					if strings.HasPrefix(room, "pausing") && (got.Down < down || got.Ended.Sub(began) < got.Down) {
						s.failf(room, "was down for %v, and its turn has ended after %v", got.Down, got.Ended.Sub(began))
					}
					if !tc.gateways && got.Down > down+5*time.Second {
						s.failf(room, "counts the time before the crash: down for %v", got.Down)
					}
				})
			})
		})
	}
}

func TestScriptedOneGatewayCrashesAtADeadline(t *testing.T) {
	runScript(t, 1, func(s *script) {
		w := beginShowdowns(s, 10*time.Millisecond)
		s.current(s.gateways[0]).kill()
		w.move()
		s.start(s.gateways[0])
		w.check(nil)
	})
}

func TestScriptedAbsentPlayerHoldsUpNobody(t *testing.T) {
	runScript(t, 2, func(s *script) {
		w := beginShowdowns(s, 10*time.Millisecond)
		s.current(s.hosts[0]).kill()
		w.quit("cyd")
		w.move()
		w.check(func(room string, got showdownState) {
			if late := got.Ended.Sub(got.Ends); late > time.Second {
				s.failf(room, "its turn has ended %v late", late)
			}
		})
	})
}

func TestScriptedSilentHostDecidesNoGame(t *testing.T) {
	runScript(t, 2, func(s *script) {
		w := beginShowdowns(s, 100*time.Millisecond)
		s.current(s.hosts[0]).powerOff()
		w.move()
		w.check(nil)
	})
}
