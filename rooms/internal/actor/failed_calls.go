package actor

import (
	"encoding/binary"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/failed"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// This file connects package failed to the Room.

// delivery is a call of the handler that nobody would repeat. It is part of the checkpoint format.
type delivery struct {
	Kind callKind `cbor:"1,keyasint"`
	Name string   `cbor:"2,keyasint,omitempty"` // of the timer or the task, or the other room

	Sent    []byte           `cbor:"3,keyasint,omitempty"` // the message, or the task's payload
	Code    mail.Code        `cbor:"4,keyasint,omitempty"` // with Data, the outcome
	Data    []byte           `cbor:"5,keyasint,omitempty"`
	Key     string           `cbor:"6,keyasint,omitempty"` // this and the next two are of a task
	Age     time.Duration    `cbor:"7,keyasint,omitempty"`
	Failed  *rooms.TaskError `cbor:"8,keyasint,omitempty"`
	Members []rooms.MemberID `cbor:"9,keyasint,omitempty"` // this and the next are of a transfer
	Refused rooms.MemberID   `cbor:"10,keyasint,omitempty"`
	Shape   uint32           `cbor:"11,keyasint,omitempty"` // of a reply's route; see replyShapes
	SentBy  compat.ID        `cbor:"12,keyasint,omitempty"` // of a reply, the author of Sent
	Author  compat.ID        `cbor:"13,keyasint,omitempty"` // and that of Data
}

func deliveryOf(c *failed.Call) (d delivery, err error) {
	err = decMode.Unmarshal(c.Args, &d)
	return d, err
}

// call makes the call, and attributes a failure to p. It does nothing if this build lacks the method.
func (d *delivery) call(r *Room, p Poison) {
	r.enterFor(p, true)
	defer r.guard()
	switch h := r.game.handler; d.Kind {
	case callTimer:
		if h, ok := h.(rooms.Timed); ok {
			h.Timer(r, d.Name)
		}
	case callDone:
		if h, ok := h.(rooms.Tasked); ok {
			h.Done(r, rooms.Task{Room: string(r.cfg.Room), Name: d.Name, Key: d.Key, Payload: d.Sent, Age: d.Age}, d.Data, d.Failed)
		}
	case callTransferDone:
		if h, ok := h.(rooms.Transferred); ok {
			h.TransferDone(r, rooms.TransferResult{Room: d.Name, Members: d.Members, Refused: d.Refused, Err: mail.ErrorOf(d.Code, d.Data)})
		}
	case callReply:
		if err := r.misfits(d.Shape, d.Sent).ofReplies(); err != nil {
			panic(err) // it could not be kept, or another build has handled it in the journal
		}
		data, err := d.Data, mail.ErrorOf(d.Code, d.Data)
		if err != nil {
			data = nil
		}
		switch isObsolete := d.Shape != 0; { // unless a route takes it
		case r.hears(d.Sent):
			r.routeReply(d.Name, d.Sent, data, err)
		case err != nil && isObsolete:
			r.log.Warn(reason.LogMessageFailed, "to", d.Name, "err", err)
		case err != nil:
			r.keepFailedMessage(d, err)
		}
	case callSend:
		if err := r.SendMessage(d.Name, d.Sent); err != nil {
			r.keepFailedMessage(d, err)
		}
	}
}

// failedPart is the part for failed calls. Unlike its duties, its other methods may be called in any room.
type failedPart struct{ r *Room }

// deliver makes a call, or keeps it if it has failed before. It is not for replies, whose events record that decision.
func (f failedPart) deliver(p Poison, d *delivery) {
	r := f.r
	if len(r.poison) > 0 || r.failed != nil {
		if keeps, tried := f.keeps(p, d); keeps {
			f.keep(p, *d, tried)
			return
		}
	}
	d.call(r, p)
}

// keeps reports whether a call is kept instead of made, and whether that is because it has failed.
func (f failedPart) keeps(p Poison, d *delivery) (keeps, tried bool) {
	r := f.r
	if !f.fits(len(d.Sent) + len(d.Data)) {
		return false, false
	}
	if r.skipsFailed() {
		skipped := r.skipAsBefore(p)
		return skipped, skipped
	}
	if r.isPoison(p.passed()) || f.takePoison(p) {
		return true, true
	}
	return r.failed.Pacing(r.now), false
}

// fits reports whether a call with arguments of so many bytes can be kept. If not, it is made again, and
// fails again until the room is quarantined.
func (f failedPart) fits(bytes int) bool { return f.r.failed.Fits(bytes) }

// takePoison reports whether p has failed, and marks that failure as handled. A room without a
// journal does not repeat its events exactly, so there any failure with the same name counts, and
// after several, any failure of the method.
func (f failedPart) takePoison(p Poison) bool {
	r, found, open := f.r, -1, 0
	for i, q := range r.poison {
		switch {
		case q == p:
			r.poison[i] = q.passed()
			return true
		case q.N != callInput || q.Instance[0] != p.Instance[0] || q.Lasting() || r.cfg.Kind.Durability.Journaled():
		case q.always() == p.always():
			found = i
		default:
			if open++; open >= maxSkippedCalls && found < 0 {
				found = i
			}
		}
	}
	if found >= 0 {
		r.poison[found] = r.poison[found].passed()
	}
	return found >= 0
}

// list returns the room's list for a change.
func (f failedPart) list() *failed.List {
	if f.r.failed == nil {
		f.r.failed, _ = failed.New(nil, f.r.cfg.Build, &f.r.commit) // only a saved list can be invalid
	}
	return f.r.failed
}

// keep adds a call to the list.
func (f failedPart) keep(p Poison, d delivery, tried bool) {
	r := f.r
	id := xxhash.Sum64(fmt.Append(nil, p))>>11 | 1 // it fits a JSON number
	f.list().Add(r.now, &failed.Call{ID: id, Method: callNames[d.Kind], Name: clip(d.Name), Args: mustEncode(&d)}, tried)
	r.log.Warn("handler call is kept for a retry; see limpet failed", slog.String("call", callNames[d.Kind]), slog.String("name", clip(d.Name)))
	if err := r.misfits(d.Shape, d.Sent).ofReplies(); err != nil {
		r.log.Warn("outcome waits for another build", slog.Any("error", err))
	}
}

// cancelTimer drops the failed call of a timer that the handler stops or sets again.
func (f failedPart) cancelTimer(name string) {
	if f.r.failed != nil {
		f.r.failed.Remove(func(c *failed.Call) bool {
			if c.Method != callNames[callTimer] || c.Name != clip(name) {
				return false
			}
			d, err := deliveryOf(c)
			return err == nil && d.Name == name
		})
	}
}

// flush retries the calls that are due.
func (f failedPart) flush() {
	f.noteFailedRetries()
	for r := f.r; r.runs(); {
		c, at := r.failed.Next()
		if c == nil || at.After(r.wall) {
			return
		}
		if r.isPoison(retryOf(c).passed()) { // the room has lost its record of that failure
			r.failed.Failed(r.wall, c)
			continue
		}
		if f.awaitsBuild(c) {
			continue
		}
		e := Entry{Kind: EntryRetry, Data: binary.BigEndian.AppendUint64(nil, c.ID)}
		r.record(e)
		if f.apply(&e); r.failure == nil {
			r.failed.Succeeded()
			r.log.Info("failed call has succeeded", slog.String("call", c.Method), slog.String("name", c.Name))
		}
	}
}

// awaitsBuild postpones a call if this build would not get all of its arguments, and reports whether it has.
func (f failedPart) awaitsBuild(c *failed.Call) bool {
	r := f.r
	d, err := deliveryOf(c)
	if err != nil { // apply discards it
		return false
	}
	v := r.checkReply(&d, false)
	if lost := r.misfits(d.Shape, d.Sent); v.Action == compat.Read && len(lost) > 0 {
		v = compat.Verdict{Action: compat.Reject, Why: lost.ofReplies().Error()}
	}
	c.Unreadable = clip(v.Why)
	switch v.Action {
	case compat.Hold:
		r.failed.Hold(r.wall, c)
	case compat.Reject:
		r.failed.Postpone(r.wall, c)
	default:
		return false
	}
	return true
}

// noteFailedRetries backs off after the retries on which earlier instances have failed.
func (f failedPart) noteFailedRetries() {
	r, dropped := f.r, false
	for i, p := range r.poison {
		if !p.IsRetry() {
			continue
		}
		r.poison[i] = p.passed()
		if at := slices.IndexFunc(r.failed.Calls(), func(c *failed.Call) bool { return retryOf(c) == p }); at >= 0 {
			r.failed.Failed(r.wall, r.failed.Calls()[at])
		} else {
			dropped = true // as when Start has set the timer again
		}
	}
	if dropped {
		r.failed.Pause(r.wall)
	}
}

func retryOf(c *failed.Call) Poison { return callOf(callRetry, 0, "", c.ID+c.Attempt) }

// IsRetry reports whether p is the retry of a failed call.
func (p Poison) IsRetry() bool { return p.N == callInput && callKind(p.Instance[0]) == callRetry }

// apply applies an EntryRetry.
func (f failedPart) apply(e *Entry) {
	r := f.r
	if r.failed == nil || len(e.Data) != 8 { // a release without the list has saved the checkpoint
		return
	}
	id := binary.BigEndian.Uint64(e.Data)
	for _, c := range r.failed.Remove(func(c *failed.Call) bool { return c.ID == id || id == 0 }) {
		if d, err := deliveryOf(c); err != nil || e.Flag {
			r.log.Warn("failed call discarded", slog.String("call", c.Method), slog.String("name", c.Name), slog.Any("error", err))
		} else if r.runs() {
			d.call(r, retryOf(c))
		}
	}
}

// needs has an unloaded room started for its next retry, like for an alarm.
func (f failedPart) needs() needs {
	at := instantOf(f.r.failed.Saved(f.r.now).Earliest())
	return needs{flags: needUnsettled.when(!f.r.failed.Settled()), alarm: at, storedAlarm: at}
}

func (f failedPart) next() time.Time {
	_, at := f.r.failed.Next()
	return at
}

func (f failedPart) close() {
	for _, c := range f.r.failed.Calls() {
		f.r.missCall(c)
	}
	f.apply(&Entry{Flag: true, Data: make([]byte, 8)})
}

// save requires no format, so that a rollback to a release that would have skipped the calls still works.
func (f failedPart) save(s *saved) { s.Failed = f.r.failed.Saved(f.r.now) }

func (f failedPart) restore(s *saved) (err error) {
	if s.Failed != nil {
		f.r.failed, err = failed.New(s.Failed, f.r.cfg.Build, &f.r.commit)
	}
	return err
}

func (failedPart) stored(s *saved, _ [][]byte) needs {
	return needs{alarm: instantOf(s.Failed.Earliest())}
}

func (failedPart) tick()                      {}
func (failedPart) dispatch(Outside)           {}
func (failedPart) forget(wire.MemberID)       {}
func (failedPart) disconnect(Port, *peer.Who) {}
func (failedPart) markJournal()               {}

// FailedCalls returns the calls that wait for a retry, or nil. They must not be modified. Times are room times.
func (r *Room) FailedCalls() *failed.Saved {
	if len(r.failed.Calls()) == 0 {
		return nil
	}
	return r.failed.Saved(r.now)
}

// ResolveFailed makes a failed call due or discards it, on behalf of an operator. An id of 0 stands for all.
func (r *Room) ResolveFailed(now time.Time, id uint64, discard bool) (p commit.Promise) {
	switch {
	case r.failed == nil, !r.beginEvent(now), !r.runs():
	case discard:
		e := Entry{Kind: EntryRetry, Flag: true, Data: binary.BigEndian.AppendUint64(nil, id)}
		r.record(e)
		failedPart{r}.apply(&e)
		return r.commit.Journaled()
	default:
		r.failed.Retry(id)
	}
	return p
}

// ForceFailed lets a call that waits for another build run with what this build reads of it, on behalf of an operator. An id of
// 0 stands for all. After an error, nothing has changed.
func (r *Room) ForceFailed(now time.Time, id uint64) error {
	if !r.beginEvent(now) || !r.runs() {
		return nil
	}
	forced := map[*failed.Call][]byte{}
	for _, c := range r.failed.Calls() {
		if selected := id == 0 || c.ID == id; !selected || c.Method != callNames[callReply] {
			continue
		}
		d, err := deliveryOf(c)
		if err != nil || !r.takesReply(d.Sent) {
			return wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("call %d cannot run: this build has no OnReply route that decodes its message", c.ID))
		}
		d.Shape, d.SentBy, d.Author = 0, r.author(), r.author() // a build loses nothing of its own
		forced[c] = mustEncode(&d)
	}
	for c, args := range forced {
		r.log.Warn("failed call is to run without the fields that this build lacks", slog.String("name", c.Name), slog.String("why", c.Unreadable))
		r.failed.Amend(c, args)
	}
	if r.failed != nil {
		r.failed.Retry(id)
	}
	return nil
}

// takesReply reports whether the handler would be called for the outcome of a message.
func (r *Room) takesReply(sent []byte) bool {
	to, err := route.Find(r.cfg.Kind.Routes, route.Reply, sent)
	return err == nil && to.Decodes(sent)
}
