// Package tally is a room kind that counts its members' inputs, and sends each count both as shared state and as a
// message.
package tally

import (
	"bytes"
	"strconv"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// Bulk is an input after which the room shares other bytes, BulkBytes of them.
const (
	Bulk      = "bulk"
	BulkBytes = 60_000
)

// Kind makes rooms that end soon after their last member has left.
func Kind() rooms.Kind {
	return rooms.Kind{Name: "tally", New: func() rooms.Handler { return &tally{} }, Routes: tallyRoutes,
		Durability: rooms.Checkpoint(100 * time.Millisecond), EmptyAfter: 100 * time.Millisecond}
}

type tally struct{ state table }

var tallyRoutes = []rooms.Route{rooms.OnJoin((*tally).Join), rooms.OnInput((*tally).Input)}

// table is the room's state, and what members see of it.
type table struct {
	Count int
	Mine  rooms.Own[int]
	Bulk  []byte
}

func (t *tally) State() any         { return &t.state }
func (t *tally) Shared() rooms.View { return &t.state }

func (t *tally) Join(_ rooms.Room, m rooms.Member, _ []byte) error {
	if t.state.Mine == nil {
		t.state.Mine = rooms.Own[int]{}
	}
	t.state.Mine[m.ID()] = 0
	return nil
}

func (t *tally) Leave(_ rooms.Room, m rooms.Member, _ rooms.Reason) { delete(t.state.Mine, m.ID()) }

func (t *tally) Input(r rooms.Room, m rooms.Member, data []byte) error {
	t.state.Count++
	t.state.Mine[m.ID()]++
	if string(data) == Bulk {
		t.state.Bulk = bytes.Repeat([]byte{byte(t.state.Count)}, BulkBytes)
	}
	r.All().Send([]byte(strconv.Itoa(t.state.Count)))
	return nil
}
