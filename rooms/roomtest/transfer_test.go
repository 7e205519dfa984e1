package roomtest_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
	"github.com/limpet-games/limpet/test/support/oldlead"
)

// port is a room whose members carry cargo. Its inputs and join data are commands.
type port struct {
	Cargo   map[string]string // by user
	Events  []string
	Setting string
	Asked   rooms.ResponseID
	Refused rooms.MemberID // by the last transfer
}

var portRoutes = []rooms.Route{
	rooms.OnJoin((*port).Join),
	rooms.OnInput((*port).Input),
	rooms.OnRequest((*port).Request),
	rooms.OnConfigure((*port).Configure),
}

func (p *port) State() any { return p }

func (p *port) note(format string, args ...any) {
	p.Events = append(p.Events, fmt.Sprintf(format, args...))
}

func (p *port) Configure(r rooms.Room, settings []byte) error {
	p.Setting = string(settings)
	r.SetLocked(p.Setting == "locked")
	if p.Setting == "bad" {
		return rooms.Refuse("bad settings")
	}
	return nil
}

func (p *port) Join(r rooms.Room, m rooms.Member, data []byte) error {
	return p.JoinAdmitted(r, m, data, nil)
}

func (p *port) JoinAdmitted(r rooms.Room, m rooms.Member, data, admitted []byte) error {
	if from := rooms.LedFrom(m); from != "" {
		p.note("join %s from %s", m.User(), from)
		if admitted != nil {
			p.note("%.30s", admitted)
		}
		m.Send([]byte("welcome"))
		if hook, ok := strings.CutPrefix(string(data), "at "+r.Name()+": "); ok {
			p.Cargo[m.User()] = "used"
			return p.run(r, m, hook)
		}
		if string(data) == "contraband" {
			return rooms.Refuse("no contraband")
		}
	}
	p.Cargo[m.User()] = string(data)
	return nil
}

var reasons = map[rooms.Reason]string{
	rooms.Left: "left", rooms.GraceOver: "grace over", rooms.Kicked: "kicked", rooms.Closed: "closed", rooms.Led: "led", rooms.Returned: "returned",
}

func (p *port) Leave(_ rooms.Room, m rooms.Member, why rooms.Reason) {
	p.note("%s %s", m.User(), reasons[why])
	delete(p.Cargo, m.User())
}

func (p *port) Input(r rooms.Room, m rooms.Member, data []byte) error {
	if err := p.run(r, m, string(data)); err != nil {
		p.note("error: %v", err)
	}
	return nil
}

func (p *port) Request(r rooms.Room, m rooms.Member, data []byte) ([]byte, error) {
	p.Asked = rooms.Defer(r)
	return nil, p.run(r, m, string(data))
}

// run runs commands that are separated by semicolons.
func (p *port) run(r rooms.Room, m rooms.Member, commands string) (err error) {
	for command := range strings.SplitSeq(commands, "; ") {
		verb, rest, _ := strings.Cut(command, " ")
		target, settings, _ := strings.Cut(rest, " ")
		kind, name, _ := strings.Cut(target, "/")
		to := rooms.To{Kind: kind, Name: name, Configure: []byte(settings), Join: func(m rooms.Member) any { return []byte(p.Cargo[m.User()]) }}
		switch verb {
		case "all":
			err = rooms.Transfer(r, to, slices.Collect(r.Members)...)
		case "me":
			err = rooms.Transfer(r, to, m)
		case "existing":
			to.Existing = true
			err = rooms.Transfer(r, to, slices.Collect(r.Members)...)
		case "find":
			to.Find, to.Labels = true, map[string]string{"sea": "north"}
			err = rooms.Transfer(r, to, slices.Collect(r.Members)...)
		case "lead":
			_, err = oldlead.Start(r, to, slices.Collect(r.Members)...)
		case "kick":
			r.Kick(m, "overboard")
		case "close":
			r.Close("storm")
		case "lock":
			r.SetLocked(true)
		case "refuse":
			err = rooms.Refuse("go away")
		default:
			p.note("%s says %s", m.User(), command)
		}
		if err != nil {
			break
		}
	}
	return err
}

func (p *port) TransferDone(r rooms.Room, t rooms.TransferResult) {
	p.Refused = t.Refused
	switch refusal, refused := errors.AsType[*rooms.Refusal](t.Err); {
	case t.Err == nil:
		p.note("%d moved", len(t.Members))
	case refused:
		p.note("%s refused: %s", t.Room, refusal.Text)
	case errors.Is(t.Err, rooms.ErrNoRoom):
		p.note("%s is missing", t.Room)
	case errors.Is(t.Err, rooms.ErrFull):
		p.note("%s is full", t.Room)
	case errors.Is(t.Err, rooms.ErrLocked):
		p.note("%s is locked", t.Room)
	default:
		p.note("%s failed: %v", t.Room, t.Err)
	}
	if p.Asked != "" && t.Err != nil {
		_ = rooms.Respond(r, p.Asked, nil, t.Err) // the member may have left
	}
}

const portGrace = 10 * time.Second

// withAdmission returns a portKind with an admission in place of its join.
func withAdmission(k rooms.Kind, admit func(context.Context, rooms.Applicant) ([]byte, error)) rooms.Kind {
	k.Routes = slices.Clone(k.Routes)
	k.Routes[0] = rooms.OnAdmit(admit, (*port).JoinAdmitted)
	return k
}

func portKind(name string, d rooms.Durability) rooms.Kind {
	return rooms.Kind{
		Name: name, Durability: d, MaxMembers: 3, Grace: portGrace, EmptyAfter: time.Hour, OptionalSettings: true,
		New: func() rooms.Handler { return &port{Cargo: map[string]string{}} }, Routes: portRoutes,
	}
}

// harbor is a world in which ann and bob are in port/a.
type harbor struct {
	*roomtest.World
	t        *testing.T
	ann, bob *roomtest.Player
}

func newHarbor(t *testing.T, d rooms.Durability, bobsCargo string) harbor {
	jetty := portKind("jetty", d)
	jetty.Grace, jetty.CreatedBy = time.Second, rooms.Backend
	w := roomtest.NewWorld(t, portKind("port", d), jetty)
	h := harbor{w, t, w.Join("port/a", "ann", "tea"), w.Join("port/a", "bob", bobsCargo)}
	w.Room("port/a").Checkpoint()
	return h
}

// forDurabilities runs a test for checkpointed and journaled rooms.
func forDurabilities(t *testing.T, name string, test func(t *testing.T, d rooms.Durability)) {
	t.Run(name+"/checkpoint", func(t *testing.T) { test(t, rooms.Checkpoint(time.Second)) })
	t.Run(name+"/journal", func(t *testing.T) { test(t, rooms.Journal()) })
}

func portOf(rt *roomtest.Room) *port { return rt.Handler().(*port) }

func wantEvents(t *testing.T, rt *roomtest.Room, want ...string) {
	t.Helper()
	if got := portOf(rt).Events; !slices.Equal(got, want) {
		t.Errorf("events of %s are %q, want %q", rt.ID(), got, want)
	}
}

// wantIn checks that ann and bob are connected to a room, and that no other room has them or their cargo.
func (h harbor) wantIn(id string) {
	h.t.Helper()
	for _, p := range []*roomtest.Player{h.ann, h.bob} {
		if code, _ := p.Ended(); p.Room().ID() != id || code != "" || !p.Member().Connected() || rooms.InTransit(p.Member()) {
			h.t.Fatalf("player %d is in %s (ended: %q), want it settled in %s", p.ID(), p.Room().ID(), code, id)
		}
	}
	for _, rt := range slices.Concat(h.Rooms("port"), h.Rooms("jetty")) {
		if here := rt.ID() == id; (portOf(rt).Cargo["ann"] == "tea") != here {
			h.t.Errorf("%s has the cargo %v", rt.ID(), portOf(rt).Cargo)
		}
	}
}

func TestTransferMovesAGroupWithItsData(t *testing.T) {
	forDurabilities(t, "to a new room that locks itself", func(t *testing.T, d rooms.Durability) {
		h := newHarbor(t, d, "rum")
		h.ann.Input("all jetty/b locked")
		h.wantIn("jetty/b")
		wantEvents(t, h.Room("port/a"), "ann led", "bob led", "2 moved")
		h.bob.Input("ahoy")
		wantEvents(t, h.Room("jetty/b"), "join ann from port/a", "join bob from port/a", "bob says ahoy")
		if got := h.ann.Messages(); len(got) != 1 || got[0].String() != "welcome" || h.ann.Resyncs() > 0 {
			t.Errorf("ann got %v and %d resyncs, want what Join has sent", got, h.ann.Resyncs())
		}
	})
}

func TestFailedTransferKeepsTheGroup(t *testing.T) {
	for _, c := range []struct {
		name, cargo, command, result string
		before                       func(h harbor)
		target                       []string // events of port/b
	}{
		{name: "Join refuses", cargo: "contraband", result: "port/b refused: no contraband", before: func(h harbor) { h.Room("port/b") },
			target: []string{"join ann from port/a", "join bob from port/a", "ann returned"}},
		{name: "Join kicks", cargo: "at b: kick", result: "port/b refused: overboard", before: func(h harbor) { h.Room("port/b") },
			target: []string{"join ann from port/a", "join bob from port/a", "bob returned", "ann returned"}},
		{name: "Join closes", cargo: "at b: close", result: "port/b failed: the room has closed"},
		{name: "Join leads on and refuses", cargo: "at b: lead port/c; refuse", result: "port/b refused: go away"},
		{name: "Join transfers on and refuses", cargo: "at b: all port/c; refuse", result: "port/b refused: go away"},
		{name: "Join transfers on, closes and refuses", cargo: "at b: all port/c; close; refuse", result: "port/b refused: go away"},
		{name: "one seat", result: "port/b is full",
			before: func(h harbor) { h.Join("port/b", "cy", nil); h.Join("port/b", "di", nil) }},
		{name: "locked", result: "port/b is locked", before: func(h harbor) { h.Join("port/b", "cy", nil).Input("lock") }},
		{name: "Configure refuses", command: "all port/b bad", result: "port/b refused: bad settings"},
		{name: "does not exist", command: "existing port/b", result: "port/b is missing"},
		{name: "unknown kind", command: "all moon/b", result: "moon/b is missing"},
	} {
		forDurabilities(t, c.name, func(t *testing.T, d rooms.Durability) {
			h := newHarbor(t, d, c.cargo)
			if c.before != nil {
				c.before(h)
			}
			h.SetLatency(10 * time.Millisecond)
			if c.command == "" {
				c.command = "all port/b"
			}
			h.ann.Input(c.command)
			h.bob.Input("hello")
			h.bob.Input("again")
			if wantEvents(t, h.Room("port/a")); !rooms.InTransit(h.bob.Member()) {
				t.Error("bob is not in transit")
			}
			h.Advance(5 * time.Second)
			h.wantIn("port/a")
			wantEvents(t, h.Room("port/a"), c.result, "bob says hello", "bob says again")
			var refused rooms.MemberID
			if strings.Contains(c.result, "refused") && c.cargo != "" {
				refused = h.bob.ID()
			}
			if got := portOf(h.Room("port/a")).Refused; got != refused {
				t.Errorf("Refused is %d, want %d", got, refused)
			}
			if c.target != nil {
				wantEvents(t, h.Room("port/b"), c.target...)
			}
			if n := len(h.Rooms("port")); c.before == nil && c.cargo == "" && n != 1 {
				t.Errorf("there are %d ports", n)
			}
		})
	}
}

func TestRoomCreatedForARefusedTransferIsNotKept(t *testing.T) {
	h := newHarbor(t, rooms.Journal(), "contraband")
	h.ann.Input("all jetty/b first")
	h.Advance(3 * time.Second)
	if n := len(h.Rooms("jetty")); n != 0 {
		t.Fatalf("there are %d jetties", n)
	}
	h.ann.Input("me jetty/b second")
	if got := portOf(h.ann.Room()).Setting; got != "second" {
		t.Errorf("ann's room has the settings %q", got)
	}
}

func TestLeadAfterARejectedGroupArrives(t *testing.T) {
	h := newHarbor(t, rooms.Journal(), "at b: kick")
	h.Room("port/b")
	h.ann.Input("all port/b")
	portOf(h.Room("port/a")).Cargo["bob"] = "rum"
	h.ann.Input("lead port/b")
	h.Advance(time.Second)
	h.wantIn("port/b")
}

func TestTransferSurvivesACrashAtEveryStep(t *testing.T) {
	for _, c := range []struct{ name, cargo, command, end string }{
		{"accepted", "rum", "all jetty/b", "jetty/b"},
		{"refused", "contraband", "all jetty/b", "port/a"},
		{"source closes", "rum", "all jetty/b; close", "jetty/b"},
		{"Join transfers on", "at b: all port/c; close", "all jetty/b", "port/c"},
		{"Join leads on", "at b: lead port/c", "all jetty/b", "port/c"},
		{"Join transfers back", "at b: all port/a", "all jetty/b", "port/a"},
		{"Join leads back", "at b: lead port/a", "all jetty/b", "port/a"},
	} {
		forDurabilities(t, c.name, func(t *testing.T, d rooms.Durability) {
			for step := range 30 {
				h := newHarbor(t, d, c.cargo)
				source := h.Room("port/a")
				h.SetLatency(10 * time.Millisecond)
				h.ann.Input(c.command)
				h.Advance(time.Duration(step/2)*10*time.Millisecond + time.Millisecond)
				if _, closed := source.Closed(); step%2 == 0 || closed {
					h.Crash()
				} else {
					source.Restart()
				}
				h.Advance(2 * portGrace)
				h.wantIn(c.end)
				results := slices.DeleteFunc(slices.Clone(portOf(source).Events), func(e string) bool { return !strings.Contains(e, "moved") && !strings.Contains(e, "refused") })
				if _, closed := source.Closed(); len(results) != 1 && !closed {
					t.Fatalf("step %d: events %q, want one result", step, portOf(source).Events)
				}
			}
		})
	}
}

func TestOfflinePlayerFollowsSeveralTransfers(t *testing.T) {
	for _, last := range []string{"all port/c", "lead port/c", "all port/a", "lead port/a"} {
		forDurabilities(t, last, func(t *testing.T, d rooms.Durability) {
			h := newHarbor(t, d, "rum")
			h.bob.Drop()
			h.ann.Input("all jetty/b")
			h.Advance(portGrace / 2) // the source's Grace applies, since it is longer
			h.ann.Input(last)
			h.Advance(portGrace / 2)
			h.bob.Back()
			h.Advance(time.Second)
			h.wantIn(strings.Fields(last)[1])
		})
	}
}

// Bob reaches a restored room while it transfers him, and the next room transfers him again before he has followed.
func TestPlayerWhoArrivesInTransitFollowsFurtherTransfers(t *testing.T) {
	forDurabilities(t, "restored source", func(t *testing.T, d rooms.Durability) {
		h := newHarbor(t, d, "rum")
		h.bob.Drop()
		h.ann.Input("all port/b")
		h.Advance(time.Second)
		h.Crash()
		h.SetLatency(100 * time.Millisecond)
		h.ann.Input("all port/c")
		if h.bob.Back(); h.bob.Room().ID() != "port/b" || !rooms.InTransit(h.bob.Member()) {
			t.Fatalf("bob is in %s, want him in transit from port/b", h.bob.Room().ID())
		}
		h.bob.Drop()
		h.Advance(time.Second)
		h.ann.Input("all port/d")
		h.Advance(time.Second)
		h.bob.Back()
		h.Advance(time.Second)
		h.wantIn("port/d")
	})
}

// A crash undoes more of Bob's connections than a transfer allows for, and he is transferred before he is back.
func TestPlayerWhoseTokenIsAheadOfTheRoomFollowsATransfer(t *testing.T) {
	h := newHarbor(t, rooms.Checkpoint(time.Second), "rum")
	h.Advance(2 * time.Second)
	for range 20 {
		h.bob.Drop()
		h.bob.Back()
	}
	h.bob.Drop()
	h.Crash()
	h.ann.Input("all port/b")
	h.Advance(time.Second)
	h.bob.Back()
	h.Advance(time.Second)
	h.wantIn("port/b")
}

// A crash undoes Bob's arrival in a restored room. He is back in transit, but the next room transfers him before he follows.
func TestPlayerWhoseArrivalIsUndoneFollowsFurtherTransfers(t *testing.T) {
	h := newHarbor(t, rooms.Checkpoint(time.Second), "rum")
	h.bob.Drop()
	h.ann.Input("all port/b")
	h.Advance(time.Second)
	h.Crash()
	h.Advance(2 * time.Second)
	h.bob.Back()
	h.bob.Drop()
	h.Crash()
	h.SetLatency(100 * time.Millisecond)
	h.ann.Input("all port/c")
	h.bob.Back()
	h.bob.Drop()
	h.Advance(time.Second)
	h.ann.Input("all port/d")
	h.Advance(5 * time.Second)
	h.bob.Back()
	h.Advance(time.Second)
	h.wantIn("port/d")
}

func TestGraceStartsWhenTheSourceHasTheOutcome(t *testing.T) {
	forDurabilities(t, "slow network", func(t *testing.T, d rooms.Durability) {
		h := newHarbor(t, d, "rum")
		h.SetLatency(2 * portGrace)
		h.bob.Drop()
		h.ann.Input("all jetty/b")
		for h.ann.Room().ID() == "port/a" {
			h.Advance(time.Second)
		}
		h.Advance(3 * portGrace)
		wantEvents(t, h.Room("port/a"), "ann led", "bob led", "2 moved")
		wantEvents(t, h.Room("jetty/b"), "join ann from port/a", "join bob from port/a")
		h.Advance(5 * portGrace)
		if h.bob.Back(); h.bob.Connected() || !slices.Contains(portOf(h.Room("jetty/b")).Events, "bob grace over") {
			t.Errorf("bob is still a member: %q", portOf(h.Room("jetty/b")).Events)
		}
	})
}

func TestKickAndLeaveWaitForTheOutcome(t *testing.T) {
	for cargo, want := range map[string][]string{
		"rum":        {"ann led", "bob led", "2 moved"},
		"contraband": {"ann kicked", "port/b refused: no contraband", "bob left"},
	} {
		forDurabilities(t, cargo, func(t *testing.T, d rooms.Durability) {
			h := newHarbor(t, d, cargo)
			h.SetLatency(10 * time.Millisecond)
			h.ann.Input("all port/b; kick")
			h.bob.Leave()
			h.Crash()
			h.Advance(time.Second)
			wantEvents(t, h.Room("port/a"), want...)
		})
	}
}

func TestFailureAfterCloseEndsTheMemberships(t *testing.T) {
	forDurabilities(t, "refused", func(t *testing.T, d rooms.Durability) {
		h := newHarbor(t, d, "contraband")
		source := h.Room("port/a")
		h.ann.Input("all port/b; close")
		h.Advance(5 * time.Second)
		wantEvents(t, source, "ann led", "bob led")
		if code, reason := h.ann.Ended(); code != "kicked" || reason != "no contraband" || len(h.Rooms("port")) != 0 {
			t.Errorf("ann's end is %s: %s, and %d rooms remain", code, reason, len(h.Rooms("port")))
		}
	})
}

func TestDeferredRequestGetsTheFailure(t *testing.T) {
	h := newHarbor(t, rooms.Journal(), "contraband")
	if _, err := h.bob.Request("me port/b"); err == nil || err.Error() != "refused: no contraband" {
		t.Errorf("bob's response: %v", err)
	}
	if _, err := h.ann.Request("me port/b"); err == nil || !strings.HasPrefix(err.Error(), "answer_lost") {
		t.Errorf("ann's response: %v", err)
	}
}

func TestFindFillsOpenRoomsFirst(t *testing.T) {
	forDurabilities(t, "find", func(t *testing.T, d rooms.Durability) {
		h := newHarbor(t, d, "rum")
		unlabeled := h.Room("jetty/plain")
		h.ann.Input("find jetty first")
		first := h.ann.Room()
		if first == unlabeled || portOf(first).Setting != "first" || !maps.Equal(first.Labels(), map[string]string{"sea": "north"}) {
			t.Fatalf("ann is in %s with %v", first.ID(), first.Labels())
		}
		find := func(user, cargo string) *roomtest.Room {
			p := h.Join("port/"+user, user, cargo)
			p.Input("find jetty second")
			return p.Room()
		}
		_, name, _ := strings.Cut(first.ID(), "/")
		if got := find("cy", "at "+name+": refuse"); got == first || portOf(got).Setting != "second" {
			t.Errorf("cy, whom %s refuses, is in %s", first.ID(), got.ID())
		}
		if got := find("di", "salt"); got != first {
			t.Errorf("di is in %s, want the fullest room", got.ID())
		}
		before := len(h.Rooms("jetty"))
		got := find("ed", "contraband")
		if h.Advance(3 * time.Second); got.ID() != "port/ed" || len(portOf(got).Events) != 1 || len(h.Rooms("jetty")) != before {
			t.Errorf("ed is in %s after %q, and there are %d jetties", got.ID(), portOf(got).Events, len(h.Rooms("jetty")))
		}
	})
}

func TestTransferRejectsInvalidCalls(t *testing.T) {
	for command, want := range map[string]string{
		"me port/a":              "their own room",
		"find port/b":            "named room with Find",
		"me port/b; all port/c":  "already in transit",
		"me port/b; lead port/c": "already in transit",
		"kick; me port/b":        "has left",
		"me Port!/b":             "kind",
	} {
		h := newHarbor(t, rooms.Journal(), "rum")
		h.ann.Input(command)
		events := portOf(h.Room("port/a")).Events
		if !slices.ContainsFunc(events, func(e string) bool { return strings.HasPrefix(e, "error: ") && strings.Contains(e, want) }) {
			t.Errorf("%s: events %q, want an error with %q", command, events, want)
		}
		if h.bob.Room().ID() != "port/a" || rooms.InTransit(h.bob.Member()) {
			t.Errorf("%s has moved bob", command)
		}
	}
}

func TestTransferLimitsItsData(t *testing.T) {
	kind := portKind("port", rooms.Journal())
	kind.MaxMembers = 16
	w := roomtest.NewWorld(t, kind)
	var players []*roomtest.Player
	for i := range 16 {
		players = append(players, w.Join("port/a", fmt.Sprint("p", i), strings.Repeat("x", 4096)))
	}
	players[0].Input("all port/b")
	if got := portOf(w.Room("port/a")).Events; len(got) != 1 || !strings.Contains(got[0], "per transfer") {
		t.Fatalf("events %q", got)
	}
	players[15].Leave()
	players[0].Input("all port/b")
	if w.Crash(); w.Room("port/b").Len() != 15 {
		t.Errorf("port/b has %d members", w.Room("port/b").Len())
	}
}

func TestTransferOfALoneRoom(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.None(), rooms.Checkpoint(time.Second), rooms.Journal()} {
		rt := roomtest.New(t, portKind("port", d))
		ann := rt.Join("ann", "tea")
		rt.FailTransfers(rooms.Refuse("full"))
		ann.Input("me port/b")
		rt.FailTransfers(rooms.ErrNoRoom)
		ann.Input("me port/b")
		rt.FailTransfers(nil)
		ann.Input("me port/b calm")
		wantEvents(t, rt, "port/b refused: full", "port/b is missing", "ann led", "1 moved")
		if to, led := ann.Led(); !led || to.Room != "port/b" || string(to.Data) != "tea" || string(to.Settings) != "calm" || ann.Connected() {
			t.Errorf("ann was led to %+v, %t", to, led)
		}
	}
}

func TestAdmitChecksTransferredPlayers(t *testing.T) {
	forDurabilities(t, "admit", func(t *testing.T, d rooms.Durability) {
		outages, customs := 0, portKind("customs", d)
		customs.MaxMembers = 12
		customs = withAdmission(customs, func(_ context.Context, a rooms.Applicant) ([]byte, error) {
			switch {
			case outages > 0:
				outages--
				return nil, errors.New("the database is down")
			case string(a.Data) == "opium":
				return nil, rooms.Refuse("prohibited")
			}
			return fmt.Appendf(nil, "%-16384s", fmt.Sprintf("%s, %s, %s", a.User, a.From, a.Data)), nil
		})
		source := portKind("port", d)
		source.MaxMembers = 12
		w := roomtest.NewWorld(t, source, customs)
		ann, bob := w.Join("port/a", "ann", "tea"), w.Join("port/a", "bob", "opium")
		target := w.Room("customs/b")
		ann.Input("all customs/b")
		outages = 1
		ann.Input("me customs/b")
		wantEvents(t, w.Room("port/a"), "customs/b refused: prohibited", "customs/b failed: the room rejected the join")
		wantEvents(t, target)

		bob.Leave()
		for i := range 11 { // their results exceed the size of a message
			w.Join("port/a", fmt.Sprint("p", i), nil)
		}
		outages = 2
		ann.Input("all customs/b; close") // they cannot stay, so it is retried
		w.Advance(5 * time.Second)
		w.Crash()
		if events := portOf(target).Events; ann.Room() != target || len(events) != 24 || strings.TrimSpace(events[1]) != "ann, port/a, tea" {
			t.Errorf("ann is in %s, and the target's events are %q", ann.Room().ID(), events)
		}
	})
}

func TestOnlyItsUserIsTransferredToAUsersRoom(t *testing.T) {
	cabin := portKind("cabin", rooms.Journal())
	cabin.PerUser = true
	w := roomtest.NewWorld(t, portKind("port", rooms.Journal()), cabin)
	ann, bob := w.Join("port/a", "ann", nil), w.Join("port/a", "bob", nil)
	for _, command := range []string{"all cabin/ann", "me cabin/ann", "find cabin"} {
		if bob.Input(command); len(w.Rooms("cabin")) > 0 || ann.Room() != bob.Room() {
			t.Fatalf("%s: bob is in %s, and there are %d cabins", command, bob.Room().ID(), len(w.Rooms("cabin")))
		}
	}
	if ann.Input("me cabin/ann"); ann.Room().ID() != "cabin/ann" {
		t.Errorf("ann is in %s after %q", ann.Room().ID(), portOf(w.Room("port/a")).Events)
	}
}
