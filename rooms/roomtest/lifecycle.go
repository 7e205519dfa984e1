package roomtest

import (
	"cmp"
	"errors"
	"hash/fnv"
	"math"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
	"github.com/limpet-games/limpet/wire"
)

// This file creates, unloads and loads the rooms of a World.

// creation describes a room that is created if it does not exist.
type creation struct {
	creator.Request
	labels  map[string]string
	request wire.Instance
	creator actor.Creator
	byTest  bool // the test itself wants the room, whatever its kind allows
}

// open returns the running room with the given ID. It loads the room or, unless
// create is nil, creates it. The error is a *wire.Error.
func (w *World) open(id wire.RoomID, create *creation) (*Room, error) {
	w.t.Helper()
	if _, err := wire.ParseRoom(string(id)); err != nil {
		return nil, wire.Refuse(wire.CodeBadRequest, err.Error())
	}
	last := w.byID[id]
	if last != nil && !last.ended() {
		last.load()
		return last, nil
	}
	kind, known := w.kinds[id.Kind()]
	if !known {
		return nil, wire.Refuse(wire.CodeUnknownKind, "the test has no kind "+id.Kind())
	}
	if len(kind.Names) > 0 && !slices.Contains(kind.Names, id.Name()) {
		create = nil
	} else if len(kind.Names) > 0 && create == nil {
		create = &creation{}
	}
	if create == nil {
		return nil, wire.Refuse(wire.CodeNoRoom, "no such room")
	}
	if e := w.makers[kind.Name].Check(create.Request); e != nil && !create.byTest {
		return nil, e
	}
	rt := w.add(kind, id.Name())
	rt.labels, rt.request, rt.creator, rt.made = create.labels, create.request, create.creator, create.Request
	rt.wanted = create.By == creator.Backend || len(kind.Names) > 0
	if last != nil {
		rt.epoch = last.epoch
	}
	if err := rt.createWith(create.Settings); err != nil {
		w.remove(rt)
		return nil, err
	}
	w.checkUnshared(rt)
	return rt, nil
}

// checkUnshared fails the test if a new room's state has memory in common with that of its kind's previous room, as when
// Start copies a starter value.
func (w *World) checkUnshared(rt *Room) {
	w.t.Helper()
	for _, other := range slices.Backward(w.rooms) {
		if other == rt || other.kind.Name != rt.kind.Name || other.actor == nil || rt.actor == nil {
			continue
		}
		if shared := rt.actor.Game().SharedWith(other.actor.Game()); shared != "" {
			w.t.Fatalf("rooms %s and %s share %s, so a change in one shows in the other: give each its own map, slice or pointer, "+
				"as with maps.Clone or slices.Clone", other.ID(), rt.ID(), shared)
		}
		return
	}
}

// createWith starts a room's first instance, and saves it as a host does before
// it announces the room. It returns the error of a room that rejects its
// settings.
func (rt *Room) createWith(settings []byte) error {
	rt.t.Helper()
	rt.begin()
	err := rt.startWith(settings)
	_, panicked := errors.AsType[*panics.Error](err)
	if refusal, ok := errors.AsType[*wire.Error](err); ok && !panicked {
		return refusal
	}
	if err != nil {
		rt.fail(err)
	}
	if rt.kind.Durability.Interval() > 0 {
		rt.Checkpoint()
	}
	return nil
}

// remove deletes a room that was never used.
func (w *World) remove(rt *Room) {
	rt.unloaded = true
	w.rooms = slices.DeleteFunc(w.rooms, func(other *Room) bool { return other == rt })
	delete(w.byID, rt.id())
}

// seed returns the seed of a new room's random numbers. Rooms of a world need
// different ones, because they draw the names of new rooms from them.
func (rt *Room) seed() uint64 {
	if rt.w.lone() {
		return 1
	}
	h := fnv.New64a()
	_, _ = h.Write([]byte(rt.id())) // never fails
	return h.Sum64() + uint64(rt.incarnation)
}

// Loaded reports whether the room is in memory. A [World] unloads empty rooms.
// Methods that only read, such as [Room.Handler], then see the room as it was
// when it stopped; the others load it.
func (rt *Room) Loaded() bool { return !rt.unloaded }

// idle reports whether the room could be unloaded. One with work stays loaded,
// as on a host whose store keeps no reminders.
func (rt *Room) idle() bool {
	n := rt.actor.Needs()
	return !n.InUse && !n.Running && !n.Due
}

// ended reports whether the room's name is free for a new room.
func (rt *Room) ended() bool {
	_, closed := rt.Closed()
	return closed && !rt.actor.Needs().Open || rt.unloaded && rt.kind.Durability.Interval() == 0
}

// noteIdle schedules the unloading of a room that is empty. From then on, it rests until it is idle.
func (rt *Room) noteIdle() {
	if rt.w.lone() {
		return
	}
	if rt.wanted = rt.wanted || rt.actor.Roster().Out.Admitted() || rt.actor.Mail().UsesRoom(); rt.wanted {
		rt.actor.Lifetime().Used()
	}
	_, closed := rt.Closed()
	switch received := rt.actor.Lifetime().TakeReceived(); {
	case closed || rt.actor.Needs().InUse:
		rt.unloadAt = time.Time{}
	case rt.unused && rt.actor.RejectedCreator() && rt.idle():
		rt.unloadAt = rt.w.now
	case received || rt.unloadAt.IsZero():
		rt.unloadAt = rt.w.now.Add(rt.actor.Lifetime().EmptyAfter(rt.unused))
	}
	rt.actor.Rest(rt.w.now, rt.overdue())
}

// overdue reports whether the room's EmptyAfter is over.
func (rt *Room) overdue() bool { return !rt.unloadAt.IsZero() && !rt.unloadAt.After(rt.w.now) }

// next returns when wake is due, or zero.
func (rt *Room) next() time.Time {
	if rt.unloaded {
		return cmp.Or(rt.actor.Needs().Alarm, rt.expiresAt)
	}
	if rt.actor.Lifetime().Rests() && !rt.idle() {
		return rt.actor.Next()
	}
	return earlier(rt.actor.Next(), rt.unloadAt)
}

// wake runs what is due in the room.
func (rt *Room) wake() {
	rt.t.Helper()
	expires := rt.unloaded && rt.actor.Needs().Alarm.IsZero()
	rt.load()
	rt.expiring = rt.expiring || expires
	rt.w.observer.waking(rt)
	rt.actor.Tick(rt.w.now)
	rt.endEvent()
	rt.shareIfOverdue()
	switch {
	case !rt.overdue() || !rt.idle():
	case rt.expiring && rt.actor.Abandoned(math.MaxUint64), !rt.unused && rt.actor.Game().EndsUnloaded():
		rt.actor.Expire(rt.w.now)
		rt.endEvent()
	default:
		rt.unload()
	}
}

// expiry returns when a room that is unloaded now is loaded for its end, or zero if it is kept.
func (rt *Room) expiry() (at time.Time) {
	if keep := rt.kind.KeepFor; keep == 0 || keep == rooms.ForEver || rt.kind.Durability == rooms.None() {
		return at
	}
	at = rt.w.now.Add(rt.kind.KeepFor)
	for _, due := range rt.actor.Timers().Each {
		if due.After(at) {
			at = due
		}
	}
	return at
}

func (rt *Room) unload() {
	rt.t.Helper()
	rt.stop()
	rt.unloaded, rt.unloadAt = true, time.Time{}
	rt.expiresAt, rt.expiring = rt.expiry(), false
	if !rt.idle() && rt.kind.Durability.Interval() > 0 { // Stop has started something
		rt.load()
	} else if rt.unused {
		rt.w.remove(rt)
	}
}

// stop calls the handler's Stop and saves the room.
func (rt *Room) stop() {
	rt.t.Helper()
	rt.actor.Stop(rt.w.now)
	rt.check()
	if rt.kind.Durability.Interval() > 0 {
		rt.save()
		rt.w.observer.stopped(rt)
	}
}

// load starts the room if it is unloaded.
func (rt *Room) load() {
	rt.t.Helper()
	rt.requireUp()
	if !rt.unloaded {
		return
	}
	if rt.w.byID[rt.id()] != rt {
		rt.t.Fatalf("room %s has ended", rt.id())
	}
	rt.restore()
}
