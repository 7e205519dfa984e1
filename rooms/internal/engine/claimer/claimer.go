// Package claimer acquires, transfers and ends a host's claims in the store. Package claim has the state of a claim that an
// instance holds.
//
// # Invariants
//
//  1. A retry carries the nonce of the first attempt, so a claim whose response was lost is found again.
//  2. No room starts from a state that may be stale: while hosts repair a rollback, while its shard is down, while the store lacks
//     confirmed writes, before this host's own last write of it is in the store, or while a neighbor has it in shared memory.
//  3. The last write of a room that has left the host is repeated if the store loses it (recent.go).
package claimer

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/clock"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/engine/lossguard"
	"github.com/limpet-games/limpet/rooms/internal/engine/storehealth"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Rooms tells a Claimer about its host's rooms.
type Rooms interface {
	// Local reports whether a room is live on the host, and whether it is starting.
	Local(wire.RoomID) (live, starting bool)
	// Purpose returns that of a claim that is being made for a room.
	Purpose(wire.RoomID) lossguard.Purpose
}

// Config configures a Claimer.
type Config struct {
	Node      directory.NodeID
	Store     snapshot.Store
	Health    *storehealth.Monitor // with the host's lease
	Rewrites  *recentwrites.Scheduler
	Clock     *clock.Clock
	Rooms     Rooms
	MaxQueued int    // calls of each type
	Shared    string // the host's file in shared memory, or ""

	// BeforeReplace is called before a kind without durability ends a room that it has found in the store. After an error, the
	// room stays.
	BeforeReplace func(rooms.Kind, Grant) error
	// Go runs a function in a goroutine that the host waits for when it stops. Context returns the context for that.
	Go      func(func())
	Context func() context.Context

	Log zerolog.Logger
}

// Claimer makes a host's calls of the store that concern claims, in batches. Its methods are safe for concurrent use.
type Claimer struct {
	Recent *RecentWrites

	cfg   Config
	log   zerolog.Logger
	lease *lease.Lease

	requests *batch.Batcher[snapshot.ClaimRequest, snapshot.ClaimResult]
	closes   *batch.Batcher[snapshot.CloseRequest, error]
	handOffs *batch.Batcher[snapshot.HandOffRequest, snapshot.HandOffResult]
	notes    *batch.Batcher[snapshot.NoteRequest, error]
	checks   *batch.Batcher[snapshot.Claim, error]
	loads    *batch.Batcher[wire.RoomID, snapshot.LoadResult]

	monitor   *claimMonitor
	strays    *strayClaims
	neighbors *neighborRooms
}

// New returns a Claimer, which works while Run runs.
func New(cfg Config) *Claimer {
	store, queue, health := cfg.Store, cfg.MaxQueued, cfg.Health
	cl := &Claimer{
		cfg: cfg, log: cfg.Log, lease: health.Lease,
		closes:   batch.New("close rooms", queue, store.Close),
		handOffs: batch.New("hand off rooms", queue, store.HandOff),
		notes:    batch.New("record failures", queue, store.Note),
		checks:   batch.New("check claims", queue, store.Check),
		loads:    batch.New("load rooms", queue, store.Load),
		Recent:   newRecentWrites(&cfg, cfg.Rewrites, health.Lease.Holder),
	}
	noOutage := func() bool { return health.Lease.Granted() && health.Shards() == nil }
	cl.monitor = newClaimMonitor(store, lease.Released(cfg.Node), noOutage, health.Gate.Pass, cfg.Log)
	cl.requests = batch.New("claim rooms", queue, cl.monitor.claim)
	cl.strays = newStrayClaims(cl, health, cfg.Clock)
	cl.neighbors = findNeighborRooms(cfg.Shared, cl.checks.Do)
	return cl
}

// Run serves the calls until ctx is done.
func (cl *Claimer) Run(ctx context.Context) error {
	var all errgroup.Group
	for _, run := range []func(context.Context) error{
		cl.requests.Run, cl.closes.Run, cl.handOffs.Run, cl.notes.Run, cl.checks.Run, cl.loads.Run, cl.strays.run, cl.monitor.run,
	} {
		all.Go(func() error { return run(ctx) })
	}
	return all.Wait()
}

// Load is that of snapshot.Store, for one room. So are Check, Note and HandOff.
func (cl *Claimer) Load(ctx context.Context, id wire.RoomID) (snapshot.LoadResult, error) {
	return cl.loads.Do(ctx, id)
}

// Check returns the store's verdict on a claim, if err is nil.
func (cl *Claimer) Check(ctx context.Context, c snapshot.Claim) (verdict, err error) {
	return cl.checks.Do(ctx, c)
}

// Note makes one attempt to store a room's note. result is the store's response, if err is nil.
func (cl *Claimer) Note(ctx context.Context, req snapshot.NoteRequest) (result, err error) {
	return cl.notes.Do(ctx, req)
}

// HandOff makes one attempt to pass a claim on.
func (cl *Claimer) HandOff(ctx context.Context, req snapshot.HandOffRequest) (snapshot.HandOffResult, error) {
	return cl.handOffs.Do(ctx, req)
}

// Close makes one attempt to write a tombstone. result is the store's response, if err is nil.
func (cl *Claimer) Close(ctx context.Context, c snapshot.Claim) (result, err error) {
	result, err = cl.closes.Do(ctx, snapshot.CloseRequest{Claim: c})
	if err == nil && result == nil && !snapshot.IsAside(c.Room) {
		cl.Recent.addTombstone(c, nil)
	}
	return result, err
}

// CheckRejections returns the store's error while it keeps rejecting this host's claims, and otherwise nil.
func (cl *Claimer) CheckRejections() error { return cl.monitor.check() }

// guardedClaims implements lossguard.Claims.
type guardedClaims struct{ *Claimer }

func (g guardedClaims) Purpose(id wire.RoomID) lossguard.Purpose { return g.cfg.Rooms.Purpose(id) }

// Grant is a claim, and the lease under which it was made.
type Grant struct {
	snapshot.ClaimResult
	Lease snapshot.Holder
}

// NewNonce returns a random nonce. It is never 0, which stands for no claim.
func NewNonce() snapshot.Nonce {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return snapshot.Nonce(max(1, binary.BigEndian.Uint64(b[:])>>1))
}

// Claim claims a room, retrying until the store responds or ctx is done. Retries carry the same nonce, so a claim whose
// response was lost is found again. Under a new lease it is a new claim, unless it restores one. Errors are those of a
// ClaimResult, or the cause of ctx.
func (cl *Claimer) Claim(ctx context.Context, req snapshot.ClaimRequest) (Grant, error) {
	var err error
	for range batch.Backoff.Attempts(ctx) {
		if holder := cl.lease.Holder(); holder != req.Holder || req.Nonce == 0 {
			if req.Holder = holder; req.Nonce == 0 || !req.Restore {
				req.Nonce = NewNonce()
			}
		}
		var res snapshot.ClaimResult
		res, err = cl.claimOnce(ctx, req)
		var held *snapshot.HeldError
		switch {
		case err == nil && cl.lease.Holder() == req.Holder:
			return Grant{ClaimResult: res, Lease: req.Holder}, nil
		case err == nil: // the lease was replaced: claim again under the new one
		case errors.As(err, &held) && lease.NodeOf(held.Holder) == cl.cfg.Node:
			cl.endOldLease(ctx, held.Holder)
		case errors.As(err, &held), storehealth.IsVerdict(err), errors.Is(err, lossguard.ErrAwaitsRestore):
			return Grant{}, err
		}
	}
	return Grant{}, fmt.Errorf("claim room %s: %w", req.Room, errors.Join(context.Cause(ctx), err))
}

// claimOnce sends one claim. A claim that would start a room from stored state fails while that state may be stale.
func (cl *Claimer) claimOnce(ctx context.Context, req snapshot.ClaimRequest) (snapshot.ClaimResult, error) {
	if !req.Restore {
		if err := cl.neighbors.pass(ctx, req.Room); err != nil {
			return snapshot.ClaimResult{}, err
		}
		if o := cl.cfg.Health.Shards(); o.HasRoom(req.Room) { // the shard may return without its last writes
			return snapshot.ClaimResult{}, o
		}
		guard, err := cl.cfg.Health.Gate.Pass()
		if err != nil {
			return snapshot.ClaimResult{}, err
		}
		if err := cl.Recent.Ensure(ctx, req.Room); err != nil {
			return snapshot.ClaimResult{}, fmt.Errorf("%w: %s", storehealth.ErrRecovering, err.Error()) // not wrapped: it is not the claim's result
		}
		if err := cl.cfg.Health.Loss.Pass(ctx, req.Room, guardedClaims{cl}); err != nil { // after the gate, whose guard fails if the store is lost from now on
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

// endOldLease ends a previous lease of this process that is still alive in the store. Its instances have ended, or were
// revalidated under the current lease.
func (cl *Claimer) endOldLease(ctx context.Context, old snapshot.Holder) {
	if old == cl.lease.Holder() {
		return // it has just become the current one
	}
	if err := cl.cfg.Store.EndLease(ctx, old); err != nil {
		cl.log.Debug().Err(err).Str("lease", string(old)).Msg("failed to end previous lease")
	}
}

// Tombstone ends an incarnation in the store, retrying until the store responds or ctx is done. If the store has lost
// the claim, the tombstone is written after the next heartbeat.
func (cl *Claimer) Tombstone(ctx context.Context, c snapshot.Claim) error {
	var err, callErr error
	for range batch.Backoff.Attempts(ctx) {
		switch err, callErr = cl.closes.Do(ctx, snapshot.CloseRequest{Claim: c}); {
		case callErr != nil:
			err = callErr
		case err == nil, errors.Is(err, snapshot.ErrMissing):
			cl.Recent.addTombstone(c, nil)
			return nil
		case errors.Is(err, snapshot.ErrFenced), errors.Is(err, snapshot.ErrBadRequest):
			return err
		}
	}
	return fmt.Errorf("close room %s: %w", c.Room, errors.Join(context.Cause(ctx), err))
}

// LoadLatest loads the room or tombstone with the given name. The claim is zero if there is neither.
func (cl *Claimer) LoadLatest(ctx context.Context, id wire.RoomID) (snapshot.LoadResult, error) {
	l, err := cl.loads.Do(ctx, id)
	if err == nil && !errors.Is(l.Err, snapshot.ErrNoRoom) {
		err = l.Err
	}
	if err != nil {
		return snapshot.LoadResult{}, err
	}
	return l, nil
}
