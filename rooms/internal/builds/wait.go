package builds

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/internal/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/compat"
	"github.com/limpet-games/limpet/wire"
)

// How long a payload is held.
const (
	// goneAfter applies if no running build reads it. Its hosts may be restarting.
	goneAfter = 5 * time.Second
	// longWait applies if a build reads it, but the room cannot move there. The rollout is likely to reach the room.
	longWait = 15 * time.Minute
	// shortWait applies instead if players are in transit, or if that build is the one being replaced.
	shortWait = 10 * time.Second
)

// forgetAfter ends a wait that nobody asks about. Senders repeat their packets more often.
const forgetAfter = 10 * time.Second

var attempts = retry.Backoff{Initial: 50 * time.Millisecond, Max: 2 * time.Second, Jitter: 0.25}

var errNoReader = errors.New("no host runs a build that has")

// waitKey identifies the payloads of one author for one room.
type waitKey struct {
	room   wire.RoomID
	author compat.ID
}

// wait is the attempt to move a room. It is guarded by Mediator.mu.
type wait struct {
	payload compat.Payload // the latest
	asked   time.Time      // about that
	began   time.Time      // or when the store or a reader returned
	seen    time.Time      // when a build that reads the payload was last known to run
	err     error          // of the last attempt; nil during the first
}

// mover makes one attempt to move the room of p. It returns nil if the room has left.
type mover func(ctx context.Context, p compat.Payload) error

// await decides about a payload that its room must not read where it is, and has move called until the room has left.
func (m *Mediator) await(key waitKey, p compat.Payload, why string, move mover) compat.Verdict {
	limit := longWait
	if p.Role == compat.Join || m.catalog.precedes(p.Author) {
		limit = shortWait
	}
	p.Data = bytes.Clone(p.Data)
	v, now := compat.Verdict{Action: compat.Hold, Why: why}, time.Now()

	m.mu.Lock()
	w := m.waits[key]
	if ctx := m.ctx; w == nil && ctx != nil && len(m.waits) < maxWaits {
		w = &wait{began: now, seen: now}
		m.waits[key] = w
		m.running.Go(func() { m.keepTrying(ctx, key, w, move) })
	}
	if w != nil {
		w.ask(now, p)
		v = w.verdict(now, why, limit)
	}
	m.mu.Unlock()

	if v.Action == compat.Hold {
		m.counts.WithLabelValues(held).Inc()
		return v
	}
	m.counts.WithLabelValues(rejected).Inc()
	m.log.Warn().Str("room", string(p.Room)).Str("peer", string(p.Peer)).Str("why", v.Why).Msg("room cannot read what another build has sent")
	return v
}

func (w *wait) ask(now time.Time, p compat.Payload) {
	w.payload, w.asked = p, now
	if p.Fresh { // gossip may not show its host yet
		w.sawReader(now)
	}
}

func (w *wait) sawReader(now time.Time) {
	if w.readerIsGone(now) {
		w.began = now
	}
	w.seen = now
}

func (w *wait) readerIsGone(now time.Time) bool {
	return errors.Is(w.err, errNoReader) && (w.payload.Author == compat.Unknown || now.Sub(w.seen) >= goneAfter)
}

func (w *wait) verdict(now time.Time, why string, limit time.Duration) compat.Verdict {
	if w.err == nil {
		return compat.Verdict{Action: compat.Hold, Why: why + ", so the room is moving"}
	}
	v := compat.Verdict{Action: compat.Hold, Why: why + ", and the room cannot move: " + w.err.Error()}
	if errors.Is(w.err, errNoReader) {
		v.Why = why + ", and " + w.err.Error()
	}
	if w.readerIsGone(now) || now.Sub(w.began) >= limit {
		v.Action = compat.Reject
	}
	v.Why = wire.Clip(v.Why, wire.MaxReasonLen)
	return v
}

// keepTrying calls move until it succeeds, or nobody waits. It continues after a rejection, for the next payloads.
func (m *Mediator) keepTrying(ctx context.Context, key waitKey, w *wait, move mover) {
	for range attempts.Attempts(ctx) {
		m.mu.Lock()
		p, idle := w.payload, time.Since(w.asked)
		m.mu.Unlock()
		if idle >= forgetAfter {
			break
		}
		err := move(ctx, p)
		if err == nil {
			break
		}
		now, outage := time.Now(), m.cfg.Host.StoreDown()
		m.mu.Lock()
		if !errors.Is(err, errNoReader) {
			w.sawReader(now)
		}
		if outage {
			w.began = now
		}
		w.err = err
		m.mu.Unlock()
	}
	m.mu.Lock()
	delete(m.waits, key)
	m.mu.Unlock()
}
