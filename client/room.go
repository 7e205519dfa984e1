package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// ErrOver is returned by Send once the membership has ended or Leave was called.
var ErrOver = errors.New("membership is over")

var errLateAnswer = fmt.Errorf("no answer within %s", answerWithin)

// Room is one membership of one room. It outlives connections, and is safe for concurrent use.
type Room struct {
	c      *Client
	mode   wire.Mode
	data   []byte
	filter wire.Filter // of a find

	// Guarded by c.mu.
	kind, name  string
	stay        *stay
	follows     bool   // a room has led the member on, and the next one has not answered yet
	unsettled   bool   // it has before all inputs were durable, which Settle has not told yet
	asked       uint32 // ref of the join or resume under way, 0 for none
	askedAt     time.Time
	abandoned   bool // nobody waits for the join any more: leave at once
	member      wire.MemberID
	token       []byte // of the last Joined or Attached; nil before
	host        string
	epoch       wire.Epoch
	incarnation wire.Incarnation
	bound       bool // the handle is good on the connection
	handle      wire.Handle
	droppedAt   time.Time // zero while bound, and before the first Joined
	at          wire.Position
	count       uint64 // reliable messages addressed to us up to at
	shared      sharedState
	in          inputs
	queued      bool        // in conn.queue
	pause       time.Time   // no inputs before
	progress    time.Time   // when inputs last began to wait, or were acknowledged
	timer       *time.Timer // ends a pause, or asks again
	reset       time.Time   // when the position was last given up for missed messages
	gaveUp      GaveUp      // not told yet
	over        error       // why the membership ended
	leaving     bool
	changed     chan struct{} // closed at the next change that somebody waits for
}

// Join joins a room and returns when the room has agreed, after the event Joined, and when the first state is there if
// the room shares any. A refusal is a *wire.Error. name is empty with wire.ModeAny. The room gets data, at most
// wire.MaxJoinData bytes, with the join, and again if it is restored to before it.
//
// If ctx ends first, Join returns its error, and the client leaves the room should it still answer.
func (c *Client) Join(ctx context.Context, mode wire.Mode, kind, name string, data []byte) (*Room, error) {
	return c.join(ctx, &Room{c: c, mode: mode, kind: kind, name: name, data: append([]byte(nil), data...)})
}

// Find joins any room of a kind that the filter matches. If there is none, a new one is made with the filter's labels
// and pool. Gateways of minor version 0 answer a filter with wire.CodeUnavailable.
func (c *Client) Find(ctx context.Context, kind string, filter wire.Filter, data []byte) (*Room, error) {
	filter.Labels = maps.Clone(filter.Labels)
	r := &Room{c: c, mode: wire.ModeAny, kind: kind, filter: filter, data: append([]byte(nil), data...)}
	if _, err := wire.DecodeFind(r.find(1)); err != nil {
		return nil, fmt.Errorf("find room of kind %s: %w", kind, err)
	}
	return c.join(ctx, r)
}

func (c *Client) join(ctx context.Context, r *Room) (*Room, error) {
	kind, name := r.kind, r.name
	r.in, r.stay = newInputs(c.cfg.MaxInputs, c.cfg.MaxInputBytes), new(stay)
	if _, err := wire.DecodeJoin(r.plainJoin(1)); err != nil || len(r.data) > wire.MaxJoinData {
		if err == nil {
			err = fmt.Errorf("data of %d bytes: want at most %d", len(r.data), wire.MaxJoinData)
		}
		return nil, fmt.Errorf("join %s/%s: %w", kind, name, err)
	}
	c.mu.Lock()
	if err := c.endCause; err != nil {
		c.mu.Unlock()
		return nil, fmt.Errorf("join %s/%s: %w", kind, name, err)
	}
	c.rooms = append(c.rooms, r)
	r.request()
	c.mu.Unlock()
	err := r.wait(ctx, func() bool { return r.token != nil })
	if err == nil {
		err = r.awaitFirst(ctx)
	}
	if err == nil {
		return r, nil
	}
	c.mu.Lock()
	if r.abandoned = true; r.token != nil {
		r.leave()
	}
	c.mu.Unlock()
	return nil, fmt.Errorf("join %s/%s: %w", kind, name, err)
}

// Kind returns the first part of the room's id, which changes with Led.
func (r *Room) Kind() string { return r.ID().Kind() }

// Name returns the second part of the room's id. With wire.ModeAny and Find it is known from Joined on.
func (r *Room) Name() string { return r.ID().Name() }

// ID returns the room's id, KIND/NAME.
func (r *Room) ID() wire.RoomID {
	r.c.mu.Lock()
	defer r.c.mu.Unlock()
	return wire.Room(r.kind, r.name)
}

// Status describes the state of a membership.
type Status struct {
	Connected        bool
	Member           wire.MemberID
	Host             string
	Epoch            wire.Epoch
	Incarnation      wire.Incarnation
	Seq              wire.Seq
	Count            uint64
	Sent             wire.Input // the last number given out
	Applied, Durable wire.Input
	Over             error // why the membership ended; nil before
}

// Status returns the state of the membership.
func (r *Room) Status() Status {
	r.c.mu.Lock()
	defer r.c.mu.Unlock()
	seq, count := r.shared.heard(r.at.Seq, r.count)
	return Status{
		Connected: r.bound, Member: r.member, Host: r.host, Epoch: r.epoch, Incarnation: r.incarnation,
		Seq: seq, Count: count, Sent: r.in.next - 1, Applied: r.in.applied, Durable: r.in.durable, Over: r.over,
	}
}

// Send sends an input and returns its number. It copies the payload and does not block: without a connection the input
// is kept and sent later. It fails with ErrOver once the membership has ended, and with wire.CodeTooBig if the payload
// is above the gateway's limit, which is just below wire.MaxInput or less.
func (r *Room) Send(payload []byte) (wire.Input, error) { return r.send(payload, input{}, nil) }

// SendLatest is Send for an input of which only the newest counts, such as where to steer. It replaces the one before it
// with the same key, so that they don't pile up while there is no connection, unless another input came between. It may
// have that one's number.
func (r *Room) SendLatest(key string, payload []byte) (wire.Input, error) {
	return r.send(payload, input{latest: true, key: key}, nil)
}

// send sends an input of any sort. a waits for its answer, if it is a request.
func (r *Room) send(payload []byte, in input, a *request) (wire.Input, error) {
	c := r.c
	c.mu.Lock()
	defer c.mu.Unlock()
	if r.over != nil || r.leaving {
		return 0, ErrOver
	}
	limit := c.inputLimit()
	if a != nil {
		limit -= 8 // its frame has a field more
	}
	if len(payload) > limit {
		return 0, wire.Refuse(wire.CodeTooBig, fmt.Sprintf("input of %d bytes: want at most %d", len(payload), limit))
	}
	if a != nil && r.bound && c.conn.welcome.Minor < requestsSince {
		return 0, errOldGateway
	}
	if r.in.applied+1 >= r.in.next {
		r.progress = time.Now()
	}
	n, from, to := r.in.add(in, payload)
	if a != nil {
		a.n = n
		r.in.requests.open = append(r.in.requests.open, a)
	}
	if from != 0 {
		r.giveUp(from, to)
	}
	r.enqueue()
	return n, nil
}

// Leave ends the membership, after all inputs that were sent before, and waits until the room has confirmed it or ctx
// is done. It returns nil if the membership has ended in any way.
func (r *Room) Leave(ctx context.Context) error {
	r.c.mu.Lock()
	r.leave()
	r.c.mu.Unlock()
	if err := r.wait(ctx, func() bool { return r.over != nil }); err != nil {
		return fmt.Errorf("leave %s: %w", r.ID(), err)
	}
	return nil
}

// Settle waits until every input sent so far is durable or was given up. It fails if the membership ends or ctx is done
// before. When a room leads the member on, the inputs that it has applied are durable, and the others are dropped. Those
// make Settle fail once, unless others have been sent since.
func (r *Room) Settle(ctx context.Context) error {
	r.c.mu.Lock()
	last, here, over := r.in.next-1, r.stay, false
	r.c.mu.Unlock()
	err := r.wait(ctx, func() bool {
		if here.over && last > 0 && here.durable >= last {
			return true
		}
		over = here.over && last > 0 || r.unsettled && last == 0
		r.unsettled = false
		return over || r.in.durable >= last
	})
	if over {
		err = ErrOver
	}
	if err != nil {
		return fmt.Errorf("settle %s: %w", r.ID(), err)
	}
	return nil
}

// Ready waits until another input can be sent without giving up an older one. It fails if the membership ends or ctx is
// done before.
func (r *Room) Ready(ctx context.Context) error {
	room := func() bool {
		q := &r.in
		return q.count() == 0 || q.count() < q.maxCount && q.bytes()+wire.MaxInput <= q.maxBytes
	}
	if err := r.wait(ctx, room); err != nil {
		return fmt.Errorf("wait for %s: %w", r.ID(), err)
	}
	return nil
}

// wait returns nil once done, which is called under mu, returns true. It returns an error if the membership or ctx ends
// before.
func (r *Room) wait(ctx context.Context, done func() bool) error {
	for {
		r.c.mu.Lock()
		ok, over := done(), r.over
		if r.changed == nil {
			r.changed = make(chan struct{})
		}
		changed := r.changed
		r.c.mu.Unlock()
		switch {
		case ok:
			return nil
		case over != nil:
			return over
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (c *Client) inputLimit() int {
	limit := wire.MaxInput - 13 // the frame around it
	if n := c.conn; n != nil && n.welcome.InputLimit > 0 {
		limit = min(limit, int(n.welcome.InputLimit))
	}
	return limit
}
