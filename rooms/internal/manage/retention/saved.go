package retention

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// This file serves operators. Its methods return a *wire.Error or an error of the store.

const (
	scanTimeout   = 5 * time.Second // per query; the response has a cursor to continue from
	defaultLimit  = 50              // rooms per response
	maxKinds      = 256             // kinds counted separately; the rest count as otherKinds
	maxStateBytes = 2 << 20         // of the JSON state in a response, which must fit a link
	maxMembers    = 500             // per response
	maxErrorBytes = 512

	// maxUnused exceeds the age of any room. Much longer durations overflow, which would expire every room.
	maxUnused = 100 * 365 * 24 * time.Hour

	otherKinds = "(others)"
)

// usageByKind sums the number and size of saved rooms.
type usageByKind map[string]*api.SavedKind

func (u usageByKind) add(kind string, rooms, bytes int64) {
	if u[kind] == nil && len(u) >= maxKinds {
		kind = otherKinds
	}
	if u[kind] == nil {
		u[kind] = &api.SavedKind{Kind: kind}
	}
	u[kind].Rooms += rooms
	u[kind].Bytes += bytes
}

// sorted returns the kinds, largest first.
func (u usageByKind) sorted() []api.SavedKind {
	all := make([]api.SavedKind, 0, len(u))
	for _, k := range u {
		all = append(all, *k)
	}
	slices.SortFunc(all, func(a, b api.SavedKind) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Kind, b.Kind))
	})
	return all
}

// scan calls f for each page of the store's listing until the end or scanTimeout. It returns the next cursor.
func (s *Service) scan(ctx context.Context, cursor string, f func([]snapshot.Entry) error) (next string, err error) {
	for start := time.Now(); ; cursor = next {
		var page []snapshot.Entry
		if page, next, err = s.cfg.Store.List(ctx, cursor, pageSize); err == nil {
			err = f(page)
		}
		if err != nil || next == "" || time.Since(start) > scanTimeout {
			return next, err
		}
	}
}

// List returns the stored rooms that match q, whether or not they are running.
func (s *Service) List(ctx context.Context, q api.SavedQuery) (p api.SavedPage, err error) {
	rem := s.newRemoval(nil)
	usage := usageByKind{}
	top := ranking{limit: cmp.Or(q.Limit, defaultLimit), order: bySize}
	if q.Order == api.ByAge {
		top.order = byAge
	}
	p.Next, err = s.scan(ctx, q.After, func(page []snapshot.Entry) error {
		for _, e := range page {
			if e.Closed || !matches(e.Claim.Room, q.Kind, q.Name) {
				continue
			}
			usage.add(e.Claim.Room.Kind(), 1, e.Bytes)
			if q.Order == api.ByAge {
				if alive, err := rem.holderAlive(ctx, e.Holder); err != nil || alive {
					continue // it is in use
				}
			}
			top.add(e)
		}
		return nil
	})
	if err != nil {
		return p, err
	}
	p.Kinds, p.Rooms = usage.sorted(), []api.SavedRoom{}
	for _, e := range top.trim() {
		p.Rooms = append(p.Rooms, rem.describe(ctx, e))
	}
	return p, nil
}

// matches reports whether a room has the given kind and name prefix. An empty kind matches all.
func matches(id wire.RoomID, kind, prefix string) bool {
	return (kind == "" || id.Kind() == kind) && strings.HasPrefix(id.Name(), prefix)
}

// ranking keeps the first rooms of an ordering, in limited memory.
type ranking struct {
	limit int
	order func(a, b snapshot.Entry) int
	rooms []snapshot.Entry
}

func bySize(a, b snapshot.Entry) int { return cmp.Compare(b.Bytes, a.Bytes) }
func byAge(a, b snapshot.Entry) int  { return cmp.Compare(a.Claim.Epoch, b.Claim.Epoch) }

func (r *ranking) add(e snapshot.Entry) {
	if r.rooms = append(r.rooms, e); len(r.rooms) >= 2*r.limit+64 {
		r.trim()
	}
}

// trim returns the first rooms, without the duplicates that a store may list.
func (r *ranking) trim() []snapshot.Entry {
	slices.SortFunc(r.rooms, func(a, b snapshot.Entry) int {
		return cmp.Or(r.order(a, b), cmp.Compare(a.Claim.Room, b.Claim.Room))
	})
	r.rooms = slices.CompactFunc(r.rooms, func(a, b snapshot.Entry) bool { return a.Claim.Room == b.Claim.Room })
	r.rooms = r.rooms[:min(len(r.rooms), r.limit)]
	return r.rooms
}

// describe summarizes a room from its entry in the listing.
func (r *removal) describe(ctx context.Context, e snapshot.Entry) api.SavedRoom {
	s := api.SavedRoom{Room: string(e.Claim.Room), Bytes: e.Bytes, Used: claimTime(e.Claim).UTC(),
		Aside: snapshot.IsAside(e.Claim.Room)}
	if alive, err := r.holderAlive(ctx, e.Holder); err == nil && alive {
		s.Live, s.Host = true, lease.NodeOf(e.Holder).Name()
	} else if keep, expires := r.service.period(e.Claim.Room.Kind()); expires && e.Holder == lease.Idle {
		s.Ends = s.Used.Add(keep)
	}
	return s
}

// Get describes one stored room, with its members and state.
func (s *Service) Get(ctx context.Context, id wire.RoomID) (d api.SavedDetail, err error) {
	l, err := snapshot.LoadOne(ctx, s.cfg.Store, id)
	if err != nil {
		return d, err
	}
	if l.Closed || l.Claim.Epoch == 0 {
		return d, cmp.Or(l.Err, snapshot.ErrNoRoom)
	}
	d.SavedRoom = s.newRemoval(nil).describe(ctx, snapshot.Entry{Claim: l.Claim, Holder: l.Holder, Bytes: int64(len(l.Data))})
	d.Incarnation, d.Epoch = uint64(l.Claim.Incarnation), uint64(l.Claim.Epoch)
	d.Journal.Entries, d.Members = len(l.Journal.Entries), []api.SavedMember{}
	for _, e := range l.Journal.Entries {
		d.Journal.Bytes += int64(len(e))
	}
	if head, err := snapshot.ReadHeader(l.Data); err == nil {
		d.StateVersion = head.StateVersion
	}
	content, saved, err := s.cfg.Host.Inspect(l)
	if err != nil {
		d.Error = firstLine(err)
	}
	if !saved.IsZero() {
		d.Saved = saved.UTC()
	}
	d.Tasks, d.Outbox, d.Alarm = content.Tasks, content.Outbox, content.Alarm.UTC()
	for _, m := range content.Members[:min(len(content.Members), maxMembers)] {
		d.Members = append(d.Members, api.SavedMember{ID: m.ID, User: m.User})
	}
	d.Kept = s.explain(&d, content.Unfinished)
	if content.MinStateBytes() > maxStateBytes { // converting it would take seconds, and hundreds of MiB
		d.Error = cmp.Or(d.Error, reason.TextTooLargeToShow)
		return d, nil
	}
	state, err := json.Marshal(content.State())
	switch {
	case err != nil:
		d.Error = firstLine(err)
	case len(state) > maxStateBytes:
		d.Error = reason.TextTooLargeToShow
	default:
		d.State = state
	}
	return d, nil
}

// firstLine returns an error's text without the stack trace that may follow it.
func firstLine(err error) string {
	line, _, _ := strings.Cut(err.Error(), "\n")
	return strings.ToValidUTF8(line[:min(len(line), maxErrorBytes)], "")
}

// explain describes why a room is kept, and until when.
func (s *Service) explain(d *api.SavedDetail, unfinished bool) string {
	keep, expires := s.period(wire.RoomID(d.Room).Kind())
	switch {
	case d.Live:
		return "running on " + d.Host
	case snapshot.IsOriginal(wire.RoomID(d.Room)):
		return "a copy from before a change, kept for 7 days: limpet data restore or put-back restores it"
	case d.Aside:
		return "archived by an operator: limpet put-back restores it, limpet close deletes it"
	case unfinished:
		return "kept until its pending work is finished"
	case !expires:
		return "never expires: rooms of this kind are kept until they are closed"
	case !d.Alarm.IsZero():
		return "kept for its alarm at " + d.Alarm.Format(time.RFC3339) + ", and for " + keep.String() + " after that"
	case d.Ends.IsZero():
		return "its host stopped without unloading it; kept for " + keep.String() + " after its last use"
	}
	return "kept for " + keep.String() + " after its last use, until " + d.Ends.Format(time.RFC3339)
}

// Remove deletes saved rooms that no host runs: the one that o names, or all matching rooms that have been unused for
// long enough.
func (s *Service) Remove(ctx context.Context, o api.SavedRemoval) (res api.SavedRemoved, err error) {
	age := time.Duration(min(o.Unused, maxUnused.Seconds()) * float64(time.Second))
	rem := s.newRemoval(func(id wire.RoomID) (time.Duration, bool) { return age, matches(id, o.Kind, o.Name) })
	rem.dryRun, rem.command = o.DryRun, &api.Change{Action: "remove", Rooms: cmp.Or(o.Room, o.Kind)}
	if o.Room != "" {
		err = rem.removeOne(ctx, wire.RoomID(o.Room))
	} else {
		res.Next, err = s.scan(ctx, o.After, func(page []snapshot.Entry) error { return rem.page(ctx, page) })
	}
	res.Rooms, res.Bytes, res.Kept = rem.rooms, rem.bytes, rem.kept
	if res.Rooms > 0 && !o.DryRun {
		s.cfg.Log.Info().Str("room", o.Room).Str("kind", o.Kind).Str("prefix", o.Name).Dur("unused_ms", age).
			Int64("rooms", res.Rooms).Int64("bytes", res.Bytes).Msg("operator removed saved rooms")
	}
	return res, err
}
