package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/matchmaking"
	"github.com/limpet-games/limpet/wire"
)

const boutTeamSize = 2

// bout is a match that remembers everyone who has played in it, and asks for a replacement for some who leave.
type bout struct {
	rooms.Base
	started func(room string) `cbor:"-"`
	state   struct {
		Queue  string
		Played map[rooms.MemberID]int // the team
	}
}

var boutRoutes = []rooms.Route{rooms.OnJoin((*bout).Join), rooms.OnCommand((*bout).Command), rooms.OnConfigure((*bout).Configure)}

func (b *bout) State() any                        { return &b.state }
func (b *bout) Start(r rooms.Room, _ rooms.Start) { b.started(r.Kind() + "/" + r.Name()) }

func (b *bout) Command(rooms.Room, []byte) ([]byte, error) { return json.Marshal(b.state.Played) }

func (b *bout) Configure(_ rooms.Room, settings []byte) error {
	var m matchmaking.Match
	err := json.Unmarshal(settings, &m)
	b.state.Queue, b.state.Played = m.Queue, map[rooms.MemberID]int{}
	return err
}

func (b *bout) Join(r rooms.Room, m rooms.Member, data []byte) error {
	var seat matchmaking.Seat
	if err := json.Unmarshal(data, &seat); err != nil {
		return err
	}
	mates := 0
	for other := range r.Members {
		if other != m && b.state.Played[other.ID()] == seat.Team {
			mates++
		}
	}
	if mates >= boutTeamSize {
		return rooms.Refuse("the team is full")
	}
	b.state.Played[m.ID()] = seat.Team
	return nil
}

func (b *bout) Leave(r rooms.Room, m rooms.Member, why rooms.Reason) {
	if why == rooms.Returned {
		delete(b.state.Played, m.ID())
	} else if m.ID()%4 == 0 {
		_ = rooms.Send(r, b.state.Queue, matchmaking.Backfill{Team: b.state.Played[m.ID()], Seats: 1})
	}
}

// queueing has players and parties queue for matches. It checks that each ticket keeps its place and gets exactly one
// match, that a second tab gets no second match, and that a party plays on one team.
type queueing struct {
	s *simulation

	mu      sync.Mutex
	bouts   map[string]bool // that have started anywhere
	tickets []*queueTicket
}

// queueTicket is one membership of the queue.
type queueTicket struct {
	*tab
	user    string
	member  rooms.MemberID
	mate    *queueTicket // in its party
	earlier *queueTicket // of the user's first tab
	awaited bool         // the player did not give up

	// Guarded by queueing.mu.
	since time.Time // its place, as the tab has seen it
	match string    // that the tab arrived in
}

func newQueueing(s *simulation, r random) workload {
	if r.oneIn(2) {
		s.mixBuilds()
	}
	return &queueing{s: s, bouts: map[string]bool{}}
}

func (w *queueing) kinds(p *process) []rooms.Kind {
	queue := matchmaking.Kind(matchmaking.Config{
		Name: "queue", Match: "bout", TeamSize: boutTeamSize, Widen: []int{50, 10, 500}[p.build], BotsAfter: 8*time.Second - time.Duration(p.build)*3*time.Second,
		Window: []int{0, 1, 2000}[p.build],
		Ticket: func(_ context.Context, a rooms.Applicant) (t matchmaking.Ticket, err error) {
			err = json.Unmarshal(a.Data, &t)
			return t, err
		},
	})
	queue.Grace = longGrace
	started := func(room string) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.bouts[room] = true
	}
	return []rooms.Kind{queue, {
		Name: "bout", New: func() rooms.Handler { return &bout{started: started} }, Routes: boutRoutes, CreatedBy: rooms.Backend, Grace: longGrace,
		EmptyAfter: time.Second, Durability: []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()}[w.s.Seed%2],
	}}
}

func (w *queueing) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for i, size := range []int{1, 1, 1, 2} {
		var party []*player
		for j := range size {
			party = append(party, w.s.newPlayer(fmt.Sprintf("queuer-%d-%d", i, j)))
		}
		r := r.fork()
		wg.Go(func() {
			for r.pause(ctx, 0, 8*time.Second) && !w.s.failed() {
				w.play(ctx, r, party)
			}
			if !w.s.failed() {
				w.play(ctx, r, party)
			}
		})
	}
	wg.Wait()
	if !w.s.failed() {
		w.verify(r)
	}
}

// play queues a player or a party, waits for the match, and leaves it.
//
// A join that times out may still take effect, and its member may be matched or take over a place. A party then gives
// up, and later joins may be refused for a while.
func (w *queueing) play(ctx context.Context, r random, party []*player) {
	ticket := matchmaking.Ticket{Rating: r.IntN(400)}
	if len(party) > 1 {
		ticket.Party, ticket.PartySize = fmt.Sprint(r.Uint64()), len(party)
	}
	var tickets []*queueTicket
	began, calm := time.Now(), ctx.Err() != nil && !w.s.realTime
	for _, p := range party {
		t, err := w.join(p, ticket)
		if err != nil && (calm || !hasCode(err, wire.CodeRefused)) {
			w.s.failf(p.name, "join the queue: %v", err)
		}
		if err != nil {
			return
		}
		defer t.Close()
		defer w.leave(t)
		tickets = append(tickets, t)
	}
	secondTab := len(party) == 1 && r.oneIn(3)
	if secondTab {
		if t, err := w.join(party[0], ticket); err == nil { // refused if the first tab is in transit
			defer t.Close()
			defer w.leave(t)
			t.earlier, tickets = tickets[0], append(tickets, t)
		}
	}
	timedOut := time.Since(began) > 5*time.Second
	if len(party) > 1 && timedOut {
		return
	} else if len(party) > 1 {
		tickets[0].mate = tickets[1]
	}
	for i, t := range tickets {
		arrived := func() bool { return t.over() != nil || t.room.ID().Kind() == "bout" && t.room.Status().Connected }
		for ctx.Err() == nil && !arrived() {
			sleep(ctx, 250*time.Millisecond)
		}
		replaced := secondTab && i == 0 && (len(tickets) > 1 || timedOut)
		switch {
		case !eventually(2*time.Minute, arrived):
			w.s.failf(t.user, "member %d never gets a match", t.member)
		case t.over() == nil:
			w.mu.Lock()
			t.match = string(t.room.ID())
			w.mu.Unlock()
		case !replaced || !hasCode(t.over(), wire.CodeKicked):
			w.s.failf(t.user, "member %d has lost its place: %v", t.member, t.over())
		}
		t.awaited = true
	}
}

func (w *queueing) leave(t *queueTicket) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	_ = t.room.Leave(ctx) // otherwise it keeps a seat that no ticket needs
}

func (w *queueing) join(p *player, ticket matchmaking.Ticket) (t *queueTicket, err error) {
	t = &queueTicket{user: p.name}
	t.tab, err = p.open("queue/main", mustJSON(ticket), nil, func(r *client.Room, e client.Event) {
		var seen struct {
			Ticket rooms.Own[*struct{ Since time.Time }]
		}
		if _, ok := e.(*client.Shared); !ok || r.ID().Kind() != "queue" || r.Sees(&seen) != nil {
			return
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, place := range seen.Ticket {
			if !t.since.IsZero() && !t.since.Equal(place.Since) {
				w.s.failf(p.name, "has waited since %s, and now since %s", t.since, place.Since)
			}
			t.since = place.Since
		}
	})
	if err != nil {
		return nil, err
	}
	t.member = rooms.MemberID(t.room.Status().Member)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.tickets = append(w.tickets, t)
	return t, nil
}

// verify compares the tickets with what the matches remember.
func (w *queueing) verify(r random) {
	w.mu.Lock()
	bouts := slices.Sorted(maps.Keys(w.bouts))
	w.mu.Unlock()
	matches, teams := map[rooms.MemberID][]string{}, map[rooms.MemberID]int{}
	for _, room := range bouts {
		var played map[rooms.MemberID]int
		if w.s.retry(r, http.MethodGet, roomPath(room), "", "").status != http.StatusNotFound && w.s.query(r, room, "played", &played) {
			for id, team := range played {
				matches[id], teams[id] = append(matches[id], room), team
			}
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.tickets {
		if got := matches[t.member]; len(got) > 1 || t.awaited && strings.Join(got, "") != t.match {
			w.s.failf(t.user, "member %d arrived in %q, and has played in %v", t.member, t.match, got)
		}
		if e := t.earlier; e != nil && e.match != "" && !t.since.IsZero() && t.since.Equal(e.since) {
			w.s.failf(t.user, "one place in the queue has led to %s and %s", e.match, t.match)
		}
		if m := t.mate; m != nil && (m.match != t.match || teams[m.member] != teams[t.member]) {
			w.s.failf(t.user, "is on team %d of %s, and its party on team %d of %s", teams[t.member], t.match, teams[m.member], m.match)
		}
	}
	w.s.count("tickets", len(w.tickets))
}
