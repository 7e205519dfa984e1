package courier

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

const (
	lookupTimeout = 5 * time.Second
	// Beyond these limits, packets that need a lookup are returned.
	maxLookups      = 4096
	maxWaitingBytes = 64 << 20

	// unknownFor is how long no host must have served a kind before messages to its missing rooms fail. Its hosts may be
	// restarting.
	unknownFor      = 10 * time.Second
	maxUnknownKinds = 64
)

// lookup holds the packets that wait for one room's location.
type lookup struct {
	waiters []waiter // in order
	unsent  int      // of waiters
}

type waiter struct {
	*mail.Packet
	sentTo directory.NodeID // "" unless it was sent on a route that is in doubt
	epoch  wire.Epoch       // of that route, if it leads to another host
}

// period is when something was first and last observed.
type period struct{ first, last time.Time }

// lookUpLocked queues a packet until its destination is found.
func (c *Courier) lookUpLocked(w waiter) {
	to := w.Destination()
	l := c.lookups[to]
	switch {
	case c.ctx == nil:
		return
	case c.waiting+w.Size() > maxWaitingBytes, l == nil && len(c.lookups) >= maxLookups:
		c.packets[dropped].Inc()
		c.deliver(w.Return(mail.Unreachable, "too many rooms are being looked up"))
		return
	case l == nil:
		l = new(lookup)
		c.lookups[to] = l
		ctx := c.ctx
		c.running.Go(func() {
			for c.lookUp(ctx, to, l) {
			}
		})
	}
	l.waiters, c.waiting = append(l.waiters, w), c.waiting+w.Size()
	if w.sentTo == "" {
		l.unsent++
	}
}

// lookUp finds a room once, and sends or returns the packets that wait for it. It reports whether others remain: a
// failure says nothing about packets that were submitted after the lookup began.
func (c *Courier) lookUp(ctx context.Context, to wire.RoomID, l *lookup) (again bool) {
	q := directory.Request{Room: to, Mode: wire.ModeJoin}
	c.mu.Lock()
	n := len(l.waiters)
	if slices.ContainsFunc(l.waiters, func(w waiter) bool { return w.Creates() && c.cfg.Host.Creates(w.Packet) }) {
		q.Mode = wire.ModeJoinOrCreate
	}
	onlyOffers := !slices.ContainsFunc(l.waiters, func(w waiter) bool { return w.Creates() || w.Prev != 0 }) &&
		slices.ContainsFunc(l.waiters, func(w waiter) bool { return len(w.Messages) > 0 })
	if left := c.routes.get(to); left.link == nil {
		q.Not, q.After = left.node, left.epoch
		c.routes.remove(to)
	}
	c.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	at, err := c.find(ctx, q)
	cause := mail.Unreachable
	if err != nil && c.isGone(ctx, to, err, onlyOffers) {
		cause = mail.Gone
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		n = len(l.waiters)
		c.unknown.Remove(to.Kind())
		if c.routes.remove(to); at.link != nil {
			c.routes.put(to, at)
		}
	}
	for _, w := range l.waiters[:n] {
		if c.waiting -= w.Size(); w.sentTo == "" {
			l.unsent--
		}
		c.finishLocked(w, at, cause, err)
	}
	if l.waiters = slices.Delete(l.waiters, 0, n); len(l.waiters) == 0 {
		delete(c.lookups, to)
	}
	return len(l.waiters) > 0
}

// finishLocked sends a packet on the route that its lookup found, or returns it.
func (c *Courier) finishLocked(w waiter, at route, cause mail.Cause, err error) {
	switch {
	case err != nil:
		if cause != mail.Gone {
			c.packets[unreachable].Inc()
		}
		c.deliver(w.Return(cause, reasonOf(err)))
	case w.sentTo == at.node && (at.link == nil || w.epoch >= at.epoch): // otherwise the lookup may have started the room
	case at.link != nil:
		c.transmit(at.link, w.Packet)
	case !c.deliver(w.Packet):
		c.routes.put(w.Destination(), at)
		c.deliver(w.Return(mail.Moved, ""))
	}
}

// find returns the route to a room, which has no link if the room is on this host.
func (c *Courier) find(ctx context.Context, q directory.Request) (route, error) {
	at, err := c.cfg.Host.Locate(ctx, q)
	if err != nil {
		return route{}, err
	}
	r := route{node: at.Node, epoch: at.Epoch}
	if at.Node == c.cfg.Node {
		return r, nil
	}
	if r.link, err = c.cfg.Mesh.Link(ctx, string(at.Node), at.Addr); err != nil {
		return route{}, fmt.Errorf("its host %s is unreachable", at.Node.Name())
	}
	return r, nil
}

// isGone reports whether a failed lookup means that the room does not exist. The directory's word is not enough,
// because it may have shared a lookup that began earlier.
//
// Messages wait for a room that the store has lost, which its host may still restore. If only offers are waiting, it
// counts as gone: their players cannot play meanwhile, and no host restores a room that it has deleted as unused.
func (c *Courier) isGone(ctx context.Context, id wire.RoomID, err error, onlyOffers bool) bool {
	e, ok := errors.AsType[*wire.Error](err)
	if !ok || e.Code != wire.CodeNoRoom && (e.Code != wire.CodeStateLost || !onlyOffers) &&
		(e.Code != wire.CodeUnknownKind || !c.staysUnknown(id.Kind())) {
		return false
	}
	return c.cfg.Host.Absent(ctx, id)
}

// staysUnknown records that no host serves a kind, and reports whether that has lasted for unknownFor.
func (c *Courier) staysUnknown(kind string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	p, _ := c.unknown.Get(kind)
	if now.Sub(p.last) > 2*unknownFor {
		p.first = now
		c.log.Warn().Str("kind", kind).Msg("a room has sent a message to a kind that no host serves")
	}
	p.last = now
	c.unknown.Put(kind, p)
	return now.Sub(p.first) >= unknownFor
}

// reasonOf describes a failed lookup for operators.
func reasonOf(err error) string {
	if e, ok := errors.AsType[*wire.Error](err); ok && e.Text != "" {
		return e.Text
	}
	return err.Error()
}
