package roomtest

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/roomcode"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/actor/seating"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

// World runs several rooms on one clock, as a cluster does. Rooms are created on
// demand and unloaded when they have been empty for their EmptyAfter. Alarms
// load them again, and players follow transfers. Unused rooms expire after their KeepFor.
//
//	w := roomtest.NewWorld(t, lobby.Kind(), match.Kind())
//	ann, bob := w.Join("lobby/main", "ann", nil), w.Join("lobby/main", "bob", nil)
//	w.Crash()
//	w.Advance(5 * time.Second)
//	if ann.Room() != bob.Room() { ... }
//
// A World must be used only from the test's goroutine.
type World struct {
	t      T
	kinds  map[string]rooms.Kind   // nil in the world of a lone room, from New
	makers map[string]creator.Rule // by kind
	now    time.Time
	rooms  []*Room // in order of creation; closed ones stay
	byID   map[wire.RoomID]*Room
	net    network

	tables     map[string]*sharedTable // by name
	tableReads int                     // events in which a room has read one

	observer       observer
	inHandler      *atomic.Bool // see stall.running
	exposesCrashes bool         // rooms do not wait for their players after a crash; for tests of Fuzz

	lookups sync.Mutex // the admit function may call Lookup from several goroutines

	players int // number created so far
	bots    []*bot
	running *bot // nil while the test's own code runs
}

func newWorld(t T) *World {
	return &World{t: t, now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), byID: map[wire.RoomID]*Room{}, observer: logOnly{},
		net: network{outdated: map[lane]int{}}}
}

// NewWorld returns a world that has only the global rooms of [rooms.Kind.Names], with
// its clock at 2030-01-01 00:00 UTC. The test fails if a host would reject a kind.
func NewWorld(t T, kinds ...rooms.Kind) *World {
	t.Helper()
	w := newWorld(t)
	w.serve(kinds)
	return w
}

// serve adds kinds to a new world.
func (w *World) serve(kinds []rooms.Kind) {
	w.t.Helper()
	w.addKinds(kinds)
	w.openGlobalRooms(kinds)
}

func (w *World) addKinds(kinds []rooms.Kind) {
	t := w.t
	t.Helper()
	w.kinds, w.makers = map[string]rooms.Kind{}, map[string]creator.Rule{}
	for _, k := range kinds {
		if _, twice := w.kinds[k.Name]; twice {
			t.Fatalf("two kinds are named %s", k.Name)
		}
		w.kinds[k.Name] = checkKind(t, k, kinds...)
		w.makers[k.Name] = creator.RuleOf(&k)
		w.loadTable(w.kinds[k.Name], nil)
	}
}

func (w *World) openGlobalRooms(kinds []rooms.Kind) {
	w.t.Helper()
	for _, k := range kinds {
		if len(k.Names) > 0 && route.IsOnDemand(k.New) {
			continue
		}
		for _, name := range k.Names {
			w.Room(k.Name + "/" + name)
		}
	}
}

// lone reports whether w holds a single room, whose surroundings the test plays.
func (w *World) lone() bool { return w.kinds == nil }

// Now returns the time in all rooms.
func (w *World) Now() time.Time { return w.now }

// Advance advances the clock by d, for all rooms; see [Room.Advance].
func (w *World) Advance(d time.Duration) {
	w.t.Helper()
	w.pass(w.now.Add(d), func() bool { return false })
}

// Room returns the latest room with the given ID (KIND/NAME), even if it is
// closed or unloaded. If there has been none, it creates one without settings,
// as a backend does with "public".
func (w *World) Room(id string) *Room {
	w.t.Helper()
	if kind, name, _ := strings.Cut(id, "/"); w.kinds[kind].Codes {
		name, _ = roomcode.Parse(name)
		id = kind + "/" + name
	}
	if rt := w.byID[wire.RoomID(id)]; rt != nil {
		return rt
	}
	rt, err := w.open(wire.RoomID(id), &creation{Request: creator.Request{By: creator.Backend, Public: true}, byTest: true})
	if err != nil {
		w.t.Fatalf("create room %s: %v", id, err)
	}
	return rt
}

// Rooms returns the rooms of a kind that exist, in order of creation.
func (w *World) Rooms(kind string) (all []*Room) {
	for _, rt := range w.rooms {
		if rt.kind.Name == kind && !rt.ended() {
			all = append(all, rt)
		}
	}
	return all
}

// Join adds a player to the room with the given ID, as a client does: it creates
// the room if necessary. If room is only a kind's name, matchmaking picks the
// oldest open room that accepts the player, or creates one; for a PerUser kind, it
// is the user's room. Otherwise it is like [Room.Join].
func (w *World) Join(room, user string, data any) *Player {
	w.t.Helper()
	p, err := w.TryJoin(room, user, data)
	if err != nil {
		w.t.Fatalf("join %s as %q: %v", room, user, err)
	}
	return p
}

// TryJoin is like [World.Join], but returns an error as [Room.TryJoin] does.
func (w *World) TryJoin(room, user string, data any) (*Player, error) {
	w.t.Helper()
	return w.join(room, user, data, nil)
}

// TryJoinAs is like [World.TryJoin], for a player with claims, a guest ID or an address.
func (w *World) TryJoinAs(room string, id Identity, data any) (*Player, error) {
	w.t.Helper()
	return w.join(room, id.User, data, id.claims(w.t))
}

// join is TryJoin with the claims of a token.
func (w *World) join(room, user string, data, claims any) (*Player, error) {
	w.t.Helper()
	kind, name, named := strings.Cut(room, "/")
	if named && w.kinds[kind].Codes {
		name, _ = roomcode.Parse(name)
		if room = kind + "/" + name; w.byID[wire.RoomID(room)] == nil {
			return nil, wire.ErrWrongRoomCode
		}
	}
	if w.kinds[room].PerUser {
		room = rooms.UserRoom(kind, user)
	} else if !named {
		return w.quickPlay(kind, user, data, claims)
	}
	return w.enter(wire.RoomID(room), &creation{}, user, data, claims)
}

// enter adds a player to a room, which it opens. A room that it creates is deleted if it
// rejects the player.
func (w *World) enter(id wire.RoomID, create *creation, user string, data, claims any) (*Player, error) {
	w.t.Helper()
	if e := seating.CheckOwner(w.kinds[id.Kind()].PerUser, id, user); e != nil {
		return nil, e
	}
	before := len(w.rooms)
	rt, err := w.open(id, create)
	if err != nil {
		return nil, err
	}
	created := slices.Index(w.rooms, rt) >= before
	p, err := rt.TryJoinWith(user, data, claims)
	if err != nil && created && len(rt.kind.Names) == 0 && (rt.idle() || rt.ended()) {
		w.remove(rt)
	}
	return p, err
}

// Crash crashes all loaded rooms; see [Room.Crash].
func (w *World) Crash() {
	w.t.Helper()
	w.net.paused++ // they crash together
	for _, rt := range slices.Clone(w.rooms) {
		if !rt.unloaded && !rt.ended() {
			rt.Crash()
		}
	}
	w.net.paused--
	w.deliver()
}

// pass advances the clock to end, or until enough returns true.
func (w *World) pass(end time.Time, enough func() bool) bool {
	w.t.Helper()
	if w.hasOutage() {
		w.passOutage(end)
		return enough()
	}
	var due []*Room
	for stuck := 0; ; stuck++ {
		next := earlier(w.runBots(), w.net.next())
		if enough() {
			return true
		}
		due = due[:0]
		for _, rt := range w.rooms {
			at := rt.next()
			if next = earlier(next, at); w.lone() || !at.IsZero() && (at.Equal(next) || !at.After(w.now)) {
				due = append(due, rt)
			}
		}
		if next.IsZero() || next.After(end) {
			break
		}
		if next.After(w.now) {
			w.now, stuck = next, 0
		}
		if stuck > 1000 {
			w.t.Fatalf("infinite loop of timers with no delay at %s", w.now)
		}
		for _, rt := range due { // and some that are not
			if at := rt.next(); w.lone() || !at.IsZero() && !at.After(w.now) {
				rt.wake()
			}
		}
		w.deliver()
	}
	if w.now.Before(end) { // a stalled call may have gone past end
		w.now = end
	}
	for _, rt := range slices.Clone(w.rooms) {
		rt.endEvent()
	}
	return enough()
}

// earlier returns the earlier of two times, where zero means never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
