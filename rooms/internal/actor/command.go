package actor

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// Command is a command from a backend.
type Command struct {
	ID    wire.Instance // random, or derived from the idempotency key; the same in a retry
	Keyed bool          // it has an idempotency key, so the room keeps a receipt
	Data  []byte
	// MayRead lets a read-only route answer it without a journal entry.
	MayRead bool
}

// Values of Entry.Count for an EntryCommand.
const (
	commandOnce    = iota // a command without a receipt
	commandKeyed          // a command with a receipt
	newSettings           // the settings of a new room
	playerSettings        // likewise, from the player whose member ID starts Entry.Instance
)

// Answer is a room's response to a command.
type Answer struct {
	Data []byte
	Err  *wire.Error // nil if the room accepted the command
}

// commandInput is the N of a Poison that identifies a command by its ID. No
// input has this number.
const commandInput wire.Input = 1 << 61

func (c *Command) poison() Poison { return Poison{Instance: c.ID, N: commandInput} }

// Command handles a command or, for a retry, returns the earlier response. The
// response may be sent once the promise is durable.
func (r *Room) Command(now time.Time, c Command) (Answer, commit.Promise) {
	alive := r.beginEvent(now)
	r.visited = true
	if known := r.receipts.find(c.ID); known != nil && alive {
		r.commit.Hurry(known.kept)
		return known.Repeat(c.Data), known.kept
	}
	switch {
	case !r.runs():
		return refused(wire.CodeNoRoom, "the room has ended"), r.ending.saved
	case !r.handles(route.Command):
		return refused(wire.CodeBadRequest, fmt.Sprintf("rooms of kind %s do not accept commands", r.Kind())), commit.Promise{}
	case r.isPoison(c.poison()):
		return commandFailed, commit.Promise{}
	}
	if err := r.checkFields(OnCommand, nil, c.Data); err != nil {
		return Answer{Err: r.commandRefusal(err)}, commit.Promise{}
	}
	if !r.tryAction(action{kind: commandAction, data: c.Data}) {
		return refused(wire.CodeBusy, cooldownText), commit.Promise{} // so that the backend retries
	}
	if r.onlyReads(c) {
		defer r.beginRead()()
		kept := r.commit.Current()
		r.commit.Hurry(kept)
		answer := r.applyCommand(c, kept)
		r.endAction()
		return answer, kept
	}
	what := commandOnce
	if c.Keyed {
		what = commandKeyed
	}
	r.record(Entry{Kind: EntryCommand, Count: uint64(what), Instance: c.ID, Data: c.Data})
	kept := r.commit.Journaled()
	answer := r.applyCommand(c, kept)
	r.endAction()
	return answer, kept
}

// onlyReads reports whether c needs no journal entry. A receipt would need one.
func (r *Room) onlyReads(c Command) bool {
	return c.MayRead && !c.Keyed && r.commit.Journaling() && r.hasReadOnlyRoute(route.Command, c.Data)
}

func refused(code wire.Code, text string) Answer { return Answer{Err: wire.Refuse(code, text)} }

var commandFailed = refused(wire.CodeInputFailed, "the room's handler failed on this command")

func (r *Room) applyCommand(c Command, kept commit.Promise) Answer {
	data, err := r.onCommand(c)
	if r.failure != nil {
		return commandFailed
	}
	a := Receipt{ID: c.ID[:], Sum: xxhash.Sum64(c.Data), kept: kept}
	if e := r.commandRefusal(r.returned(OnCommand, r.game.lastType, err)); e != nil {
		a.Refused, a.Text = e.Code, clip(e.Text)
	} else if len(data) > wire.MaxPayload {
		r.log.Error("command response exceeds the size limit", "bytes", len(data), "limit", wire.MaxPayload)
		a.Refused, a.Text = wire.CodeTooBig, fmt.Sprintf("the room's response has %d bytes; the limit is %d", len(data),
			wire.MaxPayload)
	} else {
		a.Answer = slices.Clone(data)
	}
	if c.Keyed {
		r.remember(a)
	}
	return a.answer()
}

// commandRefusal converts a handler's error to the error for the backend.
func (r *Room) commandRefusal(err error) *wire.Error {
	var refusal *rooms.Refusal
	switch {
	case err == nil:
		return nil
	case errors.As(err, &refusal):
		return wire.Refuse(wire.CodeRefused, refusal.Text)
	case errors.Is(err, errPanicked):
		return commandFailed.Err
	case isInvalid(err):
		return wire.Refuse(wire.CodeRefused, clip(err.Error()))
	case isLost(err):
		r.log.Error("command was handled, but its response cannot be sent", "err", err)
		return wire.Refuse(wire.CodeInputFailed, clip("the command was handled, but "+err.Error()))
	}
	r.log.Warn("command failed", "err", err)
	return wire.Refuse(wire.CodeRefused, "the room rejected the command or settings")
}

// configure applies the settings of a new room, and records the request that
// created it.
func (r *Room) configure(request wire.Instance, settings []byte) error {
	r.record(Entry{Kind: EntryCommand, Count: newSettings, Instance: request, Data: settings})
	err := r.applySettings(request, settings)
	switch {
	case r.failure != nil:
		return r.failure
	case err != nil:
		return r.commandRefusal(err)
	case r.ending.on:
		return wire.Refuse(wire.CodeRefused, r.closeReason())
	}
	return nil
}

func (r *Room) applySettings(request wire.Instance, settings []byte) (err error) {
	if len(settings) > 0 {
		err = r.onConfigure(settings)
	}
	if transfer.IsRequestID(request) { // avoid a receipt, which would have to be archived
		r.activeTransfers().in.CreatedBy = request
	} else if request != (wire.Instance{}) {
		r.remember(Receipt{ID: request[:], Sum: xxhash.Sum64(settings)})
	}
	return err
}

// replayCommand replays a command or the settings of a new room.
func (r *Room) replayCommand(e *Entry) {
	if e.Count == playerSettings {
		_ = r.applyCreation(e) // a room that rejected its settings has no journal
		return
	}
	if e.Count == newSettings {
		_ = r.applySettings(e.Instance, e.Data) // likewise
		return
	}
	r.applyCommand(Command{ID: e.Instance, Keyed: e.Count == commandKeyed, Data: e.Data}, commit.Promise{})
}

func (r *Room) onCommand(c Command) (answer []byte, err error) {
	r.enterFor(c.poison(), true)
	defer r.guard()
	defer r.survive(&err)
	return r.dispatch(route.Command, route.Event{Data: c.Data})
}

func (r *Room) onConfigure(settings []byte) error {
	to, routed := route.First(r.cfg.Kind.Routes, route.Configure)
	if !routed {
		return rooms.Refuse(fmt.Sprintf("rooms of kind %s do not accept settings", r.Kind()))
	}
	r.enter(nil, 0)
	defer r.guard()
	_, err := r.callRoute(to, route.Event{Data: settings})
	return r.returned(OnConfigure, "", err)
}
