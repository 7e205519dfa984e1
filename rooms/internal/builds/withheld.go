package builds

import (
	"context"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/sys/recent"
	"github.com/limpet-games/limpet/internal/sys/retry"
	"github.com/limpet-games/limpet/wire"
)

// A message that is withheld from 0.10.0 stays in its sender's outbox. If the sender itself went to 0.10.0, it would send
// the message unscreened. So the message is rejected first. Once its target has acknowledged that, it ignores repetitions.

const (
	// settleWait is how long a sender's departure waits for that. Senders repeat held messages much more often.
	settleWait = 3 * time.Second
	settlePoll = 20 * time.Millisecond
)

// AllRooms stands for every room of the host in Withholds and Settle.
const AllRooms wire.RoomID = ""

type lane struct{ from, to wire.RoomID }

// withholding is the last message of a lane that its target would cut short.
type withholding struct {
	n  uint64
	at time.Time // of its last attempt
}

// withheld tracks such lanes. Its methods are safe for concurrent use.
type withheld struct {
	mu      sync.Mutex
	lanes   recent.Map[lane, withholding] // guarded by mu, like the rest
	leaveBy time.Time                     // until then, rooms are leaving for 0.10.0
}

// add notes an attempt to send message n, and reports whether it must be rejected at once.
func (w *withheld) add(l lane, n uint64) (reject bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	w.lanes.Put(l, withholding{n, now})
	return now.Before(w.leaveBy)
}

// acknowledge notes that a lane's target has decided about the messages up to last.
func (w *withheld) acknowledge(l lane, last uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if held, ok := w.lanes.Get(l); ok && held.n <= last {
		w.lanes.Remove(l)
	}
}

// Withholds reports whether a room is trying to send a message that a host of 0.10.0 would cut short.
func (m *Mediator) Withholds(room wire.RoomID) bool {
	m.withheld.mu.Lock()
	defer m.withheld.mu.Unlock()
	since := time.Now().Add(-settleWait)
	for l, held := range m.withheld.lanes.All() {
		if (room == AllRooms || room == l.from) && held.at.After(since) {
			return true
		}
	}
	return false
}

// Settle fails such messages before their sender goes to 0.10.0, and waits for up to settleWait until that is done.
// Those of the host's other rooms fail too, so that a drain does not wait for each room in turn.
func (m *Mediator) Settle(ctx context.Context, room wire.RoomID) {
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	m.withheld.mu.Lock()
	m.withheld.leaveBy = time.Now().Add(settleWait)
	m.withheld.mu.Unlock()
	for m.Withholds(room) {
		if !retry.Sleep(ctx, settlePoll) {
			m.log.Error().Str("room", string(room)).Msg("room leaves with messages of which a release before 0.11.0 would drop fields")
			return
		}
	}
}
