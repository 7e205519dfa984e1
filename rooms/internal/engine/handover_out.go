package engine

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms/internal/actor/record"
	"github.com/limpet-games/limpet/rooms/internal/engine/claim"
	"github.com/limpet-games/limpet/rooms/internal/engine/migration"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/handover"
	"github.com/limpet-games/limpet/wire"
)

const (
	saveFirstTimeout   = 5 * time.Second // for a room that must be saved to the store first
	freeAtLeast        = 32 << 20        // minimum bytes written before memory is returned to the OS
	freeParts          = 12              // times that memory is returned during a handover
	handGC             = 20              // GC percentage during a handover
	handoversPerCPU    = 4               // rooms handed over concurrently
	maxConcurrentSaves = 64              // rooms passing through the store concurrently
	namedLost          = 5               // rooms with losses that the log names
	besideLog          = 512             // approximate bytes per room besides its state and resume log
)

// Tally counts rooms by what they lose if they are restored from the store.
type Tally struct {
	Rooms   int `json:"rooms"`
	Rewound int `json:"rewound"` // of those, rolled back to an earlier checkpoint
	Lost    int `json:"lost"`    // of those, ended
}

// add counts a room. behind means that it has unsaved changes.
func (t *Tally) add(durable, behind bool) {
	t.Rooms++
	switch {
	case !durable:
		t.Lost++
	case behind:
		t.Rewound++
	}
}

// handoverRun is one handover of all rooms to the next process.
type handoverRun struct {
	file  *handover.Writer
	gone  []string      // kinds that the next process does not serve
	slots chan struct{} // rooms being encoded
	// overflow is set while the rooms that do not fit into shared memory are handed over. They go first.
	overflow atomic.Bool

	written atomic.Int64 // bytes since memory was last returned to the OS
	every   int64

	mu    sync.Mutex
	left  map[wire.RoomID]*leftRoom // not in the file; guarded by mu, like all fields below
	kept  Tally                     // in the file
	moved int                       // to other hosts
	why   error                     // why the first room did not get into the file
}

// leftRoom is a room that will be restored from the store.
type leftRoom struct {
	claim   snapshot.Claim
	durable bool
	behind  bool // it has unsaved changes
}

// handAll hands over every room. A room whose code has not returned by until is restored from its last checkpoint.
func (ho *Handover) handAll(ctx context.Context, file *handover.Writer, until time.Time, o HandOverOptions) *handoverRun {
	// The next process would take a claim that is in flight now for another host's, and discard the room's state.
	if !o.Away {
		ho.table.awaitReplacements(ctx, min(storeTimeout, time.Until(until)/4))
	}
	// An encoded room is garbage immediately. Collect it early, so that shared memory can take its place.
	defer debug.SetGCPercent(debug.SetGCPercent(handGC))
	var mem runtime.MemStats
	runtime.ReadMemStats(&mem)
	p := &handoverRun{
		file: file, gone: o.Gone, slots: make(chan struct{}, runtime.GOMAXPROCS(0)), left: map[wire.RoomID]*leftRoom{},
		every: max(freeAtLeast, int64(mem.HeapInuse)/freeParts),
	}
	all := ho.table.all()
	ids := make([]wire.RoomID, len(all))
	for i, r := range all {
		ids[i] = r.id
		p.expect(r)
	}
	file.Name(ids)
	fit, spare := all, []*room(nil)
	if n := fitting(all, file.Free(), o.Away); !o.Away {
		fit, spare = all[:n], all[n:]
	}
	// The store is slow. Rooms that do not need it keep running in the meantime.
	p.overflow.Store(true)
	p.hand(ctx, spare, time.Now().Add(time.Until(until)/2), maxConcurrentSaves)
	p.overflow.Store(false)
	p.hand(ctx, fit, until, handoversPerCPU*runtime.GOMAXPROCS(0))
	return p
}

// hand hands over some rooms, and clears the slice.
func (p *handoverRun) hand(ctx context.Context, all []*room, until time.Time, atOnce int) {
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	var eg errgroup.Group
	eg.SetLimit(atOnce)
	for i, r := range all {
		all[i] = nil // let it be collected
		eg.Go(func() error {
			p.handRoom(ctx, r)
			p.free()
			return nil
		})
	}
	_ = eg.Wait() // none fails
}

// handRoom hands over the room of an instance, which may end or be replaced just before its turn.
func (p *handoverRun) handRoom(ctx context.Context, r *room) {
	r.post(event{kind: evHandOver, eventData: &eventData{handover: p}})
	await(ctx, r.done)
	switch next := r.host.table.find(r.id); {
	case next != nil && next != r:
		p.expect(next)
		p.handRoom(ctx, next)
	case r.claimed.State() == claim.Unloaded:
		p.leftToStore(r, false)
	case r.claimed.State() == claim.Departed:
		p.omit(r)
	}
}

// expect records an instance that is to be handed over. Until it is, it counts as restored from an earlier checkpoint.
func (p *handoverRun) expect(r *room) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.left[r.id] = &leftRoom{claim: r.claim, durable: r.durable(), behind: true}
}

// fitting sorts rooms by the benefit of keeping them in shared memory, and estimates how many fit into free bytes.
// Rooms that the store cannot take come first, and then those with the most players per byte.
func fitting(all []*room, free int64, away bool) (n int) {
	type cargo struct {
		room    *room
		spare   int // 1 if the store can take it instead
		players int64
		size    int64
	}
	sorted := make([]cargo, len(all))
	for i, r := range all {
		s := &r.status
		s.mu.Lock()
		sorted[i] = cargo{room: r, players: int64(s.connected), size: handover.BlockBytes(int(s.bytes) + besideLog)}
		if r.durable() && !s.refused && (s.changed.IsZero() || !away) {
			sorted[i].spare = 1
		}
		s.mu.Unlock()
	}
	slices.SortFunc(sorted, func(a, b cargo) int {
		return cmp.Or(cmp.Compare(a.spare, b.spare), cmp.Compare(b.players*a.size, a.players*b.size),
			cmp.Compare(a.size, b.size))
	})
	for i, c := range sorted {
		all[i] = c.room
		if free -= c.size; free >= 0 {
			n = i + 1
		}
	}
	return n
}

// list names the remaining rooms in the file, so that the next process starts them immediately, and counts all rooms. A
// room whose name does not fit either starts when it is next requested.
func (p *handoverRun) list(l *HandoverState) {
	p.mu.Lock()
	defer p.mu.Unlock()
	l.Listed, l.Moved = p.kept, p.moved
	for _, r := range p.left {
		if err := p.file.Add(handover.Room{Claim: r.claim, InStore: true, Dirty: r.behind}, nil, nil); err != nil {
			l.Unlisted.add(r.durable, r.behind)
		} else {
			l.Listed.add(r.durable, r.behind)
		}
	}
}

// report logs how many rooms are in shared memory, and which are not and why.
func (p *handoverRun) report(log *zerolog.Logger, l *HandoverState) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if l.Failed != "" {
		log.Error().Str("cause", l.Failed).Int("written", p.kept.Rooms).Msg("no rooms written to shared memory")
	} else {
		log.Info().Int("rooms", p.kept.Rooms).Int64("bytes", p.file.Bytes()).Dur("took_ms", l.Frozen).
			Msg("rooms written to shared memory")
	}
	if len(p.left)+p.moved == 0 {
		return
	}
	var all Tally
	var names []string
	for id, r := range p.left {
		if all.add(r.durable, r.behind); (r.behind || !r.durable) && len(names) < namedLost {
			names = append(names, string(id))
		}
	}
	line := log.Warn()
	if len(names) > 0 {
		line = log.Error().Int("rewound", all.Rewound).Int("lost", all.Lost).Strs("some_of_these", names)
	}
	line.AnErr("cause", p.why).Int("stored", all.Rooms-all.Lost).Int("moved", p.moved).
		Msg("some rooms were not written to shared memory")
}

// free periodically returns memory to the OS, so that a handover does not double memory use.
func (p *handoverRun) free() {
	if n := p.written.Load(); n >= p.every && p.written.CompareAndSwap(n, 0) {
		debug.FreeOSMemory()
	}
}

// handed records that a room is in the file.
func (p *handoverRun) handed(r *room, dirty bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.left, r.id)
	p.kept.add(r.durable(), dirty)
}

// omit records that a room needs no handover.
func (p *handoverRun) omit(r *room) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.left, r.id)
}

// movedAway records that a room has migrated to another host.
func (p *handoverRun) movedAway(r *room) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.left, r.id)
	p.moved++
}

// leftToStore records that a room will be restored from the store, and whether it has unsaved changes. A room without
// durability that was closing anyway is not a loss.
func (p *handoverRun) leftToStore(r *room, behind bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r.close != nil && !r.durable() {
		delete(p.left, r.id)
	} else if l := p.left[r.id]; l != nil {
		l.behind = behind
	}
}

// leftToStoreError ends the instance of a room that will be restored from the store.
type leftToStoreError struct{ part *handoverRun }

// Error implements error.
func (leftToStoreError) Error() string { return errLeft.Error() }

// Is makes it match errLeft.
func (leftToStoreError) Is(err error) bool { return err == errLeft }

// handOver writes the room to shared memory and ends this instance. It runs in the loop. If the write fails, the room
// is left to the store or, without durability, migrated to another host.
func (r *room) handOver(now time.Time, p *handoverRun) error {
	err := r.handInto(now, p)
	switch {
	case r.failed() != nil:
		return leftToStoreError{p} // keep the stored state
	case err == nil:
		return errHandedOver
	}
	r.actor.Commit().Changed()
	p.noteReason(err)
	r.log().Debug().Err(err).Msg("room not written to shared memory")
	if !r.durable() {
		if over := r.migrateInstead(now); over != nil {
			if errors.Is(over, errMoved) {
				p.movedAway(r)
			}
			return over
		}
	}
	return leftToStoreError{p}
}

// noteReason keeps the first reason why a room did not get into the file.
func (p *handoverRun) noteReason(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.why = cmp.Or(p.why, err)
}

var errNoSpace = errors.New("shared memory is too small")

func (r *room) handInto(now time.Time, p *handoverRun) error {
	p.slots <- struct{}{}
	defer func() { <-p.slots }()
	if slices.Contains(p.gone, r.kind.Name) {
		return errors.New("the next program does not serve its kind")
	}
	if r.closesSoon() || r.Closes() {
		return errors.New("room is closing")
	}
	if err := r.storeRemainder(now); err != nil {
		return err
	}
	if p.overflow.Load() {
		return errNoSpace
	}
	r.actor.Flush(now)
	r.share(now)
	if err := r.emit(r.ctx); err != nil {
		return err
	}
	at := handover.Room{Claim: r.claim, Dirty: r.save.Unsaved()}
	migrationState, err := r.actor.PackUnsaved(now, p.logBytes(r.save.Bytes()))
	if err != nil {
		return err
	}
	_, err = r.actor.Encoder().EncodeFor(func(body []byte, cut record.Mark) error {
		at.Saves, at.Journal, at.StateVersion = r.save.Seq(), cut.Journal(), cut.StateVersion()
		p.written.Add(int64(len(body) + len(migrationState)))
		return p.file.Add(at, body, migrationState)
	})
	if err == nil {
		p.handed(r, at.Dirty)
	}
	return err
}

// logBytes returns how much of its resume log a room with the given state size may keep: its share of the free memory,
// or at least the rest of its last page. A truncated log costs late members a gap, which is better than a room that
// does not fit.
func (p *handoverRun) logBytes(state int) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	share := p.file.Free() / int64(max(1, len(p.left)))
	return int(max(share, handover.BlockBytes(state+besideLog))) - state - besideLog
}

// migrateInstead migrates a room that does not fit into shared memory, and returns why this instance ends. It returns
// nil if the room is still here.
func (r *room) migrateInstead(now time.Time) error {
	h := r.host
	if h.cfg.Place == nil {
		return nil
	}
	n, err := h.cfg.Place(r.want(), func(id directory.NodeID) bool { return id == h.cfg.Node })
	if err != nil {
		return nil
	}
	l, err := h.migrator.dial(r.ctx, n.ID, n.Link)
	if err != nil {
		return nil
	}
	d := newDeparture(target{node: n.ID, addr: n.Link}, l, 0)
	over := r.moveOut(now, d)
	h.metrics.moved(<-d.done, migration.Handover)
	return over
}

// storeRemainder stores what cannot pass to the next process in memory. If that is needed during a store outage, the
// room rolls back to its stored state. For a journaled room that is its last durable entry, which covers all output.
func (r *room) storeRemainder(now time.Time) error {
	switch {
	case r.host.Health.Bypassed() && r.save.Journaling():
		return errors.New("room needs its journal, but the store is unreachable")
	case r.host.Health.Bypassed() && r.actor.Waiting() > 0:
		return errors.New("room has pending Durable callbacks, but the store is unreachable")
	case r.host.Health.Bypassed():
		return nil
	}
	if stays, over := r.awaitJournal(); stays != nil || over != nil {
		return errors.Join(stays, over)
	}
	return r.save.SaveForHandover(now, saveFirstTimeout)
}
