package bot

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"reflect"
	"sync"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/client/bot/internal/meter"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// keptMessages is the maximum number of unread messages per bot. Beyond it, the oldest are dropped.
const keptMessages = 64

// A refusal is part of the game. These count any other error that a handler returns.
var (
	errInputFailed   = errors.New("the game's handler returned an error for an input")
	errRequestFailed = errors.New("the game's handler returned an error for a request")
)

// over is the panic value that ends a bot's Play.
type over struct{ why error }

// player implements Player for a live room, and measures what the bot experiences.
type player struct {
	ctx    context.Context
	tally  *tally
	room   *client.Room
	client *client.Client // nil in the result of Join
	typed  bool
	second bool // it is the result of Join, so another player counts for its connection
	// arrival is shared by the players on one connection.
	arrival *arrival

	refusal error // error of the last attempt to play
	// abandon stops waiting for the request that the end of the test has interrupted. It is nil if there is none.
	abandon func()

	mu       sync.Mutex
	others   map[*client.Room]*player // from Join
	joining  *player                  // during Join
	roomID   wire.RoomID              // of the last Joined
	messages [][]byte
	news     chan struct{} // signalled when messages may be non-empty
	meter    *meter.Member
	stateAt  time.Time // when the room's last state arrived, or zero
	silence  silence
	asked    time.Time // when the request in flight was sent, or zero
	gotIn    bool      // the bot has joined a room at least once
}

func newPlayer(ctx context.Context, t *tally, a *arrival) *player {
	return &player{ctx: ctx, tally: t, arrival: a, meter: t.meter.NewMember(), news: make(chan struct{}, 1)}
}

func (p *player) ID() rooms.MemberID { return rooms.MemberID(p.room.Status().Member) }

// Sees waits for the next room's state while the bot is being transferred.
func (p *player) Sees(to any) { p.Await(to, func() bool { return true }) }

func (p *player) Await(to any, enough func() bool) { p.must(p.room.Await(p.ctx, to, enough)) }

// encode returns the payload for an input or a request.
func (p *player) encode(data any) []byte {
	as := encode
	if p.isTyped(data) {
		as = rooms.Encode
	}
	b, err := as(data)
	p.must(err)
	return b
}

// isTyped reports whether data is sent with its type's name.
func (p *player) isTyped(data any) bool {
	switch data.(type) {
	case nil, string:
		return false
	}
	return p.typed
}

// action returns a value that is equal for inputs that ask for the same thing.
func (p *player) action(data any, payload []byte) any {
	if _, raw := data.([]byte); p.isTyped(data) && !raw {
		return reflect.TypeOf(data)
	}
	return crc32.ChecksumIEEE(payload)
}

func (p *player) Input(data any) {
	b := p.encode(data)
	now := time.Now() // a full buffer is part of the wait
	p.must(p.room.Ready(p.ctx))
	p.mu.Lock()
	n, err := p.room.Send(b)
	if err == nil {
		p.meter.Sent(n, p.action(data, b), now)
		p.silence.sent = n
		p.silence.expect(time.Now())
	}
	p.mu.Unlock()
	p.must(err)
	p.tally.count(&p.tally.last.Inputs)
	p.must(p.ctx.Err()) // stops a bot that only sends
}

func (p *player) Ask(data any) ([]byte, error) {
	p.must(p.ctx.Err())
	b := p.encode(data)
	p.tally.count(&p.tally.last.Inputs)
	asked, room := time.Now(), p.room.ID()
	p.mu.Lock()
	n := p.room.Status().Sent + 1
	p.asked, p.silence.sent = asked, n
	p.silence.expect(asked)
	p.meter.Asked(n, p.action(data, b), asked)
	p.mu.Unlock()

	// The request outlasts Play, so that a response which arrives while the bot leaves is timed like any other.
	ctx, cancel := context.WithCancel(context.WithoutCancel(p.ctx))
	var answer []byte
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer cancel()
		answer, err = p.room.Request(ctx, b)
		p.endRequest(n, err)
	}()
	select {
	case <-done:
	case <-p.ctx.Done():
		p.abandon = func() {
			cancel()
			<-done
		}
		p.must(p.ctx.Err())
	}
	switch told, ok := errors.AsType[*wire.Error](err); {
	case ok && told.Code == wire.CodeAnswerLost && p.room.ID() != room:
		// The bot was transferred before the request arrived, which is not a failure.
	case !ok || told.Code != wire.CodeRefused:
		p.must(err)
	}
	return answer, err
}

// endRequest measures request n, which has just returned err.
func (p *player) endRequest(n wire.Input, err error) {
	told, ok := errors.AsType[*wire.Error](err)
	refused := ok && told.Code == wire.CodeRefused
	if refused && told.Text == reason.TextRequestFailed {
		p.tally.fault(errRequestFailed)
	}
	now := time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if err == nil || refused {
		p.tally.responded(p.arrival.before(now).Sub(p.asked))
	} else if p.ctx.Err() != nil {
		return // endMatch counts it
	}
	p.asked = time.Time{}
	if p.silence.sent == n { // otherwise the bot is in another room by now
		p.tally.silent(p.silence.hear(now, n))
	}
}

func (p *player) Receive() []byte {
	for {
		p.mu.Lock()
		if len(p.messages) > 0 {
			m := p.messages[0]
			p.messages = p.messages[1:]
			p.mu.Unlock()
			return m
		}
		p.mu.Unlock()
		select {
		case <-p.news:
			p.must(p.room.Status().Over)
		case <-p.ctx.Done():
			p.must(p.ctx.Err())
		}
	}
}

func (p *player) Sleep(d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		p.must(p.room.Status().Over)
	case <-p.ctx.Done():
		p.must(p.ctx.Err())
	}
}

func (p *player) must(err error) {
	if err != nil {
		panic(over{err})
	}
}

// play runs the bot's code. It returns nil if the code returned normally.
func (p *player) play(code func(Player)) (err error) {
	defer func() {
		switch v := recover().(type) {
		case nil:
		case over:
			err = v.why
		default:
			p.tally.panicked(v)
			err = fmt.Errorf("bot panicked: %v", v)
		}
	}()
	code(p)
	return nil
}

// event handles the events of the player's memberships. It has one at a time.
func (p *player) event(r *client.Room, e client.Event) {
	now := time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	switch e := e.(type) {
	case *client.Joined:
		p.stateAt, p.messages, p.roomID = time.Time{}, nil, r.ID()
	case *client.Message:
		p.keep(e.Payload)
		p.tally.count(&p.tally.last.Messages)
	case *client.Dropped:
		if !p.second {
			p.tally.count(&p.tally.last.Dropped)
		}
	case *client.Resumed:
		if !p.second {
			p.tally.count(&p.tally.last.Resumed)
		}
	case *client.Rewound:
		p.tally.count(&p.tally.last.Rewound)
		if e.LostInputs > 0 {
			p.tally.fault(errors.New("the room has lost durable inputs"))
		}
	case *client.Gap:
		p.tally.count(&p.tally.last.Missed)
	case *client.Error:
		p.tally.fault(&e.Error)
	case *client.Failed:
		if e.Code != wire.CodeRefused {
			p.tally.fault(&wire.Error{Code: e.Code, Text: e.Text})
		} else if e.Text == reason.TextInputFailed {
			p.tally.fault(errInputFailed)
		}
	case *client.Violation:
		p.tally.fault(fmt.Errorf("protocol violation: %s", e.Text))
	case *client.Left:
		p.wake()
	}
	p.measure(e, now)
	p.listen(e, now)
}

// measure passes an event to the meter. p.mu must be held.
func (p *player) measure(e client.Event, now time.Time) {
	at := p.arrival.before(now)
	switch e := e.(type) {
	case *client.Joined:
		p.meter.Joined(p.roomID, e.Shares, at)
	case *client.Shared:
		p.measureState(p.roomID, e, now)
	case *client.Message:
		p.meter.Message(at)
	case *client.Ack:
		p.meter.Acked(e.Applied, at)
	case *client.Failed:
		p.meter.Failed(e.N, at)
	case *client.Resumed:
		p.meter.Attached(e.Applied, at)
	case *client.Attached:
		p.meter.Attached(e.Applied, at)
	case *client.Led:
		p.meter.Redirected(at)
	case *client.Left:
		if e.Code == wire.CodeLeft || e.Code == wire.CodeRoomClosed {
			p.meter.Left(at)
		}
	}
}

// measureState records a state's lag. p.mu must be held.
func (p *player) measureState(room wire.RoomID, e *client.Shared, now time.Time) {
	if e.Version == 0 {
		return
	}
	at, gap := p.arrival.before(now), time.Duration(0)
	if !p.stateAt.IsZero() {
		gap = max(1, at.Sub(p.stateAt)) // states may arrive together
	}
	p.stateAt = at
	late := p.tally.state(roomClock{room, e.Epoch}, at, e.Version, gap)
	p.meter.State(at, late)
	p.silence.overdue(now, late)
}

// listen tracks whether the room is responsive. p.mu must be held.
func (p *player) listen(e client.Event, now time.Time) {
	s := &p.silence
	switch e := e.(type) {
	case *client.Waiting:
		if s.full = e.Code == wire.CodeFull; s.full { // an answer, although not the wanted one
			s.since = time.Time{}
		} else {
			s.expect(now.Add(-e.For))
		}
	case *client.Dropped, *client.Led:
		s.expect(now)
	case *client.Ack:
		p.tally.silent(s.hear(now, e.Applied))
	case *client.Resumed:
		p.tally.silent(s.hear(now, e.Applied))
	case *client.Attached:
		p.tally.silent(s.hear(now, e.Applied))
	case *client.Joined, *client.Left: // the next room numbers inputs from 1
		s.sent, s.applied = 0, 0
		p.tally.silent(s.hear(now, 0))
	case *client.Message, *client.Shared, *client.Gap, *client.Rewound, *client.Store:
		p.tally.silent(s.hear(now, 0))
	}
}

func (p *player) keep(payload []byte) {
	if len(p.messages) >= keptMessages {
		p.messages = p.messages[1:]
	}
	p.messages = append(p.messages, bytes.Clone(payload))
	p.wake()
}

func (p *player) wake() {
	select {
	case p.news <- struct{}{}:
	default:
	}
}
