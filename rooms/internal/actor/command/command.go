// Package command handles the calls from outside a room that wait for its response: commands, lookups, and the settings of a
// new room.
//
// Invariant: a command with an idempotency key takes effect once, and every retry gets the same response.
package command

import (
	"fmt"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/ending"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/lifetime"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// Part is the part for commands.
type Part struct {
	part.Base
	env      *env.Env
	calls    *call.Caller
	ending   *ending.Ending
	lifetime *lifetime.Part
	receipts *receipts // nil if there are none
}

// New returns the part of a room without receipts.
func New(e *env.Env, calls *call.Caller, end *ending.Ending, life *lifetime.Part) Part {
	return Part{env: e, calls: calls, ending: end, lifetime: life}
}

// Command is a command from a backend.
type Command struct {
	ID    wire.Instance // random, or derived from the idempotency key; the same in a retry
	Keyed bool          // it has an idempotency key, so the room keeps a receipt
	Data  []byte
	// MayRead lets a read-only route answer it without a journal entry.
	MayRead bool
}

// Answer is a room's response to a command.
type Answer struct {
	Data []byte
	Err  *wire.Error // nil if the room accepted the command
}

// Handle handles a command or, for a retry, returns the earlier response. The
// response may be sent once the promise is durable.
func (p *Part) Handle(c Command) (Answer, commit.Promise) {
	p.lifetime.NoteVisit()
	if known := p.receipts.find(c.ID); known != nil && p.env.Failure == nil {
		p.env.Commit.Hurry(known.Kept)
		return Repeat(known, c.Data), known.Kept
	}
	switch {
	case !p.env.Runs():
		return refused(wire.CodeNoRoom, "the room has ended"), p.ending.Saved()
	case !p.calls.Handles(route.Command):
		return refused(wire.CodeBadRequest, fmt.Sprintf("rooms of kind %s do not accept commands", p.env.Room.Kind())), commit.Promise{}
	case p.calls.Poison.Has(poison.OfCommand(c.ID)):
		return commandFailed, commit.Promise{}
	}
	if err := p.calls.CheckFields(call.OnCommand, nil, c.Data); err != nil {
		return Answer{Err: p.calls.CommandRefusal(err)}, commit.Promise{}
	}
	if !p.calls.TryAction(call.Action{Kind: call.CommandAction, Data: c.Data}) {
		return refused(wire.CodeBusy, call.CooldownText), commit.Promise{} // so that the backend retries
	}
	if p.onlyReads(c) {
		defer p.calls.EndRead(p.beginRead())
		kept := p.env.Commit.Current()
		p.env.Commit.Hurry(kept)
		answer := p.apply(c, kept)
		p.calls.EndAction()
		return answer, kept
	}
	what := journal.CommandOnce
	if c.Keyed {
		what = journal.CommandKeyed
	}
	p.env.Record(journal.Entry{Kind: journal.Command, Count: uint64(what), Instance: c.ID, Data: c.Data})
	kept := p.env.Commit.Journaled()
	answer := p.apply(c, kept)
	p.calls.EndAction()
	return answer, kept
}

// beginRead is call.Caller.BeginRead. The room stays loaded as after a message.
func (p *Part) beginRead() time.Time {
	p.lifetime.NoteMessage()
	return p.calls.BeginRead()
}

// onlyReads reports whether c needs no journal entry. A receipt would need one.
func (p *Part) onlyReads(c Command) bool {
	return c.MayRead && !c.Keyed && p.env.Commit.Journaling() && p.calls.HasReadOnlyRoute(route.Command, c.Data)
}

func refused(code wire.Code, text string) Answer { return Answer{Err: wire.Refuse(code, text)} }

var commandFailed = Answer{Err: call.ErrCommandFailed}

func (p *Part) apply(c Command, kept commit.Promise) Answer {
	data, err := p.calls.Command(c.ID, c.Data)
	if p.env.Failure != nil {
		return commandFailed
	}
	a := checkpoint.Receipt{ID: c.ID[:], Sum: xxhash.Sum64(c.Data), Kept: kept}
	if e := p.calls.CommandRefusal(p.calls.Returned(call.OnCommand, p.calls.LastType(), err)); e != nil {
		a.Refused, a.Text = e.Code, stream.Reason(e.Text)
	} else if len(data) > wire.MaxPayload {
		p.env.Log.Error("command response exceeds the size limit", "bytes", len(data), "limit", wire.MaxPayload)
		a.Refused, a.Text = wire.CodeTooBig, fmt.Sprintf("the room's response has %d bytes; the limit is %d", len(data),
			wire.MaxPayload)
	} else {
		a.Answer = slices.Clone(data)
	}
	if c.Keyed {
		p.remember(a)
	}
	return answerOf(a)
}

// Replay replays the entry of a command.
func (p *Part) Replay(e *journal.Entry) {
	p.apply(Command{ID: e.Instance, Keyed: e.Count == journal.CommandKeyed, Data: e.Data}, commit.Promise{})
}
