// Package game implements the room: two players take turns at tic-tac-toe.
package game

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// Kind returns the room type's configuration.
func Kind() rooms.Kind {
	return rooms.Kind{
		Name:       "mygame",
		New:        func() rooms.Handler { return &game{} },
		MaxMembers: 2,
		UserSeats:  true,                                                                   // a player keeps her seat while she is away, even for days
		KeepFor:    30 * 24 * time.Hour,                                                    // after which a game that nobody has opened is deleted
		Routes:     []rooms.Route{rooms.OnJoin((*game).join), rooms.OnInput((*game).move)}, // add one for each type of input
	}
}

// State is the game state. It is saved, and synced to the players.
type State struct {
	Players []Player          // the first player is X
	Cells   [9]rooms.MemberID // owner of each cell; 0 if empty
	Turn    rooms.MemberID    // 0 between games, and while a player is missing
	Winner  rooms.MemberID
	Line    []int // the winner's three cells
	Games   int   // finished games; players take turns to start
}

// Player is one of the two players.
type Player struct {
	ID        rooms.MemberID `share:"key"`
	Wins      int
	Connected rooms.Connected // set by Limpet
}

// Move is a player's input.
type Move struct {
	Cell int `json:"cell"` // 0 to 8
}

type game struct {
	rooms.Base
	state State
}

func (g *game) State() any         { return &g.state }
func (g *game) Shared() rooms.View { return &g.state }

// join admits a new player. To receive data from the page, such as a name, replace struct{} with a type of your own.
func (g *game) join(r rooms.Room, m rooms.Member, _ struct{}) error {
	g.state.Players = append(g.state.Players, Player{ID: m.ID()})
	g.begin(r)
	return nil
}

// Leave is called when a player gives her seat up, and not when she closes the page.
func (g *game) Leave(r rooms.Room, m rooms.Member, why rooms.Reason) {
	g.state.Players = slices.DeleteFunc(g.state.Players, func(p Player) bool { return p.ID == m.ID() })
	g.begin(r)
}

func (g *game) begin(r rooms.Room) {
	r.StopTimer("next game")
	g.state = State{Players: g.state.Players, Games: g.state.Games}
	if len(g.state.Players) == 2 {
		g.state.Turn = g.state.Players[g.state.Games%2].ID
	}
}

// move handles a player's input. Each input is applied exactly once, in order.
func (g *game) move(r rooms.Room, m rooms.Member, move Move) error {
	s, me := &g.state, m.ID()
	if s.Turn != me {
		return rooms.Refuse("not your turn")
	}
	if move.Cell < 0 || move.Cell > 8 || s.Cells[move.Cell] != 0 { // never trust client input
		return rooms.Refuse("not a free cell")
	}
	s.Cells[move.Cell] = me
	seat := slices.IndexFunc(s.Players, func(p Player) bool { return p.ID == me })
	s.Turn = s.Players[1-seat].ID
	if s.Line = s.lineOf(me); s.Line != nil {
		s.Winner = me
		s.Players[seat].Wins++
	}
	if s.Winner != 0 || !slices.Contains(s.Cells[:], 0) {
		s.Turn = 0
		s.Games++
		r.SetTimer("next game", 3*time.Second)
	}
	return nil
}

// Timer is called when a timer expires.
func (g *game) Timer(r rooms.Room, name string) { g.begin(r) }

func (s *State) lineOf(id rooms.MemberID) []int {
	for _, line := range [][]int{{0, 1, 2}, {3, 4, 5}, {6, 7, 8}, {0, 3, 6}, {1, 4, 7}, {2, 5, 8}, {0, 4, 8}, {2, 4, 6}} {
		if s.Cells[line[0]] == id && s.Cells[line[1]] == id && s.Cells[line[2]] == id {
			return line
		}
	}
	return nil
}
