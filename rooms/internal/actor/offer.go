package actor

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// This file is the target side of rooms.Transfer: it admits all members of an
// offer, or none.

// offer is the message that asks a room to admit the members of a transit. Its
// reply is a SeatResponse. It is part of the checkpoint and journal formats.
type offer struct {
	Transit uint64          `cbor:"1,keyasint"`
	Request wire.Instance   `cbor:"2,keyasint"` // as in transit
	Hold    time.Duration   `cbor:"3,keyasint"` // the source's Grace
	Members []Transferee    `cbor:"4,keyasint"`
	Least   wire.Generation `cbor:"5,keyasint,omitempty"` // for all members; added by the target, for its journal
}

// maxOfferBytes is below rooms.MaxMessageBytes, to leave space for the fields
// Transit and Least.
const maxOfferBytes = 63 << 10

// offerPrefix starts the ID with which a transit creates its target.
const offerPrefix = "\xffoffer\xff\xff"

// IsTransferID reports whether id is that of a TargetRequest.
func IsTransferID(id wire.Instance) bool { return string(id[:len(offerPrefix)]) == offerPrefix }

func (r *Room) offerOf(t *transit) []byte {
	return mustEncode(offer{Transit: t.ID, Request: t.Request, Hold: r.cfg.Kind.Grace, Members: t.Members})
}

// mustEncode encodes a value of a type that always encodes.
func mustEncode(v any) []byte {
	b, err := encMode.Marshal(v)
	if err != nil {
		panic(err)
	}
	return b
}

// Reply returns the encoding of a as the reply to an offer.
func (a SeatResponse) Reply() []byte { return mustEncode(a) }

func decodeOffer(data []byte) (o offer, err error) {
	if err := decMode.Unmarshal(data, &o); err != nil {
		return o, fmt.Errorf("invalid transfer: %w", err)
	}
	seen := map[wire.MemberID]bool{0: true}
	for _, x := range o.Members {
		if seen[x.ID] || x.ID > wire.MaxMemberID || x.Gen > maxGeneration || len(x.User) > wire.MaxUserLen {
			return o, fmt.Errorf("invalid transfer: member %d is out of range, or listed twice", x.ID)
		}
		seen[x.ID] = true
	}
	return o, nil
}

// decideOffer makes the decisions about a received offer that depend on state
// outside the journal, and writes them into e.
func (r *Room) decideOffer(e *mail.Event) {
	o, err := decodeOffer(e.Data)
	if err == nil {
		err = r.checkOffer(&o)
	}
	switch s := r.admissions.takeGroup(e); {
	case errors.Is(err, errNotYet), err == nil && s == nil && r.cfg.Kind.Admit != nil:
		e.Code, e.Data = mail.NoRoom, nil // the source tries again
	case errors.Is(err, rooms.ErrFull):
		e.Code, e.Data = mail.Full, nil
	case errors.Is(err, rooms.ErrLocked):
		e.Code, e.Data = mail.Locked, nil
	case err != nil:
		e.Code, e.Data = mail.Failed, []byte(clip(err.Error()))
	case s != nil && s.Code != mail.Replied:
		e.Code, e.Data = nameRefused(o.Members[s.Failed].ID, s.Code, []byte(s.Text))
	default:
		for i := 0; s != nil && i < len(o.Members); i++ { // together they could exceed the size of an entry
			entry := Entry{Kind: EntryAdmitted, Member: o.Members[i].ID, Data: s.Results[i]}
			r.record(entry)
			r.ownAdmissions().apply(&entry)
		}
		o.Least = r.transfers.in.past.firstGeneration()
		e.Data = mustEncode(o)
	}
}

// errNotYet means that a member is returning before this room has learned that
// its transfer from here has succeeded.
var errNotYet = errors.New("a member is still in transit from this room")

// checkOffer returns an error if the room cannot admit o's members.
func (r *Room) checkOffer(o *offer) error {
	in := &r.ownTransfers().in
	for _, x := range o.Members {
		if r.transfers.out.transitOf[x.ID] != nil {
			return errNotYet
		}
		if r.members[x.ID] != nil {
			return fmt.Errorf("member %d is already in the room", x.ID)
		}
		switch e := cmp.Or(r.checkOwner(x.User), r.checkSeat(x.Seat, in.createdFor(&SeatRequest{ID: o.Request}))); {
		case e == nil:
		case e.Code == wire.CodeRoomLocked:
			return rooms.ErrLocked
		case e.Code == wire.CodeRoomFull && e != errSeatTaken:
			return rooms.ErrFull
		default:
			return errors.New(e.Text)
		}
	}
	if len(r.members)+len(in.seats)+len(o.Members) > r.cfg.Kind.MaxMembers {
		return rooms.ErrFull
	}
	return nil
}

// nameRefused adds a member to an offer's outcome, if that is a refusal.
func nameRefused(id wire.MemberID, code mail.Code, data []byte) (mail.Code, []byte) {
	if code != mail.Refused {
		return code, data
	}
	return mail.RefusedMember, append(binary.BigEndian.AppendUint64(nil, uint64(id)), data...)
}

// offerError returns the error for the outcome of a rejected offer, and the
// member that nameRefused has added, or 0.
func offerError(code mail.Code, data []byte) (wire.MemberID, error) {
	switch {
	case code != mail.RefusedMember:
		return 0, mail.ErrorOf(code, data)
	case len(data) < 8:
		return 0, rooms.Refuse("")
	}
	return wire.MemberID(binary.BigEndian.Uint64(data)), rooms.Refuse(string(data[8:]))
}

// receiveOffer handles an offer after decideOffer, and stores its outcome.
func (m *messaging) receiveOffer(e *mail.Event) {
	r, code, data := m.room, e.Code, e.Data
	if code == mail.Replied {
		g := &joiningGroup{from: e.Peer.Room}
		code, data = r.outcomeOf(r.joinGroup(e, g))
		code, data = nameRefused(g.refused, code, data)
	}
	if r.failure != nil {
		return
	}
	if code == mail.Replied {
		m.count(&m.counts.Accepted)
	} else {
		m.count(&m.counts.Rejected)
	}
	m.box.Conclude(e.Peer, e.N, code, data)
}

// A room that a transfer has created is deleted unless it gets used. The
// following methods are for such rooms, in the instance that created them.

// UsedByMessages reports whether messages require the host to keep the room. A
// transfer's target does not stay for those that a rejected Join has sent, once
// they have their outcomes.
func (r *Room) UsedByMessages() bool {
	m := r.mail
	return m != nil && (m.counts.Accepted > 0 ||
		m.counts.Sent > 0 && (!IsTransferID(r.transfers.in.createdBy) || m.box.Len() > 0 && !m.box.Busy()))
}

// RejectedCreator reports whether the room was created by a transfer, and has
// rejected a message. A room with tasks may be waiting for them to admit anyone.
func (r *Room) RejectedCreator() bool {
	return r.mail != nil && r.mail.counts.Rejected > 0 && IsTransferID(r.transfers.in.createdBy) && r.tasks.Len() == 0
}

// offerWait is how long a room waits for the offer of the transfer that created it.
const offerWait = 10 * time.Second

// EmptyAfter returns how long the room stays loaded without members.
func (r *Room) EmptyAfter(unused bool) time.Duration {
	if unused && IsTransferID(r.transfers.in.createdBy) {
		return max(r.cfg.Kind.EmptyAfter, offerWait)
	}
	return r.cfg.Kind.EmptyAfter
}

// joiningGroup holds the members of an offer while Join is called for them.
type joiningGroup struct {
	from    wire.RoomID
	members []*member     // so far
	joiner  *member       // nil between calls of Join
	err     error         // the first reason to reject the offer
	refused wire.MemberID // the member that err is about, if it is a refusal
}

var errClosedOnJoin = errors.New("the room has closed")

// joinGroup calls Join for the members of an offer, and returns the reply. It
// counts as one call of the handler, so a failure rejects the whole offer.
func (r *Room) joinGroup(e *mail.Event, g *joiningGroup) ([]byte, error) {
	o, err := decodeOffer(e.Data)
	if err != nil {
		return nil, err
	}
	r.enterFor(poisonOf(e), true)
	defer r.guard()
	in := &r.activeTransfers().in
	in.group = g
	admitted := r.admissions.takeOffered()
	for _, x := range o.Members {
		if r.ending.on {
			g.err = cmp.Or(g.err, errClosedOnJoin)
		}
		if g.err != nil {
			break
		}
		m := r.addNewcomer(x, max(x.Gen, o.Least), newcomer{From: e.Peer.Room, Incarnation: e.Peer.Incarnation, N: e.N, Hold: o.Hold})
		g.members, g.joiner = append(g.members, m), m
		err := r.onJoin(m, x.Data, admitted[x.ID])
		if g.joiner = nil; err != nil && !m.gone {
			r.removeMember(m)
		}
		if err != nil {
			g.err, g.refused = err, x.ID
		}
	}
	if in.group = nil; g.err != nil {
		r.returnGroup(g)
		return nil, g.err
	}
	return SeatResponse{Incarnation: r.cfg.Incarnation, Epoch: r.lineage.epoch, Gen: o.Least}.Reply(), nil
}

// leaveReason returns the reason to pass to Leave. A member that is kicked, or
// whose room closes, while its group joins takes the group back with it.
func (r *Room) leaveReason(m *member, why rooms.Reason) rooms.Reason {
	g := r.transfers.in.group
	switch {
	case g == nil, why == rooms.Led, !slices.Contains(g.members, m):
		return why
	case why == rooms.Kicked:
		g.err, g.refused = cmp.Or(g.err, rooms.Refuse(r.kickedFor(m.id))), cmp.Or(g.refused, m.id)
	default:
		g.err = cmp.Or(g.err, errClosedOnJoin)
	}
	return rooms.Returned
}

// returnGroup undoes the joins of a rejected group.
func (r *Room) returnGroup(g *joiningGroup) {
	var left []*member
	for _, m := range g.members {
		if !m.gone {
			r.removeMember(m)
			left = append(left, m)
		} else if r.transfers.out.sendsOn(Guest{ID: m.id, Gen: m.gen}) { // a Join has called Lead
			r.dropRedirect(m.id)
		}
		r.transfers.in.past.undoArrival(m.id, m.gen)
	}
	for _, m := range left {
		r.onLeave(m, rooms.Returned, 0)
	}
}
