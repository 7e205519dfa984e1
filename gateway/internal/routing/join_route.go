package routing

import (
	"errors"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/wire"
)

// This file is a route's part of a join: it sends Attach to the host, and handles Attached or Refused. Resumes,
// and reattaches after a migration or failover (route.go), get the same responses.

// addJoinLocked adds a new session to its connection, and starts its join.
func (r *route) addJoinLocked(j *pendingJoin) error {
	s := j.session
	s.route = r
	if e := s.conn.addSession(s); e != nil {
		return e
	}
	err := r.startJoinLocked(j)
	if err != nil {
		s.conn.removeSession(s)
	}
	return err
}

// startJoinLocked asks the host to attach a new session.
func (r *route) startJoinLocked(j *pendingJoin) error {
	if r.host == nil {
		return errNoHost
	}
	m := j.session.member
	if last := r.members[m]; r.joins[m] != nil || last != nil && last.state.attachPending() {
		return errAttachPending
	}
	a := j.session.attachLocked(j.why)
	a.Tentative, a.TokenEpoch, a.Creates, a.Seat, a.Settings = j.tentative, j.tokenEpoch, j.creates, j.seat, j.settings
	switch err := r.sendAttachLocked(a); {
	case errors.Is(err, link.ErrFull):
		return &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: reason.TextHostQueueFull}
	case err != nil:
		return errNoHost
	}
	if r.joins == nil {
		r.joins = map[wire.MemberID]*pendingJoin{}
	}
	r.joins[m] = j
	return nil
}

// endJoinLocked removes a join that has its response.
func (r *route) endJoinLocked(j *pendingJoin) {
	delete(r.joins, j.session.member)
	if len(r.joins) == 0 {
		r.joins = nil
	}
}

// refuseJoinLocked ends a join and passes the error to its request.
func (r *route) refuseJoinLocked(j *pendingJoin, e *wire.Error) {
	r.endJoinLocked(j)
	j.session.state = ended
	j.respond(e)
}

// abandonJoinLocked marks the session's join as abandoned. The room's response, which carries the member's generation,
// is still expected. It returns false if the session is not joining.
func (r *route) abandonJoinLocked(s *session) bool {
	j := r.joins[s.member]
	if j == nil || j.session != s {
		return false
	}
	// The room may be waiting for the admit function. If the member has another session here, the message could be taken for that.
	if !j.abandoned && r.members[s.member] == nil {
		r.sendDetachLocked(s)
	}
	j.abandoned = true
	return true
}

func (r *route) sendAttachLocked(a peer.Attach) error {
	if r.host == nil {
		return errNoHost
	}
	var scratch [512]byte
	return r.host.link.Send(peer.KindAttach, a.Append(scratch[:0]), nil)
}

// onAttachedLocked handles a host's confirmation that a member is attached.
func (r *route) onAttachedLocked(body []byte) error {
	w, facts, err := peer.DecodeAttached(body)
	switch {
	case err != nil:
		return err
	case facts.Epoch < r.at.Epoch:
		r.router.metrics.Host.Epoch.Inc()
		return nil
	case facts.Epoch > r.at.Epoch:
		r.raiseEpochLocked(facts.Epoch)
	}
	r.attachedLocked(w, facts, peer.HasDeparted(body))
	return nil
}

// attachedLocked makes the session that the host has attached the member's current one.
func (r *route) attachedLocked(w peer.Who, facts wire.Attach, departed bool) {
	r.syncing = nil // in case the end of a Sync was lost
	j, last := r.joins[w.Member], r.members[w.Member]
	s := last
	switch {
	case j != nil && j.why == peer.WhyResume && w.Generation <= j.session.generation:
		s = nil // a resume raises the generation, so this responds to an attach of the member's previous connection
	case j != nil:
		r.endJoinLocked(j)
		if s = j.session; j.abandoned {
			s = nil
		}
	case s != nil && s.generation != w.Generation:
		s = nil
	}
	if s == nil { // the client is gone: start the member's grace period
		r.router.metrics.Host.Member.Inc()
		_ = r.host.link.Send(peer.KindDetach, peer.AppendDetach(nil, w), nil)
		return
	}
	if j != nil && last != nil {
		text, why := "a newer connection holds the membership", reason.None
		if last.conn.Instance == s.conn.Instance {
			text, why = peer.ReplacedByItself, reason.SameClient
		}
		r.dismissLocked(last, wire.CodeReplaced, text, why)
	}
	if j != nil && j.why == peer.WhyJoin { // a client that resumes may have inputs that this gateway has not seen
		s.sent = peer.MarkInput(facts.Applied)
	}
	was := s.state
	r.members[w.Member] = s
	s.generation, s.incarnation, s.departed = w.Generation, facts.Incarnation, departed
	s.at = wire.Position{Epoch: facts.Epoch, Seq: facts.Seq}
	r.setStateLocked(s, live)
	s.probeRound = uint8(r.router.lag.round.Load()) + probeRounds
	s.noteAttached(was, facts, j != nil && j.why == peer.WhyResume)
	r.sendAttachedLocked(s, facts, j)
	r.startStateLocked(s, facts.Shares, j != nil)
}

// sendAttachedLocked sends the client Joined in response to a join, or Attached after a reattach.
func (r *route) sendAttachedLocked(s *session, facts wire.Attach, j *pendingJoin) {
	token := s.tokenLocked()
	if j == nil {
		r.host.batch.Put(&s.conn.Conn, socket.Encode(wire.Attached{Handle: r.handle, Attach: facts, Token: token}))
		return
	}
	r.router.metrics.Sessions.Inc()
	j.respond(nil)
	r.host.batch.Put(&s.conn.Conn, socket.Encode(wire.Joined{
		Ref: j.ref, Handle: r.handle, Kind: r.room.Kind(), Name: r.room.Name(), Member: s.member &^ peer.SpectatorBit,
		Attach: facts, Token: token,
	}))
}

// onRefusedLocked handles a host's rejection of a join, resume or reattach.
func (r *route) onRefusedLocked(body []byte) error {
	w, e, err := peer.DecodeRefused(body)
	if err != nil {
		return err
	}
	why, err := reason.OfRefused(body, e)
	if err != nil {
		return err
	}
	j, s := r.joins[w.Member], r.members[w.Member]
	led, isLed := peer.DecodeLed(peer.KindRefused, body)
	switch {
	case j != nil && j.session.generation == w.Generation:
		if isLed {
			j.transfer = &led
		}
		if why == reason.SameClient && !j.abandoned { // as in dismissLocked
			j.session.conn.Close(wire.CloseCutOff, e.Text)
		}
		if why == reason.HeldSeat {
			if j.offered, err = peer.DecodeHeldSeat(body); err != nil {
				return err
			}
		}
		j.reason = why
		r.refuseJoinLocked(j, e)
		s = nil
	case s != nil && s.state.attachPending() && s.generation == w.Generation:
	default:
		r.router.metrics.Host.Member.Inc()
		return nil
	}
	switch {
	case e.Code == wire.CodeNone:
		r.router.cfg.Directory.Forget(r.room, r.at.Epoch)
		r.loseHostLocked(true)
	case s == nil:
	case transient(e.Code):
		s.ensureRetryLocked().notBefore = time.Now().Add(time.Duration(max(e.RetryMS, 100)) * time.Millisecond)
		r.setStateLocked(s, s.state.toReattach()) // the sweep retries
	default:
		r.sendDetachLocked(s) // it may have been attached until now
		if isLed {
			r.transferLocked(s, led)
		} else {
			r.dismissLocked(s, e.Code, e.Text, why)
		}
		delete(r.members, w.Member)
	}
	return nil
}
