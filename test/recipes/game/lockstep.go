package game

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

func BattleKind() rooms.Kind {
	return rooms.Kind{
		Name: "battle", MaxMembers: 8, TickRate: 10,
		Durability: rooms.Journal(), // a crash must not take back a turn that pages have simulated
		New:        func() rooms.Handler { return &battle{} },
		Routes:     []rooms.Route{rooms.OnInput((*battle).order)},
		Tells:      []any{Turn{}, Part{}},
	}
}

type Order struct {
	By rooms.MemberID `json:"by,omitempty"` // set by the room
	X  uint8          `json:"x"`
	Y  uint8          `json:"y"`
}

type Turn struct {
	N      int     `json:"n"`
	Orders []Order `json:"orders,omitempty"`
}

type Battle struct {
	Next    int     // the number of the next turn
	Waiting []Order // not yet in a turn
	Log     Log     // all turns so far
}

type battle struct {
	rooms.Base
	state Battle
}

func (b *battle) State() any { return &b.state }

func (b *battle) Start(r rooms.Room, s rooms.Start) {
	if s.Why == rooms.Created {
		b.state.Log = NewLog(r)
		b.endIn(r, time.Hour)
	}
}

func (b *battle) order(r rooms.Room, m rooms.Member, in Order) error {
	if len(b.state.Waiting) >= 1000 { // leave space for the burst that follows an outage
		return rooms.Refuse("too many orders")
	}
	in.By = m.ID()
	b.state.Waiting = append(b.state.Waiting, in)
	return nil
}

func (b *battle) Tick(r rooms.Room, _ time.Duration) {
	s := &b.state
	turn := Turn{N: s.Next, Orders: s.Waiting[:min(len(s.Waiting), 500)]} // it must fit into a part
	if err := s.Log.Append(r, turn); err != nil {
		r.Log().Warn("the turn waits for the log", "err", err)
		return
	}
	rooms.Tell(r, r.All(), turn) //limpet:ignore Sync serves members beyond the resume window
	s.Next++
	s.Waiting = slices.Delete(s.Waiting, 0, len(turn.Orders))
}

// Sync is called for a member who lacks turns: after a join, a reload or a long disconnect.
func (b *battle) Sync(r rooms.Room, m rooms.Member) { rooms.Tell(r, m, b.state.Log.Open) }

func (b *battle) Leave(r rooms.Room, m rooms.Member, why rooms.Reason) {
	if r.Len() == 0 && why != rooms.Closed {
		b.endIn(r, 0)
	}
}

// endIn uses an alarm, so that the log is finished even if nobody returns after a crash.
func (b *battle) endIn(r rooms.Room, d time.Duration) {
	_ = rooms.SetAlarm(r, "end", r.Now().Add(d)) // it logs its errors
}

func (b *battle) Timer(r rooms.Room, _ string) {
	if err := b.state.Log.Finish(r); err != nil {
		r.Log().Warn("the end waits for the log", "err", err)
		b.endIn(r, time.Second)
		return
	}
	r.Close("the battle is over")
}
