package actor

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// This file is the target side of rooms.Transfer: it admits all members of an
// offer, or none.

// decideOffer makes the decisions about a received offer that depend on state
// outside the journal, and writes them into e.
func (r destination) decideOffer(e *mail.Event) {
	o, err := transfer.DecodeOffer(e.Data)
	if err == nil {
		err = r.checkOffer(&o)
	}
	switch s := r.admissions.takeGroup(e); {
	case errors.Is(err, errNotYet), err == nil && s == nil && admit.FuncOf(r.cfg.Kind) != nil:
		e.Code, e.Data = mail.NoRoom, nil // the source tries again
	case errors.Is(err, rooms.ErrFull):
		e.Code, e.Data = mail.Full, nil
	case errors.Is(err, rooms.ErrLocked):
		e.Code, e.Data = mail.Locked, nil
	case err != nil:
		e.Code, e.Data = mail.Failed, []byte(clip(err.Error()))
	case s != nil && s.Code != mail.Replied:
		e.Code, e.Data = transfer.NameRefused(o.Members[s.Failed].ID, s.Code, []byte(s.Text))
	default:
		for i := 0; s != nil && i < len(o.Members); i++ { // together they could exceed the size of an entry
			entry := Entry{Kind: EntryAdmitted, Member: o.Members[i].ID, Data: s.Results[i]}
			r.record(entry)
			r.ownAdmissions().apply(&entry)
		}
		for _, x := range o.Members {
			o.Least = max(o.Least, r.transfers.in.LeastStay(x.ID))
		}
		e.Data = o.Encode()
	}
}

// errNotYet means that a member is returning before this room has learned that
// its transfer from here has succeeded.
var errNotYet = errors.New("a member is still in transit from this room")

// checkOffer returns an error if the room cannot admit o's members.
func (r destination) checkOffer(o *transfer.Offer) error {
	in := &r.ownTransfers().in
	for _, x := range o.Members {
		if r.transfers.out.InTransit(x.ID) {
			return errNotYet
		}
		if r.members[x.ID] != nil {
			return fmt.Errorf("member %d is already in the room", x.ID)
		}
		switch e := cmp.Or(r.checkOwner(x.User), r.CheckSeat(x.Seat, in.CreatedFor(o.Request))); {
		case e == nil:
		case e.Code == wire.CodeRoomLocked:
			return rooms.ErrLocked
		case e.Code == wire.CodeRoomFull && e != errSeatTaken:
			return rooms.ErrFull
		default:
			return errors.New(e.Text)
		}
	}
	if len(r.members)+in.Seats()+len(o.Members) > r.MaxMembers() {
		return rooms.ErrFull
	}
	return nil
}

// receiveOffer handles an offer after decideOffer, and stores its outcome.
func (m *messaging) receiveOffer(e *mail.Event) {
	r, code, data := m.room, e.Code, e.Data
	if code == mail.Replied {
		g := &joiningGroup{from: e.Peer.Room}
		code, data = r.outcomeOf(destination{partRoom{r}}.joinGroup(e, g))
		code, data = transfer.NameRefused(g.refused, code, data)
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
		m.counts.Sent > 0 && (!transfer.IsGroupID(r.transfers.in.CreatedBy) || m.box.Len() > 0 && !m.box.Busy()))
}

// RejectedCreator reports whether the room was created by a transfer, and has
// rejected a message. A room with tasks may be waiting for them to admit anyone.
func (r *Room) RejectedCreator() bool {
	return r.mail != nil && r.mail.counts.Rejected > 0 && transfer.IsGroupID(r.transfers.in.CreatedBy) && r.tasks.Len() == 0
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
func (r destination) joinGroup(e *mail.Event, g *joiningGroup) ([]byte, error) {
	o, err := transfer.DecodeOffer(e.Data)
	if err != nil {
		return nil, err
	}
	r.beginAction(actionOf(e))
	r.enterFor(poisonOf(e), true)
	defer r.guard()
	r.activeTransfers().group = g
	admitted := r.admissions.takeOffered()
	for i, x := range o.Members {
		if r.ending.on {
			g.err = cmp.Or(g.err, errClosedOnJoin)
		}
		if g.err != nil {
			break
		}
		m := r.addNewcomer(x, o.ClaimsOf(i), max(x.Stay, o.Least), e, o.Hold)
		g.members, g.joiner = append(g.members, m), m
		err := r.onJoin(m, x.Data, admitted[x.ID])
		if g.joiner = nil; err != nil && !m.gone {
			r.removeMember(m)
		}
		if err != nil {
			g.err, g.refused = err, x.ID
		}
	}
	if r.transfers.group = nil; g.err != nil {
		r.returnGroup(g)
		return nil, g.err
	}
	return transfer.SeatResponse{Incarnation: r.cfg.Incarnation, Epoch: r.lineage.epoch, Stay: o.Least}.Reply(), nil
}

// addNewcomer adds a disconnected member, without calling the handler.
func (r destination) addNewcomer(x transfer.GroupMember, claims []byte, n membership.Number, e *mail.Event, hold time.Duration) *member {
	if t := r.transfers.out.Of(x.ID); t != nil && !t.Joined {
		r.transfers.out.Drop(x.ID)
	}
	r.forgetEarlierStay(x.ID)
	r.transfers.in.AddNewcomer(x.ID, e.Peer, e.N, hold)
	m := r.newMember(x.ID, newIdentity(x.User, claims, x.Seat))
	m.gen, m.proved = n.FirstGeneration(), n.FirstGeneration()
	m.joined, m.delta = r.seq, -int64(r.out.toAll)
	r.addMember(m)
	r.noteSeat(m)
	r.setAway(m)
	return m
}

// leaveReason returns the reason to pass to Leave. A member that is kicked, or
// whose room closes, while its group joins takes the group back with it.
func (r *Room) leaveReason(m *member, why rooms.Reason) rooms.Reason {
	g := r.transfers.group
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
func (r destination) returnGroup(g *joiningGroup) {
	var left []*member
	for _, m := range g.members {
		n := membership.Number(m.gen) // it has had no connection
		if !m.gone {
			r.removeMember(m)
			left = append(left, m)
		} else if r.transfers.out.SendsOn(transfer.Member{ID: m.id, Stay: n}) { // its join has started a lead
			r.transfers.out.Drop(m.id)
		}
		r.transfers.in.UndoArrival(m.id, n)
	}
	for _, m := range left {
		r.onLeave(m, rooms.Returned, 0)
	}
}
