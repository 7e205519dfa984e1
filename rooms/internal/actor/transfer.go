package actor

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/internal/sys/recent"
	"github.com/limpet-games/limpet/internal/userroom"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/commit"
	"github.com/limpet-games/limpet/rooms/internal/deadline"
	"github.com/limpet-games/limpet/rooms/internal/stream"
	"github.com/limpet-games/limpet/wire"
)

// A transfer by rooms.Lead has four steps (transit.go has rooms.Transfer):
//
//   - Lead removes the members and records the transfer.
//   - Once that is durable, the host sends a seat request to the target room,
//     which reserves seats. See departures and arrivals.
//   - The source saves the response. Once that is durable too, the transfer
//     opens and clients are redirected (transfer_redirect.go). A restore
//     therefore cannot request new seats for members that have already taken
//     theirs.
//   - The host polls the target until it expects none of the guests any more.
//     Until then, the source redirects any guest that reconnects to it.
//
// A delay never ends a transfer. Seats are renewed until the transfer opens,
// and again after a restore, during which clients had to wait.

// transfers holds both sides of a room's transfers. This file connects them to
// the Room.
type transfers struct {
	out departures
	in  arrivals
}

// noTransfers is the shared, read-only value of rooms that have not needed
// their own, which is most rooms.
var noTransfers transfers

// ownTransfers returns the room's transfers for modification.
func (r *Room) ownTransfers() *transfers {
	if r.transfers == &noTransfers {
		r.transfers = &transfers{
			out: departures{room: r, commit: &r.commit, source: r.cfg.Room, incarnation: r.cfg.Incarnation, grace: r.cfg.Kind.Grace},
			in:  arrivals{room: r, commit: &r.commit, grace: r.cfg.Kind.Grace},
		}
	}
	return r.transfers
}

// activeTransfers is like ownTransfers, and also records that the room takes
// part in a transfer.
func (r *Room) activeTransfers() *transfers {
	t := r.ownTransfers()
	t.in.active = true
	return t
}

// transferPart is the part for transfers.
type transferPart struct{ r *Room }

func (p transferPart) needs() Needs {
	departures := p.r.HasDepartures()
	return Needs{InUse: departures || p.r.hasArrivals(), Lingers: departures, Due: departures}
}

// next returns when a request is due or a reservation expires.
func (p transferPart) next() time.Time {
	t, now := p.r.transfers, p.r.wall
	return deadline.Earlier(deadline.Earlier(t.out.next(now), t.out.nextTarget(now)), t.in.next())
}

func (transferPart) markJournal() {} // the messages of a transit mark it

// HasDepartures reports whether members are in transit from this room. The room
// must stay loaded to redirect them until all have arrived.
func (r *Room) HasDepartures() bool { return len(r.transfers.out.list) > 0 }

// hasArrivals reports whether seats are reserved for members in transit to this
// room.
func (r *Room) hasArrivals() bool { return len(r.transfers.in.seats) > 0 }

// Lead implements rooms.Lead.
func (r *Room) Lead(to rooms.To, who []rooms.Member) (string, error) {
	if to.Find || to.Existing {
		return "", errors.New("only Transfer supports Find and Existing")
	}
	t, members, err := r.planTransfer(to, who)
	if err != nil {
		return "", err
	}
	r.depart(t, members)
	for _, m := range members {
		r.onLeave(m, rooms.Led, 0)
	}
	return t.Room.Name(), nil
}

// planTransfer checks the arguments of Lead or Transfer, and returns the
// transfer and its members.
func (r *Room) planTransfer(to rooms.To, who []rooms.Member) (*transfer, []*member, error) {
	if r.readOnly || !r.runs() {
		return nil, nil, errors.New("room is closed, or the callback is read-only")
	}
	if to.Name == "" {
		var err error
		if to.Name, err = r.defaultName(to, who); err != nil {
			return nil, nil, err
		}
	}
	t := &transfer{Room: wire.Room(to.Kind, to.Name), Labels: maps.Clone(to.Labels), Settings: slices.Clone(to.Settings),
		At: r.now.UnixNano()}
	if _, err := wire.ParseRoom(string(t.Room)); err != nil {
		return nil, nil, err
	}
	if err := wire.CheckLabels(to.Labels); err != nil {
		return nil, nil, err
	}
	if len(t.Settings) > maxSettings {
		return nil, nil, fmt.Errorf("settings of %d bytes: want at most %d", len(t.Settings), maxSettings)
	}
	if t.Room == r.cfg.Room {
		return nil, nil, errors.New("cannot transfer members to their own room")
	}
	members, err := r.addGuests(t, to.Data, who)
	return t, members, err
}

// defaultName returns the name of a target that the handler has not named.
func (r *Room) defaultName(to rooms.To, who []rooms.Member) (string, error) {
	random := strconv.FormatUint(r.rng.Uint64(), 36)
	if r.cfg.PerUser == nil || !r.cfg.PerUser(to.Kind) {
		return random, nil
	}
	if to.Find {
		return "", fmt.Errorf("kind %s is PerUser, so Find does not apply", to.Kind)
	}
	user := ""
	for _, w := range who {
		switch m := r.own(w); {
		case m == nil || m.gone:
		case m.identity.user == "":
			return "", fmt.Errorf("kind %s is PerUser, but member %d is anonymous", to.Kind, m.id)
		case user != "" && user != m.identity.user:
			return "", fmt.Errorf("kind %s is PerUser, but the members have several users: transfer each separately", to.Kind)
		default:
			user = m.identity.user
		}
	}
	return userroom.Name(user), nil // without members, addGuests fails
}

// depart removes t's members without calling Leave. Their clients wait until t
// opens.
func (r *Room) depart(t *transfer, members []*member) {
	r.resendMissed()
	t.promise = r.commit.Journaled()
	for _, m := range members {
		r.dropRedirect(m.id) // of an earlier stay
	}
	out := &r.activeTransfers().out
	out.list = append(out.list, t)
	for i, m := range members {
		if m.port != nil {
			r.holdFor(m, t)
		}
		r.rememberInputs(m, t)
		r.transfers.in.remember(m.id, min(m.gen, t.Guests[i].Gen-1))
		r.removeMember(m)
	}
}

// addGuests adds the members among who to t, and returns them.
func (r *Room) addGuests(t *transfer, data func(rooms.Member) []byte, who []rooms.Member) (members []*member, err error) {
	for _, w := range who {
		m := r.own(w)
		if m == nil || m.gone || slices.Contains(members, m) {
			continue
		}
		if m.InTransit() {
			return nil, fmt.Errorf("member %d is already in transit", m.id)
		}
		g := Guest{ID: m.id, Gen: m.gen + 1, Seat: m.identity.seat}
		if data != nil {
			g.Data = slices.Clone(data(m))
		}
		if len(g.Data) > wire.MaxJoinData {
			return nil, fmt.Errorf("data of %d bytes for member %d: want at most %d", len(g.Data), m.id, wire.MaxJoinData)
		}
		t.Guests, members = append(t.Guests, g), append(members, m)
		t.ForOwner = t.ForOwner || userroom.Owns(t.Room, m.identity.user)
	}
	switch {
	case len(members) == 0:
		return nil, errors.New("no current members to transfer")
	case !r.transfers.out.fits(t):
		return nil, errors.New("too many members are in transit to other rooms")
	}
	return members, nil
}

// SeatRequests calls send for each seat request that is due. The host passes
// each result to FinishSeatRequest.
func (r *Room) SeatRequests(now time.Time, send func(SeatRequest)) {
	if r.HasDepartures() && r.beginEvent(now) {
		r.transfers.out.poll(r.wall, send)
	}
}

// FinishSeatRequest handles the result of a seat request.
func (r *Room) FinishSeatRequest(now time.Time, o SeatRequest, a SeatResponse, err error) {
	if r.beginEvent(now) {
		r.ownTransfers().out.finishRequest(r.wall, o.transfer, a, err, r.ending.on)
	}
}

// guestsRejected reports the target's rejection to the guests as a kick.
func (r *Room) guestsRejected(t *transfer, ids []wire.MemberID, reason string) {
	reason = clip(reason)
	r.log.Warn("transfer rejected by the target room", "room", t.Room, "members", len(ids), "why", reason)
	saved := r.commit.Unjournaled()
	for _, id := range ids {
		if t.guest(id) != nil {
			r.kicked = recent.Append(r.kicked, kickedID{ID: id, Text: reason, saved: saved}, maxKicked)
		}
	}
	r.cancelRedirects(t, ids, wire.CodeKicked, reason, saved)
}

// guestsRemoved drops what the room keeps for guests that leave a transfer. The
// removal is journaled because it decides whether a later Lead is within the
// limits.
func (r *Room) guestsRemoved(t *transfer, ids []wire.MemberID) {
	if r.runs() {
		r.write(Entry{Kind: EntryDrop, Flag: true, Members: ids})
	}
	r.releaseGuests(t, ids)
}

func (r *Room) releaseGuests(t *transfer, ids []wire.MemberID) {
	for _, id := range ids {
		r.responses.forget(id, maxInput)
	}
	r.cancelRedirects(t, ids, wire.CodeReplaced, "", commit.Promise{}) // another connection has followed the transfer
	r.commit.Changed()
}

// Expect reserves seats for the guests of another room's request. For a
// repeated request, it reports which guests are no longer expected. The
// response is valid once the promise is durable.
func (r *Room) ReserveSeats(now time.Time, from wire.RoomID, o SeatRequest) (a SeatResponse, p commit.Promise, err error) {
	switch {
	case !r.beginEvent(now):
		return a, p, wire.Refuse(wire.CodeBusy, "the room has failed")
	case o.Incarnation != 0 && o.Incarnation != r.cfg.Incarnation:
		return a, p, wire.Refuse(wire.CodeEnded, "the room has ended")
	case o.Joined:
		return r.followed(&o), p, nil
	case o.Incarnation == 0 && slices.ContainsFunc(o.Guests, func(g Guest) bool { return r.transfers.out.transitOf[g.ID] != nil }):
		return a, p, wire.Refuse(wire.CodeBusy, errNotYet.Error())
	case r.ending.on && o.Incarnation == 0:
		return a, p, r.closingRefusal()
	case r.ending.on:
		return a, p, r.closedRefusal()
	}
	in := &r.ownTransfers().in
	a = in.reserve(r.wall, from, &o)
	a.Incarnation, a.Epoch = r.cfg.Incarnation, r.cfg.Epoch
	r.sendHeld()
	if o.Incarnation == 0 && len(a.Come)+len(a.Refused) > 0 { // a write proves that this instance is not superseded
		return a, r.commit.Unjournaled(), nil
	}
	return a, in.saved, nil
}

// closingRefusal returns a closed room's error for a new seat request. The
// source retries until its request creates the next room with this name.
// CodeRoomClosed means that this room is itself waiting for a target, possibly
// the source.
func (r *Room) closingRefusal() *wire.Error {
	if r.transfers.out.awaitsTarget() {
		return wire.Refuse(wire.CodeRoomClosed, "the room is closed")
	}
	return stream.Busy("the room is closing")
}

// hasAdmitted reports whether g is a member, or has arrived and is already
// being transferred again.
func (r *Room) hasAdmitted(g Guest) bool {
	return r.transfers.out.sendsOn(g) || r.members[g.ID] != nil
}

// checkSeat returns an error if the room has no seat for a guest. named is the
// seat that its token names, if any.
func (r *Room) checkSeat(named string, ignoreLock bool) *wire.Error {
	if e := r.checkNamedSeatFree(named); e != nil {
		return e
	}
	if ignoreLock {
		return r.checkSeatFree()
	}
	return r.checkOpen()
}

func (r *Room) seatReserved(id wire.MemberID) {
	r.forgetEarlierStay(id)
	r.listingNew = true
}

func (r *Room) seatExpired(id wire.MemberID) {
	r.noteDeparted(id, wire.CodeGraceOver)
	r.listingChanged()
}

// forgetEarlierStay drops the records that would reject a returning member.
func (r *Room) forgetEarlierStay(id wire.MemberID) {
	if t := r.transfers.out.of(id); t != nil && !t.Joined { // otherwise its client may still have to follow that transfer
		r.transfers.out.forget(id)
	}
	r.transfers.in.forgetExpired(id)
	r.kicked = slices.DeleteFunc(r.kicked, func(k kickedID) bool { return k.ID == id })
	r.departed = slices.DeleteFunc(r.departed, func(d departedID) bool { return d.ID == id })
}

// takeSeat gives an arriving guest its reserved seat.
func (r *Room) takeSeat(id wire.MemberID, from wire.RoomID) {
	in := &r.activeTransfers().in
	in.release(id)
	in.joinerFrom = from
	r.dropRedirect(id)
	if r.journal.replaying { // the checkpoint may predate the renewal of the seat
		r.forgetEarlierStay(id)
	}
}

// LedFrom implements rooms.LedFrom.
func (m *member) LedFrom() string {
	if m.room.out.joiner == m {
		return string(m.room.transfers.in.joinerFrom)
	}
	if g := m.room.transfers.in.group; g != nil && g.joiner == m {
		return string(g.from)
	}
	return ""
}

// restoreTransfers loads the transfers that were in flight when the checkpoint
// was taken.
func (r *Room) restoreTransfers(s *saved) error {
	inFlight := len(s.Leads)+len(s.Expected)+len(s.Transits) > 0
	if !inFlight && s.Transfers == nil {
		return nil
	}
	t := r.activeTransfers()
	if err := t.in.restore(r.now, s.Expected, cmp.Or(s.Transfers, new(savedTransfers))); err != nil {
		return err
	}
	if r.from.MigrationState != nil && inFlight { // the store may not have this checkpoint
		t.in.saved = r.commit.Unjournaled()
	}
	return errors.Join(t.out.restore(s.Leads, t.in.saved), r.restoreTransits(s, t.in.saved))
}
