package bot

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/client/bot/internal/meter"
	"github.com/limpet-games/limpet/internal/base/botproto"
	"github.com/limpet-games/limpet/rooms"
)

const ms = time.Millisecond

// The rooms of these tests show each member's last input, so that a bot can tell its true latency. The meter cannot.
type (
	shown struct {
		Ticks int
		Last  map[rooms.MemberID]int
	}

	// chat responds with a message, and has no shared state.
	chat struct {
		rooms.Base
		state shown
	}
	// board has shared state, and no ticks.
	board struct{ chat }
	// field has a new state in every tick.
	field struct{ board }
	// slow is a field whose ticks are often late.
	slow struct{ field }
	// still has ticks that change nothing.
	still struct{ board }
)

var boardRoutes = []rooms.Route{rooms.OnInput((*board).Input), rooms.OnRequest((*board).Request)}

var slowRoutes = []rooms.Route{rooms.OnInput((*slow).Input), rooms.OnRequest((*slow).Request)}

var stillRoutes = []rooms.Route{rooms.OnInput((*still).Input), rooms.OnRequest((*still).Request)}

var fieldRoutes = []rooms.Route{rooms.OnInput((*field).Input), rooms.OnRequest((*field).Request)}

func (c *chat) State() any { return &c.state }

func (c *chat) Input(r rooms.Room, m rooms.Member, data []byte) error {
	r.All().Send(fmt.Appendf(nil, "%d %s", m.ID(), data))
	return nil
}

func (b *board) Shared() rooms.View { return &b.state }

func (b *board) Input(r rooms.Room, m rooms.Member, data []byte) error {
	if _, err := b.Request(r, m, data); err != nil {
		panic(err)
	}
	return nil
}

func (b *board) Request(r rooms.Room, m rooms.Member, data []byte) (_ []byte, err error) {
	switch string(data) {
	case "nothing":
	case "name":
		err = rooms.Transfer(r, rooms.To{Kind: "board", Name: "next"}, m)
	case "find":
		err = rooms.Transfer(r, rooms.To{Kind: "board", Find: true}, m)
	case "later":
		r.SetTimer("transfer", 5*time.Second)
	default:
		b.state.Last[m.ID()], err = strconv.Atoi(string(data))
	}
	return nil, err
}

func (b *board) Timer(r rooms.Room, _ string) {
	for m := range r.Members {
		_ = b.Input(r, m, []byte("name"))
	}
}

func (f *field) Tick(rooms.Room, time.Duration) { f.state.Ticks++ }
func (*still) Tick(rooms.Room, time.Duration)   {}

func (s *slow) Tick(r rooms.Room, dt time.Duration) {
	s.field.Tick(r, dt)
	if s.state.Ticks%7 == 0 {
		time.Sleep(90 * ms)
	}
}

func testKinds() []rooms.Kind {
	newBoard := func() board { return board{chat{state: shown{Last: map[rooms.MemberID]int{}}}} }
	newField := func() rooms.Handler { return &field{newBoard()} }
	return []rooms.Kind{
		rooms.Kind{Name: "field", New: newField, Routes: fieldRoutes},
		rooms.Kind{Name: "fast", New: newField, Routes: fieldRoutes, TickRate: 60, ShareRate: 60},
		rooms.Kind{Name: "sparing", New: newField, Routes: fieldRoutes, ShareRate: 4},
		rooms.Kind{Name: "journaled", New: newField, Routes: fieldRoutes, Durability: rooms.Journal()},
		rooms.Kind{Name: "slow", New: func() rooms.Handler { return &slow{field{newBoard()}} }, Routes: slowRoutes},
		rooms.Kind{Name: "still", New: func() rooms.Handler { return &still{newBoard()} }, Routes: stillRoutes},
		rooms.Kind{Name: "board", New: func() rooms.Handler { return new(newBoard()) }, Routes: boardRoutes},
		rooms.Kind{Name: "chat", New: func() rooms.Handler { return &chat{} }, Routes: []rooms.Route{rooms.OnInput((*chat).Input)}},
	}
}

// trial is a load test in virtual time.
type trial struct {
	delays
	kind     string
	bots     int
	duration time.Duration
}

// run returns the last report, and what the bots have recorded as the truth. play starts with the measurement.
func (c trial) run(t *testing.T, play func(me Player, truth *tally)) (last botproto.Report, want botproto.Figures) {
	synctest.Test(t, func(t *testing.T) {
		network := startDelayed(t, c.delays, testKinds()...)
		truth, settled := newTally(), make(chan struct{})
		settle := sync.OnceFunc(func() { close(settled) })
		s := newSquad([]Bot{{Kind: c.kind, Play: func(me Player) {
			<-settled
			play(me, truth)
			me.Sleep(time.Hour)
		}}}, botproto.Order{Gateways: []string{"ws://" + gatewayAddr}, Bots: c.bots, For: c.duration, Room: "one"})
		s.notDev.Store(true)
		s.tally.netDial = func(ctx context.Context, _, addr string) (net.Conn, error) { return network.Dial(ctx, addr) }
		s.run(t.Context(), func(r botproto.Report) {
			last = r
			if r.Settled {
				settle()
			}
		})
		want = truth.report().Total
	})
	return last, want
}

// count sends the numbers from 1 to inputs, whether or not the room keeps up, and records when each really shows.
func count(me Player, truth *tally, inputs int, every time.Duration) {
	p, sent := me.(*player), make(chan time.Time, inputs)
	go func() {
		_ = p.play(func(Player) { // if it ends early, the truth has too few inputs
			for n := 1; n <= inputs; n++ {
				awaitNumber(me, n)
				truth.measured(meter.Input, time.Since(<-sent))
			}
		})
	}()
	for n := 1; n <= inputs; n++ {
		me.Sleep(every/2 + rand.N(every))
		sent <- time.Now()
		me.Input(n)
	}
}

func awaitNumber(me Player, n int) {
	if kind, _ := Room(me); kind == "chat" {
		for want := fmt.Sprintf("%d %d", me.ID(), n); string(me.Receive()) != want; {
		}
		return
	}
	var seen shown
	me.Await(&seen, func() bool { return seen.Last[me.ID()] >= n })
}

func constant(d time.Duration) delay { return func() time.Duration { return d } }

func jitter() time.Duration { return rand.N(80 * ms) }

// stalls holds all traffic for 400 ms in every 2 s.
func stalls() time.Duration { return max(0, 400*ms-time.Since(time.Now().Truncate(2*time.Second))) }

// Tolerances, in ms. When delays change abruptly, the meter may choose the state before or after the right one.
const (
	exact   = 1
	steady  = 20
	oneTick = 55
)

func wantTimes(t *testing.T, what string, got, want botproto.Times, tolerance float64) {
	t.Helper()
	t.Logf("%s: %+v, really %+v", what, got, want)
	if want.Count == 0 || got.Count != want.Count {
		t.Errorf("%s: %d were measured, want %d", what, got.Count, want.Count)
	}
	if max(math.Abs(got.P50-want.P50), math.Abs(got.P95-want.P95)) > tolerance {
		t.Errorf("%s: the report is wrong", what)
	}
}

func TestLatencyMatchesKnownDelays(t *testing.T) {
	type habit struct {
		bots, inputs int
		every        time.Duration
	}
	alone, rarely, often := habit{1, 20, 1500 * ms}, habit{16, 12, 1500 * ms}, habit{3, 150, 40 * ms}
	far := constant(300 * ms)
	for name, c := range map[string]struct {
		kind string
		habit
		delays
		least     float64 // of the true p95, which shows that the delay works
		tolerance float64
	}{
		"no delay":               {"field", rarely, delays{}, 0, steady},
		"no delay, often":        {"field", often, delays{}, 0, steady},
		"to the gateway":         {"field", rarely, delays{toGateway: far}, 300, steady},
		"to the gateway, alone":  {"field", alone, delays{toGateway: far}, 300, oneTick},
		"to the host":            {"field", rarely, delays{toHost: far}, 300, steady},
		"from the host":          {"field", often, delays{fromHost: far}, 300, steady},
		"from the gateway":       {"field", often, delays{fromGateway: far}, 300, steady},
		"less than a tick":       {"field", often, delays{toHost: constant(35 * ms)}, 70, steady},
		"jitter up":              {"field", often, delays{toGateway: jitter}, 80, steady},
		"jitter down":            {"field", often, delays{fromGateway: jitter}, 80, steady},
		"stalls up":              {"field", often, delays{toHost: stalls}, 200, oneTick},
		"stalls down":            {"field", often, delays{fromHost: stalls}, 200, oneTick},
		"late ticks":             {"slow", often, delays{}, 90, oneTick},
		"60 Hz":                  {"fast", often, delays{toGateway: far}, 300, steady},
		"states after their ack": {"sparing", often, delays{toGateway: far}, 500, steady},
		"journal":                {"journaled", often, delays{toHost: far}, 300, steady},
		"ticks without changes":  {"still", rarely, delays{toGateway: far}, 300, steady},
		"no ticks":               {"board", rarely, delays{}, 0, steady},
		"no ticks, delayed":      {"board", often, delays{toHost: far}, 300, steady},
		"no state":               {"chat", rarely, delays{}, 0, steady},
		"no state, delayed":      {"chat", often, delays{toGateway: far}, 300, steady},
	} {
		t.Run(name, func(t *testing.T) {
			load := trial{c.delays, c.kind, c.bots, time.Duration(c.inputs)*c.every*3/2 + 3*time.Second}
			r, want := load.run(t, func(me Player, truth *tally) { count(me, truth, c.inputs, c.every) })
			if want.Latency.P95 < c.least || len(r.Errors) > 0 {
				t.Errorf("the true latency is %+v, with the errors %v", want.Latency, r.Errors)
			}
			wantTimes(t, "latency", r.Total.Latency, want.Latency, c.tolerance)
		})
	}
}

func TestInputThatChangesNothingEndsWithItsAck(t *testing.T) {
	r, _ := trial{delays{toHost: constant(200 * ms)}, "board", 1, 5 * time.Second}.run(t, func(me Player, _ *tally) {
		me.Input("nothing")
		me.Sleep(700 * ms)
		me.Input(1) // its state is no response to the first input
	})
	if l := r.Total.Latency; l.Count != 2 || l.P50 < 200 || l.Max > 305 {
		t.Errorf("latency %+v, want 200 ms and at most the wait for an ack", l)
	}
}

func TestInputsThatNeverArriveCount(t *testing.T) {
	var cut atomic.Int64
	d := delays{toGateway: func() time.Duration { return time.Duration(cut.Load()) }}
	r, _ := trial{d, "board", 1, 4 * time.Second}.run(t, func(me Player, _ *tally) {
		second := Join(me, "field", "two", nil) // its states keep coming
		cut.Store(int64(time.Minute))
		second.Input(1)
	})
	if r.Total.Unanswered != 1 || r.Total.Latency.P50 < 3000 || r.Waiting != 1 {
		t.Errorf("%+v", r)
	}
}

func TestRequestsAndTransfersMatchKnownDelays(t *testing.T) {
	d := delays{constant(40 * ms), constant(30 * ms), constant(50 * ms), constant(60 * ms)}
	const roundTrip = 180
	ask := func(me Player, truth *tally, what string) {
		began := time.Now()
		if _, err := me.Ask(what); err == nil {
			truth.responded(time.Since(began))
		}
	}
	for name, travel := range map[string]func(Player, *tally){
		"input":       func(me Player, _ *tally) { me.Input("name") },
		"matchmaking": func(me Player, _ *tally) { me.Input("find") },
		"request":     func(me Player, truth *tally) { ask(me, truth, "name") },
		"long wait":   func(me Player, _ *tally) { me.Input("later") },
		"dropped inputs": func(me Player, _ *tally) {
			me.Input("name")
			me.Sleep(100 * ms)
			me.Input(1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r, want := trial{d, "field", 1, 10 * time.Second}.run(t, func(me Player, truth *tally) {
				ask(me, truth, "nothing")
				began := time.Now()
				travel(me, truth)
				me.Await(new(shown), func() bool { kind, _ := Room(me); return kind == "board" })
				truth.measured(meter.Transfer, time.Since(began))
			})
			wantTimes(t, "requests", r.Total.Requests, want.Requests, exact)
			wantTimes(t, "transfers", r.Total.Transfers, want.Transfers, exact)
			if want.Transfers.P50 < 2*roundTrip || r.Total.Unanswered > 0 {
				t.Errorf("%+v", r.Total)
			}
		})
	}
	t.Run("unasked", func(t *testing.T) {
		r, _ := trial{d, "field", 1, 10 * time.Second}.run(t, func(me Player, _ *tally) {
			for _, input := range []string{"later", "nothing", "nothing"} {
				me.Input(input)
			}
		})
		if r.Total.Transfers.Count > 0 {
			t.Errorf("a routine input counts as the cause: %+v", r.Total.Transfers)
		}
		if got := r.Total.UnaskedTransfers; got.Count != 1 || got.P50 < roundTrip || got.P50 > 3*roundTrip {
			t.Errorf("unasked transfers: %+v", got)
		}
	})
}

func TestResponseAfterTheEndIsTimed(t *testing.T) {
	for _, late := range []time.Duration{2500 * ms, 6000 * ms} { // the second outlasts leaveTimeout
		var upstream atomic.Int64
		d := delays{toGateway: func() time.Duration { return time.Duration(upstream.Load()) }}
		r, _ := trial{d, "field", 1, 3 * time.Second}.run(t, func(me Player, _ *tally) {
			upstream.Store(int64(late))
			_, _ = me.Ask(1) // the test ends first
		})
		got := r.Total
		if got.Requests.Count != 1 || math.Abs(got.Requests.Max-float64(late/ms)) > 100 || got.Errors > 0 || r.Waiting > 0 {
			t.Errorf("delay %v: %+v", late, r)
		}
		if rate := float64(got.States) / got.Played; math.Abs(rate-20) > 1 {
			t.Errorf("delay %v: %.1f states per second", late, rate)
		}
	}
}
