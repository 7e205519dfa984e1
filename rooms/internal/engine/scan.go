package engine

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/ops/query"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/wire"
)

// scanCheck is the number of rooms between checks of a scan's context.
const scanCheck = 512

// Scan runs a query over the last published state of all live rooms, until ctx is done. It does not wait for any room's
// loop.
func (h *Host) Scan(ctx context.Context, q *query.Query) (*query.Partial, error) {
	p := q.NewPartial()
	now, build := time.Now(), version.Program()
	host := h.cfg.Node.Name()
	var seen query.Room // reused: it holds what was copied under the room's lock
	candidates, all := h.table.candidates(q)
	for i, r := range candidates {
		if i%scanCheck == 0 && ctx.Err() != nil {
			return nil, ctx.Err()
		}
		r.observe(now, &seen)
		seen.Host, seen.Build = host, build
		p.Add(&seen)
	}
	p.Rooms = uint64(all) // the answer covers the others too
	return p, nil
}

// candidates returns the live instances that may match q, and the number of all. Each command for a room finds its host so.
func (t *roomTable) candidates(q *query.Query) (_ []*room, all int) {
	id, isOne := q.OnlyRoom()
	if !isOne {
		rooms := t.all()
		return rooms, len(rooms)
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	if r := t.live[wire.RoomID(id)]; r != nil {
		return []*room{r}, len(t.live)
	}
	return nil, len(t.live)
}

// HasUser reports whether match accepts the user of any published member.
func (r *room) HasUser(match func(user string) bool) bool {
	return slices.ContainsFunc(r.members(), func(p actor.MemberStatus) bool { return match(p.User()) })
}

// observe copies what the room has last published.
func (r *room) observe(now time.Time, to *query.Room) {
	*to = query.Room{
		Room: string(r.id), Kind: r.kind.Name, Name: r.id.Name(),
		Epoch: uint64(r.claim.Epoch), Age: now.Sub(r.began).Seconds(), Waiting: r.box.waiting(), Numbers: to.Numbers[:0],
		Users: r,
	}
	s := &r.status
	s.mu.Lock()
	defer s.mu.Unlock()
	to.Max = cmp.Or(s.listing.Max, r.kind.MaxMembers)
	to.Labels, to.Open, to.Members, to.Connected = s.listing.Labels, s.listing.Open, s.listing.Members, int(s.connected)
	to.Saves, to.Inputs, to.Ticks, to.Skipped, to.Tasks = s.saves, s.inputs, s.ticks, s.skipped, int(s.tasks)
	to.Lasting = s.lasting
	s.messages.observe(now, to)
	c, _ := r.costLocked(now)
	c = c.Rounded()
	to.CPU, to.Code, to.Tick, to.Lag, to.State, to.Sent = c.CPU, c.Code, c.TickMS, c.LagMS, c.StateBytes, c.Sent
	late := s.late
	late.turn(now)
	to.Lateness = float64(late.value().Microseconds()) / 1000
	if !s.changed.IsZero() {
		to.Unsaved = now.Sub(s.changed).Seconds()
	}
	for _, n := range s.numbers {
		to.Numbers = append(to.Numbers, query.Number(n))
	}
}
