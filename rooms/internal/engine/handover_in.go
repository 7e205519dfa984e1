package engine

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/claimer"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/handover"
	"github.com/limpet-games/limpet/wire"
)

// Results of adopting a room from the previous process.
const (
	adoptedShared   = "shared"    // resumed from shared memory
	adoptedStored   = "stored"    // restored from the store
	adoptedElse     = "elsewhere" // it runs on another host, or has ended
	adoptedRefused  = "failed"    // it failed to load, and stays in the store
	adoptedUnknown  = "unknown_kind"
	adoptedUnusable = "unusable" // the whole file, counted once
)

// Losses that a handover can cause.
const (
	lossRewound = "rewound" // rolled back to an earlier checkpoint
	lossOver    = "lost"    // ended, or failed to load
)

const (
	adoptServeTimeout = 3 * time.Second // for the store; then links are served although rooms still wait
	waitsAgain        = 5 * time.Second // between notifications that rooms still wait
	claimsAhead       = 4               // batches of claims acquired ahead of the rooms
	adoptParts        = 16              // garbage collections during an adoption
)

// adoption is the state of adopting the previous process's rooms.
type adoption struct {
	done  chan struct{} // closed when it is complete
	tell  sync.Once     // calls Config.Adopted
	waits atomic.Bool   // for the store; nothing has changed yet

	mu     sync.Mutex
	report Adoption // guarded by mu
}

// Adoption describes how a host adopted its predecessor's rooms in a handover.
type Adoption struct {
	Restarts int    // handovers of this process so far
	Build    string // of the predecessor
	Rooms    int
	Shared   int // restored from shared memory
	Stored   int // restored from the store, on demand at the latest
	Other    int // live on another host, closed, or failed to load
	// Rewound counts the rooms that rolled back to an earlier checkpoint, on any host. Lost counts those that are gone
	// or failed to load. All other rooms continued unchanged.
	Rewound  int
	Lost     int
	Bytes    int64
	FrozenMS float64 // time to write the rooms
	AdoptMS  float64 // time to adopt them
	TotalMS  float64 // time from the command until the last room ran
	Error    string
}

// Adoption reports the result of the last handover. It returns false if there was none, or if it is in progress.
func (ho *Handover) Adoption() (Adoption, bool) {
	a := &ho.adoption
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.report, isDone(a.done) && (a.report.Restarts > 0 || a.report.Rooms > 0)
}

func (ho *Handover) mayServe() {
	ho.adoption.tell.Do(func() {
		if ho.cfg.Adopted != nil {
			ho.cfg.Adopted()
		}
	})
}

// reserve keeps rooms from starting until adopt knows which are in shared memory. Call it before the table opens: a
// request that has waited for this process would otherwise load its room's last checkpoint.
func (ho *Handover) reserve() {
	if ho.cfg.Shared != "" {
		_, err := handover.Peek(ho.cfg.Shared) // adopt reports the error
		ho.adoption.waits.Store(err == nil)
	}
}

// adopt resumes the rooms in shared memory. They were left by this process before it executed the new program, or by an
// earlier process of the same name.
func (ho *Handover) adopt(ctx context.Context) {
	began := time.Now()
	defer ho.mayServe()
	defer close(ho.adoption.done)
	defer ho.adoption.waits.Store(false)
	var rep Adoption
	var listed Tally
	var failed string
	if in := ho.cfg.Inherited; in != nil {
		rep.Restarts, rep.FrozenMS = in.Marks, ms(in.Frozen)
		listed, failed = in.Listed, in.Failed
		ho.fromStore(&rep, in.Unlisted)
		rep.Rooms, rep.Other = rep.Rooms+in.Moved, rep.Other+in.Moved
		defer ho.endMark(ho.cfg.Node, lease.RestartMarker(ho.cfg.Node, in.Marks), "")
		began = in.Began
	}
	if ho.cfg.Shared == "" {
		return
	}
	file, err := ho.takeFile(ctx)
	switch {
	case errors.Is(err, handover.ErrNone) && ho.cfg.Inherited == nil:
		return
	case err != nil:
		rep.Error = cmp.Or(failed, err.Error())
		ho.fromStore(&rep, listed)
		ho.metrics.adopted.WithLabelValues(adoptedUnusable).Inc()
		ho.log.Warn().Err(err).Msg("restoring the previous process's rooms from the store")
	default:
		ho.adoptAll(ctx, file, &rep)
		if node := lease.NodeOf(file.Lease); node != ho.cfg.Node {
			ho.endMark(node, file.Mark, file.Lease)
		}
		file.Close()
	}
	rep.TotalMS = ms(time.Since(began))
	ho.adoption.mu.Lock()
	ho.adoption.report = rep
	ho.adoption.mu.Unlock()
	ho.metrics.restartLosses.WithLabelValues(lossRewound).Add(float64(rep.Rewound))
	ho.metrics.restartLosses.WithLabelValues(lossOver).Add(float64(rep.Lost))
	level := zerolog.InfoLevel
	if rep.Rewound+rep.Lost > 0 {
		level = zerolog.ErrorLevel
	}
	ho.log.WithLevel(level).Int("rooms", rep.Rooms).Int("shared", rep.Shared).Int("stored", rep.Stored).
		Int("other", rep.Other).
		Int("rewound", rep.Rewound).Int("lost", rep.Lost).Float64("took_ms", rep.TotalMS).
		Msg(reason.LogAdopted)
}

// takeFile waits for the store, and then takes ownership of the file. Until then it changes nothing, so the next
// process still finds the rooms if this one exits.
func (ho *Handover) takeFile(ctx context.Context) (*handover.Reader, error) {
	head, err := handover.Peek(ho.cfg.Shared)
	if err != nil {
		return handover.Take(ho.cfg.Shared) // for its error
	}
	fault.Point("adopt.found")
	late := time.AfterFunc(adoptServeTimeout, ho.mayServe)
	defer late.Stop()
	for !ho.lease.Granted() {
		round, cancel := context.WithTimeout(ctx, waitsAgain)
		err := ho.lease.AwaitGranted(round)
		cancel()
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if err != nil {
			ho.log.Warn().Str("of", head.Node).Msg("rooms of the previous process remain in shared memory: store unreachable")
			if ho.cfg.Waits != nil {
				ho.cfg.Waits(lease.NodeOf(head.Lease))
			}
		}
	}
	if !ho.cfg.awaitGate(ctx) { // meanwhile other hosts may take the rooms over
		return nil, context.Cause(ctx)
	}
	return ho.file.Take(ctx, head)
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// endMark records the end of a node's handover in the store, and notifies the other nodes.
func (ho *Handover) endMark(node directory.NodeID, mark, holder snapshot.Holder) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	for _, l := range []snapshot.Holder{mark, holder} {
		if l == "" {
			continue
		}
		if err := ho.cfg.Store.EndLease(ctx, l); err != nil {
			ho.log.Warn().Err(err).Str("lease", string(l)).Msg("failed to end a lease of the previous process; it will expire")
		}
	}
	ho.mayServe()
	if ho.cfg.Back != nil {
		ho.cfg.Back(node)
	}
}

// Rooms that wait for Hooks.BeforeStart to copy them share the store's round trips. The larger they are, the fewer do so, to limit memory.
const (
	maxConcurrentCopies = batch.MaxSize * batch.Concurrency
	smallCopy           = 32 << 10
	largeCopy           = smallCopy * maxConcurrentCopies / maxConcurrentSaves
)

// adoptAll adopts every room in a file.
func (ho *Handover) adoptAll(ctx context.Context, file *handover.Reader, rep *Adoption) {
	fault.Point("adopt.taken")
	rep.Build = file.Build
	ho.putTablesFirst(file.Rooms)
	flights := ho.table.expectAll(file, ho.kinds)
	ho.adoption.waits.Store(false)
	late := time.AfterFunc(adoptServeTimeout, ho.mayServe)
	defer late.Stop()
	if err := ho.lease.AwaitGranted(ctx); err != nil {
		for _, f := range flights {
			f.err = &wire.Error{Code: wire.CodeUnavailable, RetryMS: 200, Text: "host is not running"}
			ho.table.endActivation(f)
		}
		rep.Error = err.Error()
		return
	}
	began := time.Now()
	waste := newGCPacer(file.Rooms)
	handed := make(chan []takenClaim, claimsAhead)
	go func() {
		defer close(handed)
		for part := range slices.Chunk(file.Rooms, batch.MaxSize) {
			handed <- ho.takeClaims(ctx, file.Store, part)
		}
	}()
	var mu sync.Mutex
	ho.cfg.hooks.BeforeAdoption(ctx)
	var here, stored, copied errgroup.Group
	copied.SetLimit(maxConcurrentCopies)
	here.SetLimit(runtime.GOMAXPROCS(0))
	stored.SetLimit(maxConcurrentSaves)
	for part := range handed {
		for _, on := range part {
			eg := &here
			switch waitsForCopy := ho.cfg.hooks.NeedsState(on.room.Claim); {
			case on.room.InStore:
				eg = &stored
			case waitsForCopy && on.room.Size() <= smallCopy:
				eg = &copied
			case waitsForCopy && on.room.Size() <= largeCopy:
				eg = &stored
			}
			eg.Go(func() error {
				result := ho.adoptOne(ctx, file, on, flights[on.room.Claim.Room])
				waste.add(on.room.Size())
				ho.metrics.adopted.WithLabelValues(result).Inc()
				mu.Lock()
				defer mu.Unlock()
				k, served := ho.kinds[on.room.Claim.Room.Kind()]
				countAdopted(rep, result, on.room, !served || k.Durability != rooms.None())
				return nil
			})
		}
	}
	_, _, _ = here.Wait(), stored.Wait(), copied.Wait() // none fails
	rep.AdoptMS = ms(time.Since(began))
}

// gcPacer collects garbage while rooms are read from shared memory, so that buffers, unread data and rooms together
// take little more memory than the rooms alone. On its own, the collector would run at every small increase.
type gcPacer struct {
	every int64
	since atomic.Int64 // bytes read since the last collection
}

func newGCPacer(all []handover.Room) *gcPacer {
	var size int64
	for i := range all {
		size += int64(all[i].Size())
	}
	return &gcPacer{every: max(freeAtLeast, size/adoptParts)}
}

func (w *gcPacer) add(n int) {
	if now := w.since.Add(int64(n)); now >= w.every && w.since.CompareAndSwap(now, 0) {
		runtime.GC()
	}
}

// fromStore counts rooms that stay in the store until they are requested.
func (ho *Handover) fromStore(a *Adoption, t Tally) {
	ho.metrics.adopted.WithLabelValues(adoptedStored).Add(float64(t.Rooms - t.Lost))
	a.Rooms += t.Rooms
	a.Stored += t.Rooms - t.Lost
	a.Other += t.Lost
	a.Rewound += t.Rewound
	a.Lost += t.Lost
}

// takenClaim is a room from shared memory and its new claim.
type takenClaim struct {
	room *handover.Room
	grant
	err error
}

// takeClaims moves some rooms' claims to this process's lease, with new nonces. It retries until the store responds.
func (ho *Handover) takeClaims(ctx context.Context, from handover.Store, part []handover.Room) []takenClaim {
	out := make([]takenClaim, len(part))
	var asking sync.WaitGroup
	for i := range part {
		out[i].room = &part[i]
		if part[i].InStore && ho.cfg.Inherited != nil {
			continue // its claim names this process's lease
		}
		asking.Go(func() { out[i].grant, out[i].err = ho.takeClaim(ctx, from, part[i].Claim) })
	}
	asking.Wait()
	fault.Point("adopt.claimed")
	return out
}

func (ho *Handover) takeClaim(ctx context.Context, from handover.Store, c snapshot.Claim) (grant, error) {
	holder := ho.lease.Holder()
	next, err := ho.claims.HandOffUntil(ctx, snapshot.HandOffRequest{Claim: c, Holder: holder, Nonce: claimer.NewNonce()})
	if errors.Is(err, snapshot.ErrMissing) { // the store lost the room, but it is in shared memory
		if err := ho.file.CheckRestore(ctx, from, c); err != nil {
			return grant{}, err
		}
		return granted(ho.claims.Claim(ctx, claimer.RestoreOf(c)))
	}
	return grant{ClaimResult: snapshot.ClaimResult{Claim: next}, Lease: holder}, err
}

// adoptOne resumes one room from shared memory or, failing that, from the store.
func (ho *Handover) adoptOne(ctx context.Context, file *handover.Reader, on takenClaim, f *pendingActivation) string {
	if f == nil {
		if _, served := ho.kinds[on.room.Claim.Room.Kind()]; served {
			return adoptedElse // a request started it earlier
		}
		ho.releaseUnserved(ctx, file, on)
		return adoptedUnknown
	}
	err := on.err
	if err == nil && !ho.tables.Holds(f.kind.Name) {
		err = ho.tables.Await(ctx)
	}
	if err == nil && !on.room.InStore {
		if err = ho.adoptShared(f, file, on); err == nil {
			ho.table.endActivation(f)
			return adoptedShared
		}
		ho.log.Warn().Err(err).Str("room", string(f.id)).Msg("failed to adopt room from shared memory: restoring it " +
			"from the store")
	}
	file.Free(on.room)
	f.err = &wire.Error{Code: wire.CodeUnavailable, RetryMS: 100, Text: "room is being restored from the store"}
	ho.table.endActivation(f)
	if errors.As(err, new(*snapshot.HeldError)) || errors.Is(err, snapshot.ErrFenced) {
		return adoptedElse
	}
	_, err = ho.starter.Activate(ctx, f.id, wire.ModeJoin, on.room.Claim.Epoch)
	var held *directory.HeldElsewhere
	switch {
	case err == nil:
		ho.placed(f.id)
		return adoptedStored
	case errors.As(err, &held), wire.CodeOf(err).Code == wire.CodeNoRoom:
		return adoptedElse
	}
	ho.log.Error().Err(err).Str("room", string(f.id)).Msg(reason.LogAdoptionFailed)
	return adoptedRefused
}

// releaseUnserved moves the claim of a room whose kind is not served here to a lease that is about to end, so that any
// host that serves the kind can take it.
func (ho *Handover) releaseUnserved(ctx context.Context, file *handover.Reader, on takenClaim) {
	c, holder := on.room.Claim, file.Lease // of the previous process
	if on.grant.Claim.Room != "" {
		c = on.grant.Claim
	}
	if in := ho.cfg.Inherited; in != nil {
		holder = lease.RestartMarker(ho.cfg.Node, in.Marks)
	}
	if _, err := ho.claims.HandOffUntil(ctx, snapshot.HandOffRequest{Claim: c, Holder: holder, Nonce: claimer.NewNonce()}); err != nil {
		ho.log.Warn().Err(err).Str("room", string(c.Room)).Msg("failed to release the claim of a room whose kind is not" +
			" served here")
	}
}

// adoptShared resumes a room from shared memory.
func (ho *Handover) adoptShared(f *pendingActivation, file *handover.Reader, on takenClaim) error {
	now := time.Now()
	var r *room
	err := file.Read(on.room, func(body, migrationState []byte) (err error) {
		from := startState{body: body, migrationState: migrationState, seq: on.room.Saves, version: on.room.StateVersion,
			journal: snapshot.Journal{Base: on.room.Journal}}
		if !f.kind.Durability.Journaled() { // skip a superseded instance's deltas
			from.journal.Base = max(from.journal.Base, on.grant.Journal.Last())
		}
		ready, err := ho.starter.prepare(f.kind, on.Claim, from, now)
		if err != nil {
			countFailure(ho.supervisor.calls, f.id, "did not load or start", err)
			ho.supervisor.failures.loads.Add(1)
			return err
		}
		file.Free(on.room)
		if r, err = ho.starter.start(f.kind, on.grant, ready, startState{seq: from.seq, journal: from.journal}, now); err != nil {
			ho.supervisor.loadFailed(f.id, err)
		}
		return err
	})
	if err != nil {
		return err
	}
	r.save.Adopted(now, on.room.Dirty)
	if !ho.starter.addSuccessor(r) {
		r.discard()
		return errors.New("host lost its lease during adoption")
	}
	fault.Point("adopt.resumed")
	ho.placed(f.id)
	return nil
}

// placed registers a room with the directory.
func (ho *Handover) placed(id wire.RoomID) {
	if r := ho.table.find(id); r != nil {
		ho.cfg.placed(r.location())
	}
}

// countAdopted adds a room's result to the report.
func countAdopted(a *Adoption, result string, r *handover.Room, durable bool) {
	a.Rooms++
	switch result {
	case adoptedShared:
		a.Shared++
		a.Bytes += int64(r.Size())
		return
	case adoptedStored:
		a.Stored++
	default:
		a.Other++
	}
	switch {
	case result == adoptedRefused, !durable:
		a.Lost++
	case r.Dirty:
		a.Rewound++
	}
}
