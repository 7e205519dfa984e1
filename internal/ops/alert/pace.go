package alert

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

// Messages draw on a token bucket, which allows fewer in a day than the 250 that ntfy.sh accepts without an account.
const (
	refillEvery = 10 * time.Minute
	burst       = 12
	reserved    = 4 // of the burst, for critical problems

	// minGap separates two attempts. It exceeds requestTimeout, so a new sender learns the outcome of its predecessor's last one.
	minGap = 15 * time.Second
)

var backoff = retry.Backoff{Initial: minGap, Max: 2 * time.Minute}

// pace limits the requests to the webhook. Its durations count from Attempted.
type pace struct {
	Revision  revision      `json:"revision"`
	Attempted time.Time     `json:"attempted,omitzero"`
	Wait      time.Duration `json:"wait,omitempty"` // until the next attempt
	Debt      time.Duration `json:"debt,omitempty"` // until the bucket is full again
	Failures  int           `json:"failures,omitempty"`
	Error     string        `json:"error,omitempty"` // of the last attempt
}

// begin records an attempt, or returns false if it is too early for one.
func (p *pace) begin(now time.Time, urgent bool) bool {
	elapsed := now.Sub(p.Attempted).Abs() // a clock that is set back must not silence the alerts
	debt := max(0, p.Debt-elapsed)
	tokens := burst
	if !urgent {
		tokens -= reserved
	}
	if elapsed < p.Wait || debt+refillEvery > time.Duration(tokens)*refillEvery {
		return false
	}
	p.Revision, p.Attempted, p.Wait, p.Debt = p.Revision.next(now), now, minGap, debt
	return true
}

// end records the outcome of an attempt. f is nil if it has succeeded.
func (p *pace) end(now time.Time, f *failure) {
	p.Revision = p.Revision.next(now)
	if f == nil || f.mayHaveArrived {
		p.Debt += refillEvery
	}
	if f == nil {
		p.Failures, p.Error = 0, ""
		return
	}
	p.Attempted, p.Wait = now, max(f.wait, backoff.Delay(p.Failures))
	p.Failures, p.Error = p.Failures+1, f.text
}
