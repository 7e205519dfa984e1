package peer

import (
	"fmt"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// A room that reads its inputs only when it ticks gains nothing from receiving them earlier. It sends a Deadline, and
// the gateway collects the inputs until shortly before the tick, so that one write carries many.
//
// Times are on the gateway's monotonic clock, whose origin is arbitrary. The host learns from KindClock when something
// that is sent at such a time arrives. It sends no Deadline to a gateway that sends no KindClock.

const (
	// DeadlineLead is how long before a deadline a gateway writes the inputs that it has collected. It writes later ones
	// immediately, so no input misses a tick unless the write is delayed by more than this.
	DeadlineLead = 2 * time.Millisecond
	// DeadlineLife is how long a Deadline is valid after its At.
	DeadlineLife = 3 * time.Second
	// MaxDeadlineInterval is the maximum of Deadline.Every.
	MaxDeadlineInterval = 50 * time.Millisecond
)

// Deadline says that inputs make a tick if they are sent by At, or by any multiple of Every after it. If Every is 0, the
// room needs its inputs immediately.
type Deadline struct {
	Handle    wire.Handle
	Epoch     wire.Epoch
	At, Every time.Duration
}

// Append encodes a body of KindDeadline.
func (d Deadline) Append(b []byte) []byte {
	b = be.AppendUint64(be.AppendUint32(b, uint32(d.Handle)), uint64(d.Epoch))
	return be.AppendUint32(be.AppendUint64(b, uint64(d.At)), uint32(d.Every))
}

// DecodeDeadline decodes a body of KindDeadline.
func DecodeDeadline(p []byte) (Deadline, error) {
	r := wire.NewReader(p)
	d := Deadline{
		Handle: wire.Handle(r.U32("handle")), Epoch: wire.Epoch(r.U64("epoch")),
		At: time.Duration(r.U64("at")), Every: time.Duration(r.U32("every")),
	}
	if d.Every > MaxDeadlineInterval {
		return Deadline{}, fmt.Errorf("deadline message: interval of %s: want at most %s", d.Every, MaxDeadlineInterval)
	}
	return d, named(&r, "deadline")
}

// Valid reports whether d applies at now.
func (d Deadline) Valid(now time.Duration) bool {
	return d.Every > 0 && (now-d.At).Abs() <= DeadlineLife
}

// Wait returns how long an input that arrives at now may wait. d must be valid.
func (d Deadline) Wait(now time.Duration) time.Duration {
	left := ((d.At-now)%d.Every + d.Every) % d.Every
	return max(0, left-DeadlineLead)
}

// AppendClock encodes a body of KindClock: the time at which the gateway intended to write it.
func AppendClock(b []byte, at time.Duration) []byte { return be.AppendUint64(b, uint64(at)) }

// DecodeClock decodes a body of KindClock.
func DecodeClock(p []byte) (time.Duration, error) {
	r := wire.NewReader(p)
	at := time.Duration(r.U64("time"))
	return at, named(&r, "clock")
}
