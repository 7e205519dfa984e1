package engine

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/rooms/internal/engine/claim"
	"github.com/limpet-games/limpet/rooms/internal/engine/idle"
	"github.com/limpet-games/limpet/rooms/internal/engine/move"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Reasons why an instance ends. Each leads to one call of room.end, the only way out of the room table.
var (
	errShutdown   = errors.New("host is shutting down")
	errFenced     = errors.New("another claim holds the room")
	errIdle       = errors.New("room is empty")
	errMoved      = errors.New("room has migrated")
	errHandedOver = errors.New("room was handed over in shared memory")
	errLeft       = errors.New("room was handed over through the store")
)

// endedError ends an instance whose room has ended permanently, also in the store.
type endedError struct {
	text string
	code wire.Code
	told bool // the actor has already notified the gateways
}

// Error implements error.
func (e *endedError) Error() string { return "room ended: " + e.code.String() }

// reclaimedError ends an instance whose room continues on this host under a new claim.
type reclaimedError struct{ grant }

// Error implements error.
func (e *reclaimedError) Error() string {
	return fmt.Sprintf("claimed again at epoch %d", e.Claim.Epoch)
}

// failedError ends an instance whose code panicked or got stuck.
type failedError struct {
	err error

	// packet has the message on which the room has failed, or is nil. The next instance gets it at once, because its
	// origin would back off further with each message that panics, while the other messages wait.
	packet *mail.Packet
}

// Error returns the panic's text.
func (e *failedError) Error() string { return e.err.Error() }

// end ends an instance. From now on its mailbox rejects everything, so gateways look the room up again.
func (r *room) end(why error) {
	r.claimed.On(r.id, claim.End)
	r.closeInputs(why)
	r.answerLastCommands(why) // before done is closed, after which callers expect no response
	var fail *failedError
	var next *reclaimedError
	var done *endedError
	var left leftToStoreError
	switch {
	case errors.As(why, &fail):
		r.endFailed(fail)
	case errors.As(why, &next):
		r.continueUnder(next.grant)
	case errors.As(why, &done):
		r.claimed.On(r.id, claim.Depart)
		r.flush()
		if done.told {
			clear(r.ports)
		}
		r.notifyAndRemove(done.code, done.text, nil)
	case errors.Is(why, errMoved):
		r.claimed.On(r.id, claim.Depart)
		if !r.stop() {
			return
		}
		r.out.Reset()
		r.host.gateways.redirects.put(*r.movedTo)
		r.notifyAndRemove(wire.CodeNone, why.Error(), nil)
	case errors.Is(why, errHandedOver):
		if !r.stop() {
			return
		}
		r.out.Reset()
		r.remove(nil)
	case errors.As(why, &left):
		behind := r.save.Unsaved() && !r.save.Journaling() // no output went beyond the journal
		if err := r.stopAndSave(); err != errAbandoned {
			left.part.leftToStore(r, behind && err != nil && !r.close.hasFenced(err))
			r.remove(nil)
		}
	case errors.Is(why, errUnused):
		if r.deleteUnused() {
			r.notifyAndRemove(wire.CodeNone, "", nil)
		}
	case errors.Is(why, errIdle):
		if err := r.stopAndSave(); err != errAbandoned {
			if err == nil {
				r.claimed.On(r.id, claim.Unload)
			}
			r.notifyAndRemove(wire.CodeNone, "", nil)
			if err == nil && r.durable() {
				r.host.claims.ReleaseIdle(r.claim)
			}
		}
	case errors.Is(why, errShutdown):
		if r.stopAndSave() != errAbandoned {
			r.host.table.running.Go(func() { r.redirectAfterShutdown(why) })
		}
	default:
		r.log().Warn().AnErr("cause", why).Msg("room stopped: it runs on another host")
		if !r.stop() {
			return
		}
		r.out.Reset()
		r.notifyAndRemove(wire.CodeNone, why.Error(), nil)
	}
}

// redirectAfterShutdown redirects the gateways once this host has released all its rooms, so that other hosts can claim
// them immediately.
func (r *room) redirectAfterShutdown(why error) {
	<-r.host.table.released
	if r.durable() {
		r.notifyAndRemove(wire.CodeNone, why.Error(), nil)
	} else {
		r.notifyAndRemove(wire.CodeEnded, why.Error(), nil)
	}
}

// closeInputs closes the mailbox and the journal.
func (r *room) closeInputs(why error) {
	r.save.CloseJournal()
	r.refuseWaiting()
	r.metrics.ended(why)
	r.host.cfg.hooks.AfterEnd(Instance{r}, endReason(why))
}

// refuseWaiting rejects the queued attaches that the room will not handle.
func (r *room) refuseWaiting() {
	left := r.box.Close()
	if r.host.table.restarting.Load() { // gateways retry with the next process
		return
	}
	for _, e := range append(r.in.batch.Entries[r.in.handled:], left.Entries...) {
		switch ev := e.Event; ev.kind {
		case evAttach:
			refuse(ev.port.link, *ev.attach, notHere, r.host.metrics)
		case evPacket:
			returnPacket(r.host.courier, ev.packet)
		}
	}
}

// notifyAndRemove notifies the gateways that this instance has ended, and then removes it. This order ensures that the
// notification precedes any output of the next instance.
func (r *room) notifyAndRemove(code wire.Code, text string, next *pendingActivation) {
	r.sendGone(code, text)
	r.remove(next)
}

func (r *room) sendGone(code wire.Code, text string) {
	for p := range r.ports {
		if !p.down {
			if r.movedTo != nil { // the new location precedes the message that this instance has ended
				r.send(p, peer.KindMoved, movedTo(p.handle, r.claim.Epoch, *r.movedTo), false)
			}
			g := peer.Gone{Handle: p.handle, Epoch: r.claim.Epoch, Code: code, Text: text}
			if err := p.link.Send(peer.KindGone, g.Append(nil), nil); err != nil {
				p.link.Close(fmt.Errorf("end room %s: %w", r.id, err))
				r.host.metrics.broken.Inc()
			}
		}
	}
}

// remove deletes the instance from the room table and, atomically, starts the next activation if there is one.
func (r *room) remove(next *pendingActivation) {
	r.status.clear(r.host.table)
	h := r.host
	h.table.mu.Lock()
	if h.table.live[r.id] == r {
		delete(h.table.live, r.id)
		if next != nil && !h.table.closing {
			h.startActivationLocked(next)
		}
	}
	h.table.mu.Unlock()
	h.table.names.remove(r)
	h.table.holding.set(r, false)
	if h.cfg.Released != nil && !h.table.restarting.Load() { // the next process has it
		h.cfg.Released(r.id, r.claim.Epoch)
	}
	r.timer.Stop()
	r.pacing.Leave(&h.table.phases)
	h.reminders.background.ended(r)
	if left := r.tasks.End(); !left { // otherwise they have the reminder
		r.reminded.End(h.reminders.writer, r.claim, r.close != nil)
	}
	r.kill(nil)
	r.calls.ReleaseSlot()
	close(r.done)
	// Gateways' ports may still point to r, so free its memory, unless a stuck call may still use it.
	if !r.calls.Abandoned() {
		r.actor, r.ports, r.in.batch, r.out = nil, nil, eventBatch{}, outputBox{}
		r.save.Free()
	}
}

// stop calls the handler's Stop. It returns false if the call got stuck and the instance was abandoned.
func (r *room) stop() bool {
	r.actor.Stop(time.Now())
	return !r.calls.Abandoned()
}

// callbackSaveTimeout is the timeout of each save for the Durable callbacks of a stopping room. A shutdown allows 1 s for all.
const callbackSaveTimeout = 400 * time.Millisecond

// errAbandoned means that the room's code got stuck and the instance was abandoned.
var errAbandoned = errors.New("instance was abandoned")

// stopAndSave sends a room's last messages and saves it, so that it can restart from the store. A room without
// durability is closed instead. An error other than errAbandoned means that the last changes were not saved.
func (r *room) stopAndSave() error {
	if !r.host.Health.UnavailableFor(r.id) && !r.host.Health.Bypassed() {
		r.save.RunCallbacks(snapshot.ClaimResult{Claim: r.claim}, callbackSaveTimeout)
	}
	if r.calls.Abandoned() || !r.stop() {
		return errAbandoned
	}
	r.share(time.Now())
	if r.save.HasJournal() { // its last output may be sent only after the save
		defer r.out.Reset()
	} else {
		if r.host.lease.Valid() {
			r.flush()
		}
		r.out.Reset()
	}
	if err := r.actor.Failure(); err != nil {
		return err // keep the stored state
	}
	if r.durable() {
		r.remindLater()
	}
	fault.Point("park.before-save")
	var err error
	switch {
	case !r.durable() && !r.host.Health.Bypassed():
		ctx, cancel := context.WithTimeout(context.Background(), storeTimeout)
		defer cancel()
		err = r.host.claims.Tombstone(ctx, r.claim)
		r.tasks.Leave(r.host.reminders.runner, r.claim, r.actor)
	case r.save.NeedsLastSave():
		err = r.lastSave(r.claim)
	case r.save.WorthCompacting() && !r.host.Health.UnavailableFor(r.id):
		_ = r.lastSave(r.claim) // the store already has this state
	}
	fault.Point("park.saved")
	if err == nil && r.durable() {
		r.reminded.Unloaded(r.forReminder())
	}
	if err == nil && r.save.HasJournal() && r.host.lease.Valid() {
		r.flush()
	}
	if err != nil && !r.host.Health.Bypassed() && !r.close.hasFenced(err) {
		r.log().Error().Err(err).Msg("failed to save stopped room")
	}
	if r.calls.Abandoned() {
		return errAbandoned
	}
	return err
}

// continueUnder passes the room, in memory, to a new instance under another claim.
func (r *room) continueUnder(g grant) {
	edit := g.edit.confirm(r)
	if !r.save.HasJournal() && !r.stop() { // a journaled room is encoded before Stop
		return
	}
	r.out.Reset()
	now := time.Now()
	r.sendGone(wire.CodeNone, "room continues at a new epoch")
	body, cut, err := r.actor.Encoder().Encode()
	var migrationState, replaced []byte
	if err == nil {
		replaced = edit.encode(r, body, cut.StateVersion())
		migrationState, err = r.actor.PackUnsaved(now, math.MaxInt)
	}
	if r.save.HasJournal() {
		r.stop()
	}
	if r.calls.Abandoned() {
		return
	}
	from := startState{
		body: body, seq: r.save.Seq(), version: cut.StateVersion(), migrationState: migrationState, maxTransit: move.SendTimeout, successor: true,
		journal: snapshot.Journal{Base: max(r.actor.Commit().LastEntry(), g.Journal.Last())}, // skip a superseded instance's entries
	}
	var n *room
	if err == nil && replaced != nil {
		n = edit.start(r, g, from, replaced)
	}
	if err == nil && n == nil {
		n, err = r.host.runWithTimeout(nil, func() (*room, error) { return r.host.newRoom(*r.kind, g, from) })
	}
	if err == nil {
		n.save.Reclaimed(now)
		n.origin = OriginReclaimed
		if r.host.addSuccessor(n) {
			r.host.cfg.placed(n.location())
			r.remove(nil)
			return
		}
		n.discard()
		err = r.lastSave(g.Claim) // go through the store instead
	}
	if err != nil {
		r.log().Error().Err(err).Msg("failed to continue room under its new claim")
	}
	r.remove(r.reactivation())
}

// reactivation returns an activation that restarts the room without waiting for a request.
func (r *room) reactivation() *pendingActivation {
	f := &pendingActivation{id: r.id, kind: *r.kind, mode: wire.ModeJoin, floor: r.claim.Epoch, unrequested: true,
		done: make(chan struct{})}
	if r.idle.Usage() != idle.Used {
		f.unusedUnder, f.lastUsed = r.holder, r.lastUsed
	}
	return f
}

// endReason returns why an instance ended, as a label for metrics.
func endReason(why error) string {
	switch why.(type) {
	case *failedError:
		return "failed"
	case *reclaimedError:
		return "reclaimed"
	case *endedError:
		return "closed"
	}
	switch {
	case errors.Is(why, errIdle):
		return "idle"
	case errors.Is(why, errShutdown):
		return "shutdown"
	case errors.Is(why, errMoved):
		return "moved"
	case errors.Is(why, errHandedOver), errors.Is(why, errLeft):
		return "restart"
	}
	return "fenced"
}
