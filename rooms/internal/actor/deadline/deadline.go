// Package deadline combines deadlines, of which the zero time means never.
package deadline

import "time"

// Earlier returns the earlier of two deadlines.
func Earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// NotBefore returns t, or now if t has passed or is zero.
func NotBefore(t, now time.Time) time.Time {
	if t.After(now) {
		return t
	}
	return now
}
