package routing

import (
	"errors"
	"sync"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/wire"
)

// Retryable reasons why a session cannot be attached or used.
var (
	errNoHost        = errors.New("the room's host is being looked up")
	errStaleLocation = errors.New("stale room location")
	errAttachPending = errors.New("another attach of the member is in flight")
)

// errLinkBroke is the response to a join whose link broke. The room's state is unknown.
var errLinkBroke = &wire.Error{Code: wire.CodeNone, Text: "the link to the room's host broke"}

// errRoomLeft is the response to a join at a host that no longer has the room.
var errRoomLeft = wire.Refuse(wire.CodeNone, "the room is no longer on that host")

// route is a room that has members on this gateway; it is retired when it has none. Its handle identifies it on both
// sockets and links, so the room's frames can be written to sockets unchanged.
type route struct {
	// Static.
	router *Router
	room   wire.RoomID
	handle wire.Handle

	// Lock order: one route.mu, then the lock of one of the Router's parts, hostLink.mu, Client.mu, the outbox's or a
	// link's lock. While mu is held for reading, nothing changes except that the link's reader advances the positions
	// of live sessions, and lastMessage.
	mu            sync.RWMutex
	retired       bool               // removed from the routeTable; guarded by mu, as is the rest
	host          *hostLink          // nil while the host is being looked up
	at            directory.Location // the last known; its epoch is the highest accepted
	passed        wire.Epoch         // the highest epoch known to have ended
	directAt      wire.Epoch         // the epoch at which joins need no lookup
	deadline      peer.Deadline      // the last that a host has sent
	lastMessage   lastMessage
	members       map[wire.MemberID]*session
	joins         map[wire.MemberID]*pendingJoin // nil if there are none
	retries       map[*session]*retryTimes       // for members that needed a reattach; allocated on first use
	live          []*session                     // the members' sessions that get the room's output
	watching      []*session                     // likewise for spectators
	syncing       *session                       // the session that is receiving a Sync; usually nil
	hostLost      int                            // sessions that wait for the room
	hostLostSince time.Time                      // when hostLost became positive; zero while it is 0
	behind        int                            // sessions whose clients are lagging
	recovering    bool                           // a recovery is running
	outage        *outage                        // nil while no member waits for the room
	broken        bool                           // the last lookup reported that the room cannot run
}

func (rt *Router) newRoute(room wire.RoomID, h wire.Handle) *route {
	return &route{router: rt, room: room, handle: h, members: map[wire.MemberID]*session{}}
}

// setStateLocked changes a session's state, and updates live and the counts.
func (r *route) setStateLocked(s *session, to sessionState) {
	from := s.state
	if from == to {
		return
	}
	s.state = to
	if to == ended {
		delete(r.retries, s)
	}
	switch list := r.audienceLocked(s); {
	case to == live:
		s.index = int32(len(*list))
		*list = append(*list, s)
	case from == live:
		all, last := *list, len(*list)-1
		all[s.index] = all[last]
		all[s.index].index = s.index
		all[last] = nil
		*list = all[:last]
	}
	before := r.needsReattachLocked()
	r.countDetachedLocked(from, to)
	r.countBehindLocked(from, to)
	if r.needsReattachLocked() != before {
		r.router.routes.markReattaching(r, !before)
	}
}

// needsReattachLocked reports whether any session needs a reattach.
func (r *route) needsReattachLocked() bool { return r.hostLost+r.behind > 0 }

func (r *route) countDetachedLocked(from, to sessionState) {
	switch was, is := from.withoutRoom(), to.withoutRoom(); {
	case is && !was:
		if r.hostLost++; r.hostLost == 1 {
			r.hostLostSince = time.Now()
			r.beginOutageLocked(r.hostLostSince, nil)
			r.router.metrics.Recovering.Inc()
		}
	case was && !is:
		if r.hostLost--; r.hostLost == 0 {
			if to == live {
				r.router.metrics.RecoveryTime.Observe(time.Since(r.hostLostSince).Seconds())
			}
			r.endOutageLocked(to == live)
			r.hostLostSince = time.Time{}
			r.router.metrics.Recovering.Dec()
		}
	}
}

func (r *route) countBehindLocked(from, to sessionState) {
	switch was, is := from.lagging(), to.lagging(); {
	case is && !was:
		r.behind++
	case was && !is:
		r.behind--
	}
}

// bindLocked binds the route to the link of the room's host, and reattaches the sessions that were attached elsewhere.
func (r *route) bindLocked(h *hostLink, at directory.Location) error {
	if r.host != nil && r.host.node == h.node {
		// Two nodes that dial each other at once have two links. Nothing orders their messages, so an attach on the first
		// could take the member from a later one on the second. If the first is broken, its failover binds the route again.
		h = r.host
	}
	switch {
	case at.Epoch < r.at.Epoch, at.Epoch <= r.passed:
		return errStaleLocation
	case r.host != nil && at.Epoch == r.at.Epoch:
		return nil // already bound
	case r.host == h && r.attachInFlightLocked():
		// The room has restarted on the same host. A second attach would replay the missed messages twice, and the
		// response to the first raises the epoch anyway.
		return nil
	}
	if r.host != h {
		if !h.add(r) {
			return errNoHost
		}
		r.answerJoinsLocked(errRoomLeft)
		r.unbindLocked()
		r.host = h
	}
	r.at = at
	for _, s := range r.members {
		r.setStateLocked(s, s.state.toReattach())
	}
	r.reattachLocked(time.Now())
	return nil
}

// attachInFlightLocked reports whether the host has yet to respond to a join, a resume or a reattach.
func (r *route) attachInFlightLocked() bool {
	for _, s := range r.members {
		if s.state.attachPending() {
			return true
		}
	}
	return len(r.joins) > 0
}

// abandonReattachLocked is called before a session ends. If its reattach is in flight, that becomes an abandoned join, so
// that the member's next resume waits for the response. Responses name no connection: the resume would take this one, with
// another connection's position or refusal, for its own.
func (r *route) abandonReattachLocked(s *session) {
	if !s.state.attachPending() {
		return
	}
	if r.joins == nil {
		r.joins = map[wire.MemberID]*pendingJoin{}
	}
	r.joins[s.member] = &pendingJoin{session: s, why: peer.WhyReattach, abandoned: true, answer: make(chan *wire.Error, 1)}
}

// unbindLocked removes the route from its host's link, if it has one.
func (r *route) unbindLocked() {
	if r.host == nil {
		return
	}
	r.host.remove(r)
	_ = r.host.link.Send(peer.KindRelease, peer.AppendRelease(nil, r.handle), nil)
	r.host = nil
}

// loseHostLocked starts the recovery of a room that lost its host. epochOver means that the room has left the host, as
// opposed to a broken link. Pending joins fail, because their requests look up the host themselves.
func (r *route) loseHostLocked(epochOver bool) {
	if epochOver {
		r.passed = max(r.passed, r.at.Epoch)
	}
	last, reason := r.host, errLinkBroke
	if epochOver {
		reason = errRoomLeft
	}
	r.unbindLocked()
	r.answerJoinsLocked(reason)
	for _, s := range r.members {
		r.setStateLocked(s, s.state.toReattach())
	}
	r.retireIfEmptyLocked()
	if !r.retired && !r.recovering {
		r.recovering = r.router.recoverRoute(r, last)
	}
}

// answerJoinsLocked fails the joins that wait for the previous host, whose messages are now ignored.
func (r *route) answerJoinsLocked(reason *wire.Error) {
	for _, j := range r.joins {
		r.refuseJoinLocked(j, reason)
	}
}

// reattachLocked asks the host to attach the sessions that are due.
func (r *route) reattachLocked(now time.Time) {
	for m, s := range r.members {
		if r.joins[m] != nil || !s.dueLocked(now) {
			continue
		}
		why, next := peer.WhyReattach, reattaching
		if s.state.lagging() {
			why, next = peer.WhyBehind, catchingUp
		}
		if err := r.sendAttachLocked(s.attachLocked(why)); err != nil {
			return // the link is full or down: the sweep or the next bind retries
		}
		r.setStateLocked(s, next)
	}
}

// dueLocked reports whether to reattach the session now. A pending attach is never repeated, however long the room is
// paused: it always ends with a response, a broken link or the room's end. The room would respond to both, and send the
// missed messages twice.
func (s *session) dueLocked(now time.Time) bool {
	switch {
	case now.Before(s.retryTimesLocked().notBefore):
		return false
	case s.state == behind:
		return s.conn.Out.CaughtUp()
	}
	return s.state == hostLost
}

// dismissLocked is like endSessionLocked, for an end that may have a reason code. If the same client holds the
// membership through another connection, this may be the live one. It is closed first, so that the client resumes and
// never learns of the end.
func (r *route) dismissLocked(s *session, code wire.Code, text string, why reason.Code) {
	if why == reason.SameClient {
		s.conn.Close(wire.CloseCutOff, text)
	}
	r.endSessionLocked(s, code, text)
}

// endSessionLocked ends a membership and notifies the client. The caller removes the session from members.
func (r *route) endSessionLocked(s *session, code wire.Code, text string) {
	code, text = leaveReason(code, text)
	s.noteLeft(code, text)
	r.router.routes.ended.add(s, code == wire.CodeLeft)
	r.endWithLocked(s, socket.Encode(wire.Left{Handle: r.handle, Code: code, Text: text}))
}

// endWithLocked ends a membership with the client's last frame about it.
func (r *route) endWithLocked(s *session, last *socket.Frame) {
	r.setStateLocked(s, ended)
	s.conn.removeSession(s)
	s.conn.SendNow(last)
	r.router.metrics.Sessions.Dec()
}

// leaveReason maps the end of a membership to a code that a Left frame may carry. A restore can undo a member's join.
// If the room then rejects the member, that counts as a kick; any other error means that the member was lost with the
// room's state.
func leaveReason(code wire.Code, text string) (wire.Code, string) {
	switch {
	case code == wire.CodeRefused:
		return wire.CodeKicked, text
	case code < 300 || code >= 400:
		return wire.CodeStateLost, ""
	case code != wire.CodeKicked && code != wire.CodeRoomClosed:
		return code, ""
	}
	return code, text
}

// endAllLocked ends every membership.
func (r *route) endAllLocked(code wire.Code, text string) {
	for m, s := range r.members {
		r.endSessionLocked(s, code, s.mayRead(text))
		delete(r.members, m)
	}
	for _, j := range r.joins {
		r.refuseJoinLocked(j, wire.Refuse(code, j.session.mayRead(text)))
	}
}

// raiseEpochLocked handles a higher epoch of the room on the same link by reattaching the live sessions. Pending
// attaches get their response at the higher epoch; repeating them would duplicate the missed messages.
func (r *route) raiseEpochLocked(e wire.Epoch) {
	r.passed = max(r.passed, r.at.Epoch)
	r.at.Epoch = e
	for _, s := range r.members {
		if s.state == live {
			r.setStateLocked(s, hostLost)
		}
	}
	r.reattachLocked(time.Now())
	r.router.cfg.Directory.Learn(r.at)
}

// retireIfEmptyLocked removes a route without members from the gateway.
func (r *route) retireIfEmptyLocked() {
	if len(r.members) > 0 || len(r.joins) > 0 || r.retired {
		return
	}
	r.unbindLocked()
	r.retired = true
	r.router.routes.remove(r)
}

// sendDetachLocked notifies the host that a session is gone. It does so even for a session that awaits a reattach: the
// host may still have it, and otherwise ignores the message.
func (r *route) sendDetachLocked(s *session) {
	if r.host == nil {
		return
	}
	encode := peer.AppendDetach
	switch {
	case !s.displaced():
	case s.conn.FailedPathCheck():
		encode = peer.AppendSilent
	default:
		encode = peer.AppendDisplaced
	}
	_ = r.host.link.Send(peer.KindDetach, encode(nil, s.who()), nil)
}

// leave removes a session whose connection has ended.
func (r *route) leave(s *session) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if s.state == ended || r.abandonJoinLocked(s) {
		return
	}
	r.sendDetachLocked(s)
	r.abandonReattachLocked(s)
	r.router.routes.ended.add(s, false)
	r.setStateLocked(s, ended)
	r.router.metrics.Sessions.Dec()
	delete(r.members, s.member)
	r.retireIfEmptyLocked()
}
