package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

const (
	partySize = 3
	townKind  = "town" // admits every party
	town      = townKind + "/main"
	tentKind  = "tent" // is made for one party, and locks itself
)

// parties has groups of players move between rooms with rooms.Transfer, which often fails: the target is full, or
// rejects the last member. In the end each party must be together in one room, with its data, and nowhere else.
type parties struct {
	s        *simulation
	visited  sync.Map           // the IDs of the rooms whose Join was called
	poisoned chan chan struct{} // asks a party for a transfer that panics, and to close the channel after it
}

func newParties(s *simulation, _ random) workload {
	return &parties{s: s, poisoned: make(chan chan struct{})}
}

func (w *parties) kinds(*process) []rooms.Kind {
	k := rooms.Kind{Name: "camp", MaxMembers: 2*partySize - 1, Grace: longGrace, EmptyAfter: 500 * time.Millisecond, CreatedBy: rooms.Backend}
	k.New = func() rooms.Handler {
		return &camp{w: w, Packs: map[rooms.MemberID]pack{}, Sent: map[rooms.MemberID]departure{}}
	}
	routes := []rooms.Route{rooms.OnInput((*camp).Input), rooms.OnRequest((*camp).Request), rooms.OnCommand((*camp).Command), rooms.OnConfigure((*camp).Configure)}
	k.Routes = append(slices.Clone(routes), rooms.OnAdmit(admitHiker, (*camp).JoinAdmitted))
	journaled := k
	k.Durability = rooms.Checkpoint(time.Second)
	journaled.Name = "journaled-camp"
	either := []rooms.Kind{k, journaled}
	tent, field, city := either[w.s.Seed%2], either[w.s.Seed/2%2], either[w.s.Seed/4%2]
	tent.Name, field.Name, city.Name = tentKind, "field", townKind
	city.Routes = append(routes, rooms.OnJoin((*camp).Join)) // it admits everybody
	field.MaxMembers, city.MaxMembers, city.CreatedBy = 2*partySize, 100, rooms.Clients
	return []rooms.Kind{k, journaled, tent, field, city}
}

func (w *parties) run(ctx context.Context, r random) {
	var all []*party
	var wg sync.WaitGroup
	for i := range 2 {
		p, r := &party{w: w, name: fmt.Sprint("party-", i), at: whereabouts{Room: town}}, r.fork()
		defer p.close()
		all = append(all, p)
		wg.Go(func() { p.run(ctx, r) })
	}
	if wg.Wait(); !w.s.failed() {
		w.verify(r, all)
	}
}

func (w *parties) poison(random) {
	done := make(chan struct{})
	select {
	case w.poisoned <- done:
		sleepUntil(done, 30*time.Second)
		time.Sleep(time.Second)
	case <-time.After(5 * time.Second):
	}
}

func sleepUntil(done <-chan struct{}, most time.Duration) {
	select {
	case <-done:
	case <-time.After(most):
	}
}

// verify checks that each member's pack is in its party's room, and in no other.
func (w *parties) verify(r random, all []*party) {
	var ids []string
	w.visited.Range(func(id, _ any) bool { ids = append(ids, id.(string)); return true })
	found := map[rooms.MemberID][]whereabouts{}
	for _, room := range slices.Sorted(slices.Values(ids)) {
		var packs map[rooms.MemberID]pack
		res := w.s.call(r, http.MethodPost, commandPath(room), "", "packs")
		if strings.Contains(res.body, wire.CodeStateLost.String()) { // a rollback has undone the creation of an unused room
			continue
		}
		if res.notDone() || res.unknown() {
			res = w.s.retry(r, http.MethodPost, commandPath(room), "", "packs")
		}
		if res.status != http.StatusNotFound && (!res.ok() || json.Unmarshal([]byte(res.body), &packs) != nil) {
			w.s.failf(room, "the command was answered %s", res)
		}
		for id, p := range packs {
			found[id] = append(found[id], whereabouts{room, p})
		}
	}
	for _, p := range all {
		for i, h := range p.hikers {
			want := p.at
			if i > 0 {
				want.Pack.Notes = 1 // from the town
			}
			if got := found[h.member]; !slices.Equal(got, []whereabouts{want}) {
				w.s.failf(h.name, "member %d is in %+v, want %+v", h.member, got, want)
			}
			if !eventually(time.Minute, func() bool { return !h.alive() || h.isIn(want.Room) }) {
				w.s.failf(h.name, "has not followed to %s", want.Room)
			}
		}
	}
	w.verifyTentsEnded()
}

// verifyTentsEnded checks that no tent stays in memory without members.
func (w *parties) verifyTentsEnded() {
	for _, n := range w.s.hosts {
		var stays string
		if !eventually(2*time.Minute, func() bool {
			live, err := w.s.liveRooms(n)
			i := slices.IndexFunc(live, func(r liveRoom) bool { return strings.HasPrefix(r.Room, tentKind+"/") && r.Members == 0 })
			if i >= 0 {
				stays = live[i].Room
			}
			return err == nil && i < 0
		}) {
			w.s.failf(stays, "is empty, but stays in the memory of %s", n.name)
		}
	}
}

// party is a group of players. The first one leads, and the others only follow.
type party struct {
	w      *parties
	name   string
	hikers []*hiker
	at     whereabouts // of the leader, as of the last durable outcome
}

func (p *party) run(ctx context.Context, r random) {
	s := p.w.s
	for i := range partySize {
		h := &hiker{player: s.newPlayer(fmt.Sprint(p.name, "-", i))}
		if err := h.openTab(p.name, nil); err != nil {
			s.failf(h.name, "join: %v", err)
			return
		}
		h.member, p.hikers = rooms.MemberID(h.tabs[0].room.Status().Member), append(p.hikers, h)
		if h.settle() != nil { // a restore must not undo the join
			s.failf(h.name, "cannot settle in the town")
			return
		}
	}
	reload, duplicate := s.listen(reloadTab), s.listen(duplicateTab)
	maxStay := pick(r, []time.Duration{2 * time.Second, 6 * time.Second})
	for r.pause(ctx, 0, pick(r, []time.Duration{0, maxStay, maxStay})) && !s.failed() {
		select {
		case <-reload:
			pick(r, p.hikers[1:]).reload(p.name)
		case <-duplicate:
			pick(r, p.hikers[1:]).duplicate(r, p.name)
		case done := <-p.w.poisoned:
			p.travel(outing{To: fmt.Sprintf("camp/poisoned-%s-%d", p.name, p.at.Pack.Attempts), Reject: "panic"})
			close(done)
		default:
			p.travel(p.plan(r))
		}
		for _, h := range p.hikers {
			h.alive()
		}
	}
}

func (p *party) close() {
	for _, h := range p.hikers {
		for _, t := range h.tabs {
			t.Close()
		}
	}
}

func (p *party) plan(r random) outing {
	if strings.HasPrefix(p.at.Room, tentKind) && !r.oneIn(3) {
		return outing{To: town, Close: true}
	}
	tent := fmt.Sprintf("%s/%s-%d", tentKind, p.name, p.at.Pack.Attempts)
	for {
		o := outing{To: pick(r, []string{town, "camp/a", "journaled-camp/b", "field", tent})}
		if o.To == p.at.Room {
			continue
		}
		if o.To != town {
			o.Reject, o.Onward = pick(r, []string{"", "", "", "", "join", "admit"}), r.oneIn(6)
		}
		return o
	}
}

// travel asks for a transfer, and checks its outcome.
func (p *party) travel(o outing) {
	s, leader, before, began := p.w.s, p.hikers[0], p.at, time.Now()
	s.notef("%s in %s asks for %+v", p.name, before.Room, o)
	_, err := leader.tabs[0].room.Send(mustJSON(o))
	if err == nil {
		p.at, err = leader.locate()
	}
	was, now, calm := before.Pack, p.at.Pack, s.delayFaults.noneSince(began.Add(-propagationTime))
	moved := now.Trips == was.Trips+1
	arrived := p.at.Room == o.To || strings.HasPrefix(p.at.Room, o.To+"/") || o.Onward && p.at.Room == town
	switch {
	case err != nil:
		s.failf(leader.name, "has no outcome for %+v: %v", o, err)
	case now.Attempts != was.Attempts+1, moved && (!arrived || o.Reject != ""),
		!moved && (now.Trips != was.Trips || p.at.Room != before.Room || now.Notes <= was.Notes):
		s.failf(leader.name, "was at %+v, asked for %+v, and is at %+v", before, o, p.at)
	case moved:
		s.count("parties moved", 1)
	case calm && o.Reject == "" && !strings.Contains(o.To, "camp/"): // another party may be in a camp
		s.failf(leader.name, "%+v has failed without a fault: %s", o, now.Failure)
	default:
		s.count("parties stayed", 1)
	}
}

// hiker is one membership, which passes from room to room and from tab to tab.
type hiker struct {
	*player
	member     rooms.MemberID
	tabs       []*tab // that have not been replaced
	duplicated bool   // its latest token may be that of a replaced tab
	stays      stayChecker

	mu     sync.Mutex
	tokens [][]byte // every resume token so far
}

// openTab opens a tab that resumes with a token, or joins the town.
func (h *hiker) openTab(party string, token []byte) error {
	tap := &wiretap{resume: token, received: func(msg []byte) {
		if token := resumeToken(msg); token != nil {
			h.mu.Lock()
			defer h.mu.Unlock()
			h.tokens = append(h.tokens, token)
		}
	}}
	t, err := h.open(town, []byte(party), h.stays.watch(h.player, tap), nil)
	if err == nil {
		h.tabs = append(h.tabs, t)
	}
	return err
}

// settle returns when the member is not in transit, and its room has stored that.
func (h *hiker) settle() error {
	ctx, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	for room := h.tabs[0].room; ; time.Sleep(10 * time.Millisecond) { // a successful transfer discards the input
		_, err := room.Send([]byte("{}"))
		if err == nil {
			err = room.Settle(ctx)
		}
		if err == nil || ctx.Err() != nil || h.tabs[0].over() != nil {
			return err
		}
	}
}

// locate waits for the outcome of the member's transfer.
func (h *hiker) locate() (at whereabouts, err error) {
	if err := h.settle(); err != nil {
		return at, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	data, err := h.tabs[0].room.Request(ctx, nil)
	if err != nil {
		return at, err
	}
	return at, json.Unmarshal(data, &at)
}

// isIn compares only names, which are unique: a tab that the wiretap has resumed does not know its room's kind.
func (h *hiker) isIn(room string) bool {
	return slices.ContainsFunc(h.tabs, func(t *tab) bool { return t.room.Name() == wire.RoomID(room).Name() })
}

// alive closes the tabs that were replaced, and checks that the membership still has one.
func (h *hiker) alive() bool {
	var last error
	h.tabs = slices.DeleteFunc(h.tabs, func(t *tab) bool {
		err := t.over()
		if err != nil {
			last = err
			t.Close()
		}
		return err != nil
	})
	if len(h.tabs) == 0 && last != nil {
		h.s.failf(h.name, "is in no room: %v", last)
	}
	return len(h.tabs) > 0
}

// token returns the resume token that is age older than the latest, or the first one.
func (h *hiker) token(age int) []byte {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.tokens[max(0, len(h.tokens)-1-age)]
}

// reload replaces the only tab that the member has had by one with its latest token.
func (h *hiker) reload(party string) {
	if len(h.tabs) != 1 || h.duplicated {
		return
	}
	h.s.notef("%s reloads", h.name)
	h.tabs[0].Close()
	h.tabs = nil
	if err := h.openTab(party, h.token(0)); err != nil {
		h.s.failf(h.name, "cannot resume after a reload: %v", err)
	}
}

// duplicate opens another tab with an earlier token. It may be rejected, or replace the other tabs.
func (h *hiker) duplicate(r random, party string) {
	age := r.IntN(pick(r, []int{1, 6, 40}))
	h.s.notef("%s opens another tab with a token that is %d older than the latest", h.name, age)
	h.duplicated = true
	if err := h.openTab(party, h.token(age)); err != nil && !hasCode(err, wire.CodeReplaced, wire.CodeGraceOver, wire.CodeEnded, wire.CodeRoomClosed) {
		h.s.failf(h.name, "an old token was answered: %v", err)
	}
}
