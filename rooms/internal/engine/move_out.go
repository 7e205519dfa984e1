package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/rooms/internal/actor/record"
	"github.com/limpet-games/limpet/rooms/internal/engine/builds"
	"github.com/limpet-games/limpet/rooms/internal/engine/claim"
	"github.com/limpet-games/limpet/rooms/internal/engine/claimer"
	"github.com/limpet-games/limpet/rooms/internal/engine/migration"
	"github.com/limpet-games/limpet/rooms/internal/engine/move"
	"github.com/limpet-games/limpet/rooms/internal/engine/storehealth"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// departure is one attempt to migrate a room to another host. The room's loop executes it.
type departure struct {
	to       target
	source   move.Source
	patience time.Duration // how long the room's code may postpone it

	done  chan error // capacity 1
	loc   directory.Location
	began time.Time     // when the room paused
	step  time.Time     // when the current step started
	pause time.Duration // how long the room was paused
}

func newDeparture(to target, l move.Link, patience time.Duration) *departure {
	return &departure{to: to, source: move.Source{Link: l, Nonce: claimer.NewNonce()}, patience: patience, done: make(chan error, 1)}
}

// The steps of a migration, during which the room is paused.
const (
	stepPack    = "pack"     // finish work in flight and encode the room
	stepSend    = "send"     // send it to the target, which prepares an instance
	stepHandOff = "hand_off" // hand off the claim in the store
	stepBegin   = "begin"    // start the target's instance
)

// endStep records the duration of a completed step.
func (d *departure) endStep(m *metrics, step string) {
	now := time.Now()
	m.moveSteps[step].Observe(now.Sub(d.step).Seconds())
	d.step = now
}

// Moved is the result of a migration.
type Moved struct {
	directory.Location
	Pause time.Duration // how long the room was paused
}

// Move migrates a room to another host. It returns once the room runs there, or an error if the room stays. The room's
// code may postpone the migration for up to patience; 0 forbids that. A build that would drop a part of the room refuses it.
func (h *Host) Move(ctx context.Context, id wire.RoomID, node directory.NodeID, addr string,
	patience time.Duration) (Moved, error) {
	return h.migrator.move(ctx, id, target{node, addr, new(builds.Terms)}, patience, migration.Command)
}

// moveOut migrates the room. It runs in the loop, so the room is paused and new events stay in the mailbox. An error
// ends this instance.
func (r *room) moveOut(now time.Time, d *departure) error {
	if err := r.checkMove(now, d.patience); err != nil {
		d.done <- err
		return r.failed()
	}
	d.began, d.step = now, now
	if stays, over := r.awaitJournal(); stays != nil || over != nil {
		d.done <- errors.Join(stays, over)
		return over
	}
	r.actor.Flush(now)
	r.share(now)
	if err := r.emit(r.ctx); err != nil {
		d.done <- err
		return err
	}
	defer func() { r.metrics.movePause.Observe(time.Since(now).Seconds()) }()
	out, err := r.pack(now)
	if err != nil {
		return r.continueHere(now, d, err)
	}
	d.endStep(r.host.metrics, stepPack)
	fault.Point("move.packed")
	holder, err := d.source.Send(r.ctx, move.ArriveCall{
		Room: r.id, Claim: [2]uint64{uint64(r.claim.Incarnation), uint64(r.claim.Epoch)},
		Saves: r.save.Seq(), Body: out.body, Journal: out.save.Journal, State: out.cut.StateVersion(), Terms: d.to.terms,
	}, out.data)
	if err := errors.Join(err, out.sealing.Wait()); err != nil {
		d.source.Cancel(r.ctx)
		return r.continueHere(now, d, fmt.Errorf("send room: %w", err))
	}
	d.endStep(r.host.metrics, stepSend)
	fault.Point("move.sent")
	return r.handOffTo(now, d, out, holder)
}

// checkMove returns an error if the room cannot migrate now.
func (r *room) checkMove(now time.Time, left time.Duration) error {
	switch {
	case r.closesSoon() || r.Closes():
		return errors.New("room is closing")
	case r.host.Health.Unavailable():
		return storehealth.ErrMoveNeedsStore
	case r.save.HasJournal() && (!r.save.JournalIsStored() || r.save.Paused()):
		return errors.New("room's journal is not in the store")
	case !r.HoldsClaim():
		return errors.New("room is waiting for a new claim")
	case r.save.IsRejected():
		return errors.New("store rejects the room's checkpoint")
	case r.AwaitsReminder():
		return errors.New("room's reminder is not stored yet")
	case left > 0 && (r.tasks.DelaysMove(now) || !r.actor.ReadyToMove(now, left)):
		return migration.ErrNotReady
	}
	return r.failed()
}

// encodedRoom is a room as it is sent to another host.
type encodedRoom struct {
	data []byte // the checkpoint's body, then the migration state
	body int
	cut  record.Mark          // what the body covers
	save snapshot.SaveRequest // for the store; Seq is 0 for a kind without durability

	sealing errgroup.Group // adds the data to save, while the room is sent
}

func (r *room) pack(now time.Time) (*encodedRoom, error) {
	out := new(encodedRoom)
	body, cut, err := r.actor.Encoder().Encode()
	if err != nil {
		return nil, err
	}
	migrationState, err := r.actor.Pack(now)
	if err != nil {
		return nil, err
	}
	out.data, out.body, out.cut = append(body, migrationState...), len(body), cut
	if len(out.data) > move.MaxRoomBytes {
		return nil, fmt.Errorf("room is too large to migrate: %d bytes, maximum %d", len(out.data), move.MaxRoomBytes)
	}
	if r.durable() {
		req, seal := r.save.Pack(now, body, cut)
		out.save = req
		out.sealing.Go(func() (err error) {
			out.save.Data, err = seal()
			return err
		})
	}
	r.metrics.moveBytes.Observe(float64(len(out.data)))
	return out, nil
}

// handOffTo passes the claim to the lease of a target that has prepared the room. An error ends the instance.
func (r *room) handOffTo(now time.Time, d *departure, out *encodedRoom, holder snapshot.Holder) error {
	if r.claimed.On(r.id, claim.Migrate) != claim.HandOff {
		d.source.Cancel(r.ctx)
		return d.abort(r.id, errAbandoned)
	}
	req := snapshot.HandOffRequest{Claim: r.claim, Holder: holder, Nonce: d.source.Nonce, Seq: out.save.Seq,
		Data: out.save.Data, Journal: out.save.Journal, Extra: out.save.Extra}
	next, err := d.source.HandOff(r.ctx, r.host.claims, req)
	if err != nil {
		d.source.Cancel(r.ctx)
		if r.ctx.Err() != nil {
			return r.continueHere(now, d, err)
		}
		err = fmt.Errorf("hand off claim: %w", err)
	}
	response := responseOf(err)
	if response == claim.Unanswered {
		r.replaceClaim(response, func(ctx context.Context) (grant, error) { return granted(r.host.claims.ReclaimHandOff(ctx, req)) })
		return r.continueHere(now, d, err)
	}
	switch r.claimed.On(r.id, response) {
	case claim.PassOn:
		d.endStep(r.host.metrics, stepHandOff)
		return r.completeMove(d, out, next)
	case claim.Resume:
		r.resumeClaim()
		return r.continueHere(now, d, err)
	}
	return d.abort(r.id, errFenced)
}

// abort ends a departure whose instance ends for another reason, and returns that reason.
func (d *departure) abort(id wire.RoomID, why error) error {
	d.done <- fmt.Errorf("room %s is no longer here: %w", id, why)
	return why
}

// continueHere resumes the room after a failed migration, unless the instance must end. It then returns why.
func (r *room) continueHere(now time.Time, d *departure, cause error) error {
	r.save.Stays(now)
	switch {
	case r.ctx.Err() != nil:
		return d.abort(r.id, context.Cause(r.ctx))
	case errors.Is(cause, snapshot.ErrTooBig):
		r.save.Reject(now, cause)
	case errors.Is(cause, snapshot.ErrMissing):
		r.reclaim(0)
	}
	r.log().Warn().Err(cause).Msg(reason.LogMigrationFailed)
	d.done <- cause
	return nil
}

// completeMove ends this instance in favor of the target's. The hand-off stored the checkpoint, so everything that it
// covers is durable.
func (r *room) completeMove(d *departure, out *encodedRoom, next snapshot.Claim) error {
	r.actor.Roster().Out.Feed.Moved()
	fault.Point("move.handed-off")
	if r.durable() {
		r.actor.Saved(time.Now(), out.cut)
		r.actor.Flush(time.Now())
		r.share(time.Now())
	}
	if r.host.lease.Valid() {
		r.flush()
	}
	err := d.source.Begin(r.ctx, next.Epoch)
	d.endStep(r.host.metrics, stepBegin)
	fault.Point("move.begun")
	if move.NotStarted(err) {
		return r.restartHere(d, next, err)
	}
	if err != nil {
		r.log().Warn().Err(err).Str("to", string(d.to.node)).Msg("room handed off, but its new host has not confirmed the start")
	} else {
		r.log().Info().Str("to", string(d.to.node)).Uint64("next", uint64(next.Epoch)).Msg("room migrated")
	}
	d.loc = directory.Location{Room: r.id, Node: d.to.node, Addr: d.to.addr, Epoch: next.Epoch,
		Incarnation: next.Incarnation}
	r.movedTo = &d.loc
	d.pause = time.Since(d.began)
	d.done <- nil
	return errMoved
}

// restartHere continues the room here at a new epoch, because the target holds the claim and reports that it never ran
// the room. Without that report the target may have run it, and its acknowledged changes would be lost.
func (r *room) restartHere(d *departure, next snapshot.Claim, cause error) error {
	holder := r.host.lease.Holder()
	back, err := r.host.claims.HandOffUntil(r.ctx, snapshot.HandOffRequest{Claim: next, Holder: holder, Nonce: claimer.NewNonce()})
	g := grant{ClaimResult: snapshot.ClaimResult{Claim: back}, Lease: holder}
	if errors.Is(err, snapshot.ErrMissing) { // the store has lost the hand-off
		g, err = granted(r.host.claims.Claim(r.ctx, claimer.RestoreOf(next)))
	}
	d.done <- fmt.Errorf("target did not start the room: %w", cause)
	if err != nil {
		return errFenced
	}
	return &reclaimedError{g}
}
