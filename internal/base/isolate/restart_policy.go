package isolate

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

const (
	minUptime       = 5 * time.Second // a child that exits sooner is restarted with a delay
	minRestartDelay = 500 * time.Millisecond
	maxRestartDelay = 30 * time.Second // before a crashed process starts again

	maxStrikes   = 5 // crashes without a room at fault within strikeWindow that quarantine the kind
	strikeWindow = 10 * time.Minute
)

// restartBackoff has no jitter: each host supervises its own child.
var restartBackoff = retry.Backoff{Initial: minRestartDelay, Max: maxRestartDelay}

// restartPolicy decides when a crashed child is restarted.
type restartPolicy struct {
	soon int         // consecutive runs shorter than minUptime
	at   []time.Time // crashes without a room at fault, at most maxStrikes
}

// cause classifies a child's exit.
type cause int

const (
	blameless cause = iota // no room is at fault, so the crash may recur
	unknown                // the child exited on its own, and may have removed the cause
	blamed                 // the rooms at fault are known, and are handled individually
)

// died records a crash. It returns the time of the next start, and whether the kind is quarantined until then.
func (s *restartPolicy) died(now time.Time, lived time.Duration, v cause) (until time.Time, quarantined bool) {
	wait := time.Duration(0)
	switch {
	case lived >= minUptime:
		s.soon = 0
	case v == blamed:
		wait = minRestartDelay
	default:
		wait = restartBackoff.Delay(s.soon)
		s.soon++
	}
	if v == blameless {
		s.at = append(s.at, now)
		s.at = s.at[max(0, len(s.at)-maxStrikes):]
	}
	s.at = slices.DeleteFunc(s.at, func(t time.Time) bool { return now.Sub(t) >= strikeWindow })
	if v == blameless && len(s.at) == maxStrikes {
		return s.at[0].Add(strikeWindow), true
	}
	return now.Add(wait), false
}
