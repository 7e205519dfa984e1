package game

import (
	"errors"
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// TestFuzz plays at random, with bots, disconnects and crashes. To search for longer, run LIMPET_FUZZ=1m go test ./game.
func TestFuzz(t *testing.T) {
	seen := history{}
	roomtest.Fuzz(t, roomtest.Game{
		Kinds:      []rooms.Kind{Kind()},
		Bots:       map[string]func(*roomtest.Player){"mygame": chase},
		Setup:      func(*roomtest.World) { clear(seen) },
		Always:     func(w *roomtest.World) error { return errors.Join(followsRules(w), seen.changesFairly(w)) },
		Eventually: playsOn,
	})
}

// chase wins rounds, which random inputs would not.
func chase(me *roomtest.Player) {
	for {
		var s State
		me.Sees(&s)
		p := s.Players[me.ID()]
		me.Input(Step{(s.Star.X - p.X) / stride, (s.Star.Y - p.Y) / stride})
		me.Sleep(50 * time.Millisecond)
	}
}

// followsRules checks what must always be true. Add your own rules here.
func followsRules(w *roomtest.World) error {
	for _, rt := range w.Rooms("mygame") {
		s := roomtest.State[State](rt)
		if len(s.Players) != rt.Len() {
			return fmt.Errorf("%d players for %d members", len(s.Players), rt.Len())
		}
		if !onField(s.Star.X, s.Star.Y) {
			return fmt.Errorf("the star is off the field: %v", s.Star)
		}
		seats := map[int]bool{}
		for id, p := range s.Players {
			switch {
			case !onField(p.X, p.Y):
				return fmt.Errorf("a player is off the field: %+v", p)
			case seats[p.Seat]:
				return fmt.Errorf("two players have seat %d", p.Seat)
			case p.Stars < 0 || p.Stars > goal || (p.Stars == goal) != (id == s.Winner):
				return fmt.Errorf("player %d has a score of %d, and the winner is %d", id, p.Stars, s.Winner)
			case p.Budget < 0 || p.Budget > ahead:
				return fmt.Errorf("a player has a budget of %d steps", p.Budget)
			}
			seats[p.Seat] = true
		}
	}
	return nil
}

func onField(x, y float64) bool { return min(x, y) > radius-1 && max(x, y) < size-radius+1 }

// playsOn may fail during the pause after a round, but not for long.
func playsOn(w *roomtest.World) error {
	for _, rt := range w.Rooms("mygame") {
		if roomtest.State[State](rt).Winner != 0 {
			return fmt.Errorf("%s starts no new round", rt.ID())
		}
	}
	return nil
}

// history holds the rooms as they were at the previous check. A crash gives a room another *State, and so a new history.
type history map[*State]snapshot

type snapshot struct {
	at      time.Time
	winner  rooms.MemberID
	players map[rooms.MemberID]Player
}

// changesFairly checks what has happened since the previous check.
func (h history) changesFairly(w *roomtest.World) error {
	for _, rt := range w.Rooms("mygame") {
		s := roomtest.State[State](rt)
		before, now := h[s], snapshot{w.Now(), s.Winner, map[rooms.MemberID]Player{}}
		ticks := math.Ceil(float64(now.at.Sub(before.at)) / float64(50*time.Millisecond))
		newRound := before.winner != 0 && s.Winner == 0
		for id, p := range s.Players {
			now.players[id] = *p
			switch was, known := before.players[id]; {
			case !known:
			case max(math.Abs(p.X-was.X), math.Abs(p.Y-was.Y)) > stride*(float64(was.Budget-p.Budget)+ticks)+0.01:
				return fmt.Errorf("a player has moved too fast, from %+v to %+v", was, *p)
			case newRound && p.Stars > 1, !newRound && p.Stars < was.Stars, !newRound && before.winner != 0 && p.Stars != was.Stars:
				return fmt.Errorf("a score has gone from %d to %d, and the winner from %d to %d", was.Stars, p.Stars, before.winner, s.Winner)
			}
		}
		h[s] = now
	}
	return nil
}
