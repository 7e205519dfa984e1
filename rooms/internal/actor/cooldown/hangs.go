package cooldown

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
)

const (
	maxHangs     = 2 // of one sender in one route, within hangWindow
	hangWindow   = 10 * time.Minute
	maxRoomHangs = 16 // remembered; the oldest is evicted
)

// Hang is an action whose handler did not return. It is part of the format of a room's note.
type Hang struct {
	Key
	At int64 `cbor:"4,keyasint"` // in Unix milliseconds
}

func (h Hang) counts(now time.Time) bool { return now.Sub(time.UnixMilli(h.At)) < hangWindow }

// Hung records a hang, unless the table has it. A call that hangs cannot be stopped, and may cost the whole host. So any
// sender, also a room or a backend, waits while it has two hangs of the last ten minutes in a route.
func (t *Table) Hung(h Hang) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !slices.Contains(t.hangs, h) {
		t.hangs = recent.Append(t.hangs, h, maxRoomHangs)
	}
}

// Hangs returns the recorded hangs. The room's next host needs them, because a hang moves the room.
func (t *Table) Hangs() []Hang {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.hangs)
}

func (t *Table) keepsHanging(now time.Time, k Key) bool {
	n := 0
	for _, h := range t.hangs {
		if h.Key == k && h.counts(now) {
			n++
		}
	}
	return n >= maxHangs
}
