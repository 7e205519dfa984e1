package routing

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/prefetch"
	"github.com/limpet-games/limpet/wire"
)

// Messages from hosts are handled on their link's reader, so nothing here may block. Responses to joins are in join_route.go.

func (rt *Router) badMessage(from *link.Link, err error) {
	rt.metrics.Host.Bad.Inc()
	rt.sampledLog.Warn().Err(err).Str("host", from.Peer()).Msg("malformed message from a host")
}

// isFromLocked reports whether l is the link to the room's host. If not, it counts the message as dropped.
func (r *route) isFromLocked(l *link.Link) bool {
	if r.host != nil && r.host.link == l {
		return true
	}
	r.router.metrics.Host.Link.Inc()
	return false
}

// routeHandler adapts a route's handler to a link. Message bodies start with the route's handle. A message is dropped
// if the route is gone or bound to another link. handleLocked returns an error for a malformed body.
func (rt *Router) routeHandler(handleLocked func(r *route, body []byte) error) link.MessageHandler {
	return func(from *link.Link, body []byte) {
		if len(body) < 4 {
			rt.badMessage(from, wire.ErrShort)
			return
		}
		r := rt.routes.byHandle(wire.Handle(binary.BigEndian.Uint32(body)))
		if r == nil {
			rt.metrics.Host.Handle.Inc()
			return
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		if !r.isFromLocked(from) {
			return
		}
		if err := handleLocked(r, body); err != nil {
			rt.badMessage(from, err)
		}
		r.retireIfEmptyLocked()
	}
}

// rlockRouteFor read-locks and returns the route for a hot-path message, or returns nil if the link or epoch does not
// match. Such messages change only the sessions' positions, which the link's reader owns.
func (rt *Router) rlockRouteFor(from *link.Link, h wire.Handle, e wire.Epoch) *route {
	r := rt.routes.byHandle(h)
	if r == nil {
		rt.metrics.Host.Handle.Inc()
		return nil
	}
	r.mu.RLock()
	ok := r.isFromLocked(from)
	if ok && e == r.at.Epoch {
		return r
	}
	newer := ok && e > r.at.Epoch
	r.mu.RUnlock()
	if ok {
		rt.metrics.Host.Epoch.Inc()
	}
	if newer {
		r.overtaken(from, e)
	}
	return nil
}

// overtaken reattaches the members of a room whose host sends at a higher epoch than the route's.
func (r *route) overtaken(from *link.Link, e wire.Epoch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isFromLocked(from) && e > r.at.Epoch {
		r.raiseEpochLocked(e)
	}
}

func (rt *Router) onOutput(from *link.Link, body []byte) {
	out, err := peer.DecodeOutput(body)
	if err != nil || len(out.Frame) == 0 || out.Audience > peer.ToSpectators {
		rt.badMessage(from, err)
		return
	}
	if r := rt.rlockRouteFor(from, out.Handle, out.Epoch); r != nil {
		r.fanOutLocked(&out)
		h := r.host
		r.mu.RUnlock()
		h.skipOverflowed(r)
	}
}

// fanOutLocked queues one frame for every member that an output addresses. mu is held for reading.
func (r *route) fanOutLocked(out *peer.Output) {
	f := socket.FrameOf(out.Frame)
	seq, reliable := seqIn(out.Frame)
	piece, isState := stateIn(out.Frame, out.Epoch)
	f.Common = isState
	if !isState {
		r.lastMessage = lastMessage{out.Epoch, time.Since(r.router.start)}
	}
	n, round := 0, uint8(r.router.lag.round.Load())
	to := func(s *session) {
		switch {
		case isState && !s.admits(&piece):
			return
		case !r.postOutputLocked(s, f):
			r.host.overflowed = append(r.host.overflowed, s)
			return
		case reliable:
			s.at = wire.Position{Epoch: out.Epoch, Seq: seq}
		case isState:
			s.synced.queued(&piece)
		}
		n++
		if s.probeDue(round) {
			r.probeLocked(s, round)
		}
	}
	switch out.Audience {
	case peer.ToOnly:
		for i := range out.Listed() {
			if s := r.liveSessionLocked(out.Member(i)); s != nil {
				to(s)
			}
		}
	case peer.ToAllBut:
		prefetchSessions(r.live)
		for _, s := range r.live {
			if !lists(out, s.member) {
				to(s)
			}
		}
	case peer.ToSpectators:
		prefetchSessions(r.watching)
		for _, s := range r.watching {
			to(s)
		}
	default:
		prefetchSessions(r.live)
		for _, s := range r.live {
			to(s)
		}
	}
	f.Count(r.router.metrics, n)
	f.Release()
}

// prefetchSessions loads what a delivery uses into the CPU's cache, from which it is evicted between ticks.
func prefetchSessions(all []*session) {
	for _, s := range all {
		prefetch.Value(s)
	}
	for _, s := range all {
		s.conn.Prefetch()
		prefetch.Value(s.synced)
	}
}

// liveSessionLocked returns a member's session if it is live, or nil. mu is held, at least for reading.
func (r *route) liveSessionLocked(m wire.MemberID) *session {
	if s := r.members[m]; s != nil && s.state == live {
		return s
	}
	return nil
}

func lists(out *peer.Output, m wire.MemberID) bool {
	for i := range out.Listed() {
		if out.Member(i) == m {
			return true
		}
	}
	return false
}

func (rt *Router) onAcks(from *link.Link, body []byte) {
	if len(body) < 12 {
		rt.badMessage(from, wire.ErrShort)
		return
	}
	r := rt.rlockRouteFor(from, wire.Handle(binary.BigEndian.Uint32(body)), wire.Epoch(binary.BigEndian.Uint64(body[4:])))
	if r == nil {
		return
	}
	defer r.mu.RUnlock()
	round := uint8(rt.lag.round.Load())
	err := peer.DecodeAcks(body, func(_ wire.Handle, _ wire.Epoch, a peer.MemberAck) {
		if s := r.liveSessionLocked(a.Member); s != nil {
			r.host.batch.Put(&s.conn.Conn, socket.AckFrame(wire.Ack{Handle: r.handle, Applied: a.Applied, Durable: a.Durable, Count: a.Count}))
			if s.probeDue(round) {
				r.probeLocked(s, round)
			}
		}
	})
	if err != nil {
		rt.badMessage(from, err)
	}
}

// sessionOfLocked finds the member's session if it has the generation that a message names.
func (r *route) sessionOfLocked(w peer.Who) *session {
	s := r.members[w.Member]
	if s == nil || s.generation != w.Generation {
		r.router.metrics.Host.Member.Inc()
		return nil
	}
	return s
}

// onTellLocked forwards a frame to one member.
func (r *route) onTellLocked(body []byte) error {
	w, msg, err := peer.DecodeTell(body)
	if err == nil && len(msg) == 0 {
		err = wire.ErrShort
	}
	if err != nil {
		return err
	}
	s := r.sessionOfLocked(w)
	if s == nil || s.state != live {
		return nil
	}
	if piece, ok := stateIn(msg, r.at.Epoch); ok {
		r.sendStateLocked(s, msg, &piece)
		return nil
	}
	if seq, ok := seqIn(msg); ok {
		s.at.Seq = seq
	}
	r.host.batch.Put(&s.conn.Conn, socket.FrameOf(msg))
	return nil
}

// onLeftLocked handles the room's report that a membership has ended.
func (r *route) onLeftLocked(body []byte) error {
	w, code, text, err := peer.DecodeLeft(body)
	if err != nil {
		return err
	}
	why, err := reason.OfLeft(body, code, text)
	if err != nil {
		return err
	}
	if s := r.sessionOfLocked(w); s != nil {
		r.abandonReattachLocked(s)
		if led, ok := peer.DecodeLed(peer.KindLeft, body); ok {
			r.transferLocked(s, led)
		} else {
			r.dismissLocked(s, code, text, why)
		}
		delete(r.members, w.Member)
	}
	return nil
}

// onGoneLocked handles a room that has left its host: it has ended or migrated.
func (r *route) onGoneLocked(body []byte) error {
	f, err := peer.DecodeGone(body)
	if err != nil {
		return err
	}
	if f.Epoch < r.at.Epoch {
		r.router.metrics.Host.Epoch.Inc()
		return nil
	}
	r.at.Epoch = f.Epoch
	r.router.cfg.Directory.Forget(r.room, f.Epoch)
	if f.Code == wire.CodeNone {
		r.loseHostLocked(true)
	} else {
		r.endAllLocked(f.Code, f.Text)
	}
	return nil
}

// onMovedLocked caches a room's new location. The Gone or Refused message that follows on the link moves the members.
func (r *route) onMovedLocked(body []byte) error {
	f, err := peer.DecodeMoved(body)
	if err != nil {
		return err
	}
	if f.Next <= f.Epoch {
		return errMovedBack
	}
	node, err := directory.ParseNodeID(f.Node)
	if err == nil && f.Epoch >= r.at.Epoch {
		r.router.cfg.Directory.Learn(directory.Location{
			Room: r.room, Node: node, Addr: f.Addr, Epoch: f.Next, Incarnation: f.Incarnation,
		})
	}
	return err
}

var errMovedBack = errors.New("room migrated without a higher epoch")

// seqIn returns the number of a reliable message, and false for any other frame.
func seqIn(msg []byte) (wire.Seq, bool) {
	if len(msg) < 13 || wire.Type(msg[0]) != wire.TypeMessage {
		return 0, false
	}
	return wire.Seq(binary.BigEndian.Uint64(msg[5:])), true
}

// onSyncLocked records the session for which the room's next output is a Sync.
func (r *route) onSyncLocked(body []byte) error {
	w, begins, err := peer.DecodeSync(body)
	if r.syncing = nil; err == nil && begins {
		r.syncing = r.sessionOfLocked(w)
	}
	return err
}

// postOutputLocked queues a room's output for a session. It returns false if the outbox is full. mu is held, for reading
// at least.
func (r *route) postOutputLocked(s *session, f *socket.Frame) bool {
	isSync := s == r.syncing
	fits := r.host.batch.Offer(&s.conn.Conn, f, isSync)
	if isSync && !fits {
		r.router.sampledLog.Warn().Str("room", string(r.room)).Func(s.conn.Handler().Describe).
			Msg("outbox overflow limit reached, for this client or all clients: the room's Sync will be retried")
	}
	return fits
}
