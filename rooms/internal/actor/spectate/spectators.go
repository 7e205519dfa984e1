// Package spectate serves the spectators of a room.
//
// Spectators are not members. The handler, checkpoints and the journal know
// nothing of them, and nothing is addressed to them directly: they all receive
// the same feed, less what is kept from their own user, so there is only one way
// to them, and it leads through the delay. A spectator exists only while it is
// connected. Its resume token and position are enough to continue.
package spectate

import (
	"log/slog"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// Room is what a Feed needs of its room.
type Room interface {
	Wall() time.Time
	Log() *slog.Logger
	Replaying() bool
	Closed() bool
	// Announced reports whether members have been told of the close, and its reason.
	Announced() (reason string, ok bool)
	// AwaitsSequel reports whether a transfer is under way that may lead to Follow.
	AwaitsSequel() bool
	// Describe adds the fields that are the same for all clients.
	Describe(wire.Attach) wire.Attach
}

// Feed records a room's public output, and plays it to its spectators after the
// kind's delay. It is not safe for concurrent use.
type Feed struct {
	Sequel *Sequel // nil if there is none; the room saves and restores it

	room   Room
	kind   *rooms.Kind
	out    *stream.Writer
	shares bool // the room has shared state
	rec    recording

	seats    map[wire.MemberID]*spectator
	ports    map[stream.Port]int // the number of spectators behind each
	owed     map[*spectator]struct{}
	viewers  map[viewer]int         // the number of spectators of each user
	skipped  map[wire.MemberID]bool // those that have not got all messages since they were greeted
	servedAt time.Time
	// awaited is when the last spectator's grace period ends. Until then the
	// room acts as if it were still there.
	awaited time.Time
	endsAt  time.Time // when spectators see the close; zero unless the room lingers for that
	moved   bool      // see Moved

	pauses []pauseChange // that wait for the delay

	// What has passed the delay.
	state   []byte // a keyframe and the deltas since; nil if there is none
	version wire.Version
	log     stream.Log     // its numbers are the spectators' own
	past    stream.Lineage // earlier epochs of the same feed
	paused  bool
}

// New returns the feed of a room that writes to out. With a delay, it records from
// the start: the first spectator must not have to wait.
func New(room Room, k *rooms.Kind, out *stream.Writer, shares bool) *Feed {
	return &Feed{
		room: room, kind: k, out: out, shares: shares, log: stream.NewLog(k.ResumeMessages, k.ResumeBytes),
		rec:   recording{room: room, delay: k.SpectatorDelay, reach: k.SpectatorReach, on: k.SpectatorDelay > 0, view: statesync.Member{ID: spectatorKey}},
		seats: map[wire.MemberID]*spectator{}, ports: map[stream.Port]int{}, owed: map[*spectator]struct{}{},
		viewers: map[viewer]int{}, skipped: map[wire.MemberID]bool{},
	}
}

// Len returns the number of connected spectators. A nil Feed has none.
func (f *Feed) Len() int {
	if f == nil {
		return 0
	}
	return len(f.seats)
}

// LenAt returns the number of spectators that are connected through p. A nil Feed has none.
func (f *Feed) LenAt(p stream.Port) int {
	if f == nil {
		return 0
	}
	return f.ports[p]
}

// Lingers reports whether the room is closed, and its spectators have yet to see
// the end or to follow its members. A nil Feed does not.
func (f *Feed) Lingers() bool {
	if f == nil {
		return false
	}
	return f.holdsEnd() || (f.Sequel != nil && f.room.Closed())
}

// holdsEnd reports whether the room is closed, and the connected spectators must not
// be told yet.
func (f *Feed) holdsEnd() bool {
	if !f.endsAt.IsZero() {
		return true
	}
	waits := f.Sequel != nil && !f.Sequel.begun
	return f.room.Closed() && (waits || f.room.AwaitsSequel())
}

// HasSeat reports whether the spectator is connected, or there is space for it.
func (f *Feed) HasSeat(id wire.MemberID) bool {
	return f.seats[id] != nil || len(f.seats) < f.kind.MaxSpectators
}

// Attach connects a spectator that the room has admitted, unless a newer
// connection holds its seat.
func (f *Feed) Attach(p stream.Port, a peer.Attach) {
	if f.redirect(p, &a) {
		return
	}
	gen := a.Generation
	reconnects := a.Why == peer.WhyResume || a.Seat.Has(peer.SeatRepeated)
	if s := f.seats[a.Member]; s != nil {
		if stream.NeedsConfirmation(a, s.who.Generation) {
			stream.Refuse(p, a, stream.ErrConfirmResume)
			return
		}
		replaced := stream.ErrReplaced
		if s.instance == a.Instance {
			replaced = stream.ErrReplacedByItself
		}
		if !reconnects && a.Generation < s.who.Generation {
			stream.Refuse(p, a, replaced)
			return
		}
		if gen = max(gen, s.who.Generation); reconnects || s.port != p {
			f.dismiss(s, replaced)
		} else {
			f.remove(s)
		}
	}
	if reconnects {
		gen++
	}
	s := &spectator{p, peer.Who{Handle: p.Handle(), Member: a.Member, Generation: gen}, a.Instance, viewerOf(a.User)}
	f.seats[a.Member] = s
	f.viewers[s.viewer]++
	f.ports[p]++
	f.rec.on = !f.room.Closed()
	f.greet(s, f.position(a))
}

// Behind schedules a full state for a spectator whose gateway has dropped updates.
func (f *Feed) Behind(p stream.Port, w peer.Who) { f.owe(f.holder(p, w)) }

// Leave ends a spectator's connection at its request.
func (f *Feed) Leave(p stream.Port, w peer.Who) {
	f.dismiss(f.holder(p, w), wire.Refuse(wire.CodeLeft, ""))
}

// spectator is a spectator's connection.
type spectator struct {
	port     stream.Port
	who      peer.Who
	instance wire.Instance
	viewer   viewer
}

// position determines where a spectator's output continues.
func (f *Feed) position(a peer.Attach) wire.Attach {
	at := wire.Attach{How: wire.HowGap, Seq: f.log.Last()}
	continues := a.At.Epoch == f.out.Epoch && a.At.Seq <= at.Seq
	for _, o := range f.past {
		continues = continues || a.At.Epoch == o.Epoch && a.At.Seq <= o.Seq
	}
	switch {
	case IsNew(&a):
		at.How = wire.HowJoined
	case continues && a.At.Seq >= f.log.Floor() && a.Why != peer.WhyBehind && !f.skipped[a.Member]:
		at.How, at.Seq = wire.HowResumed, a.At.Seq
	case !continues && a.At.Epoch != 0 && !f.kind.Durability.Journaled():
		at.How = wire.HowRewound
	}
	return at
}

// greet sends Attached and the messages after its position, and schedules the
// state.
func (f *Feed) greet(s *spectator, at wire.Attach) {
	at.Count = uint64(at.Seq)
	delete(f.skipped, s.who.Member)
	s.port.Send(peer.KindAttached, peer.AppendAttached(f.out.Head[:0], s.who, f.room.Describe(at)), nil)
	for seq := at.Seq + 1; seq <= f.log.Last(); seq++ {
		m := f.log.Get(seq)
		if !m.Addresses(wire.MemberID(s.viewer)) {
			f.skip(s)
			continue
		}
		f.out.Frame = wire.Message{Type: wire.TypeMessage, Seq: seq, Payload: m.Payload()}.Append(f.out.Frame[:0])
		f.send(s.port, peer.ToOnly, []wire.MemberID{s.who.Member})
	}
	f.repeatPause(s)
	f.owe(s)
}

// owe schedules a full state for s, which may be nil.
func (f *Feed) owe(s *spectator) {
	if s != nil && f.shares {
		f.owed[s] = struct{}{}
	}
}

// holder returns the spectator whose connection w identifies, or nil.
func (f *Feed) holder(p stream.Port, w peer.Who) *spectator {
	if s := f.seats[w.Member]; s != nil && s.port == p && s.who.Generation == w.Generation {
		return s
	}
	return nil
}

// remove removes s, which may be nil.
func (f *Feed) remove(s *spectator) {
	if s == nil {
		return
	}
	delete(f.seats, s.who.Member)
	delete(f.owed, s)
	if f.viewers[s.viewer]--; f.viewers[s.viewer] == 0 {
		delete(f.viewers, s.viewer)
	}
	if f.ports[s.port]--; f.ports[s.port] == 0 {
		delete(f.ports, s.port)
	}
	f.awaited = f.room.Wall().Add(f.kind.Grace)
}

// dismiss is like remove, and notifies the client.
func (f *Feed) dismiss(s *spectator, why error) {
	if s != nil {
		s.port.Send(peer.KindLeft, stream.AppendLeft(f.out.Head[:0], s.who, why), nil)
		f.remove(s)
	}
}

// Disconnect removes the spectator with the connection w, or all behind p if w is nil.
func (f *Feed) Disconnect(p stream.Port, w *peer.Who) {
	if w != nil {
		f.remove(f.holder(p, *w))
		return
	}
	for _, s := range f.seats {
		if s.port == p {
			f.remove(s)
		}
	}
}

// watched reports whether a spectator is connected, or may be about to resume.
func (f *Feed) watched() bool { return len(f.seats) > 0 || f.room.Wall().Before(f.awaited) }

// Close ends the feed. With a delay, the room lingers until its spectators have
// seen all of it.
func (f *Feed) Close() {
	f.rec.endBatch()
	f.rec.on = false
	if f.watched() {
		f.endsAt = f.room.Wall().Add(f.rec.delay)
	}
	f.play()
}

// End notifies the spectators of a close that is announced and has passed the
// delay.
func (f *Feed) End() {
	if reason, announced := f.room.Announced(); announced && !f.holdsEnd() {
		for _, s := range f.seats {
			f.dismiss(s, wire.Refuse(wire.CodeRoomClosed, reason))
		}
	}
}
