package sim

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

var wharves = []string{"wharf/small", "journaled-wharf/small", "wharf/large", "journaled-wharf/large"}

func wharfAfter(room string) string { return wharves[(slices.Index(wharves, room)+1)%len(wharves)] }

// changedFormats runs builds whose messages, replies, lookups and transfers have other types and fields. What one sends,
// no other may drop or cut short (G15).
type changedFormats struct {
	s          *simulation
	formats    [builds]func(*changedFormats) wharfFormat
	emptyAfter time.Duration

	mu      sync.Mutex
	voyages map[string]voyage // by the shipment's ID
}

// voyage is what has become of a shipment.
type voyage struct {
	from  *process
	began time.Time
}

func newChangedFormats(s *simulation, r random) workload {
	s.mixBuilds()
	w := &changedFormats{
		s: s, formats: [builds]func(*changedFormats) wharfFormat{firstFormat, formatWithPearls, newestFormat},
		emptyAfter: pick(r, []time.Duration{time.Second, time.Hour}), voyages: map[string]voyage{},
	}
	if r.oneIn(3) { // as after a renaming, neither of two builds reads all that the other sends
		w.formats[0] = formatWithGems
	}
	return w
}

func (*changedFormats) needsRollouts() {}
func (*changedFormats) needsNewest()   {}

func (w *changedFormats) kinds(p *process) []rooms.Kind {
	format := w.formats[p.build](w)
	routes := append([]rooms.Route{rooms.OnInput((*wharf).Input), rooms.OnCommand((*wharf).Command)}, format.routes...)
	k := rooms.Kind{Name: "wharf", Routes: routes, EmptyAfter: w.emptyAfter, Grace: longGrace, New: func() rooms.Handler {
		return &wharf{w: w, process: p, format: format, books: wharfBooks{Open: map[string]int{}, Last: map[string]int{}}}
	}}
	journaled := k
	k.Durability = rooms.Checkpoint(time.Second)
	journaled.Name = "journaled-wharf"
	return []rooms.Kind{k, journaled}
}

// unload checks that a handler has got all the items that the sender of v has counted.
func (w *changedFormats) unload(room, what string, v any) freight {
	f := reshape[freight](v)
	if f.items() != f.Waybill.Items {
		w.s.failf(room, "got %d of the %d items in the %s %+v", f.items(), f.Waybill.Items, what, v)
	}
	return f
}

func (w *changedFormats) departed(id string, from *process) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, repeated := w.voyages[id]; !repeated {
		w.voyages[id] = voyage{from: from, began: time.Now()}
	}
}

func (w *changedFormats) arrived(id string, at *process) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.voyages[id].from.build != at.build {
		w.s.count("shipments across builds", 1)
	}
}

func (w *changedFormats) voyage(id string) voyage {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.voyages[id]
}

// returned checks that a shipment has failed only because a build could not read it, or after an accident.
func (w *changedFormats) returned(room, id string, err error) {
	w.s.count("shipments returned", 1)
	w.s.notef("%s: %s has failed: %v", room, id, err)
	// If the lookup of a transfer's admission is unreadable, the sender learns only that the admission has failed.
	isUnreadable := slices.ContainsFunc([]string{"has no place for", "rejected the join", "cannot check the player"},
		func(why string) bool { return strings.Contains(err.Error(), why) })
	if v := w.voyage(id); !isUnreadable && !v.from.Dead() && !w.s.realTime && w.s.accidents.noneSince(v.began) {
		w.s.failf(room, "%s, which %s sent with %s, has failed: %v", id, v.from.node.name, v.from.buildName, err)
	}
}

func (w *changedFormats) run(ctx context.Context, r random) {
	for _, room := range wharves {
		if !w.s.create(r, room) {
			return
		}
	}
	var wg sync.WaitGroup
	for _, room := range wharves {
		r := r.fork()
		wg.Go(func() {
			for n := 0; r.pause(ctx, 0, 3*time.Second) && !w.s.failed(); n++ {
				w.ship(r, room, shipment{fmt.Sprint(room, "-", n), pick(r, wharves)})
			}
		})
	}
	w.sail(ctx, r)
	wg.Wait()
	if !w.s.failed() {
		w.verify(r)
	}
}

func (w *changedFormats) ship(r random, from string, s shipment) {
	if res := w.s.retry(r, http.MethodPost, commandPath(from), s.ID, string(mustJSON(s))); !res.ok() {
		w.s.failf(from, "%+v was answered %s", s, res)
	}
}

// sail has a player carry items from wharf to wharf.
func (w *changedFormats) sail(ctx context.Context, r random) {
	sailor := &hiker{player: w.s.newPlayer("sailor")}
	t, err := sailor.open(wharves[0], nil, nil, nil)
	if err != nil {
		w.s.failf(sailor.name, "join: %v", err)
		return
	}
	defer t.Close()
	sailor.tabs = []*tab{t}
	for n := 0; r.pause(ctx, 0, 4*time.Second); n++ {
		_, err := t.room.Send(mustJSON(shipment{fmt.Sprint("voyage-", n), pick(r, wharves)}))
		if err == nil {
			err = sailor.settle()
		}
		if err != nil {
			w.s.failf(sailor.name, "voyage %d has no outcome: %v", n, err)
			return
		}
	}
}

// verify checks that the newest build has handled every outcome, and that no item was lost or duplicated.
func (w *changedFormats) verify(r random) {
	books := func(room string) (b wharfBooks) {
		w.s.query(r, room, "{}", &b)
		return b
	}
	for _, room := range wharves {
		if !eventually(time.Minute, func() bool { return len(books(room).Open) == 0 }) {
			w.s.failf(room, "has no outcomes for %v", books(room).Open)
		}
	}
	sum := 0
	for _, room := range wharves {
		sum += books(room).Items
	}
	if sum != 0 {
		w.s.failf("wharf", "shipments have changed the sum of all items by %d", sum)
	}
}
