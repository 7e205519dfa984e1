package builds

import (
	"time"

	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/wire"
)

// How long a payload is held.
const (
	// longWait covers a rollout that has yet to reach the room.
	longWait = 15 * time.Minute
	// shortWait applies instead if players are in transit, or if the sender's build is the one being replaced.
	shortWait = 10 * time.Second
	// silentWait is how long a room waits for a build whose hosts do not respond. They may be restarting.
	silentWait = 30 * time.Second
)

// forgetAfter ends a wait that nobody asks about. Those who wait ask more often.
const forgetAfter = 30 * time.Second

// waitKey identifies the payloads of one author for one room or, without an author, the start of a room.
type waitKey struct {
	room   wire.RoomID
	author compat.ID
}

type wait struct{ began, asked time.Time }

// waited notes that somebody waits, and returns for how long.
func (m *Mediator) waited(key waitKey) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	w, _ := m.waits.Get(key)
	if now.Sub(w.asked) >= forgetAfter {
		w.began = now
	}
	m.waits.Put(key, wait{w.began, now})
	return now.Sub(w.began)
}

// await decides about a payload that this build cannot read.
func (m *Mediator) await(p compat.Payload, why string) compat.Verdict {
	limit := longWait
	if p.Role == compat.Join || p.Role == compat.Settings || m.catalog.precedes(p.Author) {
		limit = shortWait
	}
	if p.Fresh && p.Author != compat.Unknown && m.waited(waitKey{p.Room, p.Author}) < limit {
		m.counts.WithLabelValues(held).Inc()
		return compat.Verdict{Action: compat.Hold, Why: why + ", so it waits for the rollout"}
	}
	m.counts.WithLabelValues(rejected).Inc()
	m.log.Warn().Str("room", string(p.Room)).Str("peer", string(p.Peer)).Str("why", why).Msg("room cannot read what another build has sent")
	return compat.Verdict{Action: compat.Reject, Why: why}
}
