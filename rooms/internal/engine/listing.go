package engine

import (
	"cmp"
	"iter"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/topk"
	"github.com/limpet-games/limpet/rooms/internal/actor/seating"
	"github.com/limpet-games/limpet/wire"
)

// matchmaking answers the directory's questions about seats in the host's rooms. Its methods are safe for concurrent use.
type matchmaking struct {
	table     *roomTable
	redirects *redirects
	metrics   *metrics
}

// Open returns open rooms for matchmaking, those with the most players present first. It implements directory.Host.
func (m matchmaking) Open(kind string, f wire.Filter, most int) (open []directory.OpenRoom, more bool) {
	fullest := topk.New(most, func(a, b directory.OpenRoom) int {
		return cmp.Or(cmp.Compare(b.Members+b.Reserved-b.Away, a.Members+a.Reserved-a.Away), cmp.Compare(a.Room, b.Room))
	})
	for o := range m.openRooms(kind, f.Places()) {
		if f.Matches(o.Labels) {
			fullest.Add(o)
		}
	}
	return fullest.Sorted()
}

// Page returns open rooms for a lobby listing, sorted by name. It implements directory.Host.
func (m matchmaking) Page(kind string, f wire.Filter, after string, most int) (open []directory.OpenRoom, more bool) {
	page := topk.New(most, func(a, b directory.OpenRoom) int { return cmp.Compare(a.Room, b.Room) })
	for o := range m.openRooms(kind, f.Places()) {
		if o.Room.Name() > after && f.Lists(o.Labels) {
			page.Add(o)
		}
	}
	return page.Sorted()
}

// openRooms iterates over the open rooms of a kind that have so many free places.
func (m matchmaking) openRooms(kind string, places int) iter.Seq[directory.OpenRoom] {
	return func(yield func(directory.OpenRoom) bool) {
		now := time.Now()
		for _, r := range m.table.all() {
			if r.kind.Name != kind || r.hasEnded() {
				continue
			}
			r.status.mu.Lock()
			l, reserved, rev := r.status.listing, int(r.status.reserved), r.status.rev
			r.status.mu.Unlock()
			if !l.Open {
				continue
			}
			if o := r.openRoom(now, l, reserved, rev); o.Free() >= places && !yield(o) {
				return
			}
		}
	}
}

// openRoom describes the room for matchmaking.
func (r *room) openRoom(now time.Time, l seating.Listing, reserved int, rev uint64) directory.OpenRoom {
	var desertedMS int64
	if l.DesertedAt != 0 {
		desertedMS = max(1, now.Sub(time.Unix(0, l.DesertedAt)).Milliseconds())
	}
	return directory.OpenRoom{
		Room: r.id, Members: l.Members, Max: l.Max, Labels: l.Labels, Reserved: reserved, Away: int(l.Away), DesertedMS: desertedMS,
		Epoch: r.claim.Epoch, Incarnation: r.claim.Incarnation, Rev: rev, By: r.createdBy, AgeMS: now.Sub(r.began).
			Milliseconds(),
	}
}
