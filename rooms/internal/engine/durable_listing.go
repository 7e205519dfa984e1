package engine

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/actor"
)

// listed is the part of a room that listings show.
type listed struct {
	labels             map[string]string
	members, connected int
	open               bool
}

func listedOf(l actor.Listing, connected int) listed {
	return listed{labels: l.Labels, members: l.Members, connected: connected, open: l.Open}
}

func (l *listed) equal(o *listed) bool {
	return l.members == o.members && l.connected == o.connected && l.open == o.open && maps.Equal(l.labels, o.labels)
}

func (l *listed) fill(i *api.RoomInfo) {
	i.Labels, i.Members, i.Connected, i.Open = l.labels, l.members, l.connected, l.open
}

// maxPendingListings is the maximum number of listings that wait for the journal. Further ones replace the newest.
const maxPendingListings = 16

// durableListing tracks a room's listing as of its last durable journal entry.
type durableListing struct {
	listed
	known   bool // listed is set
	pending []pendingListing
}

type pendingListing struct {
	listed
	entry uint64 // that it depends on
}

// update records the current listing, the journal entry that it depends on, and the last durable entry.
func (d *durableListing) update(now listed, depends, stored uint64) {
	if depends <= stored {
		d.listed, d.known, d.pending = now, true, nil
		return
	}
	for len(d.pending) > 0 && d.pending[0].entry <= stored {
		d.listed, d.known = d.pending[0].listed, true
		d.pending = slices.Delete(d.pending, 0, 1)
	}
	switch n := len(d.pending); {
	case n == 0 && d.known && d.equal(&now), n > 0 && d.pending[n-1].equal(&now):
	case n == maxPendingListings:
		d.pending[n-1] = pendingListing{now, depends}
	default:
		d.pending = append(d.pending, pendingListing{now, depends})
	}
}

// firstListingTimeout is how long a list waits for rooms that have just started.
const firstListingTimeout = 500 * time.Millisecond

// ListDurable returns a page of rooms for a backend. It shows only the durable state of journaled rooms, and omits one that has
// just started if the store does not acknowledge that in time.
func (h *Host) ListDurable(ctx context.Context, o api.ListOrder) api.RoomList {
	ctx, cancel := context.WithTimeout(ctx, firstListingTimeout)
	defer cancel()
	all := h.table.all()
	var waiting sync.WaitGroup
	for _, r := range all {
		if _, known := r.durableListing(); !known {
			// The room responds after publishing its listing. If it does not respond, it is omitted.
			waiting.Go(func() { _, _ = r.give(ctx, &roomCommand{do: commandSync}) })
		}
	}
	waiting.Wait()
	type row struct {
		*room
		listed listed
	}
	list := api.RoomList{Rooms: []api.RoomInfo{}}
	page := first[row]{most: o.Most, compare: func(a, b row) int { return cmp.Compare(a.id, b.id) }}
	for _, r := range all {
		l, known := r.durableListing()
		if !known {
			continue
		}
		if list.Has++; o.Wants(r.id, l.labels) {
			page.add(row{r, l})
		}
	}
	rows, more := page.sorted()
	now := time.Now()
	for _, x := range rows {
		info := x.info(now)
		x.listed.fill(&info)
		list.Rooms = append(list.Rooms, info)
	}
	list.More = more
	return list
}

func (r *room) durableListing() (l listed, known bool) {
	r.status.mu.Lock()
	defer r.status.mu.Unlock()
	if !r.save.HasJournal() {
		return listedOf(r.status.listing, int(r.status.connected)), r.status.rev > 0
	}
	return r.status.durable.listed, r.status.durable.known
}
