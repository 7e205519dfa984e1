package sim

import (
	"bytes"
	"context"
	"encoding/binary"
	"slices"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// paced is a room that repeats its inputs in its next tick, so gateways batch them.
type paced struct {
	rooms.Base
	inputs []byte

	s    *simulation
	last time.Time // of the previous tick

	idle    int       // ticks without members
	changed time.Time // when changeRarely made a change that it has yet to check
}

func (p *paced) State() any { return &p.inputs }

func (p *paced) Input(_ rooms.Room, _ rooms.Member, data []byte) {
	p.inputs = append(p.inputs, data...)
}

// Tick checks that an empty room cannot tell when a crowded host defers its ticks.
func (p *paced) Tick(r rooms.Room, _ time.Duration) {
	if r.Len() == 0 && r.Now().Equal(p.last) && p.s.delayFaults.noneSince(time.Now().Add(-5*time.Second)) {
		p.s.failf("paced/"+r.Name(), "without a fault, two ticks ran at %v", p.last)
	}
	p.last = r.Now()
	if len(p.inputs) > 0 {
		r.All().Ephemeral(p.inputs)
		p.inputs = nil
	}
	if r.Len() == 0 {
		p.changeRarely(r)
	}
}

// changeRarely changes an empty room whose checkpoints have been the same for a while, and checks that the store gets the change.
func (p *paced) changeRarely(r rooms.Room) {
	switch p.idle++; {
	case p.changed.IsZero() && p.idle%50 == 0:
		p.changed = time.Now()
		r.SetLabels(map[string]string{"changed": p.changed.String()})
	case !p.changed.IsZero() && time.Since(p.changed) >= 2*time.Second: // an interval, and a batch of ticks
		room, at := "paced/"+r.Name(), p.changed
		if p.changed = (time.Time{}); !p.s.delayFaults.noneSince(at) || !p.s.rollbacks.noneSince(at) {
			return
		}
		stored, _ := p.s.store.Room(wire.RoomID(room))
		if _, state, err := snapshot.Decode(stored.Data, "paced", 0); err != nil || !bytes.Contains(state, []byte(at.String())) {
			p.s.failf(room, "without a fault, the store lacks the change of %v: %v", at, err)
		}
		p.s.count("changes of empty rooms", 1)
	}
}

func (w *ticks) pacedKind() rooms.Kind {
	return rooms.Kind{Name: "paced", Grace: longGrace, EmptyAfter: 5 * time.Second, New: func() rooms.Handler { return &paced{s: w.s} }}
}

// visit leaves a paced room empty, again and again.
func (w *ticks) visit(ctx context.Context, r random, p *player, room string) {
	for r.pause(ctx, 2*time.Second, 20*time.Second) {
		t, err := p.open(room, nil, nil, func(*client.Room, client.Event) {})
		if err != nil {
			w.s.failf(room, "join: %v", err)
			return
		}
		r.pause(ctx, 0, time.Second)
		_ = t.room.Leave(ctx) // it fails only at the end of the run
		t.Close()
	}
}

// oneTick is the longest round trip of an input that makes the next tick of a paced room.
const oneTick = 55 * time.Millisecond

// steer sends bursts of inputs to a paced room, and checks that batching makes them miss no tick.
func (w *ticks) steer(ctx context.Context, r random, p *player, room string) {
	var seen, late atomic.Int64
	var disturbed atomic.Bool
	t, err := p.open(room, nil, nil, func(_ *client.Room, e client.Event) {
		switch e := e.(type) {
		case *client.Ack:
		case *client.Message:
			for sent := range slices.Chunk(e.Payload, 8) {
				seen.Add(1)
				if time.Since(time.Unix(0, int64(binary.BigEndian.Uint64(sent)))) > oneTick {
					late.Add(1)
				}
			}
		default:
			disturbed.Store(true)
		}
	})
	if err != nil {
		w.s.failf(room, "join: %v", err)
		return
	}
	defer t.Close()
	for r.pause(ctx, 5*time.Second, 25*time.Second) {
		began := time.Now()
		seen.Store(0)
		late.Store(0)
		disturbed.Store(false)
		for time.Since(began) < 3*time.Second && r.pause(ctx, 10*time.Millisecond, 30*time.Millisecond) {
			if _, err := t.room.Send(binary.BigEndian.AppendUint64(nil, uint64(time.Now().UnixNano()))); err != nil {
				w.s.failf(room, "send: %v", err)
				return
			}
		}
		n, missed := seen.Load(), late.Load()
		if n < 50 || disturbed.Load() || !w.s.delayFaults.noneSince(began) || slices.Contains(w.s.Faults, "slow-clients") {
			continue
		}
		if w.s.count("timed inputs of paced rooms", int(n)); missed > n/5 {
			w.s.failf(room, "without a fault, %d of %d inputs missed their tick", missed, n)
		}
	}
}
