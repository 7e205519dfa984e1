package sim

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// moment is a step of a show, and the real time at which it was taken.
type moment struct {
	Step int
	At   time.Time
}

type showView struct {
	moment
	Text   string // long, so that keyframes are frequent
	Hand   rooms.Own[string]
	Pieces rooms.Near[int, piece]
}

func showText(step int) string { return strings.Repeat(fmt.Sprint(step, " "), 60) }

// show is a room that locks itself behind its one player. It announces each step, and closes on any command.
type show struct {
	rooms.Base
	w    *spectators `cbor:"-"`
	step int
	view showView `cbor:"-"`
}

func (g *show) State() any         { return &g.step }
func (g *show) Shared() rooms.View { return &g.view }

func (g *show) Eye(rooms.Member) (x, y, reach float64) { return 0, 0, sight }

func (g *show) Join(r rooms.Room, m rooms.Member, _ []byte) error {
	if strings.HasPrefix(m.User(), "fan") {
		g.w.s.failf(m.User(), "has become a member")
	}
	g.w.locked.Store(r.Kind()+"/"+r.Name(), true)
	r.SetLocked(true)
	return nil
}

func (g *show) Tick(r rooms.Room, _ time.Duration) {
	g.step++
	g.view = showView{
		moment{g.step, time.Now()}, showText(g.step), rooms.Own[string]{0: secretPrefix},
		rooms.Near[int, piece]{g.step / 3: {far}, g.step/3 + 1: {g.step}},
	}
	r.All().Send(mustJSON(g.view.moment))
	for m := range r.Members {
		g.view.Hand[m.ID()] = secretPrefix
		m.Send([]byte(secretPrefix))
	}
}

func (g *show) Command(r rooms.Room, _ []byte) ([]byte, error) {
	r.Close(string(mustJSON(moment{g.step, time.Now()})))
	return nil, nil
}

// spectators has fans come and go during a series of shows.
type spectators struct {
	s      *simulation
	kind   rooms.Kind
	locked sync.Map // has the IDs of the rooms that have admitted their player
}

func newSpectators(s *simulation, r random) workload {
	w := &spectators{s: s}
	w.kind = rooms.Kind{
		Name: "show", New: func() rooms.Handler { return &show{w: w} }, TickRate: 2, Grace: longGrace, MaxMembers: 1,
		MaxSpectators: 100, SpectatorDelay: pick(r, []time.Duration{0, time.Second, 8 * time.Second}), SpectatorReach: math.Inf(1),
		Durability: pick(r, []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()}), EmptyAfter: time.Hour,
		Routes: []rooms.Route{rooms.OnSpectate(func(*show, rooms.Room, rooms.Member, []byte) error { return nil }), rooms.OnCommand((*show).Command), rooms.OnJoin((*show).Join)},
	}
	return w
}

func (w *spectators) kinds(*process) []rooms.Kind { return []rooms.Kind{w.kind} }

func (w *spectators) run(ctx context.Context, r random) {
	star, fans := w.s.newPlayer("star"), []*player{w.s.newPlayer("fan-1"), w.s.newPlayer("fan-2")}
	for n := 0; ctx.Err() == nil && !w.s.failed(); n++ {
		room := fmt.Sprint("show/s", n)
		if !w.s.createBy(r, room, 1) {
			return
		}
		t, err := star.openAs(wire.ModeJoin, room, nil, nil, nil)
		if _, locked := w.locked.Load(room); err != nil && !locked { // an attempt that timed out may have taken the seat
			w.s.failf(room, "join: %v", err)
			return
		}
		var seated, left sync.WaitGroup
		for _, fan := range fans {
			seated.Add(1)
			left.Go(func() { w.watch(fan, room, seated.Done) })
			r.pause(ctx, 0, 15*time.Second)
		}
		seated.Wait()
		r.pause(ctx, 0, 30*time.Second)
		if res := w.s.retry(r, http.MethodPost, commandPath(room), "close", "close"); !res.ok() && !w.s.lostKey(room, res) {
			w.s.failf(room, "the command to close was answered %s", res)
		}
		left.Wait()
		if t != nil {
			t.Close()
		}
	}
}

// watch spectates until the room closes.
func (w *spectators) watch(p *player, room string, seated func()) {
	tap := &wiretap{received: func(msg []byte) {
		if bytes.Contains(msg, []byte(secretPrefix)) {
			w.s.failf(p.name, "received a member's secret in %s: %q", room, msg)
		}
	}}
	f := &fan{w: w, room: room}
	t, err := p.openAs(wire.ModeSpectate, room, nil, tap, f.onEvent)
	if seated(); err != nil {
		w.s.failf(room, "spectate: %v", err)
		return
	}
	defer t.Close()
	if !eventually(3*retryFor, func() bool { return t.over() != nil }) || !hasCode(t.over(), wire.CodeRoomClosed, wire.CodeEnded) {
		w.s.failf(room, "%s has not seen the room close: %v", p.name, t.over())
	}
}

// fan checks what one spectator receives.
type fan struct {
	w           *spectators
	room        string
	seen, heard int  // the steps of the last state, and of the last message or 0
	early       bool // that message came before its state, which only the end of the room excuses
}

func (f *fan) onEvent(r *client.Room, e client.Event) {
	s := f.w.s
	switch e := e.(type) {
	case *client.Shared:
		var v showView
		err := r.Sees(&v)
		if err != nil || v.Step > 0 && (v.Text != showText(v.Step) || len(v.Hand) > 0 || len(v.Pieces) != 2 || v.Pieces[v.Step/3+1].X != v.Step) {
			s.failf(f.room, "a spectator sees a state that the room never had: %+v, %v", v, err)
		}
		if f.early {
			s.failf(f.room, "a spectator got message %d before its state", f.heard)
		}
		f.seen = v.Step
		f.checkDelay("state", v.moment)
		s.count("spectated states", 1)
	case *client.Message:
		var m moment
		if json.Unmarshal(e.Payload, &m) != nil || f.heard != 0 && m.Step != f.heard+1 {
			s.failf(f.room, "a spectator got %s after message %d and state %d", e.Payload, f.heard, f.seen)
		}
		f.heard, f.early = m.Step, f.seen != 0 && m.Step > f.seen
		f.checkDelay("message", m)
		s.count("spectated messages", 1)
	case *client.Gap, *client.Rewound:
		if f.heard, f.seen = 0, 0; f.calm() {
			s.failf(f.room, "a spectator got %T without a fault that explains it", e)
		}
	case *client.Left:
		var m moment
		if json.Unmarshal([]byte(e.Text), &m) != nil { // it was not connected at the end
			return
		}
		if f.checkDelay("close", m); f.calm() && f.heard != 0 && f.heard != m.Step {
			s.failf(f.room, "closed at step %d, but a spectator's last was %d", m.Step, f.heard)
		}
		s.count("spectated closes", 1)
	}
}

func (f *fan) checkDelay(what string, m moment) {
	if age := time.Since(m.At); age < f.w.kind.SpectatorDelay {
		f.w.s.failf(f.room, "a spectator got the %s of step %d after %v", what, m.Step, age)
	}
}

// calm reports whether the run has only faults that must cost spectators nothing.
func (f *fan) calm() bool {
	for _, name := range f.w.s.Faults {
		if name != "migrate" && name != "rebalance" && name != "drop-clients" {
			return false
		}
	}
	return true
}
