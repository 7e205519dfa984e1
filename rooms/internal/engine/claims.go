package engine

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/shard"
	"github.com/limpet-games/limpet/wire"
)

const (
	storeTimeout  = batch.Timeout          // for one store call
	maxRetryDelay = 250 * time.Millisecond // between store calls
)

// storeBackoff paces the retries of store calls whose outcome is unknown.
var storeBackoff = retry.Backoff{Initial: 10 * time.Millisecond, Max: maxRetryDelay, Jitter: 0.5}

// storePoll paces the retries that wait for other hosts, not for the store itself.
var storePoll = retry.Backoff{Initial: maxRetryDelay, Max: maxRetryDelay}

// claimer acquires, transfers and ends this host's claims in the store. It also protects them against a store that
// loses writes. Its methods are safe for concurrent use.
type claimer struct {
	cfg      *Config
	log      zerolog.Logger
	lease    *lease.Lease
	table    *roomTable
	outage   func() *shard.Outage
	receipts snapshot.Receipts
	spare    func(rooms.Kind, grant) error // see Host.spareStored

	requests *batch.Batcher[snapshot.ClaimRequest, snapshot.ClaimResult]
	closes   *batch.Batcher[snapshot.CloseRequest, error]
	handOffs *batch.Batcher[snapshot.HandOffRequest, snapshot.HandOffResult]
	notes    *batch.Batcher[snapshot.NoteRequest, error]
	checks   *batch.Batcher[snapshot.Claim, error]
	loads    *batch.Batcher[wire.RoomID, snapshot.LoadResult]

	gate         claimGate
	loss         *storeLoss
	monitor      *claimMonitor
	recentWrites *recentWrites
	strays       *strayClaims
	neighbors    *neighborRooms
}

func newClaimer(cfg *Config, l *lease.Lease, table *roomTable, outage func() *shard.Outage, rewrites *recentwrites.Scheduler) *claimer {
	store, queue := cfg.Store, cfg.MaxActivations
	cl := &claimer{
		cfg: cfg, log: cfg.Log, lease: l, table: table, outage: outage, receipts: store,
		closes:       batch.New("close rooms", queue, store.Close),
		handOffs:     batch.New("hand off rooms", queue, store.HandOff),
		notes:        batch.New("record failures", queue, store.Note),
		checks:       batch.New("check claims", queue, store.Check),
		loads:        batch.New("load rooms", queue, store.Load),
		recentWrites: newRecentWrites(cfg, rewrites, l.Holder),
	}
	noOutage := func() bool { return l.Granted() && outage() == nil }
	cl.monitor = newClaimMonitor(store, lease.Released(cfg.Node), noOutage, cl.gate.pass, cfg.Log)
	cl.requests = batch.New("claim rooms", queue, cl.monitor.claim)
	cl.neighbors = findNeighborRooms(cfg.Shared, cl.checks.Do)
	return cl
}

// run serves the claimer's store calls until ctx is done.
func (cl *claimer) run(ctx context.Context) error {
	var eg errgroup.Group
	goAll(ctx, &eg, cl.requests.Run, cl.closes.Run, cl.handOffs.Run, cl.notes.Run, cl.checks.Run, cl.loads.Run, cl.audit,
		cl.strays.run, cl.monitor.run)
	return eg.Wait()
}

// newNonce returns a random nonce. It is never 0, which stands for no claim.
func newNonce() snapshot.Nonce {
	var b [8]byte
	rand.Read(b[:])
	return snapshot.Nonce(max(1, binary.BigEndian.Uint64(b[:])>>1))
}

// grant is a claim, and the lease under which it was made.
type grant struct {
	snapshot.ClaimResult
	holder  snapshot.Holder
	made    directory.Made  // labels and settings, if the claim creates the room
	request creator.Request // for a room that is created

	edit     *pendingEdit // if the claim is for one
	progress *progress    // of the room's start; may be nil
}

// isMade reports whether the room starts with something from its creation that must not be lost: labels, settings, or that it is public.
func (g *grant) isMade() bool {
	return g.Data == nil && len(g.Journal.Entries) == 0 && (g.made.Lasting() || g.request.Access() == creator.Public)
}

// claim claims a room, retrying until the store responds or ctx is done. Retries carry the same nonce, so a claim whose
// response was lost is found again. Under a new lease it is a new claim, unless it restores one. Errors are those of a
// ClaimResult, or the cause of ctx.
func (cl *claimer) claim(ctx context.Context, req snapshot.ClaimRequest) (grant, error) {
	var err error
	for range storeBackoff.Attempts(ctx) {
		if holder := cl.lease.Holder(); holder != req.Holder || req.Nonce == 0 {
			if req.Holder = holder; req.Nonce == 0 || !req.Restore {
				req.Nonce = newNonce()
			}
		}
		var res snapshot.ClaimResult
		res, err = cl.claimOnce(ctx, req)
		var held *snapshot.HeldError
		switch {
		case err == nil && cl.lease.Holder() == req.Holder:
			return grant{ClaimResult: res, holder: req.Holder}, nil
		case err == nil: // the lease was replaced: claim again under the new one
		case errors.As(err, &held) && lease.NodeOf(held.Holder) == cl.cfg.Node:
			cl.endOldLease(ctx, held.Holder)
		case errors.As(err, &held), answered(err), errors.Is(err, errAwaitsRestore):
			return grant{}, err
		}
	}
	return grant{}, fmt.Errorf("claim room %s: %w", req.Room, errors.Join(context.Cause(ctx), err))
}

// claimOnce sends one claim. A claim that would start a room from stored state fails while that state may be stale.
func (cl *claimer) claimOnce(ctx context.Context, req snapshot.ClaimRequest) (snapshot.ClaimResult, error) {
	if !req.Restore {
		if err := cl.neighbors.pass(ctx, req.Room); err != nil {
			return snapshot.ClaimResult{}, err
		}
		if o := cl.outage(); o.HasRoom(req.Room) { // the shard may return without its last writes
			return snapshot.ClaimResult{}, o
		}
		guard, err := cl.gate.pass()
		if err != nil {
			return snapshot.ClaimResult{}, err
		}
		if err := cl.recentWrites.Ensure(ctx, req.Room); err != nil {
			return snapshot.ClaimResult{}, fmt.Errorf("%w: %s", errRecovering, err.Error()) // not wrapped: it is not the claim's result
		}
		if err := cl.checkNotLost(ctx, req.Room); err != nil { // after the gate, whose guard fails if the store is lost from now on
			return snapshot.ClaimResult{}, err
		}
		guard.Epoch, guard.Unseen = req.Guard.Epoch, req.Guard.Unseen
		req.Guard = guard
	}
	res, err := cl.requests.Do(ctx, req)
	if err != nil {
		return res, err
	}
	return res, res.Err
}

// restoreOf returns the request with which a live instance restores claim c in a store that has lost it.
func restoreOf(c snapshot.Claim) snapshot.ClaimRequest {
	return snapshot.ClaimRequest{Room: c.Room, Floor: c.Epoch, Incarnation: c.Incarnation, Restore: true}
}

// storeHas reports whether the store has a room at the given epoch or later. It retries until the store responds or ctx
// is done.
func (cl *claimer) storeHas(ctx context.Context, id wire.RoomID, epoch wire.Epoch) bool {
	for range storePoll.Attempts(ctx) {
		answer, err := cl.checks.Do(ctx, snapshot.Claim{Room: id, Epoch: epoch})
		if err == nil && !errors.Is(answer, snapshot.ErrUnknown) {
			return !errors.Is(answer, snapshot.ErrMissing)
		}
	}
	return false
}

// endOldLease ends a previous lease of this process that is still alive in the store. Its instances have ended, or were
// revalidated under the current lease.
func (cl *claimer) endOldLease(ctx context.Context, old snapshot.Holder) {
	if old == cl.lease.Holder() {
		return // it has just become the current one
	}
	if err := cl.cfg.Store.EndLease(ctx, old); err != nil {
		cl.log.Debug().Err(err).Str("lease", string(old)).Msg("failed to end previous lease")
	}
}

// answered reports whether err is a final result of a claim.
func answered(err error) bool {
	return errors.Is(err, snapshot.ErrNoRoom) || errors.Is(err, snapshot.ErrExists) ||
		errors.Is(err, snapshot.ErrMissing) || errors.Is(err, snapshot.ErrBehind) || errors.Is(err, snapshot.ErrBadRequest) || errors.Is(err, snapshot.ErrFenced)
}

// claimFor claims a room as its kind requires. A room without durability ends with its instance, so an open record of
// one is left from a crash, and is closed first.
func (cl *claimer) claimFor(ctx context.Context, k rooms.Kind, id wire.RoomID, mode wire.Mode, floor wire.Epoch) (grant,
	error) {
	return cl.claimAs(ctx, k, snapshot.ClaimRequest{Room: id, Mode: mode, Floor: floor})
}

// claimAs is claimFor with a request, which may have a guard.
func (cl *claimer) claimAs(ctx context.Context, k rooms.Kind, req snapshot.ClaimRequest) (grant, error) {
	mode := req.Mode
	if k.Durability != rooms.None() {
		return cl.claimStored(ctx, req)
	}
	if mode == wire.ModeCreate {
		req.Mode = wire.ModeJoinOrCreate // a crashed instance's record does not count as a room
	}
	g, err := cl.claim(ctx, req)
	if errors.Is(err, snapshot.ErrMissing) { // it had no state to lose
		if mode == wire.ModeJoin {
			return grant{}, snapshot.ErrNoRoom
		}
		req.Mode = wire.ModeCreate
		if g, err = cl.claim(ctx, req); errors.Is(err, snapshot.ErrExists) { // it was created just now
			req.Floor, req.Mode = 0, wire.ModeJoinOrCreate
			g, err = cl.claim(ctx, req)
		}
	}
	for err == nil && !g.Created {
		if err = cl.spare(k, g); err != nil {
			break
		}
		if err = cl.tombstone(ctx, g.Claim); err != nil {
			break
		}
		if mode == wire.ModeJoin {
			return grant{}, snapshot.ErrNoRoom
		}
		g, err = cl.claim(ctx, req)
	}
	return g, err
}

// restoreTimeout is how long a host may take to restore a room that the store has lost. It notices the loss at its next
// heartbeat, and writes the room again.
const restoreTimeout = 1500 * time.Millisecond

// claimStored claims a room that should be in the store. If the store has lost the room, or an epoch that the caller
// has seen, another host may still have it in memory. That host gets time to write it again before the caller receives
// an error or an older state.
func (cl *claimer) claimStored(ctx context.Context, req snapshot.ClaimRequest) (grant, error) {
	req.Guard.Epoch = req.Floor
	if req.Mode == wire.ModeCreate && req.Floor == 0 { // it replaces a lost room, so ErrMissing means damage, which lasts
		return cl.claim(ctx, req)
	}
	until := time.Now().Add(restoreTimeout)
	for range storePoll.Attempts(ctx) {
		if !time.Now().Before(until) {
			break
		}
		if g, err := cl.claim(ctx, req); !errors.Is(err, snapshot.ErrMissing) {
			return g, err
		}
	}
	req.Guard.Epoch = 0
	if cl.loss.isGivenUp(req.Floor) {
		req.Floor = 0
	}
	return cl.claim(ctx, req)
}

// tombstone ends an incarnation in the store, retrying until the store responds or ctx is done. If the store has lost
// the claim, the tombstone is written after the next heartbeat.
func (cl *claimer) tombstone(ctx context.Context, c snapshot.Claim) error {
	var err, callErr error
	for range storeBackoff.Attempts(ctx) {
		switch err, callErr = cl.closes.Do(ctx, snapshot.CloseRequest{Claim: c}); {
		case callErr != nil:
			err = callErr
		case err == nil, errors.Is(err, snapshot.ErrMissing):
			cl.recentWrites.addTombstone(c, nil)
			return nil
		case errors.Is(err, snapshot.ErrFenced), errors.Is(err, snapshot.ErrBadRequest):
			return err
		}
	}
	return fmt.Errorf("close room %s: %w", c.Room, errors.Join(context.Cause(ctx), err))
}

// refusal converts a claim's error into the error for the caller.
func refusal(err error) error {
	var held *snapshot.HeldError
	switch {
	case errors.As(err, new(*directory.HeldElsewhere)):
		return err
	case errors.As(err, &held):
		return &directory.HeldElsewhere{Node: lease.NodeOf(held.Holder), Epoch: held.Epoch}
	case errors.Is(err, snapshot.ErrNoRoom):
		return wire.Refuse(wire.CodeNoRoom, "no such room")
	case errors.Is(err, errTicketsRoomEnded):
		return wire.Refuse(wire.CodeEnded, "the ticket's room has ended")
	case errors.Is(err, snapshot.ErrExists):
		return wire.Refuse(wire.CodeRoomExists, "room exists")
	case errors.Is(err, snapshot.ErrMissing):
		return wire.Refuse(wire.CodeStateLost, "the store has lost the room's state")
	case errors.Is(err, snapshot.ErrBadRequest):
		return wire.Refuse(wire.CodeBadRequest, err.Error())
	case errors.Is(err, errAwaitsRestore), errors.Is(err, snapshot.ErrBehind): // like a broken room, it needs an operator
		return &wire.Error{Code: wire.CodeRoomBroken, RetryMS: uint32(brokenRetry.Milliseconds()), Text: errAwaitsRestore.Error()}
	case errors.Is(err, errLeftToNeighbor):
		return &wire.Error{Code: wire.CodeUnavailable, RetryMS: 500, Text: "room is waiting for its host to start"}
	}
	return &wire.Error{Code: wire.CodeUnavailable, RetryMS: 500, Text: "store is unreachable"}
}
