package sim

import (
	"context"
	"encoding/binary"
	"slices"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
)

// paced is a room that repeats its inputs in its next tick, so gateways batch them.
type paced struct {
	rooms.Base
	inputs []byte
}

func (p *paced) State() any { return &p.inputs }

func (p *paced) Input(_ rooms.Room, _ rooms.Member, data []byte) error {
	p.inputs = append(p.inputs, data...)
	return nil
}

func (p *paced) Tick(r rooms.Room, _ time.Duration) {
	if len(p.inputs) > 0 {
		r.All().Ephemeral(p.inputs)
		p.inputs = nil
	}
}

func (w *ticks) pacedKind() rooms.Kind {
	return rooms.Kind{Name: "paced", Grace: longGrace, EmptyAfter: 5 * time.Second, New: func() rooms.Handler { return new(paced) }, Routes: []rooms.Route{rooms.OnInput((*paced).Input)}}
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
