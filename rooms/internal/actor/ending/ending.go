// Package ending records how a room ends, and what it keeps in case it is brought back.
//
// Invariants:
//
//  1. Nobody learns of a close, or of its reason, before it is durable.
//  2. The handler's Stop is called once for a close, before the first checkpoint that has it.
package ending

import (
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/failed"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// Limits of the calls that a closed room keeps for its return.
const (
	maxMissedBytes = 4 << 20 // more are dropped, with a warning
	callOverhead   = 96
)

// Ending changes Env.Life.
type Ending struct {
	env     *env.Env
	saved   commit.Promise      // covers the close
	remains *checkpoint.Remains // nil unless the room has closed

	held     bool // see Hold
	stopped  bool // Stop was called for the close, or Start never was
	encoded  bool // a checkpoint in the store may have the close
	unloaded bool // see Unload
}

// New returns the ending of an open room.
func New(e *env.Env) Ending { return Ending{env: e} }

// Order notes that an operator or the backend is about to close the room, as part of a change that can be undone unless
// that is "".
func (x *Ending) Order(change string) { x.remains = &checkpoint.Remains{Change: change, Ordered: true} }

// Close closes the room, and requests a checkpoint.
func (x *Ending) Close(reason string) {
	x.ownRemains().Reason = reason
	x.env.Life, x.saved = env.Closed, x.env.Commit.Unjournaled()
	x.held, x.stopped, x.encoded = false, false, false
}

// Saved returns the promise for the close.
func (x *Ending) Saved() commit.Promise { return x.saved }

// Reason returns what members are told about the close.
func (x *Ending) Reason() string { return x.get().Reason }

// Refusal returns the error for a closed room. It reveals the close only once that is announced.
func (x *Ending) Refusal() *wire.Error {
	if !x.Announced() {
		return stream.Busy("the room is closing")
	}
	return wire.Refuse(wire.CodeRoomClosed, x.Reason())
}

// Hold sets whether members must wait to learn that the room has closed, although that is durable. The host holds it while
// it expects the room's name to become free soon.
func (x *Ending) Hold(hold bool) { x.held = hold }

// Announce reports whether members are to be notified now. It returns true at most once.
func (x *Ending) Announce() bool {
	if x.env.Life != env.Closed || !x.env.Commit.Durable(x.saved) || x.held {
		return false
	}
	x.env.Life = env.Announced
	return true
}

// Announced reports whether members have been notified of the room's end.
func (x *Ending) Announced() bool { return x.env.Life == env.Announced }

// OwesStop reports whether the room has closed, and the handler's Stop is yet to be called.
func (x *Ending) OwesStop() bool { return x.env.Closed() && !x.stopped && !x.unloaded }

// NoteStop records that call.
func (x *Ending) NoteStop() { x.stopped = true }

// Unload records that the instance has stopped cleanly, so that its next checkpoint is the end of its epoch.
func (x *Ending) Unload() { x.unloaded = true }

// NoteEncoded records that the host has taken a checkpoint.
func (x *Ending) NoteEncoded() { x.encoded = x.env.Closed() }

// Encoded reports whether a checkpoint in the store may have the close.
func (x *Ending) Encoded() bool { return x.encoded }

// ClosedItself reports whether the room's handler has closed it.
func (x *Ending) ClosedItself() bool { return x.env.Closed() && !x.remains.Ordered }

// ClosedBy returns the change that was passed to Order, or "".
func (x *Ending) ClosedBy() string { return x.get().Change }

// MissedBytes returns an upper bound for the size of a closed room's missed calls in its checkpoint.
func (x *Ending) MissedBytes() int { return x.get().Bytes }

func (x *Ending) get() checkpoint.Remains {
	if x.remains == nil {
		return checkpoint.Remains{}
	}
	return *x.remains
}

func (x *Ending) ownRemains() *checkpoint.Remains {
	if x.remains == nil {
		x.remains = new(checkpoint.Remains)
	}
	return x.remains
}

// Miss keeps a call that the room does not make because it has closed.
func (x *Ending) Miss(c *failed.Call) {
	kept, size := x.ownRemains(), callOverhead+len(c.Name)+len(c.Args)
	if kept.Bytes+size > maxMissedBytes {
		x.env.Log.Warn("closed room drops a call, which it will not get if it is brought back", "call", c.Method, "name", c.Name)
		return
	}
	kept.Calls, kept.Bytes = append(kept.Calls, c), kept.Bytes+size
}

// FailedMessage returns the target of a message that has failed without the handler of this closed room having heard of
// it, and whether there is one.
func (x *Ending) FailedMessage() (to string, found bool) {
	for _, c := range x.get().Calls {
		d, err := checkpoint.DeliveryOf(c)
		if err == nil && (d.Kind == poison.Send || d.Kind == poison.Reply && mail.ErrorOf(d.Code, d.Data) != nil) {
			return c.Name, true
		}
	}
	return "", false
}

// Save adds the ending to a checkpoint.
func (x *Ending) Save(b *checkpoint.Body) {
	b.Closed, b.Reason, b.Stopped, b.Remains = x.env.Closed(), x.Reason(), x.unloaded, x.remains
}

// Restore loads what Save has added.
func (x *Ending) Restore(b *checkpoint.Body) {
	x.remains = b.Remains
	if b.Closed {
		x.ownRemains().Reason = stream.Reason(b.Reason)
		x.env.Life, x.stopped, x.encoded = env.Announced, true, true
	}
}
