package actor

import (
	"errors"
	"fmt"
	"slices"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/commit"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// This file is the source side of rooms.Transfer; docs/design/transfers.md has
// the protocol.
//
//   - Transfer records a transit. Its members stay, but cannot act or leave.
//   - Once that is durable, the host finds or creates the target
//     (transit_target.go).
//   - The room sends the target an offer, as a message with exactly one outcome.
//     The target calls Join (offer.go).
//   - If it succeeds, the members depart, and are redirected as after Lead.

// Transferee is a member in a transit or an offer. It is part of the checkpoint
// format.
type Transferee struct {
	_    struct{} `cbor:",toarray"`
	ID   wire.MemberID
	Gen  wire.Generation // the lowest that it may get in the target
	User string
	Seat string // see named_seat.go
	Data []byte // for Join
}

// transit is a call of Transfer that has no outcome yet. The exported fields
// are part of the checkpoint format.
type transit struct {
	ID        uint64            `cbor:"1,keyasint"`
	Room      wire.RoomID       `cbor:"2,keyasint"` // with Find, the room to create if none is found
	Find      bool              `cbor:"3,keyasint,omitempty"`
	Labels    map[string]string `cbor:"4,keyasint,omitempty"`
	Settings  []byte            `cbor:"5,keyasint,omitempty"`
	Request   wire.Instance     `cbor:"6,keyasint"` // identifies the creation of Room
	Members   []Transferee      `cbor:"7,keyasint"`
	Tried     []wire.RoomID     `cbor:"8,keyasint,omitempty"`  // the target of each offer so far
	Offered   bool              `cbor:"9,keyasint,omitempty"`  // the last offer has no outcome yet
	Kicks     []kickedID        `cbor:"10,keyasint,omitempty"` // to carry out if it fails
	Abandoned bool              `cbor:"11,keyasint,omitempty"` // the event that called Transfer has rejected a member's join
	Existing  bool              `cbor:"12,keyasint,omitempty"` // Room must not be created

	search  targetSearch
	refused wire.MemberID // for TransferDone, in the event that fails the transit
}

// Limits on the offers of one transit.
const (
	maxFoundRooms = 4 // after that many offers, Find creates a room
	maxOffers     = 8 // repeated to a target that was closing or not ready
)

// Transfer implements rooms.Transfer.
func (r *Room) Transfer(to rooms.To, who []rooms.Member) error {
	if err := r.checkLasting(); err != nil {
		return err
	}
	if to.Find && to.Name != "" {
		return errors.New("cannot transfer to a named room with Find")
	}
	if to.Existing && to.Name == "" {
		return errors.New("cannot transfer to an existing room without its name")
	}
	for i, w := range who {
		if m := r.own(w); m == nil || m.gone {
			return fmt.Errorf("member %d of %d has left the room", i+1, len(who))
		}
	}
	plan, members, err := r.planTransfer(to, who)
	if err != nil {
		return err
	}
	out := &r.ownTransfers().out
	t := &transit{Room: plan.Room, Find: to.Find, Existing: to.Existing, Labels: plan.Labels, Settings: plan.Settings, Request: out.requestID(plan)}
	copy(t.Request[:], offerPrefix)
	for i, m := range members {
		g := plan.Guests[i] // the slack is for resumes during the transit
		t.Members = append(t.Members, Transferee{ID: g.ID, Gen: g.Gen + generationSlack, User: m.identity.user, Seat: g.Seat, Data: g.Data})
	}
	if n := len(r.offerOf(t)); n > maxOfferBytes {
		return fmt.Errorf("the members' data and names take %d bytes: want at most %d per transfer", n, maxOfferBytes)
	}
	t.ID, t.search.promise = r.messaging().box.Number(), r.commit.Journaled()
	r.activeTransfers().out.addTransit(t)
	return nil
}

// InTransit implements rooms.InTransit.
func (m *member) InTransit() bool { return m.room.transfers.out.transitOf[m.id] != nil && !m.gone }

func (d *departures) addTransit(t *transit) {
	if d.transitOf == nil {
		d.transitOf = map[wire.MemberID]*transit{}
	}
	d.transits = append(d.transits, t)
	for _, x := range t.Members {
		d.transitOf[x.ID] = t
	}
}

// transit returns the transit with the given ID, or nil.
func (d *departures) transit(id uint64) *transit {
	if i := slices.IndexFunc(d.transits, func(t *transit) bool { return t.ID == id }); i >= 0 {
		return d.transits[i]
	}
	return nil
}

// abandon fails the transit of a member that is removed, if it has one. Only a
// rejected join does that, so the transit has made no offer.
func (d *departures) abandon(id wire.MemberID) {
	if t := d.transitOf[id]; t != nil {
		t.Abandoned = true
		delete(d.transitOf, id)
	}
}

// postponeKick reports whether m is in transit, and if so records the kick.
func (r *Room) postponeKick(m *member, reason string) bool {
	t := r.transfers.out.transitOf[m.id]
	if t != nil && !slices.ContainsFunc(t.Kicks, func(k kickedID) bool { return k.ID == m.id }) {
		t.Kicks = append(t.Kicks, kickedID{ID: m.id, Text: clip(reason)})
		r.commit.Journaled()
	}
	return t != nil
}

// sendOffer offers t's members to a room.
func (r *Room) sendOffer(t *transit, to wire.RoomID) {
	switch err := r.messaging().box.Send(r.now, to, mail.Transfer, r.offerOf(t)); {
	case err == nil:
		r.mail.count(&r.mail.counts.Sent)
		t.Tried, t.Offered = append(t.Tried, to), true
	case r.ending.on: // its members cannot stay
		t.search.backOff(r.wall)
	default:
		r.failTransit(t, err)
	}
}

// errOutcomeLost is the result of an offer whose outcome the target no longer
// has, because the store has lost the source's record of it.
var errOutcomeLost = errors.New("the store has lost the transfer's outcome")

// offerResolved handles the outcome of an offer.
func (r *Room) offerResolved(e *mail.Event, sent []byte) {
	o, err := decodeOffer(sent)
	t := r.transfers.out.transit(o.Transit)
	if err != nil || t == nil {
		r.log.Error("outcome of an unknown transfer", "room", e.Peer.Room, "err", err)
		return
	}
	t.Offered = false
	var resp SeatResponse
	switch {
	case e.Code == mail.Replied && decMode.Unmarshal(e.Data, &resp) == nil:
		r.completeTransit(t, e.Peer.Room, resp)
	case e.Code == mail.Replied:
		r.failTransit(t, errOutcomeLost)
	case t.Find && e.Peer.Room != t.Room: // try the next room
	case len(t.Tried) < maxOffers && (e.Code == mail.NoRoom || e.Code == mail.Unavailable && r.ending.on):
		t.search.backOff(r.wall)
	default:
		t.refused, err = offerError(e.Code, e.Data)
		r.failTransit(t, err)
	}
}

// release ends the transit of t's members, and returns those that are left.
func (r *Room) release(t *transit) (members []*member) {
	for _, x := range t.Members {
		if r.transfers.out.transitOf[x.ID] == t {
			delete(r.transfers.out.transitOf, x.ID)
			members = append(members, r.members[x.ID])
		}
	}
	return members
}

// takeTransit removes t from the room. If the room has closed, it returns the
// transfer that holds t's members, or nil.
func (r *Room) takeTransit(t *transit) *transfer {
	out := &r.transfers.out
	out.transits = slices.DeleteFunc(out.transits, func(other *transit) bool { return other == t })
	r.commit.Changed()
	for _, held := range out.list {
		if held.Transit == t.ID {
			held.Transit = 0
			return held
		}
	}
	return nil
}

// completeTransit lets t's members depart to the room that has admitted them.
func (r *Room) completeTransit(t *transit, to wire.RoomID, resp SeatResponse) {
	redirect := r.takeTransit(t)
	var members []*member
	switch {
	case !r.ending.on:
		redirect, members = r.departTransit(t)
	case redirect == nil:
		return
	default:
		redirect.promise = r.commit.Unjournaled() // a closed room has no journal
	}
	redirect.Room, redirect.Epoch = to, resp.Epoch
	if redirect.accept(resp); r.ending.on {
		return
	}
	for _, m := range members {
		if r.failure == nil { // another call would take the blame
			r.onLeave(m, rooms.Led, 0)
		}
	}
	r.onTransferDone(t, nil)
}

// departTransit removes t's members without calling Leave. Their clients wait
// for the returned transfer to open.
func (r *Room) departTransit(t *transit) (*transfer, []*member) {
	members := r.release(t)
	redirect := &transfer{Room: t.Room, Joined: true}
	for _, x := range t.Members {
		if m := r.members[x.ID]; slices.Contains(members, m) {
			redirect.Guests = append(redirect.Guests, Guest{ID: x.ID, Gen: max(x.Gen, m.gen)})
			if m.gen >= x.Gen { // it may return with generation x.Gen+1
				r.transfers.in.past.add(pastMember{ID: m.id, Gen: m.gen, NoShow: true})
			}
		}
	}
	r.depart(redirect, members)
	return redirect, members
}

// departAll removes the members in transit from a closing room, without calling
// Leave. Their transits continue.
func (r *Room) departAll() (all []*member) {
	for _, t := range r.transfers.out.transits {
		if !t.Abandoned {
			held, members := r.departTransit(t)
			held.Transit, all = t.ID, append(all, members...)
		}
	}
	return all
}

// failTransit lets t's members continue in this room, or ends their memberships
// if it has closed.
func (r *Room) failTransit(t *transit, err error) {
	if held := r.takeTransit(t); held != nil {
		r.transfers.out.reject(held, held.ids(), err.Error())
		r.sendHeld()
	}
	if r.ending.on {
		return
	}
	for _, m := range r.release(t) {
		if delete(r.gaps, m.id); m.port != nil {
			r.expect(m) // the client has the inputs that waited
		}
	}
	for _, k := range t.Kicks {
		if m := r.members[k.ID]; m != nil && r.runs() {
			r.Kick(m, k.Text)
		}
	}
	r.onTransferDone(t, err)
}

func (r *Room) onTransferDone(t *transit, err error) {
	result := rooms.TransferResult{Err: err, Refused: rooms.MemberID(t.refused)}
	if !t.Find {
		result.Room = string(t.Room)
	} else if n := len(t.Tried); n > 0 {
		result.Room = string(t.Tried[n-1])
	}
	for _, x := range t.Members {
		result.Members = append(result.Members, rooms.MemberID(x.ID))
	}
	switch h, ok := r.game.handler.(rooms.Transferred); {
	case r.failure != nil:
	case ok:
		r.call(callOf(callTransferDone, 0, "", t.ID), result.Room, func() { h.TransferDone(r, result) })
	case err != nil:
		r.log.Warn("transfer failed", "room", t.Room, "members", len(t.Members), "err", err)
	}
}

// flushTransits fails the abandoned transits, and redirects the members of
// those whose success has become durable.
func (r *Room) flushTransits() {
	out := &r.transfers.out
	for r.failure == nil {
		i := slices.IndexFunc(out.transits, func(t *transit) bool { return t.Abandoned })
		if i < 0 {
			break
		}
		r.recordTarget(out.transits[i], mail.Failed, "the join of one of the members was rejected")
	}
	if slices.ContainsFunc(out.list, func(t *transfer) bool { return !t.open && out.confirmed(t) }) {
		r.sendHeld()
	}
}

// confirmed reports whether t's guests are members of its target, and this room
// has stored that.
func (d *departures) confirmed(t *transfer) bool {
	return t.Joined && t.Transit == 0 && d.commit.Durable(t.promise)
}

// dropRedirect removes a member from its transfer, if it has one. Unlike
// departures.forget it writes no journal entry, so it is for events that a
// replay repeats.
func (r *Room) dropRedirect(id wire.MemberID) {
	t := r.transfers.out.of(id)
	if t == nil {
		return
	}
	if pending := r.transfers.out.transit(t.Transit); pending != nil {
		pending.Abandoned = true
	}
	ids := []wire.MemberID{id}
	r.releaseGuests(t, ids)
	t.remove(ids)
}

// saveTransits adds the state of rooms.Transfer to a checkpoint.
func (r *Room) saveTransits(s *saved) {
	s.Transits, s.Newcomers = r.transfers.out.transits, r.transfers.in.newcomers
	if len(s.Transits)+len(s.Newcomers) > 0 || slices.ContainsFunc(s.Leads, func(t *transfer) bool { return t.Joined }) {
		s.Format = extendedFormat
	}
}

// restoreTransits loads what saveTransits added. No transit proceeds until
// saved is durable.
func (r *Room) restoreTransits(s *saved, saved commit.Promise) error {
	out := &r.transfers.out
	for _, t := range s.Transits {
		if t == nil || t.ID == 0 || len(t.Members) == 0 || s.Messages == nil {
			return errors.New("restore transits: an entry is incomplete")
		}
		if _, err := wire.ParseRoom(string(t.Room)); err != nil {
			return fmt.Errorf("restore transits: %w", err)
		}
		t.search = targetSearch{promise: saved, restored: true}
		out.addTransit(t)
	}
	for id, t := range out.transitOf {
		if r.members[id] == nil {
			delete(out.transitOf, id)
			t.Abandoned = t.Abandoned || !r.ending.on
		}
	}
	if slices.ContainsFunc(s.Newcomers, func(n newcomer) bool { return r.members[n.ID] == nil }) {
		return errors.New("restore transits: a transferred member is missing")
	}
	r.transfers.in.newcomers = s.Newcomers
	return nil
}
