package engine

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/wire"
)

// reservedSeats holds the seat reservations of matchmaking. The room's loop owns them, and they end with the instance.
// They exceed the free seats only if the room lowers its limit.
// Seats named in tokens are separate, and belong to package actor.
type reservedSeats struct {
	held  map[wire.MemberID]seatReservation
	own   int32     // seats that only their own member can take
	group int32     // seats for group members, who join by name
	next  time.Time // when the first reservation expires; zero if there is none

	founder wire.MemberID // see peer.SeatFounder; 0 if there is none
}

type seatReservation struct {
	until time.Time
	own   int32 // 1 until the member has joined
	group int32
}

func (s *reservedSeats) taken() int { return int(s.own + s.group) }

// expire releases the expired reservations.
func (s *reservedSeats) expire(now time.Time) {
	if s.next.IsZero() || now.Before(s.next) {
		return
	}
	s.next = time.Time{}
	for id, h := range s.held {
		if !now.Before(h.until) {
			s.remove(id, h)
		} else {
			s.next = earliest(s.next, h.until)
		}
	}
}

func (s *reservedSeats) remove(id wire.MemberID, h seatReservation) {
	s.own -= h.own
	s.group -= h.group
	delete(s.held, id)
}

// reserve reserves seats for a member, replacing its previous reservation.
func (s *reservedSeats) reserve(now time.Time, id wire.MemberID, group int) {
	if s.held == nil {
		s.held = map[wire.MemberID]seatReservation{}
	}
	s.remove(id, s.held[id])
	h := seatReservation{until: now.Add(directory.ReservedFor), own: 1, group: int32(group)}
	s.held[id] = h
	s.own += h.own
	s.group += h.group
	s.next = earliest(s.next, h.until)
}

// admit returns an error if a new member cannot take a seat. It may take its own, or one that is not reserved for
// another member. A repeated join needs none, nor does a spectator.
func (s *reservedSeats) admit(now time.Time, room *actor.Room, a *peer.Attach) *wire.Error {
	s.expire(now)
	if a.Why != peer.WhyJoin || peer.IsSpectator(a.Member) || len(s.held) == 0 || room.Knows(a.Member) {
		return nil
	}
	h, sent := s.held[a.Member]
	if sent && h.own > 0 {
		s.own--
		if h.own = 0; h.group == 0 {
			delete(s.held, a.Member)
		} else {
			s.held[a.Member] = h
		}
		return nil
	}
	l := room.Listing()
	if l.Members+l.Expected+int(s.own) >= l.Max {
		return &wire.Error{Code: wire.CodeRoomFull, RetryMS: uint32(max(s.next.Sub(now), time.Millisecond).Milliseconds()),
			Text: "the remaining seats are reserved"}
	}
	if l.Members+l.Expected+s.taken() >= l.Max {
		s.useGroup()
	}
	return nil
}

// releaseRefused releases the seats of a group whose first member has not been admitted.
func (s *reservedSeats) releaseRefused(room *actor.Room, id wire.MemberID) {
	if h, ok := s.held[id]; ok && room.Member(rooms.MemberID(id)) == nil && !room.Needs().Undecided {
		s.remove(id, h)
	}
}

// useGroup consumes one seat that is reserved for a group member.
func (s *reservedSeats) useGroup() {
	for id, h := range s.held {
		if h.group == 0 {
			continue
		}
		h.group--
		s.group--
		if s.held[id] = h; h.own+h.group == 0 {
			delete(s.held, id)
		}
		return
	}
}

// reserveRequest is a seat reservation request, which the room's loop handles.
type reserveRequest struct {
	want   directory.Reservation
	answer chan reserveAnswer // capacity 1
}

type reserveAnswer struct {
	room directory.OpenRoom
	err  error
}

// Reserve reserves seats in a live room. It implements directory.Host.
func (h *Host) Reserve(ctx context.Context, want directory.Reservation) (directory.OpenRoom, error) {
	notThere := wire.Refuse(wire.CodeNoRoom, "room is not on this host")
	r := h.table.find(want.Room)
	if r == nil || r.hasEnded() {
		return directory.OpenRoom{}, notThere
	}
	b := &reserveRequest{want: want, answer: make(chan reserveAnswer, 1)}
	switch v, first := r.box.put(event{kind: evReserve, eventData: &eventData{reserve: b}}, nil); {
	case v == gone:
		return directory.OpenRoom{}, notThere
	case v != queued:
		return directory.OpenRoom{}, &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: "too many matchmaking " +
			"requests for the room"}
	case first:
		r.box.wake()
	}
	select {
	case a := <-b.answer:
		h.metrics.reserved(a.err)
		return a.room, a.err
	case <-r.done:
		return directory.OpenRoom{}, notThere
	case <-ctx.Done():
		return directory.OpenRoom{}, wire.Refuse(wire.CodeTimeout, "room did not respond")
	}
}

// reserve handles a seat reservation against the room's current state.
func (r *room) reserve(now time.Time, b *reserveRequest) {
	r.reserved.expire(now)
	l, f := r.actor.Listing(), &b.want.Filter
	mine := r.reserved.held[b.want.Member]
	free := l.Max - l.Members - l.Expected - r.reserved.taken() + int(mine.own+mine.group)
	before := r.openRoom(now, l, l.Max-l.Members-free, r.rev)
	var err error
	switch {
	case b.want.Repeatable && r.actor.Knows(b.want.Member):
	case !r.actor.Matches():
		err = wire.Refuse(wire.CodeRoomLocked, "room is closed to matchmaking")
	case !f.Matches(l.Labels):
		err = wire.Refuse(wire.CodeRoomLocked, "room's labels no longer match")
	case free < f.Places():
		err = wire.Refuse(wire.CodeRoomFull, "no open seat")
	case b.want.WantsCompany && before.Strands(f.Places()):
		err = wire.Refuse(wire.CodeRoomFull, "all members are disconnected")
	default:
		r.reserved.reserve(now, b.want.Member, f.Places()-1)
	}
	r.rev++
	r.status.mu.Lock()
	l = r.withoutUnstoredLocked(l)
	r.status.mu.Unlock()
	o := r.openRoom(now, l, r.reserved.taken()+l.Expected, r.rev)
	b.answer <- reserveAnswer{o, err}
}
