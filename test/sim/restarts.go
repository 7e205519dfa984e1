package sim

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// turnstile is a room that answers each input with the number of inputs so far.
type turnstile struct {
	rooms.Base
	inputs int
}

var turnstileRoutes = []rooms.Route{rooms.OnInput((*turnstile).Input)}

func (t *turnstile) State() any { return &t.inputs }

func (t *turnstile) Input(r rooms.Room, _ rooms.Member, _ []byte) error {
	t.inputs++
	r.All().Send(fmt.Append(nil, t.inputs))
	return nil
}

func newTurnstile() rooms.Handler { return &turnstile{} }

var turnstileKinds = []rooms.Kind{
	{Name: "turnstile", New: newTurnstile, Routes: turnstileRoutes, Grace: longGrace, Durability: rooms.Checkpoint(5 * time.Second)},
	{Name: "journaled-turnstile", New: newTurnstile, Routes: turnstileRoutes, Grace: longGrace, Durability: rooms.Journal()},
	{Name: "volatile-turnstile", New: newTurnstile, Routes: turnstileRoutes, Grace: longGrace, Durability: rooms.None()},
}

// deployPause is the longest that deploys may delay an answer. A host can restart three times in a row.
const deployPause = 2 * time.Second

// restarts checks G10: players notice nothing of restarts in place and drains but a short pause.
type restarts struct{ s *simulation }

func newRestarts(s *simulation, _ random) workload { return restarts{s} }

func (restarts) kinds(*process) []rooms.Kind { return turnstileKinds }

func (restarts) needsRollouts() {}

func (w restarts) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for _, k := range turnstileKinds {
		p, r := w.s.newSparedPlayer(k.Name+"-player"), r.fork()
		wg.Go(func() {
			for n := 0; ctx.Err() == nil && !w.s.failed(); n++ {
				w.play(ctx, r, p, fmt.Sprint(k.Name, "/t", n), k.Durability != rooms.None())
			}
		})
	}
	wg.Wait()
}

// isSentAway reports whether a gateway has asked the client to reconnect elsewhere.
func isSentAway(e client.Event) bool {
	d, ok := e.(*client.Dropped)
	return ok && d.Code == wire.CloseShutdown
}

// play sends one input at a time, until ctx is done or a crash has ended a room that is not durable.
func (w restarts) play(ctx context.Context, r random, p *player, room string, durable bool) {
	// An accident excuses everything until an input that was sent well after it has been answered.
	var lastGood atomic.Pointer[time.Time]
	lastGood.Store(new(time.Now()))
	excused := func() bool { return !w.s.accidents.noneSince(*lastGood.Load()) }

	expectsCalm := func() bool { return ctx.Err() == nil && !excused() }

	var answer atomic.Int64
	var missed atomic.Bool // the answer may be in a gap
	var sentAway atomic.Bool
	t, err := p.open(room, nil, nil, func(_ *client.Room, e client.Event) {
		if isSentAway(e) && expectsCalm() {
			sentAway.Store(true) // judged later, when its gateway has logged why
			return
		}
		switch e := e.(type) {
		case *client.Message:
			n, err := strconv.ParseInt(string(e.Payload), 10, 64)
			if err != nil {
				w.s.failf(room, "sends %q", e.Payload)
			}
			answer.Store(n)
		case *client.Dropped, *client.Rewound, *client.Gap, *client.Skipped, *client.Left:
			missed.Store(true)
			if expectsCalm() {
				w.s.failf(room, "without a fault, its player gets %T %+v", e, e)
			}
		}
	})
	if err != nil {
		if durable || !excused() {
			w.s.failf(room, "join: %v", err)
		}
		return
	}
	defer t.Close()
	for n := int64(1); r.pause(ctx, 0, 500*time.Millisecond); n++ {
		sent, wasSentAway := time.Now(), sentAway.Swap(false)
		if _, err := t.room.Send([]byte("pass")); err != nil {
			if durable {
				w.s.failf(room, "send: %v", err)
			}
			return
		}
		if !eventually(retryFor, func() bool { return answer.Load() == n || missed.Swap(false) }) {
			w.s.failf(room, "has counted %d of %d inputs", answer.Load(), n)
			return
		}
		if wasSentAway && w.s.sheds.noneSince(sent) && !excused() {
			w.s.failf(room, "without a fault or an imbalance, its player is sent to another gateway")
		}
		if took := time.Since(sent); took > deployPause && !excused() {
			w.s.failf(room, "without a fault, input %d has taken %v", n, took)
		}
		if !excused() && !w.s.delayFaults.noneSince(sent) {
			w.s.count("inputs during deploys", 1)
		}
		if answer.Load() == n {
			lastGood.Store(&sent)
		}
	}
}
