package roomtest

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// In a game with rooms.Kind.UserSeats, users step away from rooms, stay away for days, and return to their seats.

const day = 24 * time.Hour

// absence returns a step that concerns such seats, or false for any other step. It draws no random number in other games.
func (x *explorer) absence() (step, bool) {
	if !slices.ContainsFunc(x.Kinds, func(k rooms.Kind) bool { return k.UserSeats }) || x.rng.IntN(8) > 0 {
		return step{}, false
	}
	user := pick(x.rng, x.users)
	seats := slices.DeleteFunc(slices.Clone(x.w.rooms), func(rt *Room) bool { return !rt.isSeated(user) })
	switch n := x.rng.IntN(12); {
	case len(seats) == 0:
		return step{}, false
	case n == 0:
		return step{action: "absence", wait: pick(x.rng, []time.Duration{time.Hour, day, 4 * day, 40 * day})}, true
	case n < 3:
		return x.ofMember(step{action: "away", user: user}), true
	}
	return step{action: "join", user: user, room: x.nameOf(pick(x.rng, seats))}, true
}

// isSeated reports whether a user has a seat of her own in the room.
func (rt *Room) isSeated(user string) bool { return rt.actor.Roster().SeatOf(user) != nil }

// stayAway lets all players step away, and then waits for d, or until rooms that run on have done a script's work.
func (r *run) stayAway(d time.Duration) {
	r.endBots()
	for _, rt := range slices.Clone(r.w.rooms) {
		for _, p := range rt.players {
			if p.code == wire.CodeNone && !p.leaving {
				p.StepAway()
			}
		}
	}
	limit := r.work + scriptWork
	r.advance(d, func() bool { return r.work >= limit })
}

// giveUpSeats lets the users who are away return to their seats, and leave them.
func (r *run) giveUpSeats() {
	for _, rt := range slices.Clone(r.w.rooms) {
		for _, m := range slices.Collect(rt.actor.Roster().Each) {
			if !rt.isSeated(m.User()) || rt.ended() {
				continue
			}
			if p, err := rt.TryJoin(m.User(), nil); err == nil && p.code == wire.CodeNone {
				p.Leave()
			}
		}
	}
}
