package transfer

import (
	"errors"
	"fmt"
	"slices"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/wire"
)

// GroupMember is a member in a group or an offer. It is part of the checkpoint
// format.
type GroupMember struct {
	_    struct{} `cbor:",toarray"`
	ID   wire.MemberID
	Stay membership.Number // the lowest that it may get in the target
	User string
	Seat string // named in its token
	Data []byte // for Join
}

// Group is a call of Transfer that has no outcome yet. The exported fields
// are part of the checkpoint format.
type Group struct {
	ID        uint64            `cbor:"1,keyasint"`
	Room      wire.RoomID       `cbor:"2,keyasint"` // with Find, the room to create if none is found
	Find      bool              `cbor:"3,keyasint,omitempty"`
	Labels    map[string]string `cbor:"4,keyasint,omitempty"`
	Settings  []byte            `cbor:"5,keyasint,omitempty"`
	Request   wire.Instance     `cbor:"6,keyasint"` // identifies the creation of Room
	Members   []GroupMember     `cbor:"7,keyasint"`
	Tried     []wire.RoomID     `cbor:"8,keyasint,omitempty"`  // the target of each offer so far
	Offered   bool              `cbor:"9,keyasint,omitempty"`  // the last offer has no outcome yet
	Kicks     []Kick            `cbor:"10,keyasint,omitempty"` // to carry out if it fails
	Abandoned bool              `cbor:"11,keyasint,omitempty"` // the event that called Transfer has rejected a member's join
	Existing  bool              `cbor:"12,keyasint,omitempty"` // Room must not be created
	Claims    [][]byte          `cbor:"13,keyasint,omitempty"` // as in Offer
	Author    compat.ID         `cbor:"14,keyasint,omitempty"` // of Settings and the members' data

	Spectators bool `cbor:"15,keyasint,omitempty"` // as in rooms.To
	Private    bool `cbor:"16,keyasint,omitempty"` // if Room is created, lists and quick play do not offer it

	search  targetSearch
	unnamed bool          // the name of Room is random
	refused wire.MemberID // for TransferDone, in the event that fails the group
}

// Limits on the offers of one group.
const (
	maxFoundRooms = 4 // after that many offers, Find creates a room
	maxOffers     = 8 // repeated to a target that was closing or not ready
)

func (d *Outgoing) addGroup(g *Group, present func(wire.MemberID) bool) {
	if d.groupOf == nil {
		d.groupOf = map[wire.MemberID]*Group{}
	}
	d.groups = append(d.groups, g)
	for _, x := range g.Members {
		if present(x.ID) {
			d.groupOf[x.ID] = g
		}
	}
}

// group returns the group with the given ID, or nil.
func (d *Outgoing) group(id uint64) *Group {
	if i := slices.IndexFunc(d.groups, func(g *Group) bool { return g.ID == id }); i >= 0 {
		return d.groups[i]
	}
	return nil
}

// Abandon fails the group of a member that is removed, if it has one. Only a
// rejected join does that, so the group has made no offer.
func (d *Outgoing) Abandon(id wire.MemberID) {
	if t := d.groupOf[id]; t != nil {
		t.Abandoned = true
		delete(d.groupOf, id)
	}
}

// errOutcomeLost is the result of an offer whose outcome the target no longer
// has, because the store has lost the source's record of it.
var errOutcomeLost = errors.New("the store has lost the transfer's outcome")

// confirmed reports whether t's members are members of its target, and this room
// has stored that.
func (d *Outgoing) confirmed(t *Redirect) bool {
	return t.Joined && t.Group == 0 && d.commit.Durable(t.promise)
}

// Kick is a kick that waits for a group's outcome. It is part of the checkpoint format.
type Kick struct {
	_    struct{} `cbor:",toarray"`
	ID   wire.MemberID
	Text string
}

// Result returns the outcome of g for the handler.
func (g *Group) Result(err error) rooms.TransferResult {
	result := rooms.TransferResult{Err: err, Refused: rooms.MemberID(g.refused)}
	if !g.Find {
		result.Room = string(g.Room)
	} else if n := len(g.Tried); n > 0 {
		result.Room = string(g.Tried[n-1])
	}
	for _, x := range g.Members {
		result.Members = append(result.Members, rooms.MemberID(x.ID))
	}
	return result
}

// NewGroup returns a group of plan's members, which have the given users and claims.
func (d *Outgoing) NewGroup(plan *Redirect, to rooms.To, users []string, claims [][]byte) (*Group, error) {
	g := &Group{Room: plan.Room, Find: to.Find, Existing: to.Existing, Labels: plan.Labels, Settings: plan.Settings, Request: d.requestID(plan)}
	g.Spectators, g.Private = to.Spectators, !to.Find
	g.unnamed = to.Name == "" && !plan.ForOwner
	copy(g.Request[:], offerPrefix)
	for i, x := range plan.Members {
		g.Members = append(g.Members, GroupMember{ID: x.ID, Stay: x.Stay + membership.Slack, User: users[i], Seat: x.Seat, Data: x.Data})
	}
	if n := len(d.offerOf(g)); n > maxOfferBytes {
		return nil, fmt.Errorf("the members' data and names take %d bytes: want at most %d per transfer", n, maxOfferBytes)
	}
	if slices.ContainsFunc(claims, func(c []byte) bool { return len(c) > 0 }) {
		g.Claims = claims
		if n := len(d.offerOf(g)); n > maxOfferBytes {
			g.Claims = nil
			d.room.Log().Error("the target's Admit and Join get no claims, guest IDs or addresses: transfer fewer members at a time",
				"to", g.Room, "bytes", n, "limit", maxOfferBytes)
		}
	}
	return g, nil
}

// AddGroup starts g's transfer.
func (d *Outgoing) AddGroup(g *Group, id uint64) {
	d.commit.Changed()
	g.ID, g.search.promise = id, d.commit.Current()
	d.addGroup(g, func(wire.MemberID) bool { return true })
}

// InTransit reports whether a member waits for the outcome of its group.
func (d *Outgoing) InTransit(id wire.MemberID) bool { return d.groupOf[id] != nil }

// PostponeKick reports whether a member is in transit, and if so records the kick.
func (d *Outgoing) PostponeKick(id wire.MemberID, reason string) bool {
	g := d.groupOf[id]
	if g != nil && !slices.ContainsFunc(g.Kicks, func(k Kick) bool { return k.ID == id }) {
		g.Kicks = append(g.Kicks, Kick{ID: id, Text: stream.Reason(reason)})
		d.commit.Journaled()
	}
	return g != nil
}

func (d *Outgoing) offerOf(g *Group) []byte {
	return Offer{Group: g.ID, Request: g.Request, Hold: d.grace, Members: g.Members, Claims: g.Claims}.Encode()
}

// sendOffer offers g's members to a room.
func (d *Outgoing) sendOffer(g *Group, to wire.RoomID) {
	switch err := d.room.SendOffer(to, d.offerOf(g)); {
	case err == nil:
		g.Tried, g.Offered = append(g.Tried, to), true
	case d.room.Closed(): // its members cannot stay
		g.search.backOff(d.room.Wall())
	default:
		d.fail(g, err)
	}
}

// Resolve handles the outcome of the offer sent. It returns an error if that belongs to no group.
func (d *Outgoing) Resolve(e *mail.Event, sent []byte) error {
	o, err := DecodeOffer(sent)
	if err != nil {
		return err
	}
	g := d.group(o.Group)
	if g == nil {
		return fmt.Errorf("no group has the number %d", o.Group)
	}
	g.Offered = false
	var resp SeatResponse
	switch {
	case e.Code == mail.Replied && codec.Decoding.Unmarshal(e.Data, &resp) == nil:
		d.complete(g, e.Peer.Room, resp)
	case e.Code == mail.Replied:
		d.fail(g, errOutcomeLost)
	case g.Find && e.Peer.Room != g.Room: // try the next room
	case len(g.Tried) < maxOffers && (e.Code == mail.NoRoom || e.Code == mail.Unavailable && d.room.Closed()):
		g.search.backOff(d.room.Wall())
	default:
		g.refused, err = offerError(e.Code, e.Data)
		d.fail(g, err)
	}
	return nil
}

// release ends the transit of g's members, and returns those that are left.
func (d *Outgoing) release(g *Group) (left *Redirect) {
	left = &Redirect{Room: g.Room, Joined: true, Spectators: g.Spectators}
	for _, x := range g.Members {
		if d.groupOf[x.ID] == g {
			delete(d.groupOf, x.ID)
			left.Members = append(left.Members, Member{ID: x.ID, Stay: x.Stay})
		}
	}
	return left
}

// take removes g. If the room has closed, it returns the redirect that holds g's
// members, or nil.
func (d *Outgoing) take(g *Group) *Redirect {
	d.groups = slices.DeleteFunc(d.groups, func(other *Group) bool { return other == g })
	d.commit.Changed()
	for _, held := range d.list {
		if held.Group == g.ID {
			held.Group = 0
			return held
		}
	}
	return nil
}

// complete lets g's members depart to the room that has admitted them.
func (d *Outgoing) complete(g *Group, to wire.RoomID, resp SeatResponse) {
	t := d.take(g)
	var left []rooms.Member
	switch {
	case !d.room.Closed():
		t = d.release(g)
		left = d.room.Depart(t)
	case t == nil:
		return
	default:
		t.promise = d.commit.Unjournaled() // a closed room has no journal
	}
	t.Room, t.Epoch = to, resp.Epoch
	if t.accept(resp); !d.room.Closed() {
		d.room.Done(g, left, nil)
	}
}

// DepartAll removes the members in transit from a closing room, and returns them.
// Their groups continue.
func (d *Outgoing) DepartAll() (left []rooms.Member) {
	for _, g := range d.groups {
		if !g.Abandoned {
			held := d.release(g)
			left = append(left, d.room.Depart(held)...)
			held.Group = g.ID
		}
	}
	return left
}

// fail lets g's members continue in this room, or ends their memberships if it has
// closed.
func (d *Outgoing) fail(g *Group, err error) {
	if held := d.take(g); held != nil {
		d.reject(held, held.ids(), err.Error())
		d.room.SendHeld()
	}
	if !d.room.Closed() {
		d.room.Stay(d.release(g).ids(), g.Kicks)
		d.room.Done(g, nil, err)
	}
}

// FailAbandoned fails one abandoned group, and reports whether there was one.
func (d *Outgoing) FailAbandoned() bool {
	i := slices.IndexFunc(d.groups, func(g *Group) bool { return g.Abandoned && !g.Offered })
	if i >= 0 {
		d.recordTarget(d.groups[i], mail.Failed, "the join of one of the members was rejected")
	}
	return i >= 0
}

// Confirmed reports whether the success of a group has become durable, so that
// OpenReady would open its redirect.
func (d *Outgoing) Confirmed() bool {
	return slices.ContainsFunc(d.list, func(t *Redirect) bool { return !t.open && d.confirmed(t) })
}
