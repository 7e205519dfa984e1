package actor

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/deadline"
	"github.com/limpet-games/limpet/rooms/internal/stream"
	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// This file sends the feed to spectators, and carries it through migrations.

// playFeed ends a batch of events for the room's spectators. If eager is set,
// full states are not throttled.
func (r *Room) playFeed(now time.Time, eager bool) {
	if g := r.spectators(); g != nil && !g.moved && r.beginEvent(now) {
		if g.play(); eager {
			g.serve(true)
		}
	}
}

// Moved tells a packed room that the next instance has taken over. It then sends
// spectators nothing more, because that instance continues from the packed
// position.
func (r *Room) Moved() {
	if g := r.spectators(); g != nil {
		g.moved = true
	}
}

// play sends what has passed the delay.
func (g *spectators) play() {
	f, now := &g.feed, g.r.wall
	f.endBatch()
	for !f.next().IsZero() && !f.next().After(now) {
		g.release(f.take())
	}
	f.resume()
	ends := !g.endsAt.IsZero() && !g.endsAt.After(now)
	if ends || !now.Before(g.serveAt()) {
		g.serve(ends)
	}
	if ends {
		g.endsAt = time.Time{}
	}
	g.end()
	if f.on && f.delay == 0 && !g.watched() { // without a delay, nothing needs to be recorded in advance
		f.on, f.started = false, false
		g.release(feedItem{})
	}
}

// next returns when play is due, or zero.
func (g *spectators) next() time.Time {
	if g.r.ending.on && !g.r.hasDelayedOutput() {
		return time.Time{}
	}
	next := deadline.Earlier(g.feed.next(), g.endsAt)
	if len(g.owed) > 0 && g.state != nil {
		next = deadline.Earlier(next, deadline.NotBefore(g.serveAt(), g.r.wall))
	}
	if g.r.share != nil && g.feed.needsKeyframe() {
		next = g.r.wall
	}
	return next
}

// release sends an item to all spectators.
func (g *spectators) release(it feedItem) {
	switch it.Type {
	case feedGap:
		g.state = nil
		g.log.Reset(g.log.Last() + 1) // no position before the gap can resume
		for _, s := range g.seats {
			g.greet(s, wire.Attach{How: wire.HowGap, Seq: g.log.Last()})
		}
	case wire.TypeState:
		g.version = it.Version
		switch {
		case len(it.Data) == 0:
			g.state = it.Keyframe
			g.sendState(it.Keyframe, wire.StateWhole, g.broadcast)
		case len(it.Keyframe) > 0:
			g.state = it.Keyframe
			g.sendState(it.Data, 0, g.broadcast)
		default:
			g.state = append(g.state, it.Data...)
			g.sendState(it.Data, 0, g.broadcast)
		}
	default:
		if it.Type == wire.TypeMessage {
			g.log.Add(peer.ToAll, nil, it.Data)
		}
		g.r.out.Frame = wire.Message{Type: it.Type, Seq: g.log.Last(), Key: it.Key, Payload: it.Data}.Append(g.r.out.Frame[:0])
		g.broadcast()
	}
}

func (g *spectators) serveAt() time.Time {
	return g.servedAt.Add(time.Second / time.Duration(g.r.cfg.Kind.ShareRate))
}

// serve sends the delayed state to the spectators that are owed one, once per
// gateway. Unless last is set, those behind a congested link wait.
func (g *spectators) serve(last bool) {
	if len(g.owed) == 0 || g.state == nil {
		return
	}
	g.servedAt = g.r.wall
	for p := range g.ports {
		link, throttled := p.(stream.Throttle)
		var ids []wire.MemberID
		for s := range g.owed {
			if s.port != p {
				continue
			}
			if ids == nil && throttled && !last && link.Congested() {
				break
			}
			ids = append(ids, s.who.Member)
			delete(g.owed, s)
		}
		for some := range slices.Chunk(ids, stream.MaxListed) {
			g.sendState(g.state, catchUpFlags, func() { g.send(p, peer.ToOnly, some) })
			if throttled {
				link.Reserve(len(g.state))
			}
		}
	}
}

// sendState calls send for each frame of a state.
func (g *spectators) sendState(state []byte, flags wire.StateFlags, send func()) {
	for len(state) > 0 && len(g.seats) > 0 {
		n := min(len(state), wire.MaxPayload)
		f := wire.State{Flags: flags, Version: g.version, Body: state[:n]}
		if state = state[n:]; len(state) > 0 {
			f.Flags |= wire.StateMore
		}
		g.r.out.Frame = f.Append(g.r.out.Frame[:0])
		send()
	}
}

func (g *spectators) broadcast() {
	for p := range g.ports {
		g.send(p, peer.ToSpectators, nil)
	}
}

// send sends the room's current frame.
func (g *spectators) send(p Port, to peer.Audience, listed []wire.MemberID) {
	o := &g.r.out
	binary.BigEndian.PutUint32(o.Frame[1:], uint32(p.Handle()))
	o.Head = peer.AppendOutputHead(o.Head[:0], p.Handle(), o.Epoch, to, listed)
	p.Send(peer.KindOutput, o.Head, o.Frame)
}

// maxPackedFeed limits how much of a feed migrates, because the room is paused
// meanwhile. The newest part is left out, and becomes a gap.
const maxPackedFeed = 16 << 20

// packedSpectators is part of migrationState. Its times are relative to the moment
// of packing, so that a difference between clocks cannot shorten the delay.
type packedSpectators struct {
	Items     []feedItem     `cbor:"0,keyasint,omitempty"`
	Lost      bool           `cbor:"1,keyasint,omitempty"`
	Newest    wire.Version   `cbor:"2,keyasint,omitempty"` // of the feed
	State     []byte         `cbor:"3,keyasint,omitempty"`
	Version   wire.Version   `cbor:"4,keyasint,omitempty"`
	Floor     wire.Seq       `cbor:"5,keyasint,omitempty"`
	Log       [][]byte       `cbor:"6,keyasint,omitempty"`
	Past      stream.Lineage `cbor:"7,keyasint,omitempty"`
	Watched   bool           `cbor:"8,keyasint,omitempty"`
	ClosedFor *int64         `cbor:"9,keyasint,omitempty"` // nanoseconds; nil unless the room plays out
}

// pack returns nil if the spectators' position does not fit into limit bytes.
func (g *spectators) pack(now time.Time, limit int) *packedSpectators {
	if g == nil {
		return nil
	}
	if limit = min(limit, maxPackedFeed) - len(g.state) - g.log.Bytes(); limit < 0 {
		return nil
	}
	b := &packedSpectators{
		Lost: g.feed.lost, Newest: g.feed.version, State: g.state, Version: g.version, Floor: g.log.Floor(),
		Past: g.past.With(g.r.cfg.Epoch, g.log.Last()), Watched: g.watched(),
	}
	for seq := g.log.Floor() + 1; seq <= g.log.Last(); seq++ {
		payload := g.log.Get(seq).Payload()
		b.Log = append(b.Log, payload)
	}
	for _, it := range slices.Concat(g.feed.items, g.feed.batch) {
		if limit -= it.cost(); limit < 0 {
			b.Lost = true
			break
		}
		it.At -= now.UnixNano()
		b.Items = append(b.Items, it)
	}
	if !g.endsAt.IsZero() {
		b.ClosedFor = new(int64(now.Sub(g.endsAt) + g.feed.delay))
	}
	return b
}

// unpack continues a packed feed.
func (g *spectators) unpack(b *packedSpectators) {
	if g == nil || b == nil {
		return
	}
	f, now := &g.feed, g.r.wall
	g.state, g.version, g.past = b.State, b.Version, b.Past.Trimmed()
	g.log.Reset(b.Floor)
	for _, payload := range b.Log {
		g.log.Add(peer.ToAll, nil, payload)
	}
	f.items, f.lost, f.version = b.Items, b.Lost, b.Newest
	for i := range f.items {
		f.items[i].At += now.UnixNano()
		f.bytes += f.items[i].cost()
	}
	if b.Watched {
		g.awaited = now.Add(g.r.cfg.Kind.Grace)
	}
	if b.ClosedFor != nil {
		g.endsAt = now.Add(f.delay - time.Duration(*b.ClosedFor))
	}
	f.on = !g.r.ending.on // until play finds that it is not needed
}
