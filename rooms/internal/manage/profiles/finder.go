// Package profiles finds the stored rooms of users by ID, display name or the name of a login, without starting them.
//
// The store has no index of names, so a search lists it, page by page. A cache of the names that earlier searches have read
// makes that fast in two ways: the first page has the best matches in the cache, and the others read only the rooms that
// have run since. Results never depend on the cache, because each room that is returned has just been read, and a complete
// search has checked every room. Any host can therefore continue a search.
package profiles

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/base/sys/pace"
	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Limits of one page of a search.
const (
	pageTime     = time.Second
	listedAtOnce = 200
)

// Finder searches one store. The zero value is ready, and safe for concurrent use.
type Finder struct{ cache cache }

// cursor is the position of a search after its first page.
type cursor struct{ Store []byte }

// search computes one page.
type search struct {
	*Finder
	reader *copies.Reader
	text   []byte // folded
	pace   *pace.Job
	types  map[string]func(document.Path) document.Kind // by kind
	alive  map[snapshot.Holder]bool

	best []api.Profile // the candidates in order, with only the fields that Compare needs
	page api.ProfilesPage
}

// Find implements api.Data.Profiles.
func (f *Finder) Find(ctx context.Context, reader *copies.Reader, o api.ProfilesOrder) (_ api.ProfilesPage, err error) {
	if len(o.Text) > maxNameBytes {
		return api.ProfilesPage{}, wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("search for at most %d bytes of the name", maxNameBytes))
	}
	s := &search{
		Finder: f, reader: reader, text: []byte(fold(o.Text)), pace: reader.NewPace(), page: api.ProfilesPage{Profiles: []api.Profile{}},
		types: map[string]func(document.Path) document.Kind{}, alive: map[snapshot.Holder]bool{},
	}
	defer s.pace.Timer.Stop()
	switch {
	case len(s.roomsOf(o.User)) == 0 && !s.reader.Kinds[userroom.AccountKind].PerUser: // users have no rooms in this game
	case len(o.Users) > 0:
		err = s.addNamesOf(ctx, o.Users)
	case o.User != "":
		err = s.addRoomsOf(ctx, o.User)
	case o.After == "":
		err = s.begin(ctx, strings.TrimSpace(o.Text))
	default:
		err = s.continueAt(ctx, o.After)
	}
	if err == nil {
		err = s.addBest(ctx)
	}
	if err == nil {
		err = s.nameAccounts(ctx)
	}
	return s.page, err
}

// hasProfiles reports whether a kind's rooms hold what the game knows about a user.
func (s *search) hasProfiles(kind string) bool {
	return s.reader.Kinds[kind].PerUser && kind != userroom.AccountKind
}

func (s *search) roomsOf(user string) (all []wire.RoomID) {
	for _, kind := range slices.Sorted(maps.Keys(s.reader.Kinds)) {
		if s.hasProfiles(kind) {
			all = append(all, wire.RoomID(rooms.UserRoom(kind, user)))
		}
	}
	return all
}

func (s *search) addRoomsOf(ctx context.Context, user string) error {
	return s.read(ctx, unlisted(s.roomsOf(user)), func(p api.Profile, _ entry) {
		p.User, p.Match = user, api.MatchWhole
		s.add(p)
	})
}

// begin finds what takes no listing: the rooms of the user whose ID is text, and the matches in the cache.
func (s *search) begin(ctx context.Context, text string) error {
	for i := range buckets {
		for rest := s.cache.bucket(i); len(rest) > 0; {
			var e entry
			e, rest = rest.first()
			s.consider(e)
		}
		s.pace.Rest(ctx)
	}
	s.setNext("")
	return errors.Join(s.addRoomsOf(ctx, text), s.addRoomsOf(ctx, strings.ToLower(text)))
}

func (s *search) setNext(store string) {
	next, _ := json.Marshal(cursor{[]byte(store)}) // cannot fail
	s.page.Next = string(next)
}

// continueAt checks the next part of the store.
func (s *search) continueAt(ctx context.Context, after string) error {
	var from cursor
	if err := json.Unmarshal([]byte(after), &from); err != nil {
		return wire.Refuse(wire.CodeBadRequest, "after: want next of the previous page")
	}
	at := string(from.Store)
	for began := time.Now(); time.Since(began) < pageTime; s.pace.Rest(ctx) {
		listed, next, err := s.reader.Store.List(ctx, at, listedAtOnce)
		if err == nil {
			err = s.check(ctx, listed)
		}
		if err != nil || next == "" {
			return err
		}
		at = next
	}
	s.setNext(at)
	return nil
}

// check considers the users' rooms in a listing. It reads those that may differ from the cache.
func (s *search) check(ctx context.Context, listed []snapshot.Entry) error {
	var changed []snapshot.Entry
	for _, l := range listed {
		room := l.Claim.Room
		if l.Closed || !s.reader.Kinds[room.Kind()].PerUser || snapshot.IsAside(room) {
			continue
		}
		live, err := s.isAlive(ctx, l.Holder)
		if err != nil {
			return err
		}
		s.page.Scanned++
		if e, _ := s.cache.get(room); e.settled && e.epoch == l.Claim.Epoch && !live {
			s.consider(e)
		} else {
			changed = append(changed, l)
		}
	}
	return s.read(ctx, changed, func(p api.Profile, e entry) {
		if p.Error != "" {
			s.page.Unreadable++
		}
		s.cache.set(wire.RoomID(p.Room), e.encode())
		s.consider(e)
	})
}

// consider makes a room a candidate if it is among the best matches so far.
func (s *search) consider(e entry) {
	p := api.Profile{Match: match(e, s.text), Used: timeOf(e.epoch)}
	if p.Match == api.MatchNone {
		return
	}
	if at, _ := slices.BinarySearchFunc(s.best, p, api.Profile.Compare); at < api.MaxProfiles {
		p.Room = string(e.room)
		s.best = slices.Insert(s.best[:min(len(s.best), api.MaxProfiles-1)], at, p)
	}
}

// addBest adds the candidates that still exist and match.
func (s *search) addBest(ctx context.Context) error {
	var candidates []wire.RoomID
	for _, p := range s.best {
		candidates = append(candidates, wire.RoomID(p.Room))
	}
	return s.read(ctx, unlisted(candidates), func(p api.Profile, e entry) {
		if p.Match = match(e, s.text); p.Match != api.MatchNone {
			s.add(p)
		}
	})
}

func (s *search) add(p api.Profile) {
	all := s.page.Profiles
	if !slices.ContainsFunc(all, func(other api.Profile) bool { return other.Room == p.Room }) {
		at, _ := slices.BinarySearchFunc(all, p, api.Profile.Compare)
		s.page.Profiles = slices.Insert(all, at, p)[:min(len(all)+1, api.MaxProfiles)]
	}
}

// timeOf returns when an epoch began. Epochs follow the store's clock.
func timeOf(e wire.Epoch) time.Time { return time.UnixMilli(int64(e)).UTC() }

// unlisted returns entries for rooms of unknown size, with which only a few of them make a batch.
func unlisted(rooms []wire.RoomID) (all []snapshot.Entry) {
	const perBatch = 4
	for _, room := range rooms {
		all = append(all, snapshot.Entry{Claim: snapshot.Claim{Room: room}, Bytes: snapshot.MaxBatchBytes / perBatch})
	}
	return all
}

// read loads rooms, and visits those that exist.
func (s *search) read(ctx context.Context, all []snapshot.Entry, visit func(api.Profile, entry)) error {
	for some := range snapshot.Batches(all) {
		loaded, err := snapshot.LoadBatch(ctx, s.reader.Store, some)
		if err != nil {
			return err
		}
		for i, l := range loaded {
			room := some[i].Claim.Room
			if errors.Is(l.Err, snapshot.ErrUnknown) {
				return l.Err
			}
			if l.Closed || errors.Is(l.Err, snapshot.ErrNoRoom) {
				s.forget(room)
				continue
			}
			live, err := s.isAlive(ctx, l.Holder)
			if err != nil {
				return err
			}
			state, err := s.stateOf(room, l)
			id := identify(room, state, s.types[room.Kind()])
			p := api.Profile{Room: string(room), User: id.user, Name: id.name(), Used: timeOf(l.Claim.Epoch), Live: live}
			if err != nil {
				p.Error = copies.Brief(err)
			}
			visit(p, entry{room: []byte(room), terms: id.terms(), epoch: l.Claim.Epoch, settled: !live && err == nil})
			s.pace.Rest(ctx)
		}
	}
	return nil
}

func (s *search) forget(room wire.RoomID) {
	if _, cached := s.cache.get(room); cached {
		s.cache.set(room, nil)
	}
}

// stateOf returns a room's state, or nil if it has saved none. With a state, s.types has the room's kind.
func (s *search) stateOf(room wire.RoomID, l snapshot.LoadResult) (state any, err error) {
	neverSaved := l.Data == nil && len(l.Journal.Entries) == 0
	if l.Err != nil || neverSaved {
		return nil, l.Err
	}
	kind := s.reader.Kinds[room.Kind()]
	if s.types[kind.Name] == nil {
		s.types[kind.Name], err = game.FieldKinds(&kind)
	}
	if errors.Is(err, game.ErrNoState) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return s.reader.Read(&kind, l, &api.Exported{Room: string(room)}, copies.AsDocument())
}

func (s *search) isAlive(ctx context.Context, h snapshot.Holder) (alive bool, err error) {
	alive, asked := s.alive[h]
	if asked || h == "" || lease.IsReleased(h) {
		return alive, nil
	}
	if alive, err = s.reader.Store.LeaseAlive(ctx, h); err == nil {
		s.alive[h] = alive
	}
	return alive, err
}
