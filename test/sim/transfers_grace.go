package sim

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// porchKind is the kind of zones with a short Grace.
const (
	porchKind  = "porch"
	porchGrace = 2 * time.Second
)

// porchRoom is a zone that keeps and shares no state.
type porchRoom struct {
	visitedZone `cbor:"-"`
}

// visitedZone is a zone without its ticks and its state.
type visitedZone interface {
	rooms.Handler
	Join(rooms.Room, rooms.Member, []byte) error
	Input(rooms.Room, rooms.Member, []byte) error
}

func (porchRoom) State() any { return new(struct{}) }

// missTransfers has players go offline just as a room with a short Grace transfers them to one with a long Grace. They
// must find their seats when they are back.
func (w *transfers) missTransfers(ctx context.Context, r random) {
	// It is not among the players of the simulation: another fault of its line could cost it the first membership.
	p := &player{Process: w.s.net.Process("10.2.0.1"), s: w.s, name: "absentee"}
	w.s.net.SetDelayOf(p.IP(), 10*time.Millisecond)
	for n := 0; r.pause(ctx, 0, 20*time.Second); n++ {
		began := time.Now()
		if err := w.missTransfer(r, p, n); err != nil && w.s.delayFaults.noneSince(began) {
			w.s.failf(p.name, "%v", err)
		}
	}
}

func (w *transfers) missTransfer(r random, p *player, n int) error {
	led := make(chan struct{}, 1)
	t, err := p.open(fmt.Sprint(porchKind, "/p", n), nil, nil, func(_ *client.Room, e client.Event) {
		if _, ok := e.(*client.Led); ok {
			notify(led)
		}
	})
	if err != nil {
		return err
	}
	defer t.Close()
	to := fmt.Sprint("zone/yard-", n)
	time.AfterFunc(time.Millisecond, func() { _, _ = t.room.Send(mustJSON(trip{To: to})) }) // Await reports an end
	time.AfterFunc(time.Second, p.Reset)
	w.s.partition(r.between(2*porchGrace, 8*porchGrace), func(_, to string) bool { return to == p.IP() })

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	select {
	case <-led: // it is between the two rooms now
	case <-ctx.Done():
	}
	var v zoneView
	if err := t.room.Await(ctx, &v, func() bool { return v.Room == to }); err != nil {
		return fmt.Errorf("has not arrived in %s: %w", to, err)
	}
	return t.room.Leave(ctx)
}

// commute transfers a connected player between rooms with a short Grace. A store outage in the middle of a transfer can
// outlast the seat reservation, and the player must still arrive.
func (w *transfers) commute(ctx context.Context, r random) {
	p := &player{Process: w.s.net.Process("10.2.0.2"), s: w.s, name: "commuter"} // spared like the absentee
	for n := 0; r.pause(ctx, 0, 2*time.Second); n++ {
		began := time.Now()
		if err := w.commuteOnce(p, n); err != nil && w.s.nodeFaults.noneSince(began) {
			w.s.failf(p.name, "%v", err)
		}
		w.s.count("commutes", 1)
	}
}

func (w *transfers) commuteOnce(p *player, n int) error {
	ended := make(chan struct{}, 1)
	var throttled atomic.Bool // one join per second, as in some runs, can cost the whole Grace
	t, err := p.open(fmt.Sprint(porchKind, "/from-", n), nil, nil, func(_ *client.Room, e client.Event) {
		switch e := e.(type) {
		case *client.Led, *client.Left:
			notify(ended)
		case *client.Waiting:
			if e.Code == wire.CodeRateLimited {
				throttled.Store(true)
			}
		}
	})
	if err != nil {
		return err
	}
	defer t.Close()
	ctx, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	to := fmt.Sprint(porchKind, "/to-", n)
	if _, err := t.room.Send(mustJSON(trip{To: to})); err != nil {
		return err
	}
	select {
	case <-ended:
	case <-ctx.Done():
	}
	if _, err = t.room.Send(mustJSON(trip{After: -1})); err == nil { // has no effect, but only a member's input settles
		err = t.room.Settle(ctx)
	}
	if err != nil && throttled.Load() {
		return nil
	}
	if err != nil || string(t.room.ID()) != to {
		return fmt.Errorf("is in %s, not in %s: %v", t.room.ID(), to, err)
	}
	return t.room.Leave(ctx)
}
