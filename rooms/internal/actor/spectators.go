package actor

import (
	"time"

	"github.com/limpet-games/limpet/rooms/internal/admit"
	"github.com/limpet-games/limpet/rooms/internal/stream"
	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// Spectators are not members. The handler, checkpoints and the journal know
// nothing of them, and nothing is addressed to them directly: they all receive
// the same feed (spectators_feed.go), so there is only one way to them, and it
// leads through the delay. A spectator exists only while it is connected. Its
// resume token and position are enough to continue.

// spectators holds the spectators of a room whose kind accepts any. Methods that
// the rest of the room calls accept a nil receiver.
type spectators struct {
	r    *Room
	feed feed

	seats    map[wire.MemberID]*spectator
	ports    map[Port]int // the number of spectators behind each
	owed     map[*spectator]struct{}
	servedAt time.Time
	// awaited is when the last spectator's grace period ends. Until then the
	// room acts as if it were still there.
	awaited time.Time
	endsAt  time.Time // when spectators see the close; zero unless the room lingers for that
	moved   bool      // see Room.Moved

	// What has passed the delay.
	state   []byte // a keyframe and the deltas since; nil if there is none
	version wire.Version
	log     stream.Log     // its numbers are the spectators' own
	past    stream.Lineage // earlier epochs of the same feed
}

// spectator is a spectator's connection.
type spectator struct {
	port     Port
	who      peer.Who
	instance wire.Instance
}

func newSpectators(r *Room) *spectators {
	k := r.cfg.Kind
	return &spectators{
		r: r, feed: newFeed(r), log: stream.NewLog(k.ResumeMessages, k.ResumeBytes),
		seats: map[wire.MemberID]*spectator{}, ports: map[Port]int{}, owed: map[*spectator]struct{}{},
	}
}

// Spectators returns the number of connected spectators.
func (r *Room) Spectators() int {
	if g := r.spectators(); g != nil {
		return len(g.seats)
	}
	return 0
}

// hasDelayedOutput reports whether the room is closed, and its spectators have yet to
// see the end.
func (r *Room) hasDelayedOutput() bool {
	g := r.spectators()
	return g != nil && !g.endsAt.IsZero()
}

func (g *spectators) needs() Needs {
	return Needs{InUse: len(g.seats) > 0, Lingers: g.r.hasDelayedOutput()}
}
func (*spectators) markJournal() {}

// attachSpectator is attach for a spectator.
func (r *Room) attachSpectator(p Port, a peer.Attach, v *admit.Verdict) {
	if e := r.checkSpectator(a); e != nil {
		stream.Refuse(p, a, e)
		return
	}
	if a.Why == peer.WhyJoin { // otherwise its token proves that it was admitted
		if _, ok := r.screen(p, a, "", a.Data, v); !ok {
			return
		}
	}
	g, gen := r.spectators(), a.Generation
	if s := g.seats[a.Member]; s != nil {
		if stream.NeedsConfirmation(a, s.instance, s.who.Generation) {
			stream.Refuse(p, a, stream.ErrConfirmResume)
			return
		}
		replaced := "a newer connection holds the membership"
		if s.instance == a.Instance && a.Generation < s.who.Generation {
			replaced = peer.ReplacedByItself
		}
		if a.Why != peer.WhyResume && a.Generation < s.who.Generation {
			stream.Refuse(p, a, wire.Refuse(wire.CodeReplaced, replaced))
			return
		}
		if gen = max(gen, s.who.Generation); a.Why == peer.WhyResume || s.port != p {
			g.dismiss(s, wire.CodeReplaced, replaced)
		} else {
			g.remove(s)
		}
	}
	if a.Why == peer.WhyResume {
		gen++
	}
	s := &spectator{p, peer.Who{Handle: p.Handle(), Member: a.Member, Generation: gen}, a.Instance}
	g.seats[a.Member] = s
	g.ports[p]++
	g.feed.on = !r.ending.on
	g.greet(s, g.position(a))
}

// checkSpectator returns an error if the attach cannot be served. It never
// returns CodeBadRequest, by which gateways recognize older hosts, nor the
// reason for a close, which may be the result of the match.
func (r *Room) checkSpectator(a peer.Attach) *wire.Error {
	g := r.spectators()
	switch {
	case (a.Why != peer.WhyJoin || a.Incarnation != 0) && a.Incarnation != r.cfg.Incarnation:
		return wire.Refuse(wire.CodeEnded, "the room has ended")
	case a.At.Epoch > r.cfg.Epoch:
		return wire.Refuse(wire.CodeNone, "the room has a newer owner")
	case g == nil:
		return wire.Refuse(wire.CodeRefused, "rooms of this kind accept no spectators")
	case r.ending.on && (a.Why == peer.WhyJoin || !r.hasDelayedOutput()):
		e := r.closedRefusal()
		e.Text = ""
		return e
	case g.seats[a.Member] == nil && len(g.seats) >= r.cfg.Kind.MaxSpectators:
		return &wire.Error{Code: wire.CodeRoomFull, RetryMS: 1000, Text: "the room has its maximum of spectators"}
	}
	return r.checkOwner(a.User)
}

// position determines where a spectator's output continues.
func (g *spectators) position(a peer.Attach) wire.Attach {
	at := wire.Attach{How: wire.HowGap, Seq: g.log.Last()}
	continues := a.At.Epoch == g.r.cfg.Epoch && a.At.Seq <= at.Seq
	for _, o := range g.past {
		continues = continues || a.At.Epoch == o.Epoch && a.At.Seq <= o.Seq
	}
	switch {
	case a.Why == peer.WhyJoin:
		at.How = wire.HowJoined
	case continues && a.At.Seq >= g.log.Floor() && a.Why != peer.WhyBehind:
		at.How, at.Seq = wire.HowResumed, a.At.Seq
	case !continues && a.At.Epoch != 0 && !g.r.cfg.Kind.Durability.Journaled():
		at.How = wire.HowRewound
	}
	return at
}

// greet sends Attached and the messages after its position, and schedules the
// state.
func (g *spectators) greet(s *spectator, at wire.Attach) {
	at.Count = uint64(at.Seq)
	s.port.Send(peer.KindAttached, peer.AppendAttached(g.r.out.Head[:0], s.who, g.r.withRoomInfo(at)), nil)
	for seq := at.Seq + 1; seq <= g.log.Last(); seq++ {
		payload := g.log.Get(seq).Payload()
		g.r.out.Frame = wire.Message{Type: wire.TypeMessage, Seq: seq, Payload: payload}.Append(g.r.out.Frame[:0])
		g.send(s.port, peer.ToOnly, []wire.MemberID{s.who.Member})
	}
	g.owe(s)
}

// owe schedules a full state for s, which may be nil.
func (g *spectators) owe(s *spectator) {
	if s != nil && g.r.share != nil {
		g.owed[s] = struct{}{}
	}
}

// holder returns the spectator whose connection w identifies, or nil.
func (g *spectators) holder(p Port, w peer.Who) *spectator {
	if g == nil {
		return nil
	}
	if s := g.seats[w.Member]; s != nil && s.port == p && s.who.Generation == w.Generation {
		return s
	}
	return nil
}

// remove removes s, which may be nil.
func (g *spectators) remove(s *spectator) {
	if s == nil {
		return
	}
	delete(g.seats, s.who.Member)
	delete(g.owed, s)
	if g.ports[s.port]--; g.ports[s.port] == 0 {
		delete(g.ports, s.port)
	}
	g.awaited = g.r.wall.Add(g.r.cfg.Kind.Grace)
}

// dismiss is like remove, and notifies the client.
func (g *spectators) dismiss(s *spectator, code wire.Code, text string) {
	if s != nil {
		s.port.Send(peer.KindLeft, peer.AppendLeft(g.r.out.Head[:0], s.who, code, text), nil)
		g.remove(s)
	}
}

// losePort removes the spectators behind p.
func (g *spectators) losePort(p Port) {
	if g == nil || g.ports[p] == 0 {
		return
	}
	for _, s := range g.seats {
		if s.port == p {
			g.remove(s)
		}
	}
}

// watched reports whether a spectator is connected, or may be about to resume.
func (g *spectators) watched() bool { return len(g.seats) > 0 || g.r.wall.Before(g.awaited) }

// close ends the feed. With a delay, the room lingers until its spectators have
// seen all of it.
func (g *spectators) close() {
	if g == nil {
		return
	}
	g.feed.endBatch()
	g.feed.on = false
	if g.watched() {
		g.endsAt = g.r.wall.Add(g.feed.delay)
	}
	g.play()
}

// end notifies the spectators of a close that is durable and has passed the
// delay.
func (g *spectators) end() {
	if g == nil || !g.r.ending.announced || !g.endsAt.IsZero() {
		return
	}
	for _, s := range g.seats {
		g.dismiss(s, wire.CodeRoomClosed, g.r.ending.text)
	}
}
