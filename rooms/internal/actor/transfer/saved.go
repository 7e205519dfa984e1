package transfer

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// Saved is the transfer state in a checkpoint, whose map has these keys among its own.
type Saved struct {
	Redirects []*Redirect    `cbor:"24,keyasint,omitempty"`
	Reserved  []Seat         `cbor:"25,keyasint,omitempty"`
	Incoming  *savedIncoming `cbor:"27,keyasint,omitempty"` // nil if the room has taken part in no transfer
	Groups    []*Group       `cbor:"68,keyasint,omitempty"`
	Newcomers []newcomer     `cbor:"69,keyasint,omitempty"`
}

// savedIncoming is the state of Incoming other than the reservations themselves.
type savedIncoming struct {
	Past      pastMembers         `cbor:"1,keyasint"`
	Least     []membership.Number `cbor:"2,keyasint,omitempty"` // for each of Saved.Reserved
	Expired   []expiredSeat       `cbor:"3,keyasint,omitempty"`
	CreatedBy wire.Instance       `cbor:"4,keyasint,omitzero"`
	Authors   []compat.ID         `cbor:"5,keyasint,omitempty"` // for each of Saved.Reserved
}

// InFlight reports whether s has unfinished transfers.
func (s *Saved) InFlight() bool { return len(s.Redirects)+len(s.Reserved)+len(s.Groups) > 0 }

// HasGroups reports whether s has anything that stems from rooms.Transfer.
func (s *Saved) HasGroups() bool {
	return len(s.Groups)+len(s.Newcomers) > 0 || slices.ContainsFunc(s.Redirects, func(t *Redirect) bool { return t.Joined })
}

// Save returns the state of both sides. It is valid until the next event.
func Save(out *Outgoing, in *Incoming) Saved {
	s := Saved{Redirects: out.list, Reserved: in.seats, Groups: out.groups, Newcomers: in.newcomers}
	if in.active {
		s.Incoming = &savedIncoming{Past: in.past, Expired: in.expired, CreatedBy: in.CreatedBy}
		for _, x := range in.seats {
			s.Incoming.Least = append(s.Incoming.Least, x.least)
			s.Incoming.Authors = append(s.Incoming.Authors, x.Author)
		}
	}
	return s
}

// Restore loads s into both sides of a room whose members are restored. Each
// reservation gets its full time again. No transfer proceeds until saved is durable.
func (s *Saved) Restore(now time.Time, out *Outgoing, in *Incoming, isMember func(wire.MemberID) bool, saved commit.Promise) error {
	past := cmp.Or(s.Incoming, new(savedIncoming))
	if len(past.Past.Recent) > 2*PastBlock || max(past.Past.Floor, past.Past.NextFloor) > maxFloor {
		return errors.New("past members are out of range")
	}
	if slices.ContainsFunc(s.Newcomers, func(n newcomer) bool { return !isMember(n.ID) }) {
		return errors.New("a transferred member is missing")
	}
	in.active, in.saved, in.seats, in.newcomers = true, saved, s.Reserved, s.Newcomers
	in.past, in.CreatedBy, in.expired = past.Past, past.CreatedBy, past.Expired[max(0, len(past.Expired)-maxExpired):]
	for i := range in.seats {
		x := &in.seats[i]
		if x.until, x.least = now.Add(x.Hold), x.Member.Stay; i < len(past.Least) {
			x.least = past.Least[i]
		}
		if i < len(past.Authors) {
			x.Author = past.Authors[i]
		}
	}
	return out.restore(s, isMember, saved)
}

func (d *Outgoing) restore(s *Saved, isMember func(wire.MemberID) bool, saved commit.Promise) error {
	for _, t := range s.Redirects {
		if t == nil {
			return errors.New("a redirect is missing")
		}
		if _, err := wire.ParseRoom(string(t.Room)); err != nil {
			return err
		}
		t.promise, t.answered, t.restored = saved, saved, true
	}
	d.list = s.Redirects
	for _, g := range s.Groups {
		if g == nil || g.ID == 0 || len(g.Members) == 0 {
			return errors.New("a group is incomplete")
		}
		if _, err := wire.ParseRoom(string(g.Room)); err != nil {
			return err
		}
		g.search = targetSearch{promise: saved, restored: true}
		d.addGroup(g, isMember)
		absent := slices.ContainsFunc(g.Members, func(x GroupMember) bool { return !isMember(x.ID) })
		g.Abandoned = g.Abandoned || absent && !g.Offered && !d.room.Closed()
	}
	return nil
}
