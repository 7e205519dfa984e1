package lobby

import (
	"context"
	"encoding/json"
	"reflect"
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/wire"
)

// Limits of one page.
const (
	queryTimeout    = 2 * time.Second
	defaultPageSize = 50
	maxPageBytes    = wire.MaxPayload

	// MaxPageSize is the maximum number of rooms on a page.
	MaxPageSize = 200
)

// PageSize returns the number of rooms to list for a client that asks for n. Zero selects the default.
func PageSize(n uint16) int {
	if n == 0 {
		return defaultPageSize
	}
	return min(int(n), MaxPageSize)
}

// Room is an element of a page's JSON array.
type Room struct {
	directory.OpenRoom
	Name string `json:"name,omitempty"` // as a join takes it
	Open bool   `json:"open"`
	Gone bool   `json:"gone,omitempty"` // in an update: the room is no longer on the page
}

func listed(r directory.OpenRoom) Room { return Room{OpenRoom: r, Name: r.Room.Name(), Open: true} }

// page is the result of one query.
type page struct {
	rooms           []directory.OpenRoom
	json            []byte // rooms, encoded
	asked, answered int    // hosts
	covered         uint16 // share of all rooms that the result covers, in thousandths
	next            string // cursor for the next page; empty on the last
}

// fetch queries the hosts. The page is truncated to the rooms that fit in a frame.
func fetch(ctx context.Context, d Directory, q directory.Query) (page, error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	l, err := d.List(ctx, q)
	if err != nil {
		return page{}, err
	}
	text, n := encodeRooms(l.Rooms)
	p := page{
		rooms: slices.Clone(l.Rooms[:n]), json: text,
		asked: l.Asked, answered: l.Answered, covered: uint16(1000 * l.Share),
	}
	if n > 0 && (l.More || n < len(l.Rooms)) {
		p.next = l.Rooms[n-1].Room.Name()
	}
	return p, nil
}

// encodeRooms encodes the first n rooms, as many as fit in a frame.
func encodeRooms(rooms []directory.OpenRoom) (out []byte, n int) {
	out = []byte{'['}
	for _, r := range rooms {
		one, err := json.Marshal(listed(r))
		if err != nil || len(out)+len(one)+2 > maxPageBytes {
			break
		}
		if n > 0 {
			out = append(out, ',')
		}
		out = append(out, one...)
		n++
	}
	return append(out, ']'), n
}

// frame returns the whole page as a frame without a ref.
func (p *page) frame() wire.Page {
	return wire.Page{
		Asked: uint16(min(p.asked, 0xffff)), Answered: uint16(min(p.answered, 0xffff)), Covered: p.covered,
		Next: p.next, JSON: p.json,
	}
}

// update returns the frame, without a ref, for clients that have the page old. It holds the changed rooms, or the whole
// page if the changes do not fit in a frame. It returns nil if nothing has changed.
func (p *page) update(old *page) *wire.Page {
	changes := p.changesSince(old)
	if len(changes) == 0 && p.asked == old.asked && p.answered == old.answered && p.covered == old.covered && p.next == old.next {
		return nil
	}
	f := p.frame()
	if raw, err := json.Marshal(changes); err == nil && len(raw) <= maxPageBytes {
		f.Update, f.JSON = true, raw
	}
	return &f
}

// changesSince returns the rooms that were added, changed or removed. The result is never nil, so it encodes as an
// array.
func (p *page) changesSince(old *page) []Room {
	changes := []Room{}
	before, now := old.byRoom(), p.byRoom()
	for i := range p.rooms {
		o := &p.rooms[i]
		if was := before[o.Room]; was == nil || !unchanged(was, o) {
			changes = append(changes, listed(*o))
		}
	}
	for _, o := range old.rooms {
		if now[o.Room] == nil {
			changes = append(changes, Room{OpenRoom: directory.OpenRoom{Room: o.Room}, Gone: true})
		}
	}
	return changes
}

func (p *page) byRoom() map[wire.RoomID]*directory.OpenRoom {
	all := make(map[wire.RoomID]*directory.OpenRoom, len(p.rooms))
	for i := range p.rooms {
		all[p.rooms[i].Room] = &p.rooms[i]
	}
	return all
}

func unchanged(a, b *directory.OpenRoom) bool {
	return a.Members == b.Members && a.Max == b.Max && a.Reserved == b.Reserved && reflect.DeepEqual(a.Labels, b.Labels)
}
