package rooms

import (
	"slices"
	"time"
)

// RTT returns the round-trip time between the room and m's client: the median of the room's last five measurements,
// which are a second apart, and at most one second. It returns 0 until the first measurement.
// The kind must set [Kind.MaxRewind].
//
// A client can make its RTT look longer by delaying its responses, but not shorter.
func RTT(m Member) time.Duration {
	if l, ok := m.(interface{ RTT() time.Duration }); ok {
		return l.RTT()
	}
	return 0
}

// ViewTime returns the time, on the clock of [Room.Now], of the state that m's client was drawing when it sent the
// input or request that is being handled. The kind must set [Kind.MaxRewind].
//
// The client supplies the time, so the room limits it. It is never after Now, and never further back than MaxRewind,
// or than m's [RTT] plus an allowance for interpolation: 100 ms and two intervals between state updates.
//
// If the client has sent no view time, and in all other calls, ViewTime returns Now.
func ViewTime(m Member) time.Time {
	if l, ok := m.(interface{ ViewTime() time.Time }); ok {
		return l.ViewTime()
	}
	return time.Time{}
}

// SentTime returns when m sent the input or request that is being handled. Use it instead of [Room.Now] to score by
// speed, so that an outage of the server changes no score.
//
// It is the time at which the input would have arrived without an outage, and so includes the player's latency. Unlike
// Now, it never stands still. Compare it with a time that [Recoverer.Recovered] does not move.
//
// Only after an outage does the client have a say, and the room accepts no time from before that outage. If the
// client has sent no time, and in all other calls, SentTime returns the present time.
func SentTime(m Member) time.Time {
	if l, ok := m.(interface{ SentTime() time.Time }); ok {
		return l.SentTime()
	}
	return time.Time{}
}

// maxRewind is the upper limit of Kind.MaxRewind, and the span of a History.
const maxRewind = time.Second

// History keeps the values of the last second, to rewind to a [ViewTime]. The zero value is empty.
//
// Put it in the state to keep it across migrations and restores. The fields are exported only for that purpose.
type History[T any] struct {
	Times  []int64 `share:"-"` // in Unix milliseconds, like the versions of shared state; ascending
	Values []T     `share:"-"`
}

// Add records v as the value at time t, which is normally [Room.Now] at the end of a tick. It replaces values of the
// same millisecond or later. If v contains maps, slices or pointers, pass a copy that is never modified.
func (h *History[T]) Add(t time.Time, v T) {
	ms := t.UnixMilli()
	end, _ := slices.BinarySearch(h.Times, ms)
	old, _ := slices.BinarySearch(h.Times, ms-maxRewind.Milliseconds())
	old = max(old-1, 0) // the start of the second lies between this value and the next
	h.Times = append(slices.Delete(h.Times[:end], 0, old), ms)
	h.Values = append(slices.Delete(h.Values[:end], 0, old), v)
}

// At returns the recorded values around t, and the fraction of the way from before to after, which is at least 0 and
// less than 1. Outside the history both are the nearest value; in an empty one they are zero.
func (h *History[T]) At(t time.Time) (before, after T, fraction float64) {
	if len(h.Times) == 0 {
		return before, after, 0
	}
	next, _ := slices.BinarySearch(h.Times, t.UnixMilli()+1)
	if next == 0 || next == len(h.Times) {
		nearest := h.Values[max(next-1, 0)]
		return nearest, nearest, 0
	}
	from, to := time.UnixMilli(h.Times[next-1]), time.UnixMilli(h.Times[next])
	return h.Values[next-1], h.Values[next], float64(t.Sub(from)) / float64(to.Sub(from))
}
