package travel

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/actor/seating"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// Ready implements messaging.Offers.
func (p *Part) Ready(packet *mail.Packet, next []mail.Message) bool {
	g, ok := p.screenOffer(packet, &next[0])
	if ok && (g == nil || !g.Waiting()) {
		return true
	}
	for i := 1; i < len(next) && ok; i++ { // so that their calls run concurrently
		if next[i].Service == mail.Transfer {
			_, ok = p.screenOffer(packet, &next[i])
		}
	}
	return false
}

// screenOffer returns the group of an offer, whose calls it starts if necessary. It
// returns nil if the room would reject the offer anyway, and false at a limit.
func (p *Part) screenOffer(packet *mail.Packet, msg *mail.Message) (*admit.Group, bool) {
	q, id := p.cfg.Admissions(), admit.GroupID{From: packet.From, N: msg.N}
	g := q.Group(id)
	if g == nil {
		o, err := transfer.DecodeOffer(msg.Data)
		if err != nil || p.checkOffer(&o) != nil {
			return nil, true
		}
		var members []rooms.Applicant
		for i, x := range o.Members {
			members = append(members, rooms.Applicant{User: x.User, Claims: o.ClaimsOf(i), Data: x.Data, From: string(packet.From.Room)})
		}
		if g = q.ScreenGroup(id, members); g == nil {
			return nil, false
		}
	}
	g.Done = func() { p.cfg.Messages().Box().Handle(packet) } // the latest packet that has carried the offer
	return g, true
}

// takeGroup removes and returns the group of a received offer, or nil.
func (p *Part) takeGroup(e *mail.Event) *admit.Group {
	if admit.FuncOf(p.env.Kind) == nil {
		return nil
	}
	return p.cfg.Admissions().TakeGroup(admit.GroupID{From: e.Peer, N: e.N})
}

// ApplyAdmitted applies a journal.Admitted. The offer is the next event.
func (p *Part) ApplyAdmitted(e *journal.Entry) {
	if p.admitted == nil {
		p.admitted = map[wire.MemberID][]byte{}
	}
	p.admitted[e.Member] = e.Data
}

// Decide makes the decisions about a received offer that depend on state
// outside the journal, and writes them into e.
func (p *Part) Decide(e *mail.Event) {
	o, err := transfer.DecodeOffer(e.Data)
	if err == nil {
		err = p.checkOffer(&o)
	}
	switch s := p.takeGroup(e); {
	case errors.Is(err, errNotYet), err == nil && s == nil && admit.FuncOf(p.env.Kind) != nil:
		e.Code, e.Data = mail.NoRoom, nil // the source tries again
	case errors.Is(err, rooms.ErrFull):
		e.Code, e.Data = mail.Full, nil
	case errors.Is(err, rooms.ErrLocked):
		e.Code, e.Data = mail.Locked, nil
	case err != nil:
		e.Code, e.Data = mail.Failed, []byte(stream.Reason(err.Error()))
	case s != nil && s.Code != mail.Replied:
		e.Code, e.Data = transfer.NameRefused(o.Members[s.Failed].ID, s.Code, []byte(s.Text))
	default:
		for i := 0; s != nil && i < len(o.Members); i++ { // together they could exceed the size of an entry
			entry := journal.Entry{Kind: journal.Admitted, Member: o.Members[i].ID, Data: s.Results[i]}
			p.env.Record(entry)
			p.ApplyAdmitted(&entry)
		}
		for _, x := range o.Members {
			o.Least = max(o.Least, p.transit.In.LeastStay(x.ID))
		}
		e.Data = o.Encode()
	}
}

// errNotYet means that a member is returning before this room has learned that
// its transfer from here has succeeded.
var errNotYet = errors.New("a member is still in transit from this room")

// checkOffer returns an error if the room cannot admit o's members.
func (p *Part) checkOffer(o *transfer.Offer) error {
	in := &p.transit.In
	for i, x := range o.Members {
		if p.transit.Out.InTransit(x.ID) {
			return errNotYet
		}
		if p.members.Has(x.ID) {
			return fmt.Errorf("member %d is already in the room", x.ID)
		}
		isUser := func(other transfer.GroupMember) bool { return other.User == x.User }
		comesTwice := p.env.Kind.UserSeats && x.User != "" && slices.ContainsFunc(o.Members[:i], isUser)
		if comesTwice || p.members.SeatOf(x.User) != nil {
			return fmt.Errorf("the user of member %d has a seat in the room already", x.ID)
		}
		switch e := cmp.Or(p.cfg.Seating.CheckOwner(x.User), target{p}.CheckSeat(x.Seat, in.CreatedFor(o.Request))); {
		case e == nil:
		case e.Code == wire.CodeRoomLocked:
			return rooms.ErrLocked
		case e.Code == wire.CodeRoomFull && e != seating.ErrSeatTaken:
			return rooms.ErrFull
		default:
			return errors.New(e.Text)
		}
	}
	if p.members.Len()+in.Seats()+len(o.Members) > p.cfg.Seating.MaxMembers() {
		return rooms.ErrFull
	}
	return nil
}

// Receive implements messaging.Offers.
func (p *Part) Receive(e *mail.Event) (mail.Code, []byte) {
	g := new(joiningGroup)
	code, data := call.OutcomeOf(p.joinGroup(e, g))
	return transfer.NameRefused(g.refused, code, data)
}

// joiningGroup holds the members of an offer while Join is called for them.
type joiningGroup struct {
	members []*member.Member // so far
	err     error            // the first reason to reject the offer
	refused wire.MemberID    // the member that err is about, if it is a refusal
}

var errClosedOnJoin = errors.New("the room has closed")

// joinGroup calls Join for the members of an offer, and returns the reply. It
// counts as one call of the handler, so a failure rejects the whole offer.
func (p *Part) joinGroup(e *mail.Event, g *joiningGroup) ([]byte, error) {
	o, err := transfer.DecodeOffer(e.Data)
	if err != nil {
		return nil, err
	}
	p.calls.BeginAction(call.ActionOfMail(e))
	p.calls.Enter(poison.OfMail(e))
	defer p.calls.Guard()
	p.transit.In.Activate()
	p.group = g
	admitted := p.admitted
	p.admitted = nil
	for i, x := range o.Members {
		if p.env.Closed() {
			g.err = cmp.Or(g.err, errClosedOnJoin)
		}
		if g.err != nil {
			break
		}
		m := p.addNewcomer(x, o.ClaimsOf(i), max(x.Stay, o.Least), e, o.Hold)
		g.members = append(g.members, m)
		err := p.join(m, e.Peer.Room, x.Data, admitted[x.ID])
		if err != nil && !m.Gone() {
			p.cfg.Remove(m)
		}
		if err != nil {
			g.err, g.refused = err, x.ID
		}
	}
	p.group = nil
	if g.err != nil {
		p.returnGroup(g)
		return nil, g.err
	}
	return transfer.SeatResponse{Incarnation: p.env.Incarnation, Epoch: p.env.EventEpoch, Stay: o.Least}.Reply(), nil
}

// join calls Join for one member of a group.
func (p *Part) join(m *member.Member, from wire.RoomID, data, admitted []byte) error {
	if admit.FuncOf(p.env.Kind) != nil {
		p.cfg.Admissions().Joined(m.WireID)
	}
	p.transit.Joiner, p.transit.From = m, from
	err := p.calls.Join(m, data, admitted)
	p.Arrived()
	return err
}

// addNewcomer adds a disconnected member, without calling the handler.
func (p *Part) addNewcomer(x transfer.GroupMember, claims []byte, n membership.Number, e *mail.Event, hold time.Duration) *member.Member {
	if t := p.transit.Out.Of(x.ID); t != nil && !t.Joined {
		p.transit.Out.Drop(x.ID)
	}
	p.forgetEarlierStay(x.ID)
	p.transit.In.AddNewcomer(x.ID, e.Peer, e.N, hold)
	m := p.members.New(x.ID, member.NewIdentity(x.User, claims, x.Seat))
	m.Gen, m.Proved = n.FirstGeneration(), n.FirstGeneration()
	p.members.Add(m)
	p.cfg.Seating.NoteSeat(m)
	p.cfg.SetAway(m)
	return m
}

// LeaveReason returns the reason to pass to Leave. A member that is kicked, or
// whose room closes, while its group joins takes the group back with it. p may be nil.
func (p *Part) LeaveReason(m *member.Member, why rooms.Reason) rooms.Reason {
	if p == nil {
		return why
	}
	g := p.group
	switch {
	case g == nil, why == rooms.Led, !slices.Contains(g.members, m):
		return why
	case why == rooms.Kicked:
		g.err, g.refused = cmp.Or(g.err, rooms.Refuse(p.members.KickedFor(m.WireID))), cmp.Or(g.refused, m.WireID)
	default:
		g.err = cmp.Or(g.err, errClosedOnJoin)
	}
	return rooms.Returned
}

// returnGroup undoes the joins of a rejected group.
func (p *Part) returnGroup(g *joiningGroup) {
	var left []*member.Member
	for _, m := range g.members {
		n := membership.Number(m.Gen) // it has had no connection
		if !m.Gone() {
			p.cfg.Remove(m)
			left = append(left, m)
		} else if p.transit.Out.SendsOn(transfer.Member{ID: m.WireID, Stay: n}) { // its join has started a lead
			p.transit.Out.Drop(m.WireID)
		}
		p.transit.In.UndoArrival(m.WireID, n)
	}
	for _, m := range left {
		p.calls.Leave(m, rooms.Returned, 0)
	}
}
