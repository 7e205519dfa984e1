package game

import (
	"time"

	"github.com/limpet-games/limpet/rooms"
)

const startTime, increment = 3 * time.Minute, 2 * time.Second

func BlitzKind() rooms.Kind {
	return rooms.Kind{
		Name: "blitz", UserSeats: true, MaxMembers: 2,
		New:    func() rooms.Handler { return &blitz{state: Blitz{Left: [2]time.Duration{startTime, startTime}}} },
		Routes: []rooms.Route{rooms.OnJoin((*blitz).join), rooms.OnInput((*blitz).endTurn)},
	}
}

type Blitz struct {
	Players []rooms.MemberID // by side
	Left    [2]time.Duration // by side, as of the start of this turn
	Side    int              // whose turn it is
	Running bool
	Ends    time.Time // when that side runs out of time
	Winner  rooms.MemberID
}

type blitz struct {
	rooms.Base
	state Blitz
}

func (b *blitz) State() any         { return &b.state }
func (b *blitz) Shared() rooms.View { return &b.state }

func (b *blitz) join(r rooms.Room, _ rooms.Member, _ struct{}) error {
	if r.Len() == 2 {
		for player := range r.Members {
			b.state.Players = append(b.state.Players, player.ID())
		}
		r.SetLocked(true) // whoever leaves now loses on time
		b.runUntil(r, r.Now().Add(startTime))
	}
	return nil
}

type EndTurn struct{} // your move goes here

func (b *blitz) endTurn(r rooms.Room, m rooms.Member, _ EndTurn) error {
	s := &b.state
	if !s.Running || m.ID() != s.Players[s.Side] {
		return rooms.Refuse("it is not your turn")
	}
	s.Left[s.Side] = s.Ends.Sub(r.Now()) + increment
	s.Side = 1 - s.Side
	b.runUntil(r, r.Now().Add(s.Left[s.Side]))
	return nil
}

// Recovered gives back the time during which nobody could move.
func (b *blitz) Recovered(r rooms.Room, down time.Duration) {
	if b.state.Running {
		b.runUntil(r, b.state.Ends.Add(down))
	}
}

func (b *blitz) runUntil(r rooms.Room, ends time.Time) {
	b.state.Running, b.state.Ends = true, ends
	_ = rooms.SetAlarm(r, "clock", ends) // it logs its errors
}

func (b *blitz) Timer(r rooms.Room, _ string) { b.finish(r, 1-b.state.Side) }

// finish ends the game. Call it for a mate or a resignation too, or the alarm would decide the game again.
func (b *blitz) finish(r rooms.Room, winner int) {
	s := &b.state
	s.Left[s.Side] = max(0, s.Ends.Sub(r.Now()))
	s.Running, s.Winner = false, s.Players[winner]
	r.StopTimer("clock")
}
