package sim

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// cabin is a room that does what the join data asks for: "hide" from matchmaking, or send the player "onward".
type cabin struct {
	rooms.Base
	w     *seats `cbor:"-"`
	joins int
}

func (g *cabin) State() any { return &g.joins }

func (g *cabin) Join(r rooms.Room, m rooms.Member, data []byte) error {
	if rooms.LedFrom(m) != "" {
		return nil
	}
	g.joins++
	g.w.noteSeat(m.User(), fmt.Sprint(m.ID(), " in ", r.Name()))
	m.Send([]byte("welcome"))
	switch string(data) {
	case "show":
		r.SetPrivate(false)
	case "hide":
		r.SetLocked(true)
		r.SetLabels(map[string]string{"state": "playing"})
	case "onward":
		return rooms.Transfer(r, rooms.To{Kind: r.Kind()}, m)
	}
	return nil
}

func (*cabin) Dropped(rooms.Room, rooms.Member)  {}
func (*cabin) Back(_ rooms.Room, m rooms.Member) { m.Send([]byte("back")) }

// seats has players lose the responses to their joins, and reopen their tabs.
type seats struct {
	s    *simulation
	kind rooms.Kind

	mu    sync.Mutex
	given map[string]map[string]bool // the seats for which Join was called, by user; guarded by mu
}

func newSeats(s *simulation, _ random) workload {
	w := &seats{s: s, given: map[string]map[string]bool{}}
	w.kind = rooms.Kind{
		Name: "cabin", New: func() rooms.Handler { return &cabin{w: w} }, Routes: []rooms.Route{rooms.OnJoin((*cabin).Join)}, MaxMembers: 2, MaxSpectators: 1,
		Durability: rooms.Journal(), Grace: longGrace,
	}
	return w
}

func (w *seats) kinds(*process) []rooms.Kind { return []rooms.Kind{w.kind} }

func (w *seats) noteSeat(user, seat string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.given[user] == nil {
		w.given[user] = map[string]bool{}
	}
	w.given[user][seat] = true
}

func (w *seats) seatsOf(user string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.given[user])
}

// cabinFrame returns a join for a cabin. With wire.ModeAny, name is its pool.
func cabinFrame(mode wire.Mode, name, data string) interface{ Append([]byte) []byte } {
	if mode == wire.ModeAny {
		filter := wire.Filter{Pool: name, Labels: map[string]string{"state": "open"}}
		return wire.Find{Ref: 1, Kind: "cabin", Filter: filter, Data: []byte(data)}
	}
	return wire.Join{Ref: 1, Mode: mode, Kind: "cabin", Name: name, Data: []byte(data)}
}

func (w *seats) run(ctx context.Context, r random) {
	for n := 0; r.pause(ctx, time.Second, 5*time.Second) && !w.s.failed(); n++ {
		p := w.s.newSparedPlayer(fmt.Sprint("sitter", n))
		if err := w.visit(r, p); err != nil {
			w.s.failf(p.name, "%v", err)
		}
	}
}

// visit joins a cabin in several attempts, and then again from a new tab. A join by name must always get the same seat.
// Matchmaking may miss it while hosts cannot be reached.
func (w *seats) visit(r random, p *player) error {
	began := time.Now()
	calm := func() bool { return w.s.delayFaults.noneSince(began) }
	mode := pick(r, []wire.Mode{wire.ModeAny, wire.ModeAny, wire.ModeJoinOrCreate, wire.ModeCreate})
	frame := cabinFrame(mode, p.name, pick(r, []string{"", "hide"}))

	first := w.joinInAttempts(r, p.newJoinCall(frame, 0))
	defer first.close()
	if err := first.wait(); err != nil {
		return unlessExcused(err, calm())
	}
	if n := w.seatsOf(p.name); n != 1 && (mode != wire.ModeAny || calm()) {
		return fmt.Errorf("one join has taken %d seats", n)
	}
	time.Sleep(r.between(time.Second, 3*time.Second))
	if !first.hasHeard("welcome") && first.joined.From == 0 && calm() {
		return errors.New("has missed the message of its Join, and was not told")
	}
	if first.hasHeard(wire.CodeReplaced.String()) {
		return errors.New("was replaced by its own join")
	}
	w.s.count("repeated joins", 1)

	first.mute.Store(true)
	if r.oneIn(2) {
		first.close()
	}
	time.Sleep(r.between(0, time.Second))
	second := w.joinInAttempts(r, p.newJoinCall(frame, wire.JoinReclaim))
	defer second.close()
	if err := second.wait(); err != nil {
		return unlessExcused(err, calm())
	}
	if second.seat() != first.seat() && (mode != wire.ModeAny || calm()) {
		return fmt.Errorf("was %s, and after reopening its tab is %s", first.seat(), second.seat())
	}
	w.s.count("reclaimed seats", 1)
	return nil
}

// unlessExcused returns the error of a join, unless a fault or another workload may have caused it.
func unlessExcused(err error, calm bool) error {
	if calm && !mayRepeatAfter(err) {
		return err
	}
	return nil
}

func mayRepeatAfter(err error) bool {
	e, refused := errors.AsType[*wire.Error](err)
	return !refused || (e.Code/100 == 2 && e.Code != wire.CodeRoomFull && e.Code != wire.CodeRoomLocked)
}

// joinInAttempts ignores the first attempt of a join, whose connection breaks or stays open, and returns the last one.
func (w *seats) joinInAttempts(r random, call *joinCall) *joinLine {
	lost := call.attempt(pick(r, w.s.gateways), 0)
	defer lost.close()
	lost.mute.Store(true)
	time.Sleep(r.between(0, pick(r, []time.Duration{10 * time.Millisecond, 500 * time.Millisecond})))
	if r.oneIn(2) {
		lost.close()
	}
	for began := time.Now(); ; time.Sleep(500 * time.Millisecond) {
		l := call.attempt(pick(r, w.s.gateways), wire.JoinRepeated)
		err := l.wait()
		if err == nil {
			return l
		}
		l.close()
		w.s.notef("the join of %s fails: %v", call.player.name, err)
		if !mayRepeatAfter(err) || time.Since(began) > retryFor {
			return l
		}
	}
}
