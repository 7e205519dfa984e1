package saving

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
func stored(bytes int, w Waiter) func(*Schedule) {
	return func(s *Schedule) {
		s.Encoded(start, bytes, 2*time.Second)
		s.Submitted(Periodic, w)
		s.Answered()
		s.Stored()
	}
}

type history []func(*Schedule)

var (
	saved        = stored(0, Nobody)
	savedForMail = stored(0, Mail)
	postponed    = func(s *Schedule) { s.Postpone(start.Add(5 * time.Second)) }
	submitted    = func(s *Schedule) { s.Submitted(Periodic, Nobody) }
	failed       = func(s *Schedule) { s.Failed(start, 100*ms) }
	refused      = func(s *Schedule) { s.Rejected(start, 100*ms) }
)

func (h history) schedule() Schedule {
	s := New(start.Add(700*ms), 0)
	for _, f := range h {
		f(&s)
	}
	return s
}

func TestNext(t *testing.T) {
	const now = 10 * ms
	changed, kick := Facts{Changes: Changed}, Facts{Changes: Changed, Waiter: Confirmation}
	mail, ticking := Facts{Changes: Changed, Waiter: Mail}, Facts{Changes: Changed, Waiter: Mail, TicksOften: true}
	offer := Facts{Changes: Changed, Waiter: Player, TicksOften: true}
	for name, c := range map[string]struct {
		history
		Facts
		at  time.Duration
		why Reason
	}{
		"unchanged":                      {history{saved}, Facts{}, 0, None},
		"changed":                        {history{saved}, changed, 1950 * ms, Periodic},
		"short interval":                 {history{func(s *Schedule) { s.Encoded(start, 0, 500*ms) }}, changed, 500 * ms, Periodic},
		"overdue":                        {history{func(s *Schedule) { s.SetDue(start) }}, changed, now, Periodic},
		"started":                        {nil, Facts{Changes: Started}, 700 * ms, Start},
		"postponed":                      {history{postponed}, Facts{Changes: Started}, 5000 * ms, Start},
		"postponed, but changed":         {history{postponed}, changed, 700 * ms, Periodic},
		"awaited":                        {history{saved}, kick, now, Awaited},
		"awaited, with one in flight":    {history{submitted}, kick, 0, None},
		"rejected, with one in flight":   {history{submitted, refused}, kick, 0, None},
		"blocked":                        {nil, Facts{Changes: Changed, Waiter: Confirmation, Blocked: true}, 0, None},
		"repeat":                         {history{saved}, Facts{Changes: Changed, Repeats: true}, now, Repeat},
		"repeat of a failed one":         {history{failed}, Facts{Changes: Changed, Repeats: true}, 1000 * ms, Retry},
		"long journal":                   {history{saved}, Facts{Journal: NeededSoon}, 100 * ms, Journal},
		"paused for the journal":         {history{saved}, Facts{Journal: NeededNow}, now, Journal},
		"failed":                         {history{saved, failed}, Facts{}, 1000 * ms, Retry},
		"rejected":                       {history{saved, refused}, kick, 10_000 * ms, Retry},
		"stored after a rejection":       {history{refused, saved}, kick, now, Awaited},
		"messages":                       {history{savedForMail}, mail, now, Messages},
		"messages of a large room":       {history{stored(1<<20, Nobody)}, mail, 125 * ms, Messages},
		"messages of a huge room":        {history{stored(32<<20, Nobody)}, mail, 1950 * ms, Periodic},
		"first messages, with ticks":     {history{savedForMail, saved}, ticking, now, Messages},
		"more messages, with ticks":      {history{savedForMail}, ticking, 200 * ms, Messages},
		"more messages after a kick":     {history{savedForMail, stored(0, Confirmation)}, ticking, 200 * ms, Messages},
		"an offer after messages":        {history{savedForMail}, offer, now, Awaited},
		"an offer of a large room":       {history{stored(1<<20, Nobody)}, offer, 125 * ms, Awaited},
		"first messages after an offer":  {history{stored(0, Player)}, ticking, now, Messages},
		"last tick before the deadline":  {nil, Facts{Changes: Changed, NextTick: start.Add(700 * ms)}, now, Periodic},
		"an earlier tick":                {nil, Facts{Changes: Changed, NextTick: start.Add(699 * ms)}, 700 * ms, Periodic},
		"last tick, in a short interval": {nil, Facts{Changes: Changed, NextTick: start.Add(700 * ms), Interval: 900 * ms}, 700 * ms, Periodic},
	} {
		s, want := c.schedule(), start.Add(c.at)
		if c.why == None {
			want = time.Time{}
		}
		c.Interval = cmp.Or(c.Interval, 2*time.Second)
		if at, why := s.Next(start.Add(now), c.Facts, budget); !at.Equal(want) || why != c.why {
			t.Errorf("%s: got %v after %v, want %v after %v", name, why, at.Sub(start), c.why, c.at)
		}
	}
}

// The numbers are those of the package's comment.
func TestInvariantsHoldForAllFacts(t *testing.T) {
	for i := range 3 * 4 * 3 * 2 * 2 {
		f := Facts{Changes: Changes(i % 3), Waiter: Waiter(i / 3 % 4), Journal: JournalNeed(i / 12 % 3), TicksOften: i/36%2 == 1,
			Repeats: i >= 72, Interval: 2 * time.Second}
		next := func(h ...func(*Schedule)) (time.Duration, Reason) {
			s := history(h).schedule()
			at, why := s.Next(start, f, budget)
			return at.Sub(start), why
		}
		if _, why := next(submitted); why != None {
			t.Errorf("invariant 1: %+v: %v", f, why)
		}
		if in, why := next(savedForMail); f.Changes != Unchanged && (why == None || in > f.Interval) {
			t.Errorf("invariant 2: %+v: %v in %v", f, why, in)
		}
		if in, why := next(saved, failed); why != Retry || in != failedRetry || f.MayGather(why) {
			t.Errorf("invariants 3 and 4: %+v: %v in %v", f, why, in)
		}
	}
}
