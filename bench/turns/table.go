package main

import (
	"slices"

	"github.com/limpet-games/limpet/rooms"
)

// table is a board game for two to four players, who take turns.
type table struct {
	rooms.Base
	board Board
}

// Board is the state of a table, all of which is shared.
type Board struct {
	Players []Player
	Cells   [64]int // the seat of each cell's owner, from 1
	Turn    int     // a seat, from 0
	Moves   int
}

// Player has a seat at a table.
type Player struct {
	ID    rooms.MemberID `share:"key"`
	Name  string
	Score int
}

// Move takes a cell.
type Move struct {
	Cell int `json:"cell"`
}

func tableKind() rooms.Kind {
	return rooms.Kind{
		Name: "table", New: func() rooms.Handler { return new(table) }, MaxMembers: 4,
		Routes: []rooms.Route{rooms.OnJoin((*table).join), rooms.OnInput((*table).move)},
	}
}

func (t *table) State() any         { return &t.board }
func (t *table) Shared() rooms.View { return &t.board }

func (t *table) join(_ rooms.Room, m rooms.Member, _ struct{}) error {
	t.board.Players = append(t.board.Players, Player{ID: m.ID(), Name: "a player"})
	return nil
}

func (t *table) Leave(_ rooms.Room, m rooms.Member, _ rooms.Reason) {
	t.board.Players = slices.DeleteFunc(t.board.Players, func(p Player) bool { return p.ID == m.ID() })
	t.board.Turn = 0
}

func (t *table) move(_ rooms.Room, m rooms.Member, move Move) error {
	b := &t.board
	if b.Players[b.Turn].ID != m.ID() || move.Cell < 0 || move.Cell >= len(b.Cells) {
		return rooms.Refuse("not a legal move")
	}
	b.Cells[move.Cell] = b.Turn + 1
	b.Players[b.Turn].Score++
	b.Turn = (b.Turn + 1) % len(b.Players)
	b.Moves++
	return nil
}
