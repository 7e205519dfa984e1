package engine

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// CommandTimeout is how long the caller of a command waits by default.
const CommandTimeout = 10 * time.Second

// A Command is work that runs in a room's loop, between two of its events.
type Command struct {
	// Run does the work, and returns what its response must wait for. It must not block. It may still run after the caller
	// has got an error, so the caller may read its results only after a success.
	Run func(now time.Time, l Loop) (Await, error)
	// Once is set unless the command is idempotent. Its caller then learns whether it may have taken effect: after
	// wire.CodeTimeout it may have, and after wire.CodeBusy it has not.
	Once    bool
	Timeout time.Duration // 0 means CommandTimeout
}

func (c Command) run(now time.Time, r *room) (Await, error) { return c.Run(now, Loop{Instance{r}}) }

// Do runs a command in the instance's loop, and waits for its response. The mailbox accepts every command, so callers must
// limit how many they have in flight.
func (i Instance) Do(ctx context.Context, c Command) error {
	return i.r.give(ctx, &roomCommand{work: c, once: c.Once, timeout: c.Timeout})
}

// Await is what the response to a command waits for. The zero value waits for nothing.
type Await struct {
	until condition
	kept  commit.Promise
	entry uint64
}

type condition uint8

const (
	atOnce         condition = iota
	untilDurable             // kept
	untilJournaled           // entry
	untilClosed
	untilAnswered // like untilDurable, for the response of a handler, which may have closed the room
)

// Durable waits until a change is durable.
func Durable(change commit.Promise) Await { return Await{until: untilDurable, kept: change} }

// Journaled is for a read. In a room with a journal, it waits until that is stored up to an entry.
func Journaled(entry uint64) Await { return Await{until: untilJournaled, entry: entry} }

// Closed waits until the room's close is durable.
func Closed() Await { return Await{until: untilClosed} }

// ErrWaitsForStore refuses a command whose result the room cannot vouch for until the store responds.
var ErrWaitsForStore = &wire.Error{Code: wire.CodeBusy, RetryMS: 500, Text: "room is waiting for the store"}

// commandWork is a Command, or one of the engine's own.
type commandWork interface {
	run(now time.Time, r *room) (Await, error)
}

// roomCommand is a command in flight.
type roomCommand struct {
	work    commandWork
	once    bool // as in Command, like timeout
	timeout time.Duration

	answer chan error  // capacity 1
	late   atomic.Bool // the caller has stopped waiting
	taken  atomic.Bool // by the loop to execute it, or by the caller to withdraw it
	awaits Await       // owned by the loop
}

// give runs a command in this instance's loop, and waits for the response. r may be nil.
func (r *room) give(ctx context.Context, o *roomCommand) error {
	if r == nil || r.hasEnded() {
		return wire.Refuse(wire.CodeNoRoom, "no such room here")
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(o.timeout, CommandTimeout))
	defer cancel()
	o.answer = make(chan error, 1)
	r.post(event{kind: evCommand, eventData: &eventData{command: o}})
	select {
	case err := <-o.answer:
		return err
	case <-ctx.Done():
		o.late.Store(true)
		if o.withdraw() {
			return &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: "timed out before the room started the command"}
		}
		return &wire.Error{Code: wire.CodeTimeout, Text: "timed out; the command may still take effect"}
	case <-r.done:
	}
	select {
	case err := <-o.answer:
		return err
	default:
		return o.interrupted(!o.withdraw())
	}
}

// withdraw prevents the room from executing a command that is not idempotent. It returns false if that is too late.
func (o *roomCommand) withdraw() bool { return o.once && !o.taken.Swap(true) }

// interrupted returns the error for a command whose instance ended before it responded.
func (o *roomCommand) interrupted(begun bool) error {
	if begun && o.once {
		return &wire.Error{Code: wire.CodeTimeout, Text: "room stopped before the command was confirmed"}
	}
	return &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: "room migrated or stopped: retry"}
}

// runCommand executes a command, and responds unless that has to wait.
func (r *room) runCommand(now time.Time, o *roomCommand) {
	if o.taken.Swap(true) {
		return
	}
	var err error
	if o.awaits, err = o.work.run(now, r); err != nil || o.awaits.until == atOnce {
		o.answer <- err
		return
	}
	r.commands = append(r.commands, o)
}

// answerCommands responds to the commands that are durable. It drops those whose callers have left, which would
// otherwise accumulate during a store outage.
func (r *room) answerCommands() {
	if len(r.commands) == 0 {
		return
	}
	r.commands = slices.DeleteFunc(r.commands, func(o *roomCommand) bool {
		done, err := r.commandDone(o)
		if done {
			o.answer <- err
		}
		return done || o.late.Load()
	})
}

// commandDone reports whether a waiting command is complete, and its error.
func (r *room) commandDone(o *roomCommand) (bool, error) {
	switch o.awaits.until {
	case untilClosed:
		return r.actor.Ending().Announced() && !r.closesSoon(), nil
	case untilAnswered:
		return r.actor.Commit().Durable(o.awaits.kept) && !r.closesSoon(), nil
	case untilJournaled:
		if !r.actor.Commit().Journaling() || o.awaits.entry <= r.save.Released() {
			return true, nil
		}
		return r.save.Paused(), ErrWaitsForStore
	}
	return r.actor.Commit().Durable(o.awaits.kept), nil
}

// closesSoon reports whether the room has ended and waits only for the store. Commands are then answered when the
// instance ends, so that their callers find the room's name free.
func (r *room) closesSoon() bool {
	_, _, ended := r.actor.Ended()
	return ended && !r.lingers()
}

// answerLastCommands responds to the waiting commands when the instance ends. If the room closed, all their effects are
// durable; if it migrated, those of backend commands are. Reads must be retried.
func (r *room) answerLastCommands(why error) {
	var end *endedError
	ended, moved := errors.As(why, &end), errors.Is(why, errMoved)
	for _, o := range r.commands {
		complete := ended
		switch o.awaits.until {
		case untilAnswered:
			complete = moved || ended && end.told
		case untilJournaled:
			complete = false
		}
		if complete {
			o.answer <- nil
		} else {
			o.answer <- o.interrupted(true)
		}
	}
	r.commands = nil
}
