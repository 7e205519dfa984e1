package roomtest

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

// Player is a simulated client. It must be used only from the test's goroutine.
type Player struct {
	rt     *Room
	user   string
	data   []byte
	claims []byte

	id        wire.MemberID
	instance  wire.Instance
	conn      *gateway // nil if not connected
	asking    bool     // waiting to be attached
	following bool     // in transit from another room
	leaving   bool     // Leave or StepAway was called
	stepsAway bool     // the latter
	retries   int      // counts scheduled reconnects; only the last one is made
	gen       wire.Generation
	at        wire.Position
	count     uint64

	sent       wire.Input               // number of the last input
	kept       map[wire.Input][]byte    // inputs that are not yet durable; nil means a leave
	sentAt     map[wire.Input]time.Time // of those
	durable    wire.Input               // of the last ack
	requests   map[wire.Input]bool      // inputs that are requests
	answer     *wire.Answer             // response to the last request, or nil
	failed     *wire.Error              // the rejection of the last input, or nil
	resendFrom wire.Input               // first input to resend, or 0

	lag    lag
	shared sharedState
	unread []Message
	resync int
	code   wire.Code // how the membership ended
	reason string
	err    *wire.Error // of the last attach
}

// Join adds a player with the given user name. data is its join data:
// a []byte or string as is, nil as no data, and any other value as JSON.
// The test fails if the room rejects the player. In a kind with [rooms.Kind.UserSeats],
// a user who has a seat returns to it, and her previous Player ends with "replaced".
func (rt *Room) Join(user string, data any) *Player {
	rt.t.Helper()
	p, err := rt.TryJoin(user, data)
	if err != nil {
		rt.t.Fatalf("join as %q: %v", user, err)
	}
	return p
}

// TryJoin is like [Room.Join], but returns an error if the room rejects the
// player. The error has the form CODE: REASON, such as "refused: too late" or
// "room_full: no open seat".
func (rt *Room) TryJoin(user string, data any) (*Player, error) {
	rt.t.Helper()
	return rt.TryJoinWith(user, data, nil)
}

// TryJoinWith is like [Room.TryJoin], for a player whose token has claims. The
// handler reads them with [rooms.Member.Claims]. claims is encoded like data,
// and must be a JSON object.
func (rt *Room) TryJoinWith(user string, data, claims any) (*Player, error) {
	rt.t.Helper()
	p := rt.newPlayer(user, data, claims)
	p.join()
	rt.endEvent()
	if p.err == nil {
		return p, nil
	}
	if own := wire.RoomID(rooms.UserRoom(rt.kind.Name, user)); rt.w.lone() && rt.kind.PerUser && user != "" && own != rt.id() {
		return nil, wire.Refuse(p.err.Code, fmt.Sprintf("the room belongs to another user: "+
			"start this user's room with roomtest.NewWith(t, kind, %q, nil)", own.Name()))
	}
	return nil, p.err
}

// newPlayer adds a player that has not joined yet.
func (rt *Room) newPlayer(user string, data, claims any) *Player {
	rt.t.Helper()
	rt.load()
	rt.w.players++
	n := rt.w.players
	p := &Player{
		rt: rt, user: user, data: payload(rt.t, data), claims: payload(rt.t, claims),
		id: wire.MemberID(n), gen: 1, kept: map[wire.Input][]byte{}, sentAt: map[wire.Input]time.Time{},
		requests: map[wire.Input]bool{},
	}
	binary.BigEndian.PutUint64(p.instance[:], uint64(n))
	rt.players = append(rt.players, p)
	p.conn = p.gateway()
	p.checkJoin()
	return p
}

// Input sends an input: a []byte or string as is, any other value as JSON,
// with its type's name if the kind has [rooms.OnInput] routes. A disconnected
// player queues the input and sends it after reconnecting. The test fails if
// the input exceeds 16 KiB or the membership has ended.
func (p *Player) Input(data any) {
	p.rt.t.Helper()
	p.send(p.rt.encode(route.Input, data))
}

// Failed returns the error with which the room rejected the player's last input,
// such as "refused: not your turn", or nil. See [rooms.OnInput].
func (p *Player) Failed() error {
	if p.failed == nil {
		return nil
	}
	return p.failed
}

// Request sends a request, encoded as for [Player.Input], and returns the
// handler's response. The error has the form CODE: REASON, such as "refused:
// not your turn". If the response comes later, the clock advances meanwhile. The
// test fails if the player is disconnected.
//
// If a deferred response depends on the test, such as on [Room.Reply], call
// Request in [Room.Go]. It returns during the next Advance after the response.
func (p *Player) Request(data any) (Message, error) {
	p.rt.t.Helper()
	if p.conn == nil && p.code == wire.CodeNone {
		p.rt.t.Fatalf("%q is not connected", p.user)
	}
	p.answer = nil
	p.requests[p.sent+1] = true
	p.send(p.rt.encode(route.Request, data))
	if done := func() bool { return p.answer != nil || p.code != wire.CodeNone }; !done() {
		p.await(wait{until: done, hint: ": the response to its request is still deferred; " +
			"if the test must act first, such as with Room.Reply, make the request in Room.Go"})
	}
	a := p.answer
	switch {
	case a == nil:
		return Message{t: p.rt.t}, wire.Refuse(p.code, p.reason)
	case a.Code != wire.CodeNone:
		return Message{t: p.rt.t}, wire.Refuse(a.Code, string(a.Payload))
	}
	return Message{Data: a.Payload, t: p.rt.t}, nil
}

// Leave ends the membership. A player in transit leaves the room in which it ends up.
func (p *Player) Leave() {
	p.rt.t.Helper()
	p.leaving = true
	p.send(nil)
}

// StepAway is like [Player.Leave], except that a seat which belongs to the user stays
// hers; see [rooms.Kind.UserSeats]. She returns to it with a new join.
func (p *Player) StepAway() {
	p.rt.t.Helper()
	p.stepsAway = true
	p.Leave()
}

func (p *Player) send(b []byte) {
	p.rt.t.Helper()
	p.acts()
	if code, _ := p.Ended(); code != "" {
		p.rt.t.Fatalf("%q is no longer a member: %s", p.user, code)
	}
	if b != nil && peer.IsSpectator(p.id) {
		p.rt.t.Fatalf("%q is a spectator, and cannot send", p.user)
	}
	if len(b) > wire.MaxInput {
		p.rt.t.Fatalf("input of %d bytes: a client can send at most %d", len(b), wire.MaxInput)
	}
	p.sent++
	p.failed = nil
	p.kept[p.sent], p.sentAt[p.sent] = b, p.rt.w.now
	if p.conn != nil && !p.rt.down {
		p.rt.w.observer.sending(p, b)
		p.transmit(p.sent, b)
		p.rt.w.observer.sent(p, b)
		p.rt.updates.mayWait = b != nil
	}
	p.rt.endEvent()
}

// Drop disconnects the player. It can reconnect with [Player.Back] within the
// kind's grace period.
func (p *Player) Drop() {
	p.rt.t.Helper()
	if p.conn == nil {
		p.rt.t.Fatalf("%q is not connected", p.user)
	}
	p.rt.catchUp()
	g := p.conn
	p.conn = nil
	if p.rt.down {
		return
	}
	p.rt.actor.Detach(p.rt.w.now, g, peer.Who{Handle: g.handle, Member: p.id, Generation: p.gen})
	p.rt.endEvent()
}

// Back reconnects a disconnected player. If its membership has ended in the
// meantime, [Player.Ended] returns the reason.
func (p *Player) Back() {
	p.rt.t.Helper()
	if p.conn != nil {
		p.rt.t.Fatalf("%q is already connected", p.user)
	}
	p.attach(peer.WhyResume)
	p.rt.endEvent()
}

// BackAfter advances the clock by d and then calls [Player.Back].
func (p *Player) BackAfter(d time.Duration) {
	p.rt.t.Helper()
	p.rt.Advance(d)
	p.Back()
}

// Messages returns the unread messages, in order, and marks them as read.
func (p *Player) Messages() []Message {
	ms := p.unread
	p.unread = nil
	return ms
}

// Next returns the next unread message. The test fails if there is none.
func (p *Player) Next() Message {
	p.rt.t.Helper()
	if len(p.unread) == 0 {
		p.rt.t.Fatalf("no message for %q", p.user)
	}
	m := p.unread[0]
	p.unread = p.unread[1:]
	return m
}

// Resyncs returns how many times the player received the full state again
// because of a gap or a rewind.
func (p *Player) Resyncs() int { return p.resync }

// Connected reports whether the player has a connection.
func (p *Player) Connected() bool { return p.conn != nil }

// ID returns the player's member ID.
func (p *Player) ID() rooms.MemberID { return rooms.MemberID(p.id) }

// Member returns the player as the handler sees it, or nil if it is not a member.
func (p *Player) Member() rooms.Member { return p.rt.actor.API().Member(p.ID()) }

// Ended returns how the membership ended ("left", "led", "kicked",
// "replaced", "grace_over", "room_closed" or "ended") and the reason. code is "" while the
// player is a member. A disconnected player learns of the end only when it
// reconnects.
func (p *Player) Ended() (code, reason string) {
	if to, led := p.Led(); led {
		return "led", to.Room
	}
	if p.code == wire.CodeNone {
		return "", ""
	}
	return p.code.String(), p.reason
}
