package mail

import (
	"time"

	"github.com/limpet-games/limpet/wire"
)

// This file lets a replay give messages the numbers that they have had.

// LastNumber returns the last result of Number.
func (b *Box) LastNumber() uint64 { return b.state.last }

// SkipTo makes Number return only numbers above n.
func (b *Box) SkipTo(n uint64) {
	if n > b.state.last {
		b.state.last, b.changed = n, true
	}
}

// SendAs is like Send. If n is not 0, the message gets that number.
func (b *Box) SendAs(n uint64, now time.Time, to wire.RoomID, service Service, data []byte) error {
	if n != 0 {
		defer b.SkipTo(b.state.last)
		b.state.last = n - 1
	}
	return b.Send(now, to, service, data)
}
