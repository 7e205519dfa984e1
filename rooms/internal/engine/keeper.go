package engine

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	keepEvery  = 10 * time.Minute // between two looks through the store
	firstLook  = time.Minute      // after the start: until then players whose hosts died are back
	keepShare  = 10               // a look keeps the store busy for one part in so many of its time
	maxKeeping = time.Minute      // for one page of a look

	// A store that comes back from a backup shows rooms as resting that run by now. Their hosts get this long to say so.
	steadyFor = 30 * time.Second

	fillEvery = 10 * time.Second // between two questions how full the store is
)

// keeper looks through the store now and then. It removes rooms that nobody has used for as long as their kind is kept,
// and what crashes left of rooms without durability. It also counts what is saved. For each kind one host does that: the
// one that has run for longest, as gossip knows. If two think that it is them, they do the same twice.
type keeper struct {
	host         *Host
	rooms, bytes *prometheus.GaugeVec
	ended        *prometheus.CounterVec

	used, limit *prometheus.GaugeVec
	fullest     atomic.Pointer[snapshot.Fill] // the part with the least room; nil until it is known
	async       atomic.Bool                   // the store has replicas that writes do not wait for
}

func newKeeper(h *Host) *keeper {
	f := factory{h.cfg.Metrics}
	return &keeper{
		host: h,
		rooms: f.gauges("limpet_store_rooms", "Rooms in the store, live or not, by kind. One host counts each kind, "+
			"every ten minutes.", "kind"),
		bytes: f.gauges("limpet_store_rooms_bytes", "Bytes of the last checkpoints of these rooms, by kind. The store "+
			"also keeps the ones before.", "kind"),
		ended: f.counters("limpet_store_rooms_removed_total", "Saved rooms removed by this host because nobody had used "+
			"them for long, by kind.", byKind(h, otherKinds)),
		used: f.gauges("limpet_store_used_bytes", "Memory that Redis uses, or the size of the database's file, by "+
			"node of the store.", "store"),
		limit: f.gauges("limpet_store_limit_bytes", "How much the store can use: Redis' maxmemory or else its machine's "+
			"memory, or the file and what is free on its disk. 0 if that is not known.", "store"),
	}
}

// removed counts a room that was removed.
func (k *keeper) removed(kind string) {
	if k.host.kinds[kind] == nil {
		kind = otherKinds
	}
	k.ended.WithLabelValues(kind).Inc()
}

// every is the time between two looks. A kind that is kept for a short time needs more of them.
func (k *keeper) every() time.Duration {
	every := keepEvery
	for kind := range k.host.kinds {
		if keep, ends := k.host.keepFor(kind); ends && keep > 0 {
			every = min(every, max(keep/4, time.Second))
		}
	}
	return every
}

// run looks through the store until ctx is done.
func (k *keeper) run(ctx context.Context) error {
	every := k.every()
	for wait := min(every, firstLook); ; wait = every {
		if sleep(ctx, wait); ctx.Err() != nil {
			return nil
		}
		if err := k.look(ctx); err != nil && ctx.Err() == nil {
			k.host.log.Warn().Err(err).Msg("can't look through the store for rooms that nobody uses")
		}
	}
}

// mine reports whether this host is the one that looks after a kind: of those that serve it, or of all if none does, the
// one that started first.
func (k *keeper) mine(kind string) bool {
	if k.host.cfg.Peers == nil {
		return true
	}
	var first, serving *directory.Node
	for _, n := range k.host.cfg.Peers() {
		if first == nil || n.Before(first) {
			first = n
		}
		if n.Serves(kind) && (serving == nil || n.Before(serving)) {
			serving = n
		}
	}
	first = cmp.Or(serving, first)
	return first == nil || first.ID == k.host.cfg.Node
}

// look goes through the store once.
func (k *keeper) look(ctx context.Context) error {
	h := k.host
	mine := map[string]bool{} // by kind, as far as was asked
	is := func(kind string) bool {
		yes, known := mine[kind]
		if !known {
			yes = k.mine(kind)
			mine[kind] = yes
		}
		return yes
	}
	needed := is("") // for kinds that nobody serves
	for kind := range h.kinds {
		needed = is(kind) || needed
	}
	if !needed || h.storeAway() || !h.lease.granted() || h.lease.split.minority.Load() {
		k.publish(census{})
		return nil
	}
	all := census{}
	rem := h.newRemoval(func(id wire.RoomID) (time.Duration, bool) {
		keep, ends := h.keepFor(id.Kind())
		return keep, ends && h.kinds[id.Kind()] != nil && is(id.Kind())
	})
	rem.removed = func(kind string, bytes int64) { all.add(kind, -1, -bytes) }
	for cursor := ""; ; {
		for !h.storeSteady(steadyFor) {
			if sleep(ctx, time.Second); ctx.Err() != nil {
				return nil
			}
		}
		began := time.Now()
		page, next, err := k.page(ctx, cursor, rem)
		if err != nil {
			return err
		}
		for _, e := range page {
			if !e.Closed && is(e.Claim.Room.Kind()) {
				all.add(e.Claim.Room.Kind(), 1, e.Bytes)
			}
		}
		if cursor = next; cursor == "" {
			break
		}
		if sleep(ctx, (keepShare-1)*time.Since(began)); ctx.Err() != nil {
			return nil
		}
	}
	k.publish(all)
	if rem.rooms > 0 {
		h.log.Info().Int64("rooms", rem.rooms).Int64("bytes", rem.bytes).Msg("rooms that nobody used are removed from the store")
	}
	return nil
}

// page looks at one page of rooms, and removes what can go.
func (k *keeper) page(ctx context.Context, cursor string, rem *removal) (page []snapshot.Entry, next string, err error) {
	ctx, cancel := context.WithTimeout(ctx, maxKeeping)
	defer cancel()
	if page, next, err = k.host.cfg.Store.List(ctx, cursor, listMost); err != nil {
		return nil, "", err
	}
	err = rem.page(ctx, page)
	return page, next, err
}

func (k *keeper) publish(all census) {
	k.rooms.Reset()
	k.bytes.Reset()
	for kind, t := range all {
		k.rooms.WithLabelValues(kind).Set(float64(t.Rooms))
		k.bytes.WithLabelValues(kind).Set(float64(t.Bytes))
	}
}

// watchFill asks how full the store is until ctx is done.
func (k *keeper) watchFill(ctx context.Context) error {
	store := snapshot.MeasuredOf(k.host.cfg.Store)
	for store != nil && ctx.Err() == nil {
		k.measure(ctx, store)
		sleep(ctx, fillEvery)
	}
	return nil
}

func (k *keeper) measure(ctx context.Context, store snapshot.Measured) {
	ctx, cancel := context.WithTimeout(ctx, batchWithin)
	defer cancel()
	all, err := store.Fill(ctx)
	if err != nil {
		k.host.log.Debug().Err(err).Msg("can't ask how full the store is")
		return // the last answer stands: it fills slowly
	}
	k.used.Reset()
	k.limit.Reset()
	var fullest *snapshot.Fill
	for i, f := range all {
		k.used.WithLabelValues(f.Part).Set(float64(f.Used))
		k.limit.WithLabelValues(f.Part).Set(float64(f.Limit))
		if f.Limit > 0 && (fullest == nil || float64(f.Used)/float64(f.Limit) > float64(fullest.Used)/float64(fullest.Limit)) {
			fullest = &all[i]
		}
	}
	k.fullest.Store(fullest)
	k.async.Store(slices.ContainsFunc(all, func(f snapshot.Fill) bool { return f.AsyncReplicas > 0 }))
}

// StoreFill returns the fullest part of the store, and false if that is not known.
func (h *Host) StoreFill() (snapshot.Fill, bool) {
	f := h.keeper.fullest.Load()
	if f == nil {
		return snapshot.Fill{}, false
	}
	return *f, true
}
