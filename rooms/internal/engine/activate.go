package engine

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/internal/base/sys/stack"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/claimer"
	"github.com/limpet-games/limpet/rooms/internal/engine/watchdog"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// pendingActivation is a room that is starting on this host. Concurrent requests for the room wait for it.
type pendingActivation struct {
	id    wire.RoomID
	kind  rooms.Kind
	mode  wire.Mode
	floor wire.Epoch
	made  *directory.Made // nil without labels and settings
	// rejection is the reason why the room cannot start here, or nil. If it is set, the activation releases the claim
	// for another host.
	rejection *wire.Error
	// unusedUnder is the lease under which the previous instance failed before it was used, if it did. While that lease
	// is alive, no other host has run the room.
	unusedUnder snapshot.Holder
	lastUsed    wire.Incarnation // for room.lastUsed
	unrequested bool             // the host started it, so no directory owner waits for the result
	packet      *mail.Packet     // see failedError.packet; may be nil

	done chan struct{} // closed when loc and err are set
	loc  directory.Location
	err  error
}

// roomStarter is how the host's parts start rooms. Host implements it.
type roomStarter interface {
	Ready() error
	Activate(ctx context.Context, id wire.RoomID, mode wire.Mode, floor wire.Epoch) (directory.Location, error)
	activate(ctx context.Context, id wire.RoomID, mode wire.Mode, floor wire.Epoch, made *directory.Made) (directory.Location, error)

	// The steps of starting a room whose state does not come from the store.
	canStartLocked(id wire.RoomID, mode wire.Mode) (rooms.Kind, error)
	prepare(k rooms.Kind, c snapshot.Claim, from startState, now time.Time) (prepared, error)
	start(k rooms.Kind, g grant, p prepared, from startState, now time.Time) (*room, error)
	addLive(r *room) bool
	addSuccessor(r *room) bool
}

// failedForAll reports whether the activation failed for a reason other than its own settings or ticket.
func (f *pendingActivation) failedForAll() bool {
	e := wire.CodeOf(f.err)
	return e != nil && e.Code != wire.CodeRefused && e.Code != wire.CodeEnded
}

// Activate starts a room on this host if necessary, and returns its location. It implements directory.Host.
//
// The caller believes that the instance at epoch floor has ended. An instance at or below floor is therefore checked
// against the store first. If its claim is still valid at floor, Activate returns it anyway.
func (h *Host) Activate(ctx context.Context, id wire.RoomID, mode wire.Mode, floor wire.Epoch) (directory.Location,
	error) {
	loc, err := h.activate(ctx, id, mode, floor, nil)
	h.metrics.activated(err)
	return loc, err
}

// Create is like Activate, for a room that is created with labels or settings. It implements directory.Host.
func (h *Host) Create(ctx context.Context, id wire.RoomID, floor wire.Epoch, made directory.Made) (directory.Location,
	error) {
	if err := h.checkSettings(id, &made); err != nil {
		return directory.Location{}, err
	}
	mode := wire.ModeCreate
	if made.OrJoin {
		mode = wire.ModeJoinOrCreate
	}
	loc, err := h.activate(ctx, id, mode, floor, &made)
	h.metrics.activated(err)
	return loc, err
}

func (h *Host) activate(ctx context.Context, id wire.RoomID, mode wire.Mode, floor wire.Epoch,
	made *directory.Made) (directory.Location, error) {
	mode, missing, err := h.allowedMode(id, mode, made)
	if err != nil {
		return directory.Location{}, err
	}
	at, err := h.activateAs(ctx, id, mode, floor, made)
	if missing != nil && err != nil && wire.CodeOf(err).Code == wire.CodeNoRoom {
		return at, missing
	}
	return at, err
}

// activateAs is activate for a mode that is allowed.
func (h *Host) activateAs(ctx context.Context, id wire.RoomID, mode wire.Mode, floor wire.Epoch,
	made *directory.Made) (directory.Location, error) {
	for ctx.Err() == nil {
		r, f, started, err := h.findOrStart(id, mode, floor, made)
		switch {
		case err != nil:
			return directory.Location{}, err
		case r != nil && r.hasEnded():
			await(ctx, r.done)
		case r != nil && mode == wire.ModeCreate:
			return directory.Location{}, wire.Refuse(wire.CodeRoomExists, "room exists")
		case r != nil:
			if stands, err := h.isCurrent(ctx, r, floor); stands || err != nil {
				return r.location(), err
			}
		default:
			await(ctx, f.done)
			if ctx.Err() == nil && (started || f.failedForAll() && f.mode == mode && f.floor >= floor) {
				return f.loc, f.err
			}
		}
	}
	return directory.Location{}, &wire.Error{Code: wire.CodeTimeout, RetryMS: 200, Text: "timed out starting the room"}
}

// findOrStart returns a room's live instance or pending activation. If there is neither, it starts an activation.
func (h *Host) findOrStart(id wire.RoomID, mode wire.Mode, floor wire.Epoch, made *directory.Made) (r *room,
	f *pendingActivation, started bool, err error) {
	h.table.mu.Lock()
	defer h.table.mu.Unlock()
	if r := h.table.live[id]; r != nil {
		return r, nil, false, nil
	}
	if f := h.table.pending[id]; f != nil {
		return nil, f, false, nil
	}
	k, err := h.canClaimLocked(id, mode)
	if err != nil {
		return nil, nil, false, err
	}
	unable := h.rejectionLocked(k, id)
	if unable != nil && (mode == wire.ModeCreate || k.Durability == rooms.None()) {
		return nil, nil, false, unable
	}
	f = &pendingActivation{id: id, kind: k, mode: mode, floor: floor, made: made, rejection: unable,
		done: make(chan struct{})}
	h.startActivationLocked(f)
	return nil, f, true, nil
}

// canStartLocked returns an error if a room cannot start here now.
func (h *Host) canStartLocked(id wire.RoomID, mode wire.Mode) (rooms.Kind, error) {
	k, err := h.canClaimLocked(id, mode)
	if err != nil {
		return k, err
	}
	if unable := h.rejectionLocked(k, id); unable != nil {
		return k, unable
	}
	return k, nil
}

// canClaimLocked returns an error if this host must not even query the store for a room.
func (h *Host) canClaimLocked(id wire.RoomID, mode wire.Mode) (rooms.Kind, error) {
	if _, err := wire.ParseRoom(string(id)); err != nil {
		return rooms.Kind{}, wire.Refuse(wire.CodeBadRequest, err.Error())
	}
	if mode > wire.ModeJoinOrCreate {
		return rooms.Kind{}, wire.Refuse(wire.CodeBadRequest, "join mode is not valid for a named room")
	}
	var k rooms.Kind
	served, ok := h.kinds[id.Kind()]
	if ok {
		k = *served
	}
	switch {
	case snapshot.IsAside(id):
		return k, wire.Refuse(wire.CodeNoRoom, "room was archived by an operator")
	case !ok:
		return k, wire.Refuse(wire.CodeUnknownKind, "kind "+id.Kind()+" is not served here")
	case h.table.stoppedLocked():
		return k, &wire.Error{Code: wire.CodeUnavailable, RetryMS: 200, Text: "host is not running"}
	case h.table.restarting.Load():
		return k, &wire.Error{Code: wire.CodeUnavailable, RetryMS: 200, Text: "host is restarting"}
	case h.Handover.adoption.waits.Load():
		return k, &wire.Error{Code: wire.CodeUnavailable, RetryMS: 500,
			Text: "rooms of the host's previous process are waiting for the store"}
	case h.Health.InMinority():
		return k, &wire.Error{Code: wire.CodeUnavailable, RetryMS: 1000, Text: "host uses a different store from most hosts"}
	case !h.lease.Granted():
		return k, &wire.Error{Code: wire.CodeUnavailable, RetryMS: 500, Text: "host has no lease in the store"}
	case h.Health.ShardDownFor(id): // by waiting, it would take the place of other rooms
		return k, &wire.Error{Code: wire.CodeUnavailable, RetryMS: 500, Text: "the room's shard of the store is unreachable"}
	case h.lacksTablesFor(k.Name):
		return k, &wire.Error{Code: wire.CodeUnavailable, RetryMS: 100, Text: "host has not read the game's tables"}
	case len(h.table.pending) >= h.cfg.MaxActivations:
		return k, &wire.Error{Code: wire.CodeBusy, RetryMS: 100, Text: reason.TextRoomsStarting}
	}
	return k, h.cfg.refusalAtGate()
}

// rejectionLocked returns an error if a room cannot start here although another host might accept it.
func (h *Host) rejectionLocked(k rooms.Kind, id wire.RoomID) *wire.Error {
	switch {
	case h.Drainer.Draining():
		return &wire.Error{Code: wire.CodeUnavailable, RetryMS: 200, Text: "host is draining"}
	case len(h.table.live)+len(h.table.pending) >= h.cfg.MaxRooms:
		return &wire.Error{Code: wire.CodeUnavailable, RetryMS: 1000, Text: reason.TextHostFull}
	case h.pressed():
		return &wire.Error{Code: wire.CodeUnavailable, RetryMS: 2000, Text: "host is " + reason.TextShortOfResources}
	case h.Supervisor.quarantine.KindRemaining(k.Name, h.clock.At(time.Now())) > 0:
		return &wire.Error{Code: wire.CodeKindUnavailable, RetryMS: uint32(brokenRetry.Milliseconds()), Text: kindFails}
	case h.Supervisor.stuck.Has(id) && h.cfg.othersAccept(id):
		return &wire.Error{Code: wire.CodeUnavailable, RetryMS: 200, Text: "room code is stuck on this host"}
	}
	return nil
}

// pressed reports whether the process is shedding load and accepts no more rooms.
func (h *Host) pressed() bool {
	return h.cfg.Pressure != nil && h.cfg.Pressure() >= pressure.NoRooms
}

// startActivationLocked runs an activation in the background.
func (h *Host) startActivationLocked(f *pendingActivation) {
	h.table.pending[f.id] = f
	ctx := h.table.ctx
	h.table.running.Go(func() {
		stack.Grow()
		ctx, cancel := context.WithTimeout(ctx, h.cfg.ClaimTimeout)
		defer cancel()
		if f.loc, f.err = h.claimAndStart(ctx, f); f.err != nil {
			h.claims.StartFailed(f.id, f.err)
		}
		h.table.endActivation(f)
		if f.packet != nil {
			deliverPacket(h.table, f.packet) // if that fails, its origin retransmits it
		}
	})
}

// massFailover is the number of rooms that start concurrently from which restored ones postpone their first checkpoint.
const massFailover = 4

// claimAndStart claims a room, loads it and starts it.
func (h *Host) claimAndStart(ctx context.Context, f *pendingActivation) (directory.Location, error) {
	began := time.Now()
	if f.rejection != nil {
		return directory.Location{}, h.refuseOrRelease(ctx, f)
	}
	if err := h.Supervisor.stillBroken(ctx, f); err != nil {
		return directory.Location{}, err
	}
	fault.Point("claim.before")
	start := claimer.Start{Room: f.id, Kind: f.kind, Mode: f.mode, Floor: f.floor, Made: f.made, LastUsed: f.lastUsed}
	g, err := granted(h.claims.ClaimToStart(ctx, &start))
	if err != nil {
		return directory.Location{}, refusal(err)
	}
	fault.Point("claim.granted")
	if err := h.closeHalfCreated(ctx, f, g); err != nil {
		return directory.Location{}, refusal(err)
	}
	if _, incomplete := snapshot.ReadOrigin(g.Note); incomplete {
		return directory.Location{}, errUnarchiving
	}
	if f.floor > 0 {
		fault.Point("takeover.granted")
	}
	if wait := h.Supervisor.learnFailures(f.kind, g); wait > 0 {
		return directory.Location{}, h.Supervisor.markBroken(g.Claim, keepsFailing, errQuarantined, wait)
	}
	if f.made != nil {
		g.made, g.request = *f.made, requestOf(f.made)
	}
	var first snapshot.SaveRequest
	g.progress = new(progress)
	r, err := h.runWithTimeout(g.progress, func() (r *room, err error) {
		if r, err = h.loadOrRepair(ctx, f.kind, g); err == nil && g.isMade() && r.durable() {
			first, err = r.save.EncodeFirst(time.Now())
		}
		return r, err
	})
	if err == nil && first.Seq > 0 {
		err = r.storeFirst(first)
	}
	if err != nil {
		r.discard()
		return directory.Location{}, h.Supervisor.notLoaded(f, g, err)
	}
	h.Supervisor.breakdowns.remove(f.id)
	fault.Point("restore.loaded")
	if f.floor > 0 {
		fault.Point("takeover.loaded")
	}
	stopped := r.actor.Origin().FollowsCleanStop()
	r.idle, r.lastUsed = watchOf(f, &g), start.LastUsed
	if f.floor > 0 && g.Data != nil && !stopped && !f.unrequested && h.table.starting() >= massFailover {
		r.save.PostponeFirst(r.began)
	}
	if !h.addLive(r) {
		r.discard()
		return directory.Location{}, &wire.Error{Code: wire.CodeUnavailable, RetryMS: 100,
			Text: "host lost its lease while starting the room"}
	}
	fault.Point("restore.entered")
	if f.unrequested {
		h.cfg.placed(r.location())
	}
	if !g.Created && f.floor > 0 && !stopped && !f.unrequested && !h.Supervisor.justFailed(f.id) {
		h.table.takeovers.add()
	}
	r.log().Info().Bool("created", g.Created).Int("bytes", len(g.Data)).Dur("took_ms", time.Since(began)).
		Msg("room started")
	return r.location(), nil
}

// discard frees the resources of an instance that never ran. r may be nil.
func (r *room) discard() {
	if r != nil {
		r.timer.Stop()
		r.reminded.End(r.host.reminders.writer, r.claim, false)
		r.calls.ReleaseSlot()
	}
}

// refuseOrRelease returns the error for a room that cannot start here. If this host holds the claim and another host
// could run the room, it releases the claim.
func (h *Host) refuseOrRelease(ctx context.Context, f *pendingActivation) error {
	others := h.cfg.othersAccept(f.id)
	if !others && f.rejection.Code != wire.CodeKindUnavailable {
		return f.rejection
	}
	g, err := h.claims.Claim(ctx, snapshot.ClaimRequest{Room: f.id, Mode: wire.ModeJoin, Floor: f.floor})
	switch {
	case errors.As(err, new(*snapshot.HeldError)):
		return refusal(err)
	case err != nil: // there is no claim to release
		return f.rejection
	case !others:
		return h.Supervisor.markBroken(g.Claim, kindFails, errQuarantined, brokenPause)
	}
	h.Supervisor.breakdowns.remove(f.id) // the next host may run the room, or count it as broken too
	if err := h.claims.Release(ctx, g.Claim); err != nil {
		h.log.Warn().Err(err).Str("room", string(f.id)).Msg("failed to release the claim of a room that cannot start here")
	}
	return f.rejection
}

// startTimeout is the time that room code has to start a room, or to make progress with its journal.
const startTimeout = 5 * time.Second

var errSlowStart = fmt.Errorf("room code did not start the room within %s", startTimeout)

// progress shows that a recovery goes on, so that no journal is too long for it. A nil pointer shows none.
type progress struct{ made atomic.Bool }

func (p *progress) note() {
	if p != nil {
		p.made.Store(true)
	}
}

// take reports whether there was progress since the last call.
func (p *progress) take() bool { return p != nil && p.made.Swap(false) }

// runWithTimeout runs f, and gives up once the process could run for a startTimeout without progress. A goroutine cannot
// be killed, so a later result is ignored.
func (h *Host) runWithTimeout(p *progress, f func() (*room, error)) (*room, error) {
	type result struct {
		r   *room
		err error
	}
	done := make(chan result, 1)
	h.table.running.Go(func() {
		stack.Grow()
		r, err := f()
		done <- result{r, err}
	})
	// The first reading waits for the first check, because nearly all rooms have started by then.
	check := time.NewTicker(watchdog.Interval)
	defer check.Stop()
	var first *watchdog.CPUReading
	for watched := watchdog.Interval; ; watched += watchdog.Interval {
		select {
		case got := <-done:
			return got.r, got.err
		case <-check.C:
		}
		switch now := h.cfg.readCPU(); {
		case p.take():
			first, watched = now, 0
		case first == nil:
			first = now
		case now.CouldRun(watched, first) >= startTimeout:
			return nil, errSlowStart
		}
	}
}

// addLive adds an instance to the table and starts its loop. It returns false if the host is stopping, or if the claim
// names a lease that has since been replaced, in which case the claim was not revalidated.
func (h *Host) addLive(r *room) bool {
	h.table.mu.Lock()
	defer h.table.mu.Unlock()
	if h.table.closing || h.lease.Holder() != r.holder {
		return false
	}
	r.ctx, r.cancel = context.WithCancelCause(h.table.ctx)
	h.table.live[r.id] = r
	h.table.names.watch(r)
	h.table.unsaved.Add(1)
	h.cfg.hooks.AfterStart(Instance{r}, Started{At: r.began, Origin: r.origin, Age: r.restoredAge})
	h.table.running.Add(1) // until the instance ends
	r.box.Wake()
	if r.calls.mayRest() {
		r.box.Rest(r, &r.timer)
	} else { // not on a worker, because a crash is also attributed to the room whose goroutine has started the crashing one
		go r.Run()
	}
	return true
}

// isCurrent reports whether a live instance is valid for a caller who believes that epoch floor has ended. If it
// returns false, the instance has ended.
func (h *Host) isCurrent(ctx context.Context, r *room, floor wire.Epoch) (bool, error) {
	if floor < r.claim.Epoch {
		return true, nil
	}
	errs, err := h.cfg.Store.Check(ctx, []snapshot.Claim{r.claim})
	if err == nil && len(errs) == 1 {
		err = errs[0]
	}
	switch {
	case err == nil && floor == r.claim.Epoch:
		return true, nil
	case err == nil, errors.Is(err, snapshot.ErrMissing): // the store rolled back past an epoch that the caller saw
		r.post(event{kind: evReclaim, eventData: &eventData{floor: floor}})
	case errors.Is(err, snapshot.ErrFenced):
		r.post(event{kind: evFenced})
	default:
		return false, refusal(err)
	}
	await(ctx, r.done)
	return false, nil
}

var errUnarchiving = &wire.Error{Code: wire.CodeUnavailable, RetryMS: 1000,
	Text: "room is being unarchived; if the command was interrupted, run it again"}
