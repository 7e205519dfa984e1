package sim

import (
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
)

// cleanFaults are the accidents that end a host, and delay nothing between players, gateways and the other hosts.
var cleanFaults = []string{"crash-host", "stop-host", "crash-at-point"}

const (
	// shortestWait is below all limits of a room's wait. What happens earlier is not excused by one.
	shortestWait = 240 * time.Millisecond
	// toGateway is more than an input takes to reach its gateway.
	toGateway = 50 * time.Millisecond
)

// presence checks G18. Players send numbered inputs to rooms whose next timer or tick is always near. The first one in a
// new instance must find the players connected, with all inputs that they had sent before. A room with ticks handles those
// inputs between its missed ticks, all at that instant, and knows when they were sent.
type presence struct {
	s *simulation

	mu   sync.Mutex
	sent map[string][]time.Time // by user; guarded by mu
	// unsettled has the users who have joined, lost their connection, or were dropped after a long wait, with the number of
	// inputs that they had sent. They are not judged until a later one is durable. Guarded by mu.
	unsettled map[string]int
}

var sentryKinds = []string{"sentry", "journaled-sentry", "ticking-sentry", "journaled-ticking-sentry"}

func newPresence(s *simulation, _ random) workload {
	return &presence{s: s, sent: map[string][]time.Time{}, unsettled: map[string]int{}}
}

func (w *presence) disturb(user string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.unsettled[user] = len(w.sent[user])
}

func (w *presence) noteDurable(user string, n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n > w.unsettled[user] {
		delete(w.unsettled, user)
	}
}

func (w *presence) kinds(p *process) (all []rooms.Kind) {
	for i, name := range sentryKinds {
		newSentry := func() *sentry { return &sentry{w: w, process: p, room: name + "/s1", applied: map[string]int{}} }
		k := rooms.Kind{Name: name, Grace: longGrace, Durability: rooms.Checkpoint(time.Second), New: func() rooms.Handler { return newSentry() }, Routes: []rooms.Route{rooms.OnInput((*sentry).Input)}}
		if i%2 == 1 {
			k.Durability = rooms.Journal()
		}
		if i >= 2 {
			k.TickRate, k.New = 5, func() rooms.Handler { return tickingSentry{newSentry()} }
			k.Routes = []rooms.Route{rooms.OnInput(tickingSentry.Input)}
		}
		all = append(all, k)
	}
	return all
}

// sentry is a room that reports what its clock finds after a start.
type sentry struct {
	rooms.Base
	applied map[string]int // the number of each user's inputs

	w       *presence `cbor:"-"`
	process *process  `cbor:"-"`
	room    string    `cbor:"-"`
	started time.Time `cbor:"-"` // zero in a new room
	judged  bool      `cbor:"-"`
	ticked  time.Time `cbor:"-"` // when its first Tick was judged
}

type tickingSentry struct{ *sentry }

func (s tickingSentry) Tick(r rooms.Room, _ time.Duration) { s.judge(r, "Tick") }

func (s tickingSentry) Input(r rooms.Room, m rooms.Member, data []byte) error {
	_ = s.sentry.Input(r, m, data)
	w := s.w
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, excused := w.unsettled[m.User()]; excused || s.ticked.IsZero() {
		return nil
	}
	n := s.applied[m.User()]
	switch sent := w.sent[m.User()][n-1]; {
	case s.started.Sub(sent) <= toGateway:
	case time.Now().After(s.ticked):
		w.s.failf(s.room, "G18: ticks go on before input %d of %s, sent %v before the start", n, m.User(), s.started.Sub(sent))
	case rooms.SentTime(m).Sub(sent).Abs() > shortestWait:
		w.s.failf(s.room, "G18: the time of input %d of %s is off by %v", n, m.User(), rooms.SentTime(m).Sub(sent))
	default:
		w.s.count("inputs that kept their time", 1)
	}
	return nil
}

func (s *sentry) State() any { return &s.applied }

func (s *sentry) Start(r rooms.Room, why rooms.Start) {
	if why.Why == rooms.Created {
		r.SetTimer("round", 0)
	} else {
		s.started = time.Now()
	}
}

func (s *sentry) Input(_ rooms.Room, m rooms.Member, data []byte) error {
	s.applied[m.User()], _ = strconv.Atoi(string(data)) // play has written it
	return nil
}

func (s *sentry) Timer(r rooms.Room, name string) {
	s.judge(r, "Timer")
	r.SetTimer(name, 200*time.Millisecond)
}

func (s *sentry) Back(rooms.Room, rooms.Member) {}

func (s *sentry) Dropped(r rooms.Room, m rooms.Member) {
	s.judge(r, "Dropped")
	if !s.process.Dead() {
		s.w.disturb(m.User())
	}
}

// judge checks an instance's first call that could decide a game.
func (s *sentry) judge(r rooms.Room, call string) {
	if !r.Log().Enabled(context.Background(), slog.LevelError) { // a replay, or the inspection of a stored room
		return
	}
	w, first := s.w, !s.judged
	s.judged = true
	if !first || s.process.Dead() || time.Since(s.started) > shortestWait {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.s.realTime || !w.s.murkyFaults.noneSince(s.started) {
		return
	}
	if call == "Tick" {
		s.ticked = time.Now()
	}
	for m := range r.Members {
		if _, excused := w.unsettled[m.User()]; excused {
			continue
		}
		w.s.count("hidden outages", 1)
		sent, applied := w.sent[m.User()], s.applied[m.User()]
		if !m.Connected() {
			w.s.failf(s.room, "G18: %s finds %s disconnected, who has kept its connection", call, m.User())
		} else if call != "Tick" && applied < len(sent) && s.started.Sub(sent[applied]) > toGateway {
			w.s.failf(s.room, "G18: %s runs before input %d of %s, sent %v before the start", call, applied+1, m.User(), s.started.Sub(sent[applied]))
		}
	}
}

func (w *presence) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for _, kind := range sentryKinds {
		for i := range 2 {
			p, r := w.s.newSparedPlayer(fmt.Sprint(kind, "-", i)), r.fork()
			wg.Go(func() { w.play(ctx, r, p, kind+"/s1") })
		}
	}
	wg.Wait()
}

func (w *presence) play(ctx context.Context, r random, p *player, room string) {
	w.disturb(p.name)
	t, err := p.open(room, nil, nil, func(_ *client.Room, e client.Event) {
		switch e := e.(type) {
		case *client.Dropped:
			w.disturb(p.name)
		case *client.Ack:
			w.noteDurable(p.name, int(e.Durable))
		}
	})
	if err != nil {
		w.s.failf(room, "join: %v", err)
		return
	}
	defer t.Close()
	defer w.disturb(p.name)
	for n := 1; r.pause(ctx, 100*time.Millisecond, time.Second); n++ {
		w.mu.Lock()
		w.sent[p.name] = append(w.sent[p.name], time.Now())
		w.mu.Unlock()
		if _, err := t.room.Send([]byte(strconv.Itoa(n))); err != nil {
			w.s.failf(room, "send: %v", err)
			return
		}
	}
}
