package sim

import (
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// pack is what a member of a party carries.
type pack struct {
	Party    string
	Attempts int // transfers that its leader has asked for, and that have an outcome
	Trips    int // those that succeeded
	Notes    int // inputs that rooms have applied
	Failure  string

	// For the target of the current transfer, and only in the pack of the party's last member.
	Reject string `json:",omitempty"` // how the target rejects it: "join", "admit" or "panic"
	Onward bool   `json:",omitempty"` // the target's Join transfers the party on to the town
}

// outing is a leader's input. Without To, it is a note.
type outing struct {
	To     string // KIND/NAME, or KIND to find a room
	Reject string
	Onward bool
	Close  bool // the room closes with the party in transit
}

// admitHiker takes a while to return the user's name.
func admitHiker(ctx context.Context, a rooms.Applicant) ([]byte, error) {
	sleep(ctx, rand.N(50*time.Millisecond))
	var p pack
	if json.Unmarshal(a.Data, &p) == nil && p.Reject == "admit" {
		return nil, rooms.Refuse("not admitted")
	}
	return []byte(a.User), nil
}

// camp is a room that parties pass through.
type camp struct {
	w     *parties `cbor:"-"`
	Packs map[rooms.MemberID]pack
	Sent  map[rooms.MemberID]departure // of members in transit
}

// departure records the start of a transfer for a member.
type departure struct {
	Notes int
	Count int // see camp.transfer
}

func (c *camp) State() any { return c }

func (c *camp) failf(r rooms.Room, format string, args ...any) {
	c.w.s.failf(roomID(r), format, args...)
}

func roomID(r rooms.Room) string { return r.Kind() + "/" + r.Name() }

func (c *camp) Configure(r rooms.Room, _ []byte) error {
	r.SetLocked(r.Kind() == tentKind)
	r.SetLabels(map[string]string{"configured": "yes", "season": r.Labels()["season"]})
	return nil
}

func (c *camp) Join(r rooms.Room, m rooms.Member, data []byte) error {
	return c.JoinAdmitted(r, m, data, nil)
}

func (c *camp) JoinAdmitted(r rooms.Room, m rooms.Member, data, admitted []byte) error {
	c.w.visited.Store(roomID(r), true)
	if rooms.LedFrom(m) == "" {
		c.Packs[m.ID()] = pack{Party: string(data)}
		return nil
	}
	var p pack
	if err := json.Unmarshal(data, &p); err != nil {
		return err
	}
	if r.Kind() != townKind && (r.Labels()["configured"] == "" || string(admitted) != m.User() || p.Reject == "admit") {
		c.failf(r, "has the labels %v, and got %q from Admit for %s with %+v", r.Labels(), admitted, m.User(), p)
	}
	switch p.Reject {
	case "":
	case "panic":
		panic("poisoned pack")
	default:
		return rooms.Refuse("rejected")
	}
	m.Send([]byte("welcome"))
	onward := p.Onward
	p.Onward = false
	if c.Packs[m.ID()] = p; onward {
		c.transfer(r, p.Party, outing{To: town}, 0)
	}
	return nil
}

func (c *camp) Input(r rooms.Room, m rooms.Member, data []byte) error {
	var o outing
	p := c.Packs[m.ID()]
	switch err := json.Unmarshal(data, &o); {
	case err != nil:
		c.failf(r, "input %q: %v", data, err)
	case o.To == "":
		p.Notes++
		c.Packs[m.ID()] = p
	default:
		c.transfer(r, p.Party, o, 1)
	}
	return nil
}

// transfer transfers a party. count is 1 if its leader has asked for it, and otherwise 0.
func (c *camp) transfer(r rooms.Room, party string, o outing, count int) {
	var group []rooms.Member
	for m := range r.Members {
		if p := c.Packs[m.ID()]; p.Party == party {
			group, c.Sent[m.ID()] = append(group, m), departure{p.Notes, count}
		}
	}
	if len(group) != partySize {
		c.failf(r, "has %d members of %s", len(group), party)
		return
	}
	kind, name, _ := strings.Cut(o.To, "/")
	to := rooms.To{Kind: kind, Name: name, Find: name == "", Labels: map[string]string{"season": "summer"}, Configure: []byte("set")}
	to.Join = func(m rooms.Member) any {
		p := c.Packs[m.ID()]
		if p.Attempts, p.Trips, p.Failure = p.Attempts+count, p.Trips+count, ""; m == group[partySize-1] {
			p.Reject, p.Onward = o.Reject, o.Onward
		}
		return mustJSON(p)
	}
	if err := rooms.Transfer(r, to, group...); err != nil {
		c.failf(r, "Transfer: %v", err)
	}
	if o.Close {
		r.Close("the party has moved on")
	}
}

func (c *camp) Leave(r rooms.Room, m rooms.Member, why rooms.Reason) {
	switch p := c.Packs[m.ID()]; {
	case why == rooms.Returned:
	case why != rooms.Led:
		c.failf(r, "%s has left for reason %d", m.User(), why)
	case p.Notes != c.Sent[m.ID()].Notes:
		c.failf(r, "has applied an input of %s in transit", m.User())
	}
	delete(c.Packs, m.ID())
}

func (c *camp) TransferDone(r rooms.Room, t rooms.TransferResult) {
	for _, id := range t.Members {
		d, sent := c.Sent[id]
		p, here := c.Packs[id]
		if delete(c.Sent, id); !sent || here != (t.Err != nil) {
			c.failf(r, "got the outcome %+v for member %d: in transit %t, still here %t", t, id, sent, here)
		}
		if here && t.Err != nil {
			p.Attempts, p.Failure = p.Attempts+d.Count, t.Err.Error()
			c.Packs[id] = p
		}
	}
}

// whereabouts is the response to a member's request.
type whereabouts struct {
	Room string
	Pack pack
}

func (c *camp) Request(r rooms.Room, m rooms.Member, _ []byte) ([]byte, error) {
	return json.Marshal(whereabouts{roomID(r), c.Packs[m.ID()]})
}

// Command lists the packs.
func (c *camp) Command(rooms.Room, []byte) ([]byte, error) {
	if len(c.Sent) > 0 {
		return nil, errors.New("a transfer has no outcome")
	}
	return json.Marshal(c.Packs)
}
