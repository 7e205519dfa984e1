package sim

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// transfers has players carry items around a ring of four rooms, with detours to matches. It checks that each is in exactly one room, with the
// data of the latest transfer, and sees only states that a room had.
type transfers struct {
	s        *simulation
	ring     []string
	tickTime time.Duration
}

func newTransfers(s *simulation, r random) workload {
	w := &transfers{s: s, tickTime: pick(r, []time.Duration{0, 30 * time.Millisecond, 150 * time.Millisecond})}
	for i := range 4 {
		w.ring = append(w.ring, fmt.Sprintf("%s/z%d", pick(r, []string{"zone", "journaled-zone"}), i))
	}
	return w
}

func (w *transfers) kinds(*process) []rooms.Kind {
	k := rooms.Kind{Name: "zone", TickRate: 5, Grace: longGrace, EmptyAfter: 500 * time.Millisecond}
	if w.tickTime == 0 && w.s.Busy {
		k.TickRate = 20 // so that the budget spaces its checkpoints
	}
	k.New = func() rooms.Handler { return &zone{zoneView{Bag: rooms.Own[bag]{}}, w.tickTime} }
	k.Routes = []rooms.Route{rooms.OnJoin((*zone).Join), rooms.OnInput((*zone).Input), rooms.OnRequest((*zone).Request), rooms.OnCommand((*zone).Command)}
	journaled := k
	k.Durability = rooms.Checkpoint(time.Second)
	journaled.Name, journaled.Durability = "journaled-zone", rooms.Journal()
	match := []rooms.Kind{k, journaled}[w.s.Seed%2]
	match.Name = matchKind
	porch := match
	porch.Name, porch.Grace, porch.TickRate = porchKind, porchGrace, 0
	porch.New = func() rooms.Handler { return porchRoom{k.New().(visitedZone)} }
	porch.Routes = []rooms.Route{rooms.OnJoin(porchRoom.Join), rooms.OnInput(porchRoom.Input)}
	return []rooms.Kind{k, journaled, match, porch}
}

func (w *transfers) run(ctx context.Context, r random) {
	var travelers []*traveler
	var wg sync.WaitGroup
	if r := r.fork(); r.oneIn(3) {
		wg.Go(func() { w.missTransfers(ctx, r) })
	}
	if r := r.fork(); r.oneIn(3) {
		wg.Go(func() { w.commute(ctx, r) })
	}
	for i := range 3 {
		t := &traveler{
			player: w.s.newPlayer(fmt.Sprint("traveler-", i)), ring: w.ring, changed: make(chan struct{}, 1),
			stops: []stop{{room: w.ring[i%2]}}, asks: map[int]int{},
		}
		r := r.fork()
		travelers = append(travelers, t)
		wg.Go(func() { t.run(ctx, r) })
	}
	wg.Wait()
	if w.s.failed() {
		return
	}
	found := map[rooms.MemberID][]stop{}
	candidates := slices.Clone(w.ring)
	for _, t := range travelers {
		if room := t.stops[len(t.stops)-1].room; !slices.Contains(candidates, room) {
			candidates = append(candidates, room)
		}
	}
	for _, room := range candidates {
		var bags map[rooms.MemberID]bag
		if w.s.retry(r, http.MethodGet, roomPath(room), "", "").status != http.StatusNotFound && w.s.query(r, room, "bags", &bags) {
			for id, b := range bags {
				found[id] = append(found[id], stop{room, b})
			}
		}
	}
	for _, t := range travelers {
		if want := t.stops[len(t.stops)-1:]; !slices.Equal(found[t.member], want) {
			w.s.failf(t.name, "member %d is in %+v, want %+v", t.member, found[t.member], want)
		}
		w.s.count("transfers", len(t.stops)-1)
	}
	w.verifyUnloaded()
}

// verifyUnloaded checks that the closed matches leave memory, now that their members have arrived elsewhere.
func (w *transfers) verifyUnloaded() {
	for _, n := range w.s.hosts {
		var stays string
		if !eventually(time.Minute, func() bool {
			live, err := w.s.liveRooms(n)
			i := slices.IndexFunc(live, func(r liveRoom) bool { return strings.HasPrefix(r.Room, matchKind) && r.Labels[usedLabel] != "" })
			if i >= 0 {
				stays = live[i].Room
			}
			return err == nil && i < 0
		}) {
			w.s.failf(stays, "has closed, but stays in the memory of %s", n.name)
		}
	}
}

// stop is where a traveler should be after some trip, and with what.
type stop struct {
	room string
	bag  bag
}

// traveler is one membership, which passes from room to room and from tab to tab.
type traveler struct {
	*player
	ring     []string
	changed  chan struct{}
	member   rooms.MemberID
	tabs     []*travelerTab // that have not been replaced
	requests sync.WaitGroup
	stays    stayChecker

	mu     sync.Mutex
	stops  []stop      // by the number of trips; the last may not have been reached
	tokens [][]byte    // every resume token so far
	asks   map[int]int // how many tabs have asked, by the number of earlier trips
}

type travelerTab struct {
	*tab
	asked int // the number of stops when the tab last asked for a trip

	// Guarded by traveler.mu.
	trips int // in the last bag that it saw; -1 before the first
	token []byte
}

func (t *traveler) run(ctx context.Context, r random) {
	defer t.requests.Wait()
	defer t.closeTabs()
	if err := t.openTab(nil); err != nil {
		t.s.failf(t.name, "join: %v", err)
		return
	}
	t.member = rooms.MemberID(t.tabs[0].room.Status().Member)
	reload, duplicate := t.s.listen(reloadTab), t.s.listen(duplicateTab)
	maxStay := pick(r, []time.Duration{time.Second, 3 * time.Second, 6 * time.Second})
	for ctx.Err() == nil && t.dropEndedTabs() && !t.s.failed() {
		if t.arrived() {
			time.Sleep(r.between(0, pick(r, []time.Duration{0, maxStay, maxStay, maxStay})))
			t.plan(r)
		}
		t.ask(r)
		select {
		case <-reload:
			t.reload()
		case <-duplicate:
			t.duplicate(r)
		case <-t.changed:
		case <-ctx.Done():
		}
	}
	settled := func() bool {
		t.ask(r)
		return t.s.failed() || !t.dropEndedTabs() || len(t.tabs) == 1 && t.arrived()
	}
	if !eventually(time.Minute, settled) {
		t.s.failf(t.name, "has %d tabs and has not reached %+v", len(t.tabs), t.stops[len(t.stops)-1])
	}
}

// openTab opens a tab that resumes with a token, or joins the first room.
func (t *traveler) openTab(token []byte) (err error) {
	tb := &travelerTab{trips: -1, token: token}
	tap := &wiretap{resume: token, received: func(msg []byte) {
		if token := resumeToken(msg); token != nil {
			t.mu.Lock()
			defer t.mu.Unlock()
			tb.token, t.tokens = token, append(t.tokens, token)
		}
	}}
	tb.tab, err = t.open(t.stops[0].room, nil, t.stays.watch(t.player, tap), func(r *client.Room, e client.Event) {
		switch e := e.(type) {
		case *client.Shared:
			if e.Version != 0 {
				t.see(tb, r)
			}
		case *client.Left:
			notify(t.changed)
		}
	})
	if err == nil {
		t.tabs = append(t.tabs, tb)
	}
	return err
}

// see checks a state that a tab shows.
func (t *traveler) see(tb *travelerTab, r *client.Room) {
	var v zoneView
	if err := r.Sees(&v); err != nil || v.Checksum != v.checksum() {
		t.s.failf(t.name, "sees a state that %s never had: %+v, %v", r.ID(), v, err)
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, b := range v.Bag { // none in the last state of a room that it has left
		at := stop{v.Room, b}
		if b.Trips < tb.trips || b.Trips >= len(t.stops) || at != t.stops[b.Trips] {
			t.s.failf(t.name, "is at %+v after trip %d, want %+v", at, tb.trips, t.stops[max(0, tb.trips):])
		} else if b.Trips > tb.trips {
			t.s.notef("%s has arrived at %+v", t.name, at)
			tb.trips = b.Trips
			notify(t.changed)
		}
	}
}

// arrived reports whether a tab has seen the last stop.
func (t *traveler) arrived() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.ContainsFunc(t.tabs, func(tb *travelerTab) bool { return tb.trips == len(t.stops)-1 })
}

// plan adds a stop: mostly the next room of the ring, sometimes any other, or a new match.
func (t *traveler) plan(r random) {
	t.mu.Lock()
	defer t.mu.Unlock()
	last, step := t.stops[len(t.stops)-1], pick(r, []int{1, 1, 1, 2, 3})
	to := t.ring[(slices.Index(t.ring, last.room)+step)%len(t.ring)]
	if r.oneIn(6) || strings.HasPrefix(last.room, matchKind) && r.oneIn(2) {
		to = fmt.Sprintf("%s/%s-%d", matchKind, t.name, len(t.stops))
	}
	t.stops = append(t.stops, stop{to, bag{last.bag.Trips + 1, last.bag.Items + 1 + r.IntN(100)}})
}

// ask has each tab that is at the last stop but one ask for the trip, once.
func (t *traveler) ask(r random) {
	for _, tb := range t.tabs {
		t.mu.Lock()
		n, trips := len(t.stops), tb.trips
		t.mu.Unlock()
		if trips < 0 || trips != n-2 || tb.asked == n {
			continue
		}
		tb.asked = n
		t.mu.Lock()
		t.asks[trips]++
		t.mu.Unlock()
		from, to := t.stops[n-2], t.stops[n-1]
		data := mustJSON(trip{After: trips, Item: to.bag.Items - from.bag.Items, To: to.room})
		t.s.notef("%s in %s asks for %s", t.name, from.room, data)
		how := pick(r, []func(*travelerTab, int, []byte){t.request, t.send})
		t.requests.Go(func() { how(tb, trips, data) })
	}
}

// send asks for a trip by an input, which must become durable unless another tab was faster.
func (t *traveler) send(tb *travelerTab, trips int, data []byte) {
	_, err := tb.room.Send(data)
	if err == nil {
		err = tb.room.Settle(context.Background())
	}
	ended := tb.over() != nil // dropEndedTabs checks why
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil && !ended && !t.returnedLocked(trips) && !errors.Is(err, client.ErrClosed) && t.asks[trips] == 1 && t.asks[trips+1] <= 1 {
		t.s.failf(t.name, "input %s did not settle: %v", data, err)
	}
}

// returnedLocked reports whether the member has come back to the room of a stop. Another tab can do that while the one
// that asked there is disconnected, and a room remembers only a member's last stay.
func (t *traveler) returnedLocked(trips int) bool {
	return slices.ContainsFunc(t.stops[trips+1:], func(s stop) bool { return s.room == t.stops[trips].room })
}

// request asks for a trip by a request, which must be answered unless another tab was faster.
func (t *traveler) request(tb *travelerTab, trips int, data []byte) {
	answer, err := tb.room.Request(context.Background(), data)
	t.mu.Lock()
	defer t.mu.Unlock()
	lost := hasCode(err, wire.CodeAnswerLost) && t.asks[trips] == 1 && !t.returnedLocked(trips)
	if lost || hasCode(err, wire.CodeRefused) || err == nil && string(answer) != string(data) {
		t.s.failf(t.name, "request %s was answered %q, %v", data, answer, err)
	}
}

// dropEndedTabs closes the tabs that were replaced, and reports whether the membership still has one.
func (t *traveler) dropEndedTabs() bool {
	var last error
	t.tabs = slices.DeleteFunc(t.tabs, func(tb *travelerTab) bool {
		err := tb.over()
		if err != nil {
			last = err
			tb.Close()
		}
		return err != nil
	})
	if len(t.tabs) == 0 {
		t.s.failf(t.name, "is in no room: %v", last)
	}
	return len(t.tabs) > 0
}

func (t *traveler) closeTabs() {
	for _, tb := range t.tabs {
		tb.Close()
	}
}

// reload replaces the only tab by one with its latest token.
func (t *traveler) reload() {
	if len(t.tabs) != 1 {
		return
	}
	t.s.notef("%s reloads", t.name)
	old := t.tabs[0]
	old.Close()
	t.tabs = nil
	if err := t.openTab(old.token); err != nil {
		t.s.failf(t.name, "can't resume after a reload: %v", err)
	}
}

// duplicate opens another tab with an earlier token. It may be refused, or replace the other tabs.
func (t *traveler) duplicate(r random) {
	t.mu.Lock()
	age := r.IntN(min(len(t.tokens), pick(r, []int{1, 6, 1000})))
	token := t.tokens[len(t.tokens)-1-age]
	t.mu.Unlock()
	t.s.notef("%s opens another tab with a token that is %d older than the latest", t.name, age)
	if err := t.openTab(token); err != nil && !hasCode(err, wire.CodeReplaced, wire.CodeGraceOver, wire.CodeEnded, wire.CodeRoomClosed) {
		t.s.failf(t.name, "an old token was answered: %v", err)
	}
}
