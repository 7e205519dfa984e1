package game

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

const (
	size   = 600 // of the square field
	radius = 20  // of a walker
	speed  = 12  // per tick
)

// Field is the state of a place, which is a zone or a duel. It is saved, and synced to the players.
type Field struct {
	Walkers      map[rooms.MemberID]*Walker
	Finds        []Point
	Starts, Ends time.Time // of a duel
	Over         bool      // the duel has ended
}

// Walker is a player on the field.
type Walker struct {
	X, Y      float64 `share:"1/8,smooth"`
	To        Point   `share:"-"` // destination; not synced
	Card      Card
	Score     int             // finds in this place
	Connected rooms.Connected // set by Limpet
}

// Point is a position on the field.
type Point struct {
	X float64 `json:"x"`
	Y float64 `json:"y"`
}

type (
	// Walk is an input: the player's destination.
	Walk Point
	// Evict is a message from a profile, whose user now plays in another tab.
	Evict struct{ Member rooms.MemberID }
)

// field is what the handlers of zones and duels have in common.
type field struct {
	rooms.Base
	state Field
}

func newField() field { return field{state: Field{Walkers: map[rooms.MemberID]*Walker{}}} }

func (f *field) State() any         { return &f.state }
func (f *field) Shared() rooms.View { return &f.state }

// takeOver kicks the earlier tabs of m's user, and returns the walker that one of them has left behind, or nil.
func (f *field) takeOver(r rooms.Room, m rooms.Member) (left *Walker) {
	for _, id := range slices.Sorted(maps.Keys(f.state.Walkers)) {
		w := f.state.Walkers[id]
		if w.Card.User != m.User() {
			continue
		}
		if earlier := r.Member(id); earlier != nil {
			r.Kick(earlier, elsewhere)
		}
		if r.Member(id) == nil { // a member in transit stays until its transfer has an outcome
			delete(f.state.Walkers, id)
			left = w
		}
	}
	return left
}

// enter puts a member on the field, and reports that to its profile.
func (f *field) enter(r rooms.Room, m rooms.Member, w *Walker, card Card) {
	card.Place = "" // outdated
	w.Card, w.To = card, Point{w.X, w.Y}
	f.state.Walkers[m.ID()] = w
	send(r, profileOf(m.User()), Entered{m.ID(), r.Now(), card.Name})
}

func (f *field) walk(_ rooms.Room, m rooms.Member, to Walk) error {
	f.state.Walkers[m.ID()].To = Point{min(max(to.X, radius), size-radius), min(max(to.Y, radius), size-radius)}
	return nil
}

func (f *field) evict(r rooms.Room, _ string, e Evict) (any, error) {
	if m := r.Member(e.Member); m != nil {
		r.Kick(m, elsewhere)
	}
	return nil, nil
}

// step moves a walker, and returns the find that it has reached, or nil.
func (f *field) step(w *Walker, speed float64) *Point {
	part := min(1, speed/math.Hypot(w.To.X-w.X, w.To.Y-w.Y)) // fraction of the remaining distance
	w.X += part * (w.To.X - w.X)
	w.Y += part * (w.To.Y - w.Y)
	for i, p := range f.state.Finds {
		if math.Hypot(p.X-w.X, p.Y-w.Y) < 1.5*radius {
			return &f.state.Finds[i]
		}
	}
	return nil
}

func randomPoint(r rooms.Room) Point {
	return Point{float64(2*radius + r.Rand().IntN(size-4*radius)), float64(5*radius + r.Rand().IntN(size-7*radius))}
}
