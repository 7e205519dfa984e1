package sim

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
)

const (
	meleeRoom    = "melee/m1"
	meleePlayers = 5
	meleeTick    = 50 * time.Millisecond
)

// meleeScore is what a melee room sends in each tick that follows an input.
type meleeScore struct {
	Blows map[string]int // the number of each member's latest input
	Steps int            // the moments at which the room has handled inputs since its last score
}

// melee is a journaled room that gets so many inputs that it records them once per tick.
type melee struct {
	rooms.Base
	s     *simulation `cbor:"-"`
	state struct {
		Blows map[string]int
		Shown bool
	}

	steps    int       `cbor:"-"`
	lastStep time.Time `cbor:"-"`
}

type meleeBlow struct {
	Player string
	N      int
}

func (w *ticks) meleeKind() rooms.Kind {
	return rooms.Kind{
		Name: "melee", Durability: rooms.Journal(), TickRate: int(time.Second / meleeTick), Grace: longGrace,
		New: func() rooms.Handler {
			m := &melee{s: w.s}
			m.state.Blows = map[string]int{}
			return m
		}, Routes: []rooms.Route{rooms.OnInput((*melee).Input)},
	}
}

func (m *melee) State() any { return &m.state }

func (m *melee) Input(_ rooms.Room, _ rooms.Member, data []byte) error {
	var b meleeBlow
	if err := json.Unmarshal(data, &b); err != nil || b.N != m.state.Blows[b.Player]+1 {
		m.s.failf(meleeRoom, "got %s after input %d", data, m.state.Blows[b.Player])
	}
	m.state.Blows[b.Player], m.state.Shown = b.N, false
	if now := time.Now(); !now.Equal(m.lastStep) {
		m.steps, m.lastStep = m.steps+1, now
	}
	return nil
}

func (m *melee) Tick(r rooms.Room, _ time.Duration) {
	if !m.state.Shown {
		r.All().Send(mustJSON(meleeScore{m.state.Blows, m.steps}))
		m.state.Shown, m.steps = true, 0
	}
}

// fighter is a player of the melee room.
type fighter struct {
	name string
	tab  *tab
	sent int

	shown, applied atomic.Int64 // the numbers of its latest input in a score, and in an acknowledgment
	scores, steps  atomic.Int64
	disturbed      atomic.Bool
}

func (f *fighter) observe(s *simulation, e client.Event) {
	switch e := e.(type) {
	case *client.Ack:
		f.applied.Store(int64(e.Applied))
	case *client.Attached: // replaces an acknowledgment that was due
		f.applied.Store(int64(e.Applied))
		f.disturbed.Store(true)
	case *client.Rewound:
		s.failf(meleeRoom, "was rewound")
	case *client.Message:
		var score meleeScore
		err := json.Unmarshal(e.Payload, &score)
		n := int64(score.Blows[f.name])
		if before := f.shown.Swap(n); err != nil || n < before {
			s.failf(meleeRoom, "shows %s to %s after input %d", e.Payload, f.name, before)
		}
		f.scores.Add(1)
		f.steps.Add(int64(score.Steps))
	default:
		f.disturbed.Store(true)
	}
}

// fight sends bursts of inputs to the melee room. Each must apply once and in order, and none that was shown may be lost.
func (w *ticks) fight(ctx context.Context, r random) {
	var all []*fighter
	for i := range meleePlayers {
		f := &fighter{name: "melee-" + strconv.Itoa(i)}
		var err error
		f.tab, err = w.s.newPlayer(f.name).open(meleeRoom, nil, nil, func(_ *client.Room, e client.Event) { f.observe(w.s, e) })
		if err != nil {
			w.s.failf(meleeRoom, "join: %v", err)
			return
		}
		defer f.tab.Close()
		all = append(all, f)
	}
	for r.pause(ctx, 5*time.Second, 25*time.Second) {
		w.bout(ctx, r, all)
		for _, f := range all {
			if !eventually(retryFor, func() bool { return f.applied.Load() == int64(f.sent) }) {
				w.s.failf(meleeRoom, "has applied %d of the %d inputs of %s", f.applied.Load(), f.sent, f.name)
				return
			}
		}
	}
}

// bout sends one burst, and checks that without a fault the room takes its inputs in one step per tick.
func (w *ticks) bout(ctx context.Context, r random, all []*fighter) {
	began, judge := time.Now(), all[0]
	judge.disturbed.Store(false)
	w.strike(ctx, r, all, 2*time.Second+meleeTick) // the room counts its inputs once per second
	judge.scores.Store(0)
	judge.steps.Store(0)
	w.strike(ctx, r, all, time.Second)

	calm := !judge.disturbed.Load() && w.s.delayFaults.noneSince(began) && !slices.Contains(w.s.Faults, "slow-clients")
	if !calm || ctx.Err() != nil {
		return
	}
	scores, steps := judge.scores.Load(), judge.steps.Load()
	w.s.count("ticks of a busy journaled room", int(scores))
	if steps > 2*scores { // any other event makes the room handle the inputs before it
		w.s.failf(meleeRoom, "without a fault, the inputs of %d ticks were handled in %d steps", scores, steps)
	}
}

// strike has each fighter send about two inputs per tick, for the given time.
func (w *ticks) strike(ctx context.Context, r random, all []*fighter, d time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	var wg sync.WaitGroup
	for _, f := range all {
		r := r.fork()
		wg.Go(func() {
			for r.pause(ctx, 20*time.Millisecond, 30*time.Millisecond) {
				f.sent++
				if _, err := f.tab.room.Send(mustJSON(meleeBlow{f.name, f.sent})); err != nil {
					w.s.failf(meleeRoom, "send: %v", err)
					return
				}
			}
		})
	}
	wg.Wait()
}
