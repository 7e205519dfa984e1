package outage

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/clock"
	"github.com/limpet-games/limpet/wire"
)

var start = time.Unix(1000, 0)

func TestLimits(t *testing.T) {
	const ms = time.Millisecond
	back := func(w *Wait, id wire.MemberID) { w.Attached(start, id, peer.MarkInput(5), 5) }
	one := func(w *Wait) { back(w, 1) }
	both := func(w *Wait) { back(w, 1); back(w, 2) }
	behind := func(w *Wait) { back(w, 1); w.Attached(start, 2, peer.MarkInput(7), 5) }
	resumed := func(w *Wait) { back(w, 1); w.Attached(start, 2, 0, 5); w.Echoed(start, 2) }
	for _, tc := range []struct {
		name          string
		cause         Cause
		down          time.Duration
		events        func(*Wait)
		ticks, timers time.Duration // when they continue
		absent        []wire.MemberID
	}{
		{"all are back", Restored, 0, both, 0, 0, nil},
		{"one has left", Restored, 0, func(w *Wait) { one(w); w.Left(2) }, 0, 0, []wire.MemberID{2}},
		{"one has changed gateways", Restored, 0, func(w *Wait) { one(w); w.Left(2); w.Answered([]wire.MemberID{2}) }, 3000 * ms, 3000 * ms, []wire.MemberID{2}},
		{"one is backing off", Restored, time.Second, one, 3000 * ms, 7000 * ms, []wire.MemberID{2}},
		{"the clock stops", Restored, time.Second, func(w *Wait) { w.StopsClock = true; one(w) }, 7000 * ms, 7000 * ms, []wire.MemberID{2}},
		{"after a long outage", Restored, time.Hour, one, 3000 * ms, 11_000 * ms, []wire.MemberID{2}},
		{"nobody returns", Restored, 0, func(*Wait) {}, 11_000 * ms, 11_000 * ms, []wire.MemberID{1, 2}},
		{"no gateway returns", GatewayLost, 0, func(*Wait) {}, MaxWait, MaxWait, []wire.MemberID{1, 2}},
		{"one does not follow", Moved, 0, one, 250 * ms, 3000 * ms, []wire.MemberID{2}},
		{"one was silent", GatewayLost, 2 * time.Second, func(w *Wait) { w.StopsClock = true; w.LoseSilent(2); one(w) }, 0, 0, nil},
		{"all were silent", GatewayLost, 0, func(w *Wait) { w.LoseSilent(1); w.LoseSilent(2) }, MaxWait, MaxWait, []wire.MemberID{1, 2}},
		{"a silent one resends", GatewayLost, 0, func(w *Wait) { w.LoseSilent(2); behind(w) }, 1000 * ms, 3000 * ms, nil},
		{"a silent one is coming", Restored, 0, func(w *Wait) { w.LoseSilent(2); one(w); w.Answered([]wire.MemberID{2}) }, 3000 * ms, 3000 * ms, []wire.MemberID{2}},
		{"an input is missing", Restored, 0, func(w *Wait) { behind(w); w.Applied(start, 2, 6) }, 1000 * ms, 3000 * ms, nil},
		{"inputs have arrived", Restored, 0, func(w *Wait) { behind(w); w.Applied(start, 2, 7) }, 0, 0, nil},
		{"an echo is missing", Restored, 0, resumed, 1000 * ms, 1000 * ms, nil},
		{"echoes have arrived", Restored, 0, func(w *Wait) { resumed(w); w.Echoed(start, 2) }, 0, 0, nil},
		{"no roll call", Rewound, 0, both, 3000 * ms, 3000 * ms, nil},
		{"an outdated roll call", Rewound, 0, func(w *Wait) { both(w); w.Answered([]wire.MemberID{2}) }, 0, 0, nil},
		{"one joined after the checkpoint", Rewound, 0, func(w *Wait) { both(w); w.Answered([]wire.MemberID{3}) }, 3000 * ms, 3000 * ms, []wire.MemberID{3}},
	} {
		w, now := New(start, true, time.Hour), start
		w.Interrupt(now, tc.cause, now.Add(-tc.down))
		w.Lose(now, 1)
		w.Lose(now, 2)
		tc.events(w)
		until := func(p clock.Phase) time.Duration {
			for w.Advance(now) > p {
				w.TakeRollCall(now)
				now = w.Next()
			}
			return now.Sub(start)
		}
		ticks, timers := until(clock.TimersHeld), until(clock.Running)
		if absent := w.Absentees(now); ticks != tc.ticks || timers != tc.timers || !slices.Equal(absent, tc.absent) {
			t.Errorf("%s: ticks after %v, timers after %v, absent %v; want %v, %v, %v", tc.name, ticks, timers, absent, tc.ticks, tc.timers, tc.absent)
		}
	}
}

func TestMembersCannotProlongAWait(t *testing.T) {
	for seed := range uint64(2000) {
		r, now := rand.New(rand.NewPCG(seed, 0)), start
		w := New(now, r.IntN(2) == 0, time.Hour)
		w.Interrupt(now, Cause(r.IntN(int(Rewound)+1)), now.Add(-time.Minute))
		w.Lose(now, 1)
		for phase := clock.Paused; phase != clock.Running; now = now.Add(time.Duration(r.IntN(900)) * time.Millisecond) {
			switch id := wire.MemberID(r.IntN(4)); r.IntN(7) {
			case 0:
				w.Lose(now, id)
			case 1:
				w.Attached(now, id, peer.InputMark(r.IntN(9)), 0)
			case 2:
				w.Applied(now, id, wire.Input(r.IntN(9)))
			case 3:
				w.Echoed(now, id)
			case 4:
				w.Left(id)
			case 5:
				w.Answered([]wire.MemberID{id})
			case 6:
				w.LoseSilent(id)
			}
			w.TakeRollCall(now)
			was := phase
			phase = w.Advance(now)
			stuck := now.Sub(start) >= MaxWait || !w.Next().After(now)
			if phase > was || (phase != clock.Running && stuck) {
				t.Fatalf("seed %d: phase %d follows %d after %v, next in %v", seed, phase, was, now.Sub(start), w.Next().Sub(now))
			}
		}
	}
}
