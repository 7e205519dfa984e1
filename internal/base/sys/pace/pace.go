// Package pace makes a long job alternate between work and rest, so that it delays players by one slice of work at most.
// A low priority would not do: on a busy core, the job would hardly advance.
package pace

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

// maxCredit is the number of rests that oversleeping can replace, so that no long burst of work follows a stall.
const maxCredit = 3

// A Rule returns how long a job rests after it has worked for the given time.
type Rule func(worked time.Duration) time.Duration

// Times returns the rule to rest n times as long as the work has taken, but no longer than limit.
func Times(n int, limit time.Duration) Rule {
	return func(worked time.Duration) time.Duration { return min(time.Duration(n)*worked, limit) }
}

// Fixed returns the rule to rest for d. It suits work that includes long waits, such as for the network.
func Fixed(d time.Duration) Rule {
	return func(time.Duration) time.Duration { return d }
}

// Job paces the work of one goroutine.
type Job struct {
	// Timer, if set, times the rests. Go's own timers round them up to a millisecond.
	Timer *timer.Timer
	// CatchUp counts the time by which a rest ends late toward the next ones. The job then keeps its share of a busy
	// machine, but may work for a few slices in a row.
	CatchUp bool

	slice   time.Duration
	rule    Rule
	resumed time.Time
	credit  time.Duration // rest that was taken ahead of its work
}

// Start returns a job that begins to work now, and rests whenever it has worked for slice.
func Start(slice time.Duration, rule Rule) *Job {
	return &Job{slice: slice, rule: rule, resumed: time.Now()}
}

// Rest pauses if a rest is due. Call it between small pieces of work. It returns false once ctx is done.
func (j *Job) Rest(ctx context.Context) bool {
	j.rest(func(d time.Duration) { j.sleep(ctx, d) })
	return ctx.Err() == nil
}

func (j *Job) rest(sleep func(time.Duration)) {
	now := time.Now()
	worked := now.Sub(j.resumed)
	if worked < j.slice {
		return
	}
	rest := j.rule(worked)
	owed := rest - j.credit
	if owed > 0 {
		sleep(owed)
	}
	j.resumed = time.Now()
	if j.CatchUp {
		j.credit = min(j.resumed.Sub(now)-owed, maxCredit*rest)
	}
}

func (j *Job) sleep(ctx context.Context, d time.Duration) {
	if j.Timer == nil {
		retry.Sleep(ctx, d)
		return
	}
	j.Timer.Set(time.Now(), d)
	select {
	case <-j.Timer.C:
	case <-ctx.Done():
	}
}
