package roomtest

import (
	"iter"
	"runtime/debug"
	"time"

	"github.com/limpet-games/limpet/internal/base/botproto"
	"github.com/limpet-games/limpet/wire"
)

func init() {
	botproto.Simulate = func(player any) botproto.Simulated {
		if p, ok := player.(*Player); ok {
			return simulated{p}
		}
		return nil
	}
}

// simulated implements the functions of package client/bot for a Player.
type simulated struct{ p *Player }

func (s simulated) Room() string { return s.p.rt.ID() }

// Join ends the calling bot if the join fails, as in a load test.
func (s simulated) Join(room string, data any) any {
	w := s.p.rt.w
	w.t.Helper()
	if w.lone() {
		w.t.Fatalf("bot.Join needs a World: a room from New has no other rooms")
	}
	other, err := w.join(room, s.p.user, data, s.p.claims)
	switch {
	case err == nil:
		w.observer.botJoined(other, room)
		return other
	case w.running == nil:
		w.t.Fatalf("join %s as %q: %v", room, s.p.user, err)
	}
	w.t.Logf("a bot ends: join %s as %q: %v", room, s.p.user, err)
	panic(botOver{})
}

// bot is a coroutine that plays alongside the test. Bots run one at a time, and
// only during Go or Advance, so tests are deterministic.
type bot struct {
	resume func() (wait, bool)
	yield  func(wait) bool
	waits  wait
	ended  bool
	acts   int // actions since it last waited
}

// wait is the condition that a bot is blocked on.
type wait struct {
	until func() bool
	due   time.Time // deadline; zero for none
	hint  string    // appended to the report of a timeout
}

// botOver is the panic value that ends a bot.
type botOver struct{}

// maxBotActions is how often a bot may act without waiting.
const maxBotActions = 1000

// Go starts a bot: a function that plays on its own, using [Player.Await],
// [Player.Receive] and [Player.Sleep], like the bots of package client/bot.
//
//	for range 10 {
//		rt.Go(func() { play(rt.Join("bot", nil)) })
//	}
//	rt.Advance(10 * time.Minute)
//
// The bot starts immediately and continues whenever the clock advances. It ends
// when its player's membership or the test ends.
func (rt *Room) Go(code func()) {
	rt.t.Helper()
	rt.w.Go(code)
}

// Go starts a bot; see [Room.Go].
func (w *World) Go(code func()) {
	w.t.Helper()
	b := &bot{}
	resume, stop := iter.Pull(func(yield func(wait) bool) {
		defer func() {
			if v := recover(); v != nil && v != (botOver{}) {
				w.t.Fatalf("a bot panicked: %v\n%s", v, debug.Stack())
			}
		}()
		b.yield = yield
		code()
	})
	b.resume = resume
	if t, ok := w.t.(interface{ Cleanup(func()) }); ok {
		t.Cleanup(stop)
	}
	w.bots = append(w.bots, b)
	w.run(b)
}

// run runs a bot until it waits.
func (w *World) run(b *bot) {
	before := w.running
	w.running, b.acts = b, 0
	waits, more := b.resume()
	w.running, b.waits, b.ended = before, waits, !more
}

// runBots runs the bots that are ready, and returns the earliest deadline of a
// bot, or zero.
func (w *World) runBots() (next time.Time) {
	w.t.Helper()
	for i := 0; i < len(w.bots); i++ { // bots may start others
		b := w.bots[i]
		if !b.ended && (!b.waits.due.IsZero() && !b.waits.due.After(w.now) || b.waits.until()) {
			w.run(b)
		}
		if due := b.waits.due; !b.ended && !due.IsZero() && (next.IsZero() || due.Before(next)) {
			next = due
		}
	}
	return next
}

// awaitTimeout is how long a test waits for a condition, in virtual time.
const awaitTimeout = time.Hour

// await advances the clock until w's condition holds or its deadline passes.
func (p *Player) await(w wait) {
	p.rt.t.Helper()
	b := p.rt.w.running
	if b == nil {
		if !p.rt.w.pass(p.rt.w.now.Add(awaitTimeout), w.until) {
			p.rt.t.Fatalf("%q timed out after waiting for an hour of virtual time%s", p.user, w.hint)
		}
		return
	}
	p.acts()
	for !w.until() && (w.due.IsZero() || w.due.After(p.rt.w.now)) {
		if !b.yield(wait{until: func() bool { return p.code != wire.CodeNone || w.until() }, due: w.due}) {
			panic(botOver{})
		}
		p.acts()
	}
}

// Await calls [Player.Sees] now and after each state update, until enough
// returns true. The clock advances meanwhile. The test fails after an hour of
// virtual time without an update.
func (p *Player) Await(to any, enough func() bool) {
	p.rt.t.Helper()
	for {
		p.acts()
		p.Sees(to)
		if enough() {
			return
		}
		seen := p.shared.states
		p.await(wait{until: func() bool { return p.shared.states != seen }})
	}
}

// Receive advances the clock until a message arrives, and returns it.
func (p *Player) Receive() []byte {
	p.rt.t.Helper()
	p.await(wait{until: func() bool { return len(p.unread) > 0 }})
	return p.Next().Data
}

// Ask is like [Player.Request], but returns the response as bytes, as bots
// expect.
func (p *Player) Ask(data any) ([]byte, error) {
	p.rt.t.Helper()
	m, err := p.Request(data)
	return m.Data, err
}

// Sleep suspends the calling bot for d. Outside a bot, it is the same as
// [Room.Advance].
func (p *Player) Sleep(d time.Duration) {
	p.rt.t.Helper()
	if p.rt.w.running == nil {
		p.rt.Advance(d)
		return
	}
	p.await(wait{until: func() bool { return false }, due: p.rt.w.now.Add(d)})
}

// acts ends a bot whose membership is over, and fails the test if a bot never waits.
func (p *Player) acts() {
	p.rt.t.Helper()
	b := p.rt.w.running
	if b == nil {
		return
	}
	if p.code != wire.CodeNone {
		panic(botOver{})
	}
	if b.acts++; b.acts > maxBotActions {
		p.rt.t.Fatalf("a bot is in a busy loop: call Sleep so that time can advance")
	}
}
