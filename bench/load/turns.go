//go:build linux

package load

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"
)

// table is a room whose players move in turn. A move is over when all of them have received the state that shows it.
type table struct {
	moves   int
	waiting int   // players who have not seen the last move
	sent    int64 // when that was made, ns
}

// turns has the tables of a game in which each move waits for the last.
type turns struct {
	tables []table
	idle   []int // tables that wait for their next move, the longest first
	active bool  // a move that ends begins another
}

// TakeTurns lets the rooms' players move in turn for d, as fast as the server responds, with atOnce moves under way.
// It then waits for those. Stats.Input has the time of each move.
func (l *Loop) TakeTurns(ctx context.Context, d time.Duration, atOnce int) (Stats, error) {
	t := &l.turns
	if t.tables == nil {
		t.tables = make([]table, l.rooms)
		t.idle = rand.Perm(l.rooms)
	}
	began := time.Now()
	l.stats, t.active = newStats(), true
	for range min(atOnce, len(t.idle)) {
		l.move()
	}
	for end := began.Add(d); time.Now().Before(end); {
		if err := l.turn(ctx, time.Until(end)); err != nil {
			return l.stats, err
		}
	}
	t.active = false
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for len(t.idle) < len(t.tables) {
		if err := l.turn(ctx, time.Second); err != nil {
			return l.stats, fmt.Errorf("%d moves have no result: %w", len(t.tables)-len(t.idle), err)
		}
	}
	l.stats.For = time.Since(began)
	return l.stats, nil
}

// move makes a move at the table that has waited longest.
func (l *Loop) move() {
	const cells = 64
	room := l.turns.idle[0]
	l.turns.idle = l.turns.idle[1:]
	t := &l.turns.tables[room]
	c := &l.clients[room+t.moves%l.cfg.PerRoom*l.rooms]
	t.moves, t.waiting, t.sent = t.moves+1, l.cfg.PerRoom, time.Now().UnixNano()
	l.stats.Inputs++
	l.send(c, l.cfg.Protocol.(mover).Move(l.scratch[:0], &c.seats[0], rand.N(cells)))
}

// mover is a Protocol that plays the table of bench/turns.
type mover interface {
	// Move appends the input that takes a cell.
	Move(b []byte, s *Seat, cell int) []byte
}

// shown is told by protocols: a seat has received a change of the state.
func (l *Loop) shown(s *Seat) {
	if l.turns.tables == nil || l.turns.tables[s.Room].waiting == 0 { // the change is a join
		return
	}
	t := &l.turns.tables[s.Room]
	if t.waiting--; t.waiting > 0 {
		return
	}
	record(l.stats.Input, time.Now().UnixNano()-t.sent)
	if l.turns.idle = append(l.turns.idle, s.Room); l.turns.active {
		l.move()
	}
}
