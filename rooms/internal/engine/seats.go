package engine

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms/internal/engine/mailbox"
	"github.com/limpet-games/limpet/wire"
)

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
func (m matchmaking) Reserve(ctx context.Context, want directory.Reservation) (directory.OpenRoom, error) {
	notThere := wire.Refuse(wire.CodeNoRoom, "room is not on this host")
	r := m.table.find(want.Room)
	if r == nil || r.hasEnded() {
		return directory.OpenRoom{}, notThere
	}
	b := &reserveRequest{want: want, answer: make(chan reserveAnswer, 1)}
	switch v, first := r.box.PutControl(event{kind: evReserve, eventData: &eventData{reserve: b}}); {
	case v == mailbox.Gone:
		return directory.OpenRoom{}, notThere
	case v != mailbox.Queued:
		return directory.OpenRoom{}, &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: "too many matchmaking " +
			"requests for the room"}
	case first:
		r.box.Wake()
	}
	select {
	case a := <-b.answer:
		m.metrics.reserved(a.err)
		return a.room, a.err
	case <-r.done:
		return directory.OpenRoom{}, notThere
	case <-ctx.Done():
		return directory.OpenRoom{}, wire.Refuse(wire.CodeTimeout, "room did not respond")
	}
}

// reserve handles a seat reservation against the room's current state.
func (r *room) reserve(now time.Time, b *reserveRequest) {
	r.reserved.Expire(now)
	l, f := r.actor.Listing(), &b.want.Filter
	free := l.Max - l.Members - l.Expected - r.reserved.Taken() + r.reserved.Of(b.want.Member)
	before := r.openRoom(now, l, l.Max-l.Members-free, r.rev)
	var err error
	switch {
	case b.want.Repeatable && r.actor.Knows(b.want.Member):
	case !r.actor.Seating().Matches():
		err = wire.Refuse(wire.CodeRoomLocked, "room is closed to matchmaking")
	case !f.Matches(l.Labels):
		err = wire.Refuse(wire.CodeRoomLocked, "room's labels no longer match")
	case free < f.Places():
		err = wire.Refuse(wire.CodeRoomFull, "no open seat")
	case b.want.WantsCompany && before.Strands(f.Places()):
		err = wire.Refuse(wire.CodeRoomFull, "all members are disconnected")
	default:
		r.reserved.Reserve(now, b.want.Member, f.Places()-1)
	}
	r.rev++
	r.status.mu.Lock()
	l = r.status.durable.hide(l, r.actor.Roster().Connected(), r.actor.Commit().Depends(), r.save.Released())
	r.status.mu.Unlock()
	o := r.openRoom(now, l, r.reserved.Taken()+l.Expected, r.rev)
	b.answer <- reserveAnswer{o, err}
}
