package deadline

import "time"

// Instant is a time in Unix nanoseconds, or 0 for the zero time.
type Instant int64

// InstantOf converts a time.
func InstantOf(t time.Time) Instant {
	if t.IsZero() {
		return 0
	}
	return Instant(max(1, t.UnixNano()))
}

// IsZero reports whether i is the zero time.
func (i Instant) IsZero() bool { return i == 0 }

// Time converts i to a time.
func (i Instant) Time() time.Time {
	if i == 0 {
		return time.Time{}
	}
	return time.Unix(0, int64(i))
}

// Earlier returns the earlier of two deadlines.
func (i Instant) Earlier(j Instant) Instant {
	if i == 0 || j != 0 && j < i {
		return j
	}
	return i
}
