package engine

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/query"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

const (
	maxCommands      = 64  // operator requests in flight per host; further ones are busy
	maxMembersListed = 500 // members per response
	commandTimeout   = 10 * time.Second
)

// Commands delivers the commands and queries of operators and backends to live rooms. Its methods are safe for
// concurrent use.
type Commands struct {
	table         *roomTable
	archives      *receiptArchives
	operatorSlots *slots
	backendSlots  *slots
}

// slots limits the number of requests in flight.
type slots struct {
	taken chan struct{}
	full  string // text of the error at the limit
}

func newSlots(limit int, full string) *slots { return &slots{make(chan struct{}, limit), full} }

// acquire takes a slot, or fails immediately with wire.CodeBusy.
func (s *slots) acquire() (release func(), err error) {
	select {
	case s.taken <- struct{}{}:
		return func() { <-s.taken }, nil
	default:
		return nil, &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: s.full}
	}
}

// roomCommand is an operator's or backend's request to one room. The response is sent once its effect is durable.
type roomCommand struct {
	do       commandKind
	member   wire.MemberID
	reason   string
	change   string             // of commandClose, if it can be undone
	answer   chan commandAnswer // capacity 1
	late     atomic.Bool        // the caller has stopped waiting
	taken    atomic.Bool        // by the loop to execute it, or by the caller to withdraw it
	kept     commit.Promise
	entry    uint64         // journal entry that a read's response depends on
	listed   listed         // result of commandDescribe
	backlogs []api.Backlog  // likewise
	alarm    time.Time      // likewise
	shown    api.ShownState // result of commandShow; set before the response, like told and made

	steps  []api.MessageStep // result of commandDescribe
	failed []api.FailedCall  // likewise

	tell    actor.Command   // of a backend
	archive *receiptArchive // loaded, if tell has a key
	told    actor.Answer
	made    *actor.Receipt

	foundClosed bool // the room rejected tell because it has closed for good

	seats  *seatCall // for commandExpect
	lookup *lookupCommand
	calls  *callsCommand

	exported any                 // result of commandExport
	runtime  []byte              // likewise
	form     codec.ExportOptions // of exported
	imported *stateImport
	copied   *api.StoredCopy // receives the result of commandCopy

	reasons   map[string]string // for commandExpel, by user
	expelled  int               // members; set before the response
	inTransit bool              // likewise: a member may escape to another room
}

type commandKind uint8

const (
	commandDescribe commandKind = iota
	commandShow
	commandKick
	commandClose
	commandBackend
	commandMade
	commandExpect
	commandExpel
	commandSync // does nothing, and waits for the journal like a read
	commandLookup
	commandCalls
	commandExport
	commandImport
	commandSave // waits for a checkpoint
	commandCopy
	commandStop
	commandTicket
)

type commandAnswer struct {
	members []actor.MemberInfo
	err     error
}

// command runs an operator's command in a room's loop, and waits for the response.
func (cs *Commands) command(ctx context.Context, id wire.RoomID, o *roomCommand) ([]actor.MemberInfo, error) {
	free, err := cs.operatorSlots.acquire()
	if err != nil {
		return nil, err
	}
	defer free()
	return cs.table.find(id).give(ctx, o)
}

// give runs a command in this instance's loop, and waits for the response. r may be nil.
func (r *room) give(ctx context.Context, o *roomCommand) ([]actor.MemberInfo, error) {
	if r == nil || r.hasEnded() {
		return nil, wire.Refuse(wire.CodeNoRoom, "no such room here")
	}
	ctx, cancel := context.WithTimeout(ctx, r.timeFor(o.do))
	defer cancel()
	o.answer = make(chan commandAnswer, 1)
	r.post(event{kind: evCommand, eventData: &eventData{command: o}})
	select {
	case a := <-o.answer:
		return a.members, a.err
	case <-ctx.Done():
		o.late.Store(true)
		if o.withdraw() {
			return nil, &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: "timed out before the room started the command"}
		}
		return nil, &wire.Error{Code: wire.CodeTimeout, Text: "timed out; the command may still take effect"}
	case <-r.done:
	}
	select {
	case a := <-o.answer:
		return a.members, a.err
	default:
		return nil, o.interrupted(!o.withdraw())
	}
}

// changes reports whether the caller must know if the command may have taken effect. Other commands are idempotent.
func (o *roomCommand) changes() bool { return o.do == commandBackend || o.do == commandClose }

// withdraw prevents the room from executing a non-idempotent command. It returns false if that is too late.
func (o *roomCommand) withdraw() bool { return o.changes() && !o.taken.Swap(true) }

// interrupted returns the error for a command whose instance ended before it responded.
func (o *roomCommand) interrupted(begun bool) error {
	if begun && o.changes() {
		return &wire.Error{Code: wire.CodeTimeout, Text: "room stopped before the command was confirmed"}
	}
	return &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: "room migrated or stopped: retry"}
}

// CloseRoom closes a live room permanently, and returns once that is durable.
func (cs *Commands) CloseRoom(ctx context.Context, id wire.RoomID, reason string) error {
	_, err := cs.command(ctx, id, &roomCommand{do: commandClose, reason: reason})
	return err
}

// Kick removes a member from a live room, and returns once that is durable.
func (cs *Commands) Kick(ctx context.Context, id wire.RoomID, m wire.MemberID, reason string) error {
	_, err := cs.command(ctx, id, &roomCommand{do: commandKick, member: m, reason: reason})
	return err
}

// runCommand executes a command.
func (r *room) runCommand(now time.Time, o *roomCommand) {
	if o.taken.Swap(true) {
		return
	}
	if o.do == commandBackend || o.do == commandExpect {
		r.usage = used
	}
	switch o.do {
	case commandDescribe:
		o.listed, o.backlogs = listedOf(r.actor.Listing(), r.actor.Connected()), r.backlogs(now)
		o.alarm, o.steps, o.failed = r.actor.Needs().Alarm.UTC(), r.messageSteps(), failedCalls(r.actor)
		o.answer <- commandAnswer{members: r.actor.MemberInfos(maxMembersListed)}
		return
	case commandShow:
		if err := r.show(now, o); err != nil {
			o.answer <- commandAnswer{err: err}
			return
		}
		o.entry = r.actor.Depends()
	case commandSync:
		o.entry = r.actor.Depends()
	case commandLookup:
		var err error
		if o.entry, err = r.runLookup(now, o.lookup); err != nil {
			o.answer <- commandAnswer{err: err}
			return
		}
	case commandExport:
		var err error
		if o.exported, err = r.actor.Document(o.form); err != nil || r.failed() != nil {
			o.answer <- commandAnswer{err: exportError(errors.Join(err, r.failed()))}
			return
		}
		o.runtime, o.entry = r.actor.ExportRuntime(), r.actor.Depends()
	case commandImport:
		o.answer <- commandAnswer{err: o.imported.begin(now, r)}
		return
	case commandCopy:
		var err error
		*o.copied, err = r.copy()
		o.answer <- commandAnswer{err: err}
		return
	case commandSave:
		o.kept = r.actor.AdminSave()
	case commandTicket:
		o.kept = r.actor.TicketIssued(now)
	case commandStop:
		if e := r.stopForOperator(now, o); e != nil {
			o.answer <- commandAnswer{err: e}
			return
		}
	case commandMade:
		o.made = r.actor.Receipt(o.tell.ID)
		o.answer <- commandAnswer{}
		return
	case commandBackend:
		r.runBackendCommand(now, o)
		return
	case commandKick:
		if r.actor.InTransit(o.member) {
			o.answer <- commandAnswer{err: errInTransit}
			return
		}
		var ok bool
		if o.kept, ok = r.actor.AdminKick(now, o.member, o.reason); !ok {
			o.answer <- commandAnswer{err: wire.Refuse(wire.CodeBadRequest, "the room has no such member")}
			return
		}
		r.log().Info().Uint64("member", uint64(o.member)).Str("reason", o.reason).Msg("operator kicked a member")
	case commandClose:
		r.log().Info().Str("reason", o.reason).Msg("operator closed the room")
		r.actor.CloseAs(now, o.reason, o.change)
		o.change = r.actor.ClosedBy()
	case commandExpel:
		if r.expel(now, o); o.expelled == 0 {
			o.answer <- commandAnswer{}
			return
		}
	case commandCalls:
		var err error
		if o.kept, err = o.calls.run(now, r.actor); err != nil || o.calls.action != DiscardCalls { // a retry may fail the room
			o.answer <- commandAnswer{err: err}
			return
		}
	case commandExpect:
		if err := o.seats.expect(now, r.actor, &o.kept); err != nil {
			o.answer <- commandAnswer{err: err}
			return
		}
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
			o.answer <- commandAnswer{err: err}
		}
		return done || o.late.Load()
	})
}

// commandDone reports whether a waiting command is complete, and its error.
func (r *room) commandDone(o *roomCommand) (bool, error) {
	switch o.do {
	case commandClose:
		return r.actor.Announced() && !r.closesSoon(), nil
	case commandBackend:
		return r.actor.IsDurable(o.kept) && !r.closesSoon(), nil
	case commandShow, commandSync, commandLookup, commandExport:
		if !r.actor.Journaled() || o.entry <= r.save.Released() {
			return true, nil
		}
		return r.save.Paused(), errWaitsForStore
	}
	return r.actor.IsDurable(o.kept), nil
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
		var a commandAnswer
		switch {
		case o.do == commandBackend && (moved || ended && end.told):
		case o.do == commandBackend, o.do == commandShow, o.do == commandSync, o.do == commandLookup, o.do == commandExport, !ended:
			a.err = o.interrupted(true)
		}
		o.answer <- a
	}
	r.commands = nil
}

// Detail describes a live room and its members.
func (cs *Commands) Detail(ctx context.Context, id wire.RoomID) (api.RoomDetail, error) {
	free, err := cs.operatorSlots.acquire()
	if err != nil {
		return api.RoomDetail{}, err
	}
	defer free()
	r, o := cs.table.find(id), &roomCommand{do: commandDescribe}
	members, err := r.give(ctx, o)
	if err != nil {
		return api.RoomDetail{}, err
	}
	now := time.Now()
	var seen query.Room
	r.observe(now, &seen)
	d := api.RoomDetail{RoomInfo: r.info(now), Build: version.Program(), Inputs: seen.Inputs, Ticks: seen.Ticks,
		Skipped:  seen.Skipped,
		Lateness: seen.Lateness, Waiting: seen.Waiting, Numbers: map[string]float64{}, Roll: make([]api.MemberInfo, len(members))}
	o.listed.fill(&d.RoomInfo)
	d.Outbox, d.Deferred, d.Backlogs, d.Alarm, d.Messages = seen.Outbox, seen.Deferred, o.backlogs, o.alarm, o.steps
	for i, m := range members {
		d.Roll[i] = api.MemberInfo(m)
	}
	for _, n := range seen.Numbers {
		d.Numbers[n.Name] = n.Value
	}
	d.Cost, d.Failed = r.cost(now), o.failed[:min(len(o.failed), maxCallsListed)]
	return d, nil
}
