package live

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/topk"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/engine"
)

func (cs *Commands) infoOf(r engine.Instance, s *engine.Status) api.RoomInfo {
	c := r.Claim()
	return api.RoomInfo{
		Room: c.Room, Host: cs.cfg.Node, Epoch: c.Epoch, Incarnation: c.Incarnation,
		Members: s.Members, Max: s.Max, Connected: s.Connected, Spectators: s.Spectators, Open: s.Open, Lasting: s.Lasting, Labels: s.Labels,
		Age: s.Age.Seconds(), Saves: s.Saves, Unsaved: s.Unsaved.Seconds(),
	}
}

func byID(a, b engine.Instance) int { return cmp.Compare(a.ID(), b.ID()) }

// List describes the live rooms, sorted by ID. The result is not nil.
func (cs *Commands) List() []api.RoomInfo {
	list, now := []api.RoomInfo{}, time.Now()
	var s engine.Status
	for _, r := range slices.SortedFunc(cs.cfg.Engine.Instances, byID) {
		r.Read(now, &s)
		list = append(list, cs.infoOf(r, &s))
	}
	return list
}

// Reports describes the first live rooms by name, and counts the others.
func (cs *Commands) Reports(most int) (reports []api.RoomReport, leftOff int) {
	first, all := topk.New(most, byID), 0
	for r := range cs.cfg.Engine.Instances {
		first.Add(r)
		all++
	}
	chosen, _ := first.Sorted()
	now := time.Now()
	var s engine.Status
	for _, r := range chosen {
		r.Read(now, &s)
		c := r.Claim()
		reports = append(reports, api.RoomReport{
			Room: string(c.Room), Host: cs.cfg.Node.Name(), Epoch: uint64(c.Epoch), Incarnation: uint64(c.Incarnation),
			Members: s.Members, Max: s.Max, Connected: s.Connected, Labels: s.Labels, Cost: costOf(&s).Rounded(),
		})
	}
	return reports, all - len(chosen)
}

// firstListingTimeout is how long a list waits for rooms that have just started.
const firstListingTimeout = 500 * time.Millisecond

// LiveRooms implements api.Host. It omits a room that has just started if the store does not acknowledge that in time.
func (cs *Commands) LiveRooms(ctx context.Context, o api.ListOrder) (api.RoomList, error) {
	all := slices.Collect(cs.cfg.Engine.Instances)
	awaitListings(ctx, all)

	type row struct {
		room   engine.Instance
		listed engine.Listed
	}
	list := api.RoomList{Rooms: []api.RoomInfo{}}
	page := topk.New(o.Most, func(a, b row) int { return byID(a.room, b.room) })
	for _, r := range all {
		l, known := r.DurableListed()
		if !known {
			continue
		}
		list.Has++
		if o.Wants(r.ID(), l.Labels) {
			page.Add(row{r, l})
		}
	}
	rows, more := page.Sorted()
	now := time.Now()
	var s engine.Status
	for _, x := range rows {
		x.room.Read(now, &s)
		s.Listed = x.listed
		list.Rooms = append(list.Rooms, cs.infoOf(x.room, &s))
	}
	list.More = more
	return list, nil
}

// awaitListings gives the rooms that have no durable listing yet some time to publish one.
func awaitListings(ctx context.Context, all []engine.Instance) {
	ctx, cancel := context.WithTimeout(ctx, firstListingTimeout)
	defer cancel()
	read := engine.Command{Run: func(_ time.Time, l engine.Loop) (engine.Await, error) {
		return engine.Journaled(l.Actor().Commit().Depends()), nil
	}}
	var waiting sync.WaitGroup
	for _, r := range all {
		if _, known := r.DurableListed(); !known {
			waiting.Go(func() { _ = r.Do(ctx, read) }) // a room that does not respond is omitted
		}
	}
	waiting.Wait()
}

// Players returns up to most memberships of the users that match accepts.
func (cs *Commands) Players(match func(user string) bool, most int) (found []api.Place) {
	now := time.Now()
	for r := range cs.cfg.Engine.Instances {
		for _, p := range r.Members() {
			if len(found) == most {
				return found
			}
			if !match(p.User()) {
				continue
			}
			m := api.Place{Room: r.ID(), Host: cs.cfg.Node.Name(), Member: p.Member, User: p.User(), Connected: !p.IsAway(), Conn: p.Conn.String()}
			if !m.Connected {
				m.Away = p.AwayFor(now).Seconds()
			}
			found = append(found, m)
		}
	}
	return found
}
