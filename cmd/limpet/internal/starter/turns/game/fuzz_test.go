package game

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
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
		Bots:       map[string]func(*roomtest.Player){"mygame": guess},
		Setup:      func(*roomtest.World) { clear(seen) },
		Always:     func(w *roomtest.World) error { return errors.Join(followsRules(w), seen.changesFairly(w)) },
		Eventually: playsOn,
	})
}

// guess finishes games, which random inputs seldom do.
func guess(me *roomtest.Player) {
	random := rand.New(rand.NewPCG(uint64(me.ID()), uint64(me.Room().Now().UnixNano()))) // so that a script can be repeated
	for {
		var s State
		me.Await(&s, func() bool { return s.Turn == me.ID() })
		me.Sleep(100 * time.Millisecond)
		order := random.Perm(9)
		if free := slices.IndexFunc(order, func(cell int) bool { return s.Cells[cell] == 0 }); free >= 0 {
			me.Input(Move{order[free]})
		}
	}
}

// followsRules checks what must always be true. Add your own rules here.
func followsRules(w *roomtest.World) error {
	for _, rt := range w.Rooms("mygame") {
		s := roomtest.State[State](rt)
		marks := map[rooms.MemberID]int{}
		for _, owner := range s.Cells {
			marks[owner]++
		}
		plays := func(id rooms.MemberID) bool {
			return slices.ContainsFunc(s.Players, func(p Player) bool { return p.ID == id })
		}
		switch over := s.Winner != 0 || marks[0] == 0; {
		case len(s.Players) != rt.Len() || len(s.Players) > 2:
			return fmt.Errorf("%d players for %d members", len(s.Players), rt.Len())
		case s.Winner != winnerOf(s.Cells) || (s.Winner != 0) != (len(s.Line) == 3):
			return fmt.Errorf("the winner does not fit the board: %+v", s)
		case len(s.Players) < 2:
			if s.Turn != 0 || marks[0] < 9 {
				return fmt.Errorf("a game goes on without two players: %+v", s)
			}
		case over != (s.Turn == 0) || !over && !plays(s.Turn):
			return fmt.Errorf("it is the wrong turn: %+v", s)
		case marks[0] == 9 && s.Turn != s.Players[s.Games%2].ID:
			return fmt.Errorf("the wrong player starts: %+v", s)
		default:
			x, o := marks[s.Players[0].ID], marks[s.Players[1].ID]
			if x+o+marks[0] != 9 || max(x-o, o-x) > 1 || !over && marks[s.Turn] > min(x, o) {
				return fmt.Errorf("the players have not taken turns: %+v", s)
			}
		}
	}
	return nil
}

// winnerOf does not use the game's code, so that it notices mistakes there.
func winnerOf(c [9]rooms.MemberID) rooms.MemberID {
	for _, line := range [][2]int{{1, 1}, {4, 1}, {7, 1}, {3, 3}, {4, 3}, {5, 3}, {4, 2}, {4, 4}} {
		if middle, step := line[0], line[1]; c[middle] != 0 && c[middle-step] == c[middle] && c[middle+step] == c[middle] {
			return c[middle]
		}
	}
	return 0
}

// playsOn may fail during the pause after a game, but not for long.
func playsOn(w *roomtest.World) error {
	for _, rt := range w.Rooms("mygame") {
		if s := roomtest.State[State](rt); len(s.Players) == 2 && s.Turn == 0 {
			return fmt.Errorf("%s starts no new game", rt.ID())
		}
	}
	return nil
}

// history holds the rooms as they were at the previous check. They have journals, so not even a crash may undo anything.
type history map[*roomtest.Room]State

// changesFairly checks what has happened since the previous check.
func (h history) changesFairly(w *roomtest.World) error {
	for _, rt := range w.Rooms("mygame") {
		before, now := h[rt], *roomtest.State[State](rt)
		now.Players = slices.Clone(now.Players)
		h[rt] = now
		if !slices.EqualFunc(before.Players, now.Players, func(a, b Player) bool { return a.ID == b.ID }) {
			continue
		}
		for cell, owner := range before.Cells {
			if before.Turn != 0 && owner != 0 && now.Cells[cell] != owner {
				return fmt.Errorf("a mark has gone: %+v, then %+v", before, now)
			}
		}
		ended := before.Turn != 0 && now.Turn == 0
		for i, p := range now.Players {
			if p.Wins != before.Players[i].Wins+count(ended && now.Winner == p.ID) || now.Games != before.Games+count(ended) {
				return fmt.Errorf("the score is wrong: %+v, then %+v", before, now)
			}
		}
	}
	return nil
}

func count(happened bool) int {
	if happened {
		return 1
	}
	return 0
}
