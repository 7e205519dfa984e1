package spectate

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// Play ends a batch of events: it sends what has passed the delay. If eager is set,
// full states are not throttled.
func (f *Feed) Play(eager bool) {
	if f.moved {
		return
	}
	if f.play(); eager {
		f.serve(true)
	}
}

// Moved tells a packed feed that the next instance has taken over. It then sends
// nothing more, because that instance continues from the packed position. f may be nil.
func (f *Feed) Moved() {
	if f == nil {
		return
	}
	f.moved = true
}

// play sends what has passed the delay.
func (f *Feed) play() {
	r, now := &f.rec, f.room.Wall()
	r.endBatch()
	f.playPauses(now) // a pause ends before the output that follows it
	for !r.next().IsZero() && !r.next().After(now) {
		f.release(r.take())
	}
	r.resume()
	ends := !f.endsAt.IsZero() && !f.endsAt.After(now)
	if ends || !now.Before(f.serveAt()) {
		f.serve(ends)
	}
	if ends {
		f.endsAt = time.Time{}
	}
	f.playSequel()
	f.End()
	if r.on && r.delay == 0 && !f.watched() { // without a delay, nothing needs to be recorded in advance
		r.on, r.started = false, false
		f.release(item{})
	}
}

// Next returns when Play is due, or zero.
func (f *Feed) Next() time.Time {
	if f.room.Closed() && !f.Lingers() {
		return time.Time{}
	}
	next := deadline.Earlier(f.rec.next(), deadline.Earlier(f.endsAt, f.sequelAt()))
	next = deadline.Earlier(next, f.nextPauseChange())
	if len(f.owed) > 0 && f.state != nil {
		next = deadline.Earlier(next, deadline.NotBefore(f.serveAt(), f.room.Wall()))
	}
	if f.shares && f.rec.needsKeyframe() {
		next = f.room.Wall()
	}
	return next
}

// release sends an item to all spectators.
func (f *Feed) release(it item) {
	switch it.Type {
	case typeGap:
		f.state = nil
		f.log.Reset(f.log.Last() + 1) // no position before the gap can resume
		for _, s := range f.seats {
			f.greet(s, wire.Attach{How: wire.HowGap, Seq: f.log.Last()})
		}
	case wire.TypeState:
		f.version = it.Version
		switch {
		case len(it.Data) == 0:
			f.state = it.Keyframe
			f.sendState(it.Keyframe, wire.StateWhole, f.broadcast)
		case len(it.Keyframe) > 0:
			f.state = it.Keyframe
			f.sendState(it.Data, 0, f.broadcast)
		default:
			f.state = append(f.state, it.Data...)
			f.sendState(it.Data, 0, f.broadcast)
		}
	default:
		if it.Type == wire.TypeMessage {
			f.logMessage(it.Data, it.But)
		}
		f.out.Frame = wire.Message{Type: it.Type, Seq: f.log.Last(), Key: it.Key, Payload: it.Data}.Append(f.out.Frame[:0])
		f.broadcastBut(it.But, it.Type)
	}
}

func (f *Feed) serveAt() time.Time {
	return f.servedAt.Add(time.Second / time.Duration(f.kind.ShareRate))
}

// serve sends the delayed state to the spectators that are owed one, once per
// gateway. Unless last is set, those behind a congested link wait.
func (f *Feed) serve(last bool) {
	if len(f.owed) == 0 || f.state == nil {
		return
	}
	f.servedAt = f.room.Wall()
	for p := range f.ports {
		link, throttled := p.(stream.Throttle)
		var ids []wire.MemberID
		for s := range f.owed {
			if s.port != p {
				continue
			}
			if ids == nil && throttled && !last && link.Congested() {
				break
			}
			ids = append(ids, s.who.Member)
			delete(f.owed, s)
		}
		for some := range slices.Chunk(ids, stream.MaxListed) {
			f.sendState(f.state, stream.CatchUp, func() { f.send(p, peer.ToOnly, some) })
			if throttled {
				link.Reserve(len(f.state))
			}
		}
	}
}

// sendState calls send for each frame of a state.
func (f *Feed) sendState(state []byte, flags wire.StateFlags, send func()) {
	for len(state) > 0 && len(f.seats) > 0 {
		n := min(len(state), wire.MaxPayload)
		s := wire.State{Flags: flags, Version: f.version, Body: state[:n]}
		if state = state[n:]; len(state) > 0 {
			s.Flags |= wire.StateMore
		}
		f.out.Frame = s.Append(f.out.Frame[:0])
		send()
	}
}

func (f *Feed) broadcast() {
	for p := range f.ports {
		f.send(p, peer.ToSpectators, nil)
	}
}

// send sends the room's current frame.
func (f *Feed) send(p stream.Port, to peer.Audience, listed []wire.MemberID) {
	f.out.Send(p, p.Handle(), to, listed)
}
