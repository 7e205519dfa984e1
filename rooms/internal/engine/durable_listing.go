package engine

import (
	"maps"
	"slices"

	"github.com/limpet-games/limpet/rooms/internal/actor/seating"
)

// Listed is the part of a room that listings show.
type Listed struct {
	Labels             map[string]string
	Members, Connected int
	Open               bool
}

func listedOf(l seating.Listing, connected int) Listed {
	return Listed{Labels: l.Labels, Members: l.Members, Connected: connected, Open: l.Open}
}

func (l *Listed) equal(o *Listed) bool {
	return l.Members == o.Members && l.Connected == o.Connected && l.Open == o.Open && maps.Equal(l.Labels, o.Labels)
}

// maxPendingListings is the maximum number of listings that wait for the journal. Further ones replace the newest.
const maxPendingListings = 16

// durableListing tracks a room's listing as of its last durable journal entry.
type durableListing struct {
	Listed
	known   bool // Listed is set
	pending []pendingListing
}

type pendingListing struct {
	Listed
	entry uint64 // that it depends on
}

// update records the current listing, the journal entry that it depends on, and the last durable entry.
func (d *durableListing) update(now Listed, depends, stored uint64) {
	if depends <= stored {
		d.Listed, d.known, d.pending = now, true, nil
		return
	}
	for len(d.pending) > 0 && d.pending[0].entry <= stored {
		d.Listed, d.known = d.pending[0].Listed, true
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

// hide is like update, but returns the listing without the labels and seats that are not yet durable. d is nil in a room
// without a journal.
func (d *durableListing) hide(l seating.Listing, connected int, depends, stored uint64) seating.Listing {
	if d != nil {
		d.update(listedOf(l, connected), depends, stored)
		l.Labels, l.Open = d.Labels, d.Open && l.Open
	}
	return l
}

// DurableListed returns the room's listing, as far as it is durable in a room with a journal. known is false until the
// instance has published one. The response to a Command that waits for the journal comes after that.
func (i Instance) DurableListed() (l Listed, known bool) {
	r := i.r
	r.status.mu.Lock()
	defer r.status.mu.Unlock()
	if !r.save.HasJournal() {
		return listedOf(r.status.listing, int(r.status.connected)), r.status.rev > 0
	}
	return r.status.durable.Listed, r.status.durable.known
}
