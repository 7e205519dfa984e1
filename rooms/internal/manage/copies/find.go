package copies

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Limits of one page of FindCopies, which must fit a link.
const (
	findTime   = time.Second
	findListed = 1000 // rooms per call of List
	findEdits  = 250  // edits that are read for those
	findItems  = 4000 // rooms, copies and repaired fields
)

// claimSlack is by how much a room's claim may precede a copy that is made under it.
const claimSlack = time.Minute

// search is one call of FindCopies.
type search struct {
	*Keeper
	order   api.CopiesOrder
	target  *target  // nil without a change
	records *records // likewise
	page    api.CopiesPage
	items   int
}

// FindCopies implements api.Changes.
func (k *Keeper) FindCopies(ctx context.Context, o api.CopiesOrder) (_ api.CopiesPage, err error) {
	if o.Room != "" {
		o.Kind = wire.RoomID(o.Room).Kind()
	}
	s := &search{Keeper: k, order: o, page: api.CopiesPage{Rooms: []api.RoomCopies{}}}
	if o.Change != "" {
		if err := s.findTarget(ctx); err != nil {
			return s.page, err
		}
		s.page.Change = &s.target.Change
	}
	if o.Room != "" {
		err = s.one(ctx, wire.RoomID(o.Room))
	} else {
		err = s.walk(ctx)
	}
	return s.page, cmp.Or(err, ctx.Err())
}

// findTarget looks up the order's change by its ID.
func (s *search) findTarget(ctx context.Context) error {
	all, err := s.changes.read(ctx)
	if err != nil {
		return err
	}
	id := s.order.Change
	s.records = &records{keeper: s.Keeper, all: all, targets: map[string]*target{}}
	if s.target = s.records.target(id); s.target == nil {
		return wire.Refuse(wire.CodeNoRoom, fmt.Sprintf("no change has the ID %.40q: limpet data changes lists them", id))
	}
	return nil
}

func (s *search) one(ctx context.Context, room wire.RoomID) error {
	loaded, err := snapshot.Unsealed(s.cfg.Store).Load(ctx, []wire.RoomID{room})
	if err != nil {
		return err
	}
	l := loaded[0]
	lost := errors.Is(l.Err, snapshot.ErrMissing)
	absent := lost || errors.Is(l.Err, snapshot.ErrNoRoom)
	if l.Err != nil && !absent {
		return l.Err
	}
	have, _, err := s.withOriginals(ctx, room)
	if err != nil {
		return err
	}
	l.Claim.Room = room
	s.add(ctx, snapshot.Entry{Claim: l.Claim, Closed: l.Closed || absent}, have)
	for i := range s.page.Rooms {
		s.page.Rooms[i].Lost = lost
	}
	return nil
}

// walk reads the store's listing until the page is full. If one part of the listing is too much, it asks for less.
func (s *search) walk(ctx context.Context) error {
	s.page.Next = s.order.After
	for began, most := time.Now(), findListed; ; {
		before := *s
		if err := s.step(ctx, most); err != nil {
			return err
		}
		switch {
		case s.items > 2*findItems && most > 1:
			*s, most = before, max(most/4, 1)
		case s.page.Next == "" || s.items >= findItems || time.Since(began) >= findTime:
			return nil
		}
	}
}

func (s *search) step(ctx context.Context, most int) error {
	listed, next, err := s.cfg.Store.List(ctx, s.page.Next, most)
	if err != nil {
		return err
	}
	var found []snapshot.Entry
	untouched := 0
	for _, e := range listed {
		switch room := e.Claim.Room; {
		case snapshot.IsAside(room), s.order.Kind != "" && room.Kind() != s.order.Kind:
		case s.untouched(e):
			untouched++
		default:
			found = append(found, e)
		}
	}
	copies, err := s.entriesOf(ctx, namesOf(found))
	if err != nil {
		return err
	}
	if edits := countEdits(copies); s.target != nil && edits > findEdits && most > 1 {
		return s.step(ctx, max(most*findEdits/edits, 1))
	}
	s.page.Untouched += untouched
	for i, e := range found {
		s.add(ctx, e, copies[i])
	}
	s.page.Next = next
	return nil
}

func countEdits(copies [][]entry) (n int) {
	for _, e := range slices.Concat(copies...) {
		if e.hasEdit() {
			n++
		}
	}
	return n
}

func namesOf(listed []snapshot.Entry) []wire.RoomID {
	names := make([]wire.RoomID, len(listed))
	for i, e := range listed {
		names[i] = e.Claim.Room
	}
	return names
}

// untouched reports whether the listing alone rules a room out, as it does for most of a large store.
func (s *search) untouched(e snapshot.Entry) bool {
	since := s.order.Since
	if s.target != nil {
		since = s.target.since
	}
	return e.Holder == lease.Idle && !claimedSince(e, since)
}

// claimedSince reports whether a room may have been started, edited or closed since t.
func claimedSince(e snapshot.Entry, t time.Time) bool {
	return e.Closed || time.UnixMilli(int64(e.Claim.Epoch)).Add(claimSlack).After(t)
}

func (s *search) add(ctx context.Context, e snapshot.Entry, have []entry) {
	r := api.RoomCopies{Room: string(e.Claim.Room), Gone: e.Closed, Copies: describe(have)}
	if s.target != nil {
		if !slices.ContainsFunc(have, s.target.owns) {
			if !e.Closed {
				s.page.Untouched++
			}
			return
		}
		done := s.target.trace(e, have)
		s.target.describe(&r, done, have)
		r.Restored = roomPast{s, done, e, have}.repairs(ctx)
	}
	s.page.Rooms = append(s.page.Rooms, r)
	s.items += 1 + len(have) + len(r.Restored)
}
