package bot

import (
	"cmp"
	"context"
	"errors"
	"log"
	"maps"
	"net"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/limpet-games/limpet/client/bot/internal/meter"
	"github.com/limpet-games/limpet/internal/base/botproto"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/process"
	"github.com/limpet-games/limpet/wire"
)

// tally aggregates the measurements of all bots.
type tally struct {
	up, down atomic.Uint64 // bytes
	meter    *meter.Meter
	netDial  func(ctx context.Context, network, addr string) (net.Conn, error)

	mu          sync.Mutex
	last, total figures
	began       time.Time
	playing     int
	settled     bool
	errors      map[string]int
	keptOut     map[string]int // bots that never joined, by error
	stuck       int            // bots that were waiting at the end
	stacks      int
	fresh, old  map[roomClock]time.Duration // the smallest delay of any state relative to its room's clock
	turned      time.Time
}

// roomClock identifies the clock that a room's state versions come from.
type roomClock struct {
	room  wire.RoomID
	epoch wire.Epoch
}

// figures are the measurements of one period. The histograms hold microseconds.
type figures struct {
	botproto.Figures
	since                                           time.Time
	cpu                                             time.Duration // CPU time used before the period
	latency, lateness, gaps, joins, timers, silence *hdrhistogram.Histogram
	inputs, requests, transfers, unasked            *hdrhistogram.Histogram
}

const (
	longest     = 2 * time.Minute  // longer durations are recorded as this
	baselineTTL = 30 * time.Second // clocks drift, so a baseline expires after at most twice this
	maxErrors   = 20               // distinct error texts that are counted separately
	maxStacks   = 3                // panic stacks that are logged
)

func newFigures(now time.Time) figures {
	h := func() *hdrhistogram.Histogram { return hdrhistogram.New(1, longest.Microseconds(), 2) }
	return figures{
		since: now, cpu: process.CPUTime(), latency: h(), lateness: h(), gaps: h(), joins: h(), timers: h(), silence: h(),
		inputs: h(), requests: h(), transfers: h(), unasked: h(),
	}
}

func newTally() *tally {
	now := time.Now()
	t := &tally{
		began: now, turned: now, last: newFigures(now), total: newFigures(now),
		errors: map[string]int{}, keptOut: map[string]int{}, fresh: map[roomClock]time.Duration{},
		netDial: (&net.Dialer{}).DialContext,
	}
	t.meter = meter.New(t.measured)
	return t
}

func note(h *hdrhistogram.Histogram, d time.Duration) {
	_ = h.RecordValue(min(max(d, time.Microsecond), longest).Microseconds()) // cannot fail: the value is in range
}

// count adds one to a field of t.last.
func (t *tally) count(field *uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	*field++
}

// joined records a join. It returns a function that records the end of the membership.
func (t *tally) joined(took time.Duration) (left func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.playing++
	note(t.last.joins, took)
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.playing--
	}
}

// hasJoined reports whether any bot has ever joined a room.
func (t *tally) hasJoined() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.last.joins.TotalCount()+t.total.joins.TotalCount() > 0
}

// measured records a measurement of the meter.
func (t *tally) measured(kind meter.Kind, took time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch kind {
	case meter.Input:
		note(t.last.inputs, took)
		note(t.last.latency, took)
	case meter.Transfer:
		note(t.last.transfers, took)
	case meter.UnaskedTransfer:
		note(t.last.unasked, took)
	}
}

// responded records the time of a request, which is also an input.
func (t *tally) responded(took time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	note(t.last.requests, took)
	note(t.last.latency, took)
}

var (
	errUnanswered = errors.New("input was never acknowledged")
	errFull       = errors.New(reason.TextServerFull)
	errNoAnswer   = errors.New("no response to the join")
)

// unanswered counts an input or a request that was abandoned.
func (t *tally) unanswered() {
	t.count(&t.last.Unanswered)
	t.fault(errUnanswered)
}

// silent records a wait for the cluster, if it lasted at least minSilence.
func (t *tally) silent(waited time.Duration) {
	if waited < minSilence {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	note(t.last.silence, waited)
	t.last.Silent += waited.Seconds()
}

// finished records a bot's state at the end of the test. refusal is its last error, or nil.
func (t *tally) finished(stuck, keptOut bool, refusal error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if stuck {
		t.stuck++
	}
	if keptOut {
		countByText(t.keptOut, cmp.Or(refusal, errNoAnswer))
	}
}

// state records a state that a room produced at version, by its own clock, and returns the state's lag.
func (t *tally) state(from roomClock, now time.Time, version wire.Version, gap time.Duration) time.Duration {
	behind := now.Sub(time.UnixMilli(int64(version))) // includes the offset between the clocks
	t.mu.Lock()
	defer t.mu.Unlock()
	if now.Sub(t.turned) > baselineTTL {
		t.fresh, t.old, t.turned = map[roomClock]time.Duration{}, t.fresh, now
	}
	least, known := t.fresh[from]
	if !known || behind < least {
		least = behind
		t.fresh[from] = least
	}
	if before, known := t.old[from]; known {
		least = min(least, before)
	}
	t.last.States++
	note(t.last.lateness, behind-least)
	if gap > 0 {
		note(t.last.gaps, gap)
	}
	return behind - least
}

// fault counts an error by its text.
func (t *tally) fault(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last.Errors++
	countByText(t.errors, err)
}

func countByText(counts map[string]int, err error) {
	text := err.Error()
	if told, ok := errors.AsType[*wire.Error](err); ok { // the same for all rooms and gateways
		text = told.Error()
	}
	if _, known := counts[text]; !known && len(counts) >= maxErrors {
		text = "others"
	}
	counts[text]++
}

// panicked logs the stack of a panic in a bot's code. It must be called during the panic.
func (t *tally) panicked(v any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stacks++; t.stacks <= maxStacks {
		log.Printf("bot panicked: %v\n%s", v, debug.Stack())
	}
}

// settle resets the measurements at the end of the warm-up. It keeps the join times.
func (t *tally) settle() {
	t.mu.Lock()
	defer t.mu.Unlock()
	joins := t.total.joins
	joins.Merge(t.last.joins)
	now := time.Now()
	t.last, t.total, t.settled = newFigures(now), newFigures(now), true
	t.total.joins = joins
	t.up.Store(0)
	t.down.Store(0)
}

// withoutTraffic calls wait, and forgets the traffic during it. Rates are per second of the test, which the final wait for
// responses is no part of. No report may be made meanwhile.
func (t *tally) withoutTraffic(wait func()) {
	t.mu.Lock()
	states, messages, up, down := t.last.States, t.last.Messages, t.up.Load(), t.down.Load()
	t.mu.Unlock()
	wait()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last.States, t.last.Messages = states, messages
	t.up.Store(up)
	t.down.Store(down)
}

// report returns the measurements since the last call.
func (t *tally) report() botproto.Report { return t.reportAt(time.Now()) }

// reportAt is report for a period that ended at now.
func (t *tally) reportAt(now time.Time) botproto.Report {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.last.Up, t.last.Down = t.up.Swap(0), t.down.Swap(0)
	t.last.Played = float64(t.playing) * now.Sub(t.last.since).Seconds()
	t.total.add(&t.last)
	r := botproto.Report{
		At: now.Sub(t.began).Seconds(), Playing: t.playing, Settled: t.settled, Last: t.last.sum(now), Total: t.total.sum(now),
		Errors: maps.Clone(t.errors), CPUs: float64(runtime.GOMAXPROCS(0)), Waiting: t.stuck, KeptOut: maps.Clone(t.keptOut),
	}
	t.last = newFigures(now)
	return r
}

// add adds g's counters and histograms to f, but not the fields that sum computes.
func (f *figures) add(g *figures) {
	f.Played += g.Played
	f.Silent += g.Silent
	for _, c := range []struct{ to, of *uint64 }{
		{&f.Up, &g.Up}, {&f.Down, &g.Down}, {&f.Inputs, &g.Inputs}, {&f.States, &g.States}, {&f.Messages, &g.Messages},
		{&f.Dropped, &g.Dropped}, {&f.Resumed, &g.Resumed}, {&f.Rewound, &g.Rewound}, {&f.Missed, &g.Missed}, {&f.Errors, &g.Errors},
		{&f.Unanswered, &g.Unanswered},
	} {
		*c.to += *c.of
	}
	for _, h := range [][2]*hdrhistogram.Histogram{
		{f.latency, g.latency}, {f.lateness, g.lateness}, {f.gaps, g.gaps}, {f.joins, g.joins}, {f.timers, g.timers},
		{f.silence, g.silence}, {f.inputs, g.inputs}, {f.requests, g.requests}, {f.transfers, g.transfers}, {f.unasked, g.unasked},
	} {
		h[0].Merge(h[1])
	}
}

func (f *figures) sum(now time.Time) botproto.Figures {
	s := f.Figures
	s.Seconds, s.CPU = now.Sub(f.since).Seconds(), (process.CPUTime() - f.cpu).Seconds()
	s.Latency, s.Lateness, s.Gaps = times(f.latency), times(f.lateness), times(f.gaps)
	s.Joins, s.Timers, s.Silence = times(f.joins), times(f.timers), times(f.silence)
	s.InputLatency, s.Requests = times(f.inputs), times(f.requests)
	s.Transfers, s.UnaskedTransfers = times(f.transfers), times(f.unasked)
	return s
}

func times(h *hdrhistogram.Histogram) botproto.Times {
	at := func(percent float64) float64 { return float64(h.ValueAtPercentile(percent)) / 1000 }
	return botproto.Times{Count: h.TotalCount(), P50: at(50), P95: at(95), P99: at(99), Max: float64(h.Max()) / 1000}
}

// watchTimers measures this program's own timer lag, which is included in all other measurements.
func (t *tally) watchTimers(ctx context.Context) {
	const every = 10 * time.Millisecond
	for due := time.Now().Add(every); ctx.Err() == nil; due = due.Add(every) {
		time.Sleep(time.Until(due))
		now := time.Now()
		t.mu.Lock()
		note(t.last.timers, now.Sub(due))
		t.mu.Unlock()
		if now.Sub(due) > every {
			due = now
		}
	}
}
