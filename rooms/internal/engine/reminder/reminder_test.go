package reminder

import (
	"math/rand/v2"
	"testing"
	"time"
)

const sec = time.Second

// clock returns the room's time at d after its start.
func clock(d time.Duration) time.Time { return time.Unix(1e9, 0).Add(d) }

func TestNext(t *testing.T) {
	const now = 100 * sec
	// in returns a state that has been in its phase for age, and whose reminder is due after the given time, or at once.
	in := func(p phase, age, due time.Duration) State {
		if due == 0 {
			return State{p, now - age, time.Time{}.UnixMilli()}
		}
		return State{p, now - age, clock(now + due).UnixMilli()}
	}
	work, members := Facts{Needed: true}, Facts{Lingers: true}
	membersWork := Facts{Needed: true, Lingers: true}
	alarm := func(d time.Duration) Facts { return Facts{Needed: true, At: clock(now + d)} }
	unsettled := func(f Facts) Facts { f.Unsettled = true; return f }
	for _, tc := range []struct {
		name  string
		from  State
		facts Facts
		want  Action
		to    State
		wake  time.Duration // from now; 0 is never
	}{
		{"idle", State{}, members, Keep, State{}, 0},
		{"another instance's", in(unwritten, 0, 0), Facts{Stale: true}, Delete, in(deleted, 0, 0), 0},
		{"another instance's, unsettled", State{}, unsettled(Facts{Stale: true}), Keep, State{}, 0},
		{"first work", State{}, membersWork, Write, in(writing, 0, 0), 0},
		{"work after a deletion", in(deleted, sec, 0), membersWork, Write, in(writing, 0, 0), 0},
		{"unconfirmed", in(writing, sec, 0), work, Keep, in(writing, sec, 0), 0},
		{"unconfirmed and too late", in(writing, sec, 30*sec), membersWork, Write, in(writing, sec, 0), 0},
		{"confirmed", in(writing, sec, 0), Facts{Needed: true, Written: true}, Keep, in(held, 0, 0), 0},
		{"earlier alarm", in(held, sec, 30*sec), alarm(20 * sec), Write, in(writing, 0, 20*sec), 0},
		{"later alarm", in(held, sec, 30*sec), alarm(60 * sec), Keep, in(held, sec, 30*sec), 0},
		{"much later alarm", in(held, sec, 30*sec), alarm(61 * sec), Postpone, in(held, sec, 61*sec), 0},
		{"much later alarm, unsettled", in(held, sec, 0), unsettled(alarm(61 * sec)), Keep, in(held, sec, 0), 0},
		{"done", in(held, sec, 0), Facts{}, Delete, in(deleted, 0, 0), 0},
		{"done, unsettled", in(held, sec, 0), unsettled(Facts{}), Keep, in(held, sec, 0), 0},
		{"done with members", in(held, sec, 0), members, Postpone, in(lingering, 0, MaxDelay), LingerFor},
		{"done with members, unsettled", in(held, sec, 0), unsettled(members), Keep, in(lingering, 0, 0), 0},
		{"further work", in(lingering, sec, 30*sec), membersWork, Keep, in(bridging, 0, 30*sec), BridgeFor},
		{"work before a distant alarm", in(held, sec, time.Hour), membersWork, Write, in(writing, 0, 0), 0},
		{"brief work", in(bridging, 0, 30*sec), members, Keep, in(lingering, 0, 30*sec), 30*sec - Ahead},
		{"lasting work", in(bridging, BridgeFor, 30*sec), membersWork, Write, in(writing, 0, 0), 0},
		{"work outlasts the members", in(bridging, 0, 30*sec), work, Write, in(writing, 0, 0), 0},
		{"instead of a renewal", in(lingering, sec, Ahead), members, Postpone, in(lingering, sec, MaxDelay), LingerFor - sec},
		{"no further work", in(lingering, LingerFor, Ahead), members, Delete, in(deleted, 0, Ahead), 0},
		{"no more members", in(lingering, sec, 30*sec), Facts{}, Delete, in(deleted, 0, 30*sec), 0},
	} {
		s := tc.from
		tc.facts.Clock = clock(now)
		if got, _ := s.Next(now, tc.facts); got != tc.want || s != tc.to {
			t.Errorf("%s: got action %d and %+v, want %d and %+v", tc.name, got, s, tc.want, tc.to)
		}
		if at, ok := s.WakeAt(now, clock(now)); ok != (tc.wake > 0) || (ok && at != now+tc.wake) {
			t.Errorf("%s: wakes (%v) after %v, want %v", tc.name, ok, at-now, tc.wake)
		}
	}
}

// The store of this test is as unhelpful as it may be: it postpones and deletes at once, and takes its time to write.
func TestInvariantsHoldForAnyFacts(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	oneIn := func(n int) bool { return random.IntN(n) == 0 }
	var (
		s                State
		f                Facts
		now, lastOnTime  time.Duration
		stored, inFlight *time.Time
	)
	for step := range 100_000 {
		now += time.Millisecond << random.IntN(16)
		if inFlight != nil && oneIn(2) {
			stored, inFlight = inFlight, nil
		}
		if oneIn(2) {
			f = Facts{Needed: oneIn(2), Unsettled: oneIn(3), Stale: oneIn(9), Lingers: !oneIn(4)}
			if oneIn(2) {
				f.At = clock(now + sec<<random.IntN(9))
			}
		}
		f.Clock, f.Written = clock(now), inFlight == nil
		if s.phase != bridging {
			lastOnTime = now
		}
		action, at := s.Next(now, f)
		switch action {
		case Write:
			inFlight = &at
		case Postpone:
			stored = &at
		case Delete:
			stored = nil
		}
		if f.Unsettled && (action == Postpone || action == Delete) {
			t.Fatalf("step %d: action %d for %+v", step, action, f)
		}
		if !f.Needed {
			continue
		}
		latest := f.At
		if mayBridge := f.Lingers && now-lastOnTime < BridgeFor; mayBridge && latest.Before(clock(now+MaxDelay)) {
			latest = clock(now + MaxDelay)
		}
		switch covered := s.Covers(f.At, inFlight == nil); {
		case covered && (stored == nil || stored.After(latest)):
			t.Fatalf("step %d: the reminder at %v does not cover %+v", step, stored, f)
		case !covered && inFlight == nil:
			t.Fatalf("step %d: %+v waits for nothing", step, f)
		}
	}
}
