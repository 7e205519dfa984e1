package matchmaking

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/matching"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

const (
	passInterval  = time.Second
	backfillFor   = 2 * time.Minute
	maxVacancies  = 1024            // a further Backfill is rejected
	maxRejections = 5               // after which a player, or a vacancy, is removed
	rest          = 3 * time.Second // longest pause after a failed transfer; it doubles with each rejection
)

// queue is the handler of a queue.
type queue struct {
	rooms.Base
	match     string         `cbor:"-"`
	rules     matching.Rules `cbor:"-"`
	partyWait time.Duration  `cbor:"-"`
	state     queueState

	users   map[string]rooms.MemberID   `cbor:"-"` // index of the members that have a user
	parties map[string][]rooms.MemberID `cbor:"-"` // index of the tickets that have a party
}

// CheckProgram refuses a kind of matches that would reject every match.
func (q *queue) CheckProgram(all []rooms.Kind, _ time.Time) error {
	for _, k := range all {
		if k.Name == q.match && !route.Has(k.Routes, route.Configure) {
			return fmt.Errorf("its matches, of kind %s, do not take their settings: add a route of rooms.OnConfigure for matchmaking.Match", k.Name)
		}
	}
	return nil
}

// queueState is saved, and shared with the players.
type queueState struct {
	Waiting   int // number of players
	Ticket    rooms.Own[*place]
	Vacancies []vacancy `share:"-"` // oldest first
	Due       time.Time `share:"-"` // of the next pass; zero if none is scheduled
	Skipped   bool      `share:"-"` // the last pass
}

// place is a player's place in the queue.
type place struct {
	Since      time.Time
	Rating     int
	Party      string    `share:"-" cbor:",omitempty"`
	PartySize  int       `cbor:",omitempty"`
	PartyHere  int       `cbor:",omitempty"`           // how many of the party are in the queue
	PartySince time.Time `share:"-" cbor:",omitzero"`  // when PartyHere last changed
	Data       []byte    `share:"-" cbor:",omitempty"` // JSON
	Rejections int       `share:"-" cbor:",omitempty"` // by new matches
	RestUntil  time.Time `share:"-" cbor:",omitzero"`
	Backfills  bool      `share:"-" cbor:",omitempty"` // its latest transfer was to a running match
}

// vacancy holds the seats of a Backfill that are still free.
type vacancy struct {
	Backfill
	Room         string
	Since, Until time.Time
	Coming       []rooms.MemberID `cbor:",omitempty"` // in transit to further seats
	Refused      []string         `cbor:",omitempty"` // results of identify
}

// identify returns a name for m that lasts as long as possible.
func identify(m rooms.Member) string {
	if m.User() == "" {
		return fmt.Sprint("member ", m.ID())
	}
	return "user " + m.User()
}

func newQueue(match string, rules matching.Rules, partyWait time.Duration) *queue {
	return &queue{
		match: match, rules: rules, partyWait: partyWait, state: queueState{Ticket: rooms.Own[*place]{}},
		users: map[string]rooms.MemberID{}, parties: map[string][]rooms.MemberID{},
	}
}

func (q *queue) State() any         { return &q.state }
func (q *queue) Shared() rooms.View { return &q.state }

func (q *queue) Start(r rooms.Room, _ rooms.Start) {
	for m := range r.Members {
		q.index(m)
	}
}

func (q *queue) index(m rooms.Member) {
	if m.User() != "" {
		q.users[m.User()] = m.ID()
	}
	if party := q.state.Ticket[m.ID()].Party; party != "" {
		q.parties[party] = append(q.parties[party], m.ID())
	}
}

// countParty shows a party's players how many of them are in the queue.
func (q *queue) countParty(party string, now time.Time) {
	for _, id := range q.parties[party] {
		p := q.state.Ticket[id]
		p.PartyHere, p.PartySince = len(q.parties[party]), now
	}
}

// Join adds a player. A user has one place, so that it cannot get two matches: a
// second tab takes over the place of the first.
func (q *queue) Join(r rooms.Room, m rooms.Member, _, ticket []byte) error {
	var t struct {
		Ticket
		Data json.RawMessage
	}
	if len(ticket) > 0 {
		if err := json.Unmarshal(ticket, &t); err != nil {
			return fmt.Errorf("decode ticket: %w", err)
		}
	}
	earlier := r.Member(q.users[m.User()])
	if earlier != nil && rooms.InTransit(earlier) {
		return rooms.Refuse("you are already on your way to a match")
	}
	others := 0
	for _, id := range q.parties[t.Party] {
		if earlier != nil && id == earlier.ID() {
			continue
		}
		if others++; q.state.Ticket[id].PartySize != t.PartySize || others >= t.PartySize {
			return rooms.Refuse("the party is full, or has another size")
		}
	}
	p := &place{Since: r.Now(), Rating: t.Rating, Party: t.Party, PartySize: t.PartySize, Data: t.Data}
	if earlier != nil {
		p.Since = q.state.Ticket[earlier.ID()].Since
		r.Kick(earlier, "you joined the queue from another window")
	}
	q.state.Ticket[m.ID()] = p
	q.state.Waiting = len(q.state.Ticket)
	q.index(m)
	q.countParty(t.Party, r.Now())
	q.schedule(r)
	return nil
}

func (q *queue) Leave(r rooms.Room, m rooms.Member, _ rooms.Reason) {
	party := q.state.Ticket[m.ID()].Party
	q.parties[party] = slices.DeleteFunc(q.parties[party], func(id rooms.MemberID) bool { return id == m.ID() })
	if q.countParty(party, r.Now()); len(q.parties[party]) == 0 {
		delete(q.parties, party)
	}
	if q.users[m.User()] == m.ID() {
		delete(q.users, m.User())
	}
	delete(q.state.Ticket, m.ID())
	q.state.Waiting = len(q.state.Ticket)
}

func (q *queue) backfill(r rooms.Room, from string, b Backfill) (any, error) {
	q.expireVacancies(r.Now())
	switch {
	case !strings.HasPrefix(from, q.match+"/"):
		return nil, rooms.Refuse("only rooms of kind " + q.match + " can ask this queue for players")
	case b.Team < 0 || b.Team >= q.rules.Teams || b.Seats < 1 || b.Seats > q.rules.TeamSize || !validRating(b.Rating):
		return nil, rooms.Refuse("the team, the seats or the rating is out of range")
	}
	for i := range q.state.Vacancies {
		if v := &q.state.Vacancies[i]; v.Room == from && v.Team == b.Team {
			v.Seats, v.Rating, v.Until = min(v.Seats+b.Seats, q.rules.TeamSize), b.Rating, r.Now().Add(backfillFor)
			return nil, nil
		}
	}
	if len(q.state.Vacancies) >= maxVacancies {
		return nil, rooms.Refuse("too many matches are waiting for players")
	}
	q.state.Vacancies = append(q.state.Vacancies, vacancy{Backfill: b, Room: from, Since: r.Now(), Until: r.Now().Add(backfillFor)})
	return nil, nil
}

func (q *queue) expireVacancies(now time.Time) {
	q.state.Vacancies = slices.DeleteFunc(q.state.Vacancies, func(v vacancy) bool {
		return v.Seats+len(v.Coming) == 0 || !now.Before(v.Until)
	})
}

func (q *queue) schedule(r rooms.Room) {
	if q.state.Due.IsZero() && r.Len() > 0 {
		q.state.Due = r.Now().Add(passInterval)
		r.SetTimer("pass", passInterval)
	}
}

// Timer runs a pass. After a pause, such as a store outage, it skips one, because
// the room has yet to learn who has left and who is back.
func (q *queue) Timer(r rooms.Room, _ string) {
	q.state.Skipped = !q.state.Skipped && r.Now().Sub(q.state.Due) > passInterval/2
	q.state.Due = time.Time{}
	q.schedule(r)
	if !q.state.Skipped {
		q.pass(r)
	}
}

func (q *queue) Measure(r rooms.Room, set func(string, float64)) {
	var longest time.Duration
	for _, p := range q.state.Ticket {
		longest = max(longest, r.Now().Sub(p.Since))
	}
	set("longest_wait_seconds", longest.Seconds())
	set("vacancies", float64(len(q.state.Vacancies)))
}
