// Package retry makes the calls of a handler that nobody would repeat: timers, the results of tasks and transfers, and the
// outcomes of messages. If one fails, the room's next instance keeps it in a [failed.List], and retries it.
//
// Invariant: such a call is made, kept, or, if the room closes, passed on to its ending. Only an operator discards one.
package retry

import (
	"encoding/binary"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/rooms/internal/actor/ending"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/failed"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/mail"
)

// Mail sends the messages of a room.
type Mail interface {
	SendMessage(to string, data []byte) error
	// Number returns a number that the room has not used.
	Number() uint64
	// Relay passes the outcome of a forwarded message on, and reports whether anybody was waiting for it.
	Relay(*checkpoint.Delivery) bool
}

// Part is the part for failed calls.
type Part struct {
	part.Base
	env    *env.Env
	calls  *call.Caller
	ending *ending.Ending
	mail   Mail

	failed *failed.List // nil until a call has failed
	skips  bool         // see SkipAsBefore
}

// New returns the part of a room in which no call has failed.
func New(e *env.Env, calls *call.Caller, end *ending.Ending, mail Mail) Part {
	return Part{env: e, calls: calls, ending: end, mail: mail}
}

// InUse reports whether the part has duties.
func (f *Part) InUse() bool { return f.failed != nil }

// list returns the room's list for a change.
func (f *Part) list() *failed.List {
	if f.failed == nil {
		f.failed, _ = failed.New(nil, f.env.Host.Build, &f.env.Commit) // only a saved list can be invalid
		f.calls.Keeper = f.failed
	}
	return f.failed
}

// Call makes the call, and attributes a failure to p. It does nothing if this build lacks the method.
func (f *Part) Call(p poison.ID, d *checkpoint.Delivery) {
	if d.Kind == poison.Reply {
		f.callReply(p, d)
		return
	}
	f.calls.Enter(p)
	defer f.calls.Guard()
	switch h := f.calls.Game.Handler; d.Kind {
	case poison.Timer:
		if h, ok := h.(rooms.Timed); ok {
			h.Timer(f.calls.Room(), d.Name)
		}
	case poison.Done:
		if h, ok := h.(rooms.Tasked); ok {
			h.Done(f.calls.Room(), rooms.Task{Room: string(f.env.Room), Name: d.Name, Key: d.Key, Payload: d.Sent, Age: d.Age}, d.Data, d.Failed)
		}
	case poison.TransferDone:
		if h, ok := h.(rooms.Transferred); ok {
			h.TransferDone(f.calls.Room(), rooms.TransferResult{Room: d.Name, Members: d.Members, Refused: d.Refused, Err: mail.ErrorOf(d.Code, d.Data)})
		}
	case poison.Send:
		if err := f.mail.SendMessage(d.Name, d.Sent); err != nil {
			f.KeepMessage(d, err)
		}
	}
}

// Deliver makes a call, or keeps it if it has failed before. It is not for replies, whose events record that decision.
func (f *Part) Deliver(p poison.ID, d *checkpoint.Delivery) {
	if !f.calls.Poison.Empty() || f.failed != nil {
		if keeps, tried := f.keeps(p, d); keeps {
			f.Keep(p, *d, tried)
			return
		}
	}
	f.Call(p, d)
}

// Timer delivers a timer.
func (f *Part) Timer(t checkpoint.Timer) {
	if game.Is[rooms.Timed](f.calls.Game.Handler) {
		f.Deliver(poison.OfCall(poison.Timer, 0, t.Name, uint64(t.Due)), &checkpoint.Delivery{Kind: poison.Timer, Name: t.Name})
	}
}

// keeps reports whether a call is kept instead of made, and whether that is because it has failed.
func (f *Part) keeps(p poison.ID, d *checkpoint.Delivery) (keeps, tried bool) {
	switch failures := &f.calls.Poison; {
	case !f.Fits(len(d.Sent) + len(d.Data)), f.skips && !failures.Skips(p):
		return false, false
	case f.skips:
		failures.MarkSkipped(p)
		return true, true
	case failures.Has(p.Passed()) || failures.Take(p):
		return true, true
	}
	return f.failed.Pacing(f.env.Clock.Now), false
}

// SkipAsBefore sets whether the room replays entries from a release before 0.10.0. It then keeps exactly the calls that this
// release has skipped.
func (f *Part) SkipAsBefore(on bool) { f.skips = on }

// Fits reports whether a call with arguments of so many bytes can be kept. If not, it is made again, and
// fails again until the room is quarantined.
func (f *Part) Fits(bytes int) bool { return f.failed.Fits(bytes) }

// FitsReply is Fits for the outcome e of a message.
func (f *Part) FitsReply(e *mail.Event) bool { return f.Fits(rooms.MaxMessageBytes + len(e.Data)) }

// Keep adds a call to the list.
func (f *Part) Keep(p poison.ID, d checkpoint.Delivery, tried bool) {
	id := xxhash.Sum64(fmt.Append(nil, p))>>11 | 1 // it fits a JSON number
	f.list().Add(f.env.Clock.Now, &failed.Call{ID: id, Method: d.Kind.String(), Name: stream.Reason(d.Name), Args: checkpoint.MustEncode(&d)}, tried)
	f.env.Log.Warn("handler call is kept for a retry; see limpet failed", slog.String("call", d.Kind.String()),
		slog.String("name", stream.Reason(d.Name)))
	if err := game.ReplyMisfits(f.env.Kind, d.Shape, d.Sent).OfReplies(); err != nil {
		f.env.Log.Warn("outcome waits for another build", slog.Any("error", err))
	}
}

// CancelTimer drops the failed call of a timer that the handler stops or sets again.
func (f *Part) CancelTimer(name string) {
	if f.failed != nil {
		f.failed.Remove(func(c *failed.Call) bool {
			if c.Method != poison.Timer.String() || c.Name != stream.Reason(name) {
				return false
			}
			d, err := checkpoint.DeliveryOf(c)
			return err == nil && d.Name == name
		})
	}
}

// Flush retries the calls that are due.
func (f *Part) Flush() {
	f.noteFailedRetries()
	for f.env.Runs() {
		c, at := f.failed.Next()
		if c == nil || at.After(f.env.Clock.Wall) {
			return
		}
		if f.calls.Poison.Has(retryOf(c).Passed()) { // the room has lost its record of that failure
			f.failed.Failed(f.env.Clock.Wall, c)
			continue
		}
		if f.awaitsBuild(c) {
			continue
		}
		e := journal.Entry{Kind: journal.Retry, Data: binary.BigEndian.AppendUint64(nil, c.ID)}
		f.env.Record(e)
		f.Apply(&e)
		if f.env.Failure == nil {
			f.failed.Succeeded()
			f.env.Log.Info("failed call has succeeded", slog.String("call", c.Method), slog.String("name", c.Name))
		}
	}
}

// awaitsBuild postpones a call if this build would not get all of its arguments, and reports whether it has.
func (f *Part) awaitsBuild(c *failed.Call) bool {
	d, err := checkpoint.DeliveryOf(c)
	if err != nil { // apply discards it
		return false
	}
	v := f.CheckReply(&d, false)
	if lost := game.ReplyMisfits(f.env.Kind, d.Shape, d.Sent); v.Action == compat.Read && len(lost) > 0 {
		v = compat.Verdict{Action: compat.Reject, Why: lost.OfReplies().Error()}
	}
	c.Unreadable = stream.Reason(v.Why)
	switch v.Action {
	case compat.Hold:
		f.failed.Hold(f.env.Clock.Wall, c)
	case compat.Reject:
		f.failed.Postpone(f.env.Clock.Wall, c)
	default:
		return false
	}
	return true
}

// noteFailedRetries backs off after the retries on which earlier instances have failed.
func (f *Part) noteFailedRetries() {
	dropped := false
	for _, p := range f.calls.Poison.TakeRetries() {
		if at := slices.IndexFunc(f.failed.Calls(), func(c *failed.Call) bool { return retryOf(c) == p }); at >= 0 {
			f.failed.Failed(f.env.Clock.Wall, f.failed.Calls()[at])
		} else {
			dropped = true // as when Start has set the timer again
		}
	}
	if dropped {
		f.failed.Pause(f.env.Clock.Wall)
	}
}

func retryOf(c *failed.Call) poison.ID { return poison.OfCall(poison.Retry, 0, "", c.ID+c.Attempt) }

// Apply applies an journal.Retry.
func (f *Part) Apply(e *journal.Entry) {
	if f.failed == nil || len(e.Data) != 8 { // a release without the list has saved the checkpoint
		return
	}
	id := binary.BigEndian.Uint64(e.Data)
	for _, c := range f.failed.Remove(func(c *failed.Call) bool { return c.ID == id || id == 0 }) {
		if d, err := checkpoint.DeliveryOf(c); err != nil || e.Flag {
			f.env.Log.Warn("failed call discarded", slog.String("call", c.Method), slog.String("name", c.Name), slog.Any("error", err))
			f.mail.Relay(&d)
		} else if f.env.Runs() {
			f.Call(retryOf(c), &d)
		}
	}
}

// Needs has an unloaded room started for its next retry, like for an alarm.
func (f *Part) Needs() part.Needs {
	at := deadline.InstantOf(f.failed.Saved(f.env.Clock.Now).Earliest())
	return part.Needs{Flags: part.Unsettled.When(!f.failed.Settled()), Alarm: at, StoredAlarm: at}
}

// StoredNeeds is Needs for a room that is not loaded.
func StoredNeeds(b *checkpoint.Body, _ [][]byte) part.Needs {
	return part.Needs{Alarm: deadline.InstantOf(b.Failed.Earliest())}
}

// Next implements part.Part.
func (f *Part) Next() time.Time {
	_, at := f.failed.Next()
	return at
}

// Close implements part.Part.
func (f *Part) Close() {
	for _, c := range f.failed.Calls() {
		f.ending.Miss(c)
	}
	f.Apply(&journal.Entry{Flag: true, Data: make([]byte, 8)})
}

// Save requires no format, so that a rollback to a release that would have skipped the calls still works.
func (f *Part) Save(b *checkpoint.Body) { b.Failed = f.failed.Saved(f.env.Clock.Now) }

// Restore implements part.Part.
func (f *Part) Restore(b *checkpoint.Body) (err error) {
	if b.Failed != nil {
		f.failed, err = failed.New(b.Failed, f.env.Host.Build, &f.env.Commit)
		f.calls.Keeper = f.failed
	}
	return err
}
