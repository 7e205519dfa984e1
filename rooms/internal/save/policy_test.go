package save

import (
	"cmp"
	"testing"
	"time"
)

const ms = time.Millisecond

var (
	start  = time.Unix(1_000_000, 0)
	budget = Full
)

// stored adds a checkpoint at the start.
func stored(bytes int, w waiter) func(*schedule) {
	return func(s *schedule) {
		s.Encoded(start, bytes, 2*time.Second)
		s.Submitted(periodic, w)
		s.Answered()
		s.Stored()
	}
}

type history []func(*schedule)

var (
	saved        = stored(0, nobody)
	savedForMail = stored(0, mailWaits)
	postponed    = func(s *schedule) { s.Postpone(start.Add(5 * time.Second)) }
	submitted    = func(s *schedule) { s.Submitted(periodic, nobody) }
	failed       = func(s *schedule) { s.Failed(start, 100*ms) }
	refused      = func(s *schedule) { s.Rejected(start, 100*ms) }
)

func (h history) schedule() schedule {
	s := newSchedule(start.Add(700*ms), 0)
	for _, f := range h {
		f(&s)
	}
	return s
}

func TestNext(t *testing.T) {
	const now = 10 * ms
	change, kick := facts{Changes: changed}, facts{Changes: changed, Waiter: confirmationWaits}
	mail, ticking := facts{Changes: changed, Waiter: mailWaits}, facts{Changes: changed, Waiter: mailWaits, TicksOften: true}
	offer := facts{Changes: changed, Waiter: playerWaits, TicksOften: true}
	for name, c := range map[string]struct {
		history
		facts
		at  time.Duration
		why reason
	}{
		"unchanged":                      {history{saved}, facts{}, 0, noReason},
		"changed":                        {history{saved}, change, 1950 * ms, periodic},
		"short interval":                 {history{func(s *schedule) { s.Encoded(start, 0, 500*ms) }}, change, 500 * ms, periodic},
		"overdue":                        {history{func(s *schedule) { s.SetDue(start) }}, change, now, periodic},
		"started":                        {nil, facts{Changes: onlyStarted}, 700 * ms, afterStart},
		"postponed":                      {history{postponed}, facts{Changes: onlyStarted}, 5000 * ms, afterStart},
		"postponed, but changed":         {history{postponed}, change, 700 * ms, periodic},
		"awaited":                        {history{saved}, kick, now, awaited},
		"awaited, with one in flight":    {history{submitted}, kick, 0, noReason},
		"rejected, with one in flight":   {history{submitted, refused}, kick, 0, noReason},
		"blocked":                        {nil, facts{Changes: changed, Waiter: confirmationWaits, Blocked: true}, 0, noReason},
		"repeat":                         {history{saved}, facts{Changes: changed, Repeats: true}, now, repeat},
		"repeat of a failed one":         {history{failed}, facts{Changes: changed, Repeats: true}, 1000 * ms, retry},
		"long journal":                   {history{saved}, facts{Journal: neededSoon}, 100 * ms, forJournal},
		"paused for the journal":         {history{saved}, facts{Journal: neededNow}, now, forJournal},
		"failed":                         {history{saved, failed}, facts{}, 1000 * ms, retry},
		"rejected":                       {history{saved, refused}, kick, 10_000 * ms, retry},
		"stored after a rejection":       {history{refused, saved}, kick, now, awaited},
		"messages":                       {history{savedForMail}, mail, now, forMail},
		"messages of a large room":       {history{stored(1<<20, nobody)}, mail, 125 * ms, forMail},
		"messages of a huge room":        {history{stored(32<<20, nobody)}, mail, 1950 * ms, periodic},
		"first messages, with ticks":     {history{savedForMail, saved}, ticking, now, forMail},
		"more messages, with ticks":      {history{savedForMail}, ticking, 200 * ms, forMail},
		"more messages after a kick":     {history{savedForMail, stored(0, confirmationWaits)}, ticking, 200 * ms, forMail},
		"an offer after messages":        {history{savedForMail}, offer, now, awaited},
		"an offer of a large room":       {history{stored(1<<20, nobody)}, offer, 125 * ms, awaited},
		"first messages after an offer":  {history{stored(0, playerWaits)}, ticking, now, forMail},
		"last tick before the deadline":  {nil, facts{Changes: changed, NextTick: start.Add(700 * ms)}, now, periodic},
		"an earlier tick":                {nil, facts{Changes: changed, NextTick: start.Add(699 * ms)}, 700 * ms, periodic},
		"last tick, in a short interval": {nil, facts{Changes: changed, NextTick: start.Add(700 * ms), Interval: 900 * ms}, 700 * ms, periodic},
	} {
		s, want := c.schedule(), start.Add(c.at)
		if c.why == noReason {
			want = time.Time{}
		}
		c.Interval = cmp.Or(c.Interval, 2*time.Second)
		if at, why := s.Next(start.Add(now), c.facts, budget); !at.Equal(want) || why != c.why {
			t.Errorf("%s: got %v after %v, want %v after %v", name, why, at.Sub(start), c.why, c.at)
		}
	}
}

// The numbers are those in the comment of schedule.
func TestInvariantsHoldForAllFacts(t *testing.T) {
	for i := range 3 * 4 * 3 * 2 * 2 {
		f := facts{Changes: changes(i % 3), Waiter: waiter(i / 3 % 4), Journal: journalNeed(i / 12 % 3), TicksOften: i/36%2 == 1,
			Repeats: i >= 72, Interval: 2 * time.Second}
		next := func(h ...func(*schedule)) (time.Duration, reason) {
			s := history(h).schedule()
			at, why := s.Next(start, f, budget)
			return at.Sub(start), why
		}
		if _, why := next(submitted); why != noReason {
			t.Errorf("invariant 1: %+v: %v", f, why)
		}
		if in, why := next(savedForMail); f.Changes != unchanged && (why == noReason || in > f.Interval) {
			t.Errorf("invariant 2: %+v: %v in %v", f, why, in)
		}
		if in, why := next(saved, failed); why != retry || in != failedRetry || f.MayGather(why) {
			t.Errorf("invariants 3 and 4: %+v: %v in %v", f, why, in)
		}
	}
}
