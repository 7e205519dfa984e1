package engine

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/internal/base/sys/prefetch"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/engine/idle"
	"github.com/limpet-games/limpet/rooms/internal/save"
	"github.com/limpet-games/limpet/wire"
)

// Run implements runqueue.Job. It takes the room's next step, or all if it may not rest, and ends the instance if it is over.
func (r *room) Run() {
	r.calls.Slot().RunsHere()
	why := error(failedByGoexit)
	defer func() { r.restOrEnd(why) }()
	why = r.run(r.ctx)
}

// errGoexit is treated like a panic.
var errGoexit = errors.New("code has called runtime.Goexit")

var failedByGoexit = &failedError{err: errGoexit}

// restOrEnd handles the result of run.
func (r *room) restOrEnd(why error) {
	if why == nil {
		r.box.Rest(r, &r.timer) // whatever ends r.ctx also wakes the room
		return
	}
	defer r.host.table.running.Done()
	if !r.calls.Abandoned() {
		r.end(why)
	}
	if r.calls.Abandoned() { // abandon has ended the instance
		r.host.Supervisor.stuck.Remove(&r.calls.Calls)
		r.log().Warn().Msg("stuck call of room code returned; its result is ignored")
		return
	}
	r.host.table.unsaved.Done()
}

// run is the room's loop. It returns nil if the room can rest, or the reason why the instance ends.
func (r *room) run(ctx context.Context) (why error) {
	defer func() {
		if v := recover(); v != nil {
			why = &failedError{err: fmt.Errorf("runtime panic: %v\n%s", v, debug.Stack())}
		}
	}()
	for {
		r.prefetch()
		if r.needsStep() {
			r.awake()
			why = r.step(ctx)
		}
		if why != nil || r.calls.mayRest() {
			return why
		}
		<-r.box.Ready()
	}
}

// prefetch loads what every step uses into the CPU's cache, which other rooms have filled since the last one.
func (r *room) prefetch() {
	prefetch.Value(r)
	prefetch.Value(r.calls)
	prefetch.Value(r.box)
	prefetch.Value(r.pacing)
	prefetch.Value(r.messages)
	r.timer.Prefetch()
	r.save.Prefetch()
	r.reminded.Prefetch()
	r.members.Prefetch()
	prefetch.Value(r.status.messages)
	r.actor.Prefetch()
}

// step handles pending events and due timers. It blocks while the lease is not valid; events then stay in the bounded
// mailbox. Each phase builds on the one before, and an error ends the instance.
func (r *room) step(ctx context.Context) error {
	if err := r.host.lease.AwaitValid(ctx); err != nil {
		return err
	}
	now := time.Now()
	if r.awaitsVerdict() {
		return r.stepContested(now)
	}
	defer r.noteStep(now)

	r.catchUp(now)
	if err := r.advance(ctx, now); err != nil {
		return err
	}
	if err := r.persist(now); err != nil {
		return err
	}
	if err := r.deliver(ctx, now); err != nil {
		return err
	}
	if err := r.report(now); err != nil {
		return err
	}
	r.arm(now)
	return nil
}

// catchUp tells the room what has happened to its host since the last step: that the process has stood still, that the
// machine was suspended, that a crowd is reconnecting, or that the store has failed or recovered.
func (r *room) catchUp(now time.Time) {
	if from, stoodStill := r.host.Supervisor.lag.Standstill(&r.calls.lag, r.began, now); stoodStill {
		r.actor.Stalled(now, from)
	}
	if slept := r.calls.lag.Slept(r.host.Health.Suspended()); slept != 0 {
		r.actor.Slept(now, slept, r.host.clock.At(now))
	}
	if crowded := r.host.cfg.Crowded; crowded != nil && crowded() {
		r.actor.Crowded(now)
	}
	r.save.UpdateAcks(now)
}

// advance takes the store's responses. Unless the room is paused by journal lag, it then handles events, and runs ticks and
// timers.
func (r *room) advance(ctx context.Context, now time.Time) error {
	if err := r.handleInternal(now); err != nil {
		return err
	}
	if err := r.readJournal(now); err != nil {
		return err
	}
	if !r.save.Paused() {
		if err := r.takeOutcomes(now); err != nil {
			return err
		}
		if err := r.handleAll(ctx, now); err != nil {
			return err
		}
		r.tick(now)
		r.actor.Flush(now)
	}
	r.share(now)
	return r.failed()
}

// persist starts the writes for what has happened, or ends a room that is closed or idle. It does not wait for the store.
//
// The reminder is first, because neither journal nor checkpoint may store work that has none. The room's outside work
// starts before the checkpoint, which it may request. Both journal and checkpoint encode the state, which runs the room's
// code, and so may fail.
func (r *room) persist(now time.Time) error {
	if r.idle.Usage() == idle.Used {
		r.actor.Lifetime().Used()
	}
	r.remind(now)
	r.save.WriteJournal()
	if err := r.failed(); err != nil {
		return err
	}
	r.dispatch(now)
	if err := r.checkpointOrEnd(now); err != nil {
		return err
	}
	return r.failed()
}

// deliver sends the output of this and earlier steps, as far as the journal has what it depends on. That includes the
// deadlines for gateways which pace may add.
func (r *room) deliver(ctx context.Context, began time.Time) error {
	r.pace(began)
	return r.emit(ctx)
}

// report publishes the room's status and cost. Only then does it respond to commands, so that a listing reflects what was
// acknowledged.
func (r *room) report(began time.Time) error {
	if r.stats.Measure(began, r.actor) && r.failed() != nil {
		return r.failed()
	}
	r.publish()
	r.account(began)
	r.answerCommands()
	return nil
}

// tick runs the ticks and timers that are due.
func (r *room) tick(now time.Time) {
	ran, code := r.actor.Ticks().Ran(), r.calls.Spent()
	r.actor.Tick(now)
	if r.actor.Failure() == nil {
		r.actor.Ticks().Took(r.actor.Ticks().Ran()-ran, r.calls.Spent()-code)
	}
}

// handleInternal handles the host's own events, such as the store's responses.
func (r *room) handleInternal(now time.Time) error {
	r.in.internal = r.box.TakePosted(r.in.internal)
	for i := range r.in.internal {
		ev := &r.in.internal[i]
		r.in.counts[ev.kind]++
		if err := r.handle(now, ev, nil); err != nil {
			return err
		}
	}
	return nil
}

// handleAll drains the mailbox and handles its events.
func (r *room) handleAll(ctx context.Context, now time.Time) error {
	if r.leavesInputs(now) {
		return nil
	}
	r.in.batch = r.box.Take(r.in.batch)
	for r.in.handled = 0; int(r.in.handled) < len(r.in.batch.Entries); {
		entry := &r.in.batch.Entries[r.in.handled]
		ev := &entry.Event
		r.in.handled++
		r.in.counts[ev.kind]++
		said := r.out.Len()
		r.calls.TimeInputs(ev.kind == evInput)
		err := r.handle(now, ev, r.in.batch.Payload(entry))
		if ev.kind == evInput && r.out.Len() > said {
			r.in.answered = true
		}
		r.in.answers = r.in.answers || r.out.Len() > said && ev.kind != evAttach // attaches come in waves
		if err == nil {
			err = r.failed()
		}
		if err == nil && r.out.Full() {
			r.calls.TimeInputs(false)
			r.share(now)
			err = r.emit(ctx)
		}
		if err != nil {
			return err
		}
	}
	r.calls.TimeInputs(false)
	for from := range r.in.resends.After(now, &r.in.batch) {
		// No input has the number 2^64-1, so the actor responds to it with the number that it expects.
		r.actor.Input(now, from.port, from.who, ^wire.Input(0), nil)
	}
	r.stats.Inputs += uint64(r.in.counts[evInput] + r.in.counts[evRequest])
	r.metrics.took(&r.in.counts, r.in.batch.Bytes(), r.in.batch.Dropped())
	return nil
}

// handle handles one event. An error ends the instance.
func (r *room) handle(now time.Time, ev *event, payload []byte) error {
	switch ev.kind {
	case evAttach:
		r.ports[ev.port] = struct{}{}
		if ev.port.refusesAttach() {
			refuse(ev.port.link, *ev.attach, errCongested, r.host.metrics)
			return nil
		}
		if r.offerSeat(now, ev.port, ev.attach) {
			return nil
		}
		if e := r.reserved.Check(now, r.view(), ev.attach, r.idle.Usage() == idle.Unused && r.createdBy == ""); e != nil {
			refuse(ev.port.link, *ev.attach, e, r.host.metrics)
			return nil
		}
		if ev.arrived != nil { // the silence has gone on while the attach was queued
			ev.attach.Silence += now.Sub(*ev.arrived)
		}
		r.attachWith(ev.port, ev.attach, func() { r.actor.Attach(now, ev.port, *ev.attach) })
	case evAdmitted:
		r.finishAdmission(now, ev.result.(actor.AdmitResult))
	case evInput, evRequest:
		fault.Point("input.before")
		r.actor.Receive(now, ev.input(payload))
		fault.Point("input.applied")
	case evSkip, evLeave:
		r.actor.Receive(now, ev.input(nil))
	case evAges:
		r.actor.Ages(*ev.arrived, ev.port, ev.who, wire.Ages{List: payload}.All)
	case evDetach:
		if ev.displaced {
			r.actor.Displaced(now, ev.port, ev.who, ev.silent)
		} else {
			r.actor.Detach(now, ev.port, ev.who)
		}
		fault.Point("detach.done")
	case evEcho:
		r.actor.Echo(now, ev.port, ev.who, uint32(ev.n))
	case evBehind:
		r.actor.Behind(now, ev.port, ev.who)
	case evPortDown:
		ev.port.down = true
		delete(r.ports, ev.port)
		if ev.port.lost {
			r.noteLostPort(ev.port)
			r.actor.PortLost(now, ev.port)
		} else {
			r.actor.PortDown(now, ev.port)
		}
	case evRollCall:
		r.actor.Outage().RollCalled(*ev.reports)
	case evPortAway:
		ev.port.down = true
		delete(r.ports, ev.port)
		r.actor.PortAway(now, ev.port)
	case evSaved:
		return r.heed(r.save.Answered(now, ev.err))
	case evClosed:
		return r.closed(now, ev.err)
	case evReclaimed:
		return r.claimReplaced(ev.grant, ev.err)
	case evFenced:
		return r.heed(save.Fenced)
	case evReclaim:
		r.reclaim(ev.floor)
	case evSaveAgain:
		if r.durable() {
			r.save.SaveAgain(now)
		} else { // it has only its claim in the store
			r.verifyClaim()
		}
	case evReserve:
		r.reserve(now, ev.reserve)
	case evMove:
		r.calls.cost.blocked = true
		return r.moveOut(now, ev.move)
	case evCommand:
		r.runCommand(now, ev.command)
		return r.failed()
	case evHandOver:
		r.calls.cost.blocked = true
		return r.handOver(now, ev.handover)
	case evTransferred, evTargetFound:
		r.actor.Finish(now, ev.result)
	case evPacket:
		return r.handlePacket(now, ev.packet)
	}
	return nil
}

// attachWith calls the function that passes an attach to the actor, and accounts for its output.
func (r *room) attachWith(p *port, a *peer.Attach, attach func()) {
	fault.Point("attach.before")
	before := r.out.Bytes()
	attach()
	if r.actor.Failure() == nil {
		r.idle.Attached(r.view(), a)
	}
	r.reserved.ReleaseRefused(r.view(), a.Member)
	if sent := r.out.Bytes() - before; sent >= minReserved {
		p.Reserve(sent)
	}
	fault.Point("attach.done")
}

// checkpointOrEnd starts a due checkpoint, or ends a room that is closed or idle.
func (r *room) checkpointOrEnd(now time.Time) error {
	code, text, ended := r.actor.Ended()
	r.archiveReceipts(ended)
	if ended && r.actor.StopClosed(now) { // before the close is stored, because a restored room would not call Stop
		if err := r.failed(); err != nil {
			return err
		}
		r.box.Wake() // for the tasks and messages that Stop has started
	}
	if ended && !r.actor.Needs().Open {
		return r.closeRoom(now, code, text)
	}
	if ended && !r.Closes() {
		r.messages.Settle(now, r.view())
	}
	if !ended && r.deletesNow() && r.box.CloseIfEmpty() {
		return errUnused
	}
	r.save.Checkpoint(now)
	r.reserved.Expire(now)
	if r.idle.FirstJoin(r.actor.Roster().Active()) {
		r.host.reminders.background.joined(r)
	}
	r.noteEmpty(now, ended)
	if due := r.idleAt(); !due.IsZero() && !r.save.Paused() && !now.Before(due) {
		if r.expire(now) {
			return r.failed()
		}
		if !r.box.CloseIfEmpty() {
			return nil
		}
		if r.idle.Usage() != idle.Used {
			return errUnused
		}
		return errIdle
	}
	return nil
}

// arm sets the timer to the earliest deadline of the room and its parts. A paused room has only those of its saves.
func (r *room) arm(now time.Time) {
	due, saveBlocked := r.save.Next(now)
	if !r.save.Paused() {
		due = timer.Earliest(due, r.actor.Next(), r.reserved.Next(), r.emptyAt(), r.in.resends.Next(),
			r.members.Next(r.actor.Roster().Changes()), r.reminded.Next(r.view(), r.began, now))
		if at := r.stats.Next(); !at.IsZero() && !r.save.AwaitsFailover() { // otherwise with the checkpoint
			due = timer.Earliest(due, at)
		}
		if !r.Closes() {
			due = timer.Earliest(due, r.messages.AnnounceAt())
		}
	}
	if !due.IsZero() && due.Before(now) { // a deadline that had passed before this step must not count as lag
		due = now
	}
	r.timer.Set(now, due, r.calls.mayRest())
	r.checkInvariants(saveBlocked)
}

// noteStep records the delay of a step that has taken long.
func (r *room) noteStep(began time.Time) {
	w := r.host.Supervisor.lag
	from, to, slow := w.EndStep(&r.calls.lag, began)
	if !slow || r.calls.Abandoned() {
		return
	}
	why := "it took long to handle its ticks and inputs"
	if r.movedTo != nil || r.moving.Load() || r.host.table.restarting.Load() {
		why = "it restarted or moved"
	}
	w.Delayed(r.id, &r.status, history.CauseRoom, from, to, why)
}
