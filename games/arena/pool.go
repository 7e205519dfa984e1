package arena

import (
	"strconv"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// pool is the handler of one arena room.
type pool struct {
	rooms.Base
	state State

	listed  listing   `cbor:"-"` // the values last written to the labels
	labeled bool      `cbor:"-"`
	pairs   []*Player `cbor:"-"` // scratch space for separate
}

func newPool() *pool {
	return &pool{state: State{Pool: Pool{Players: map[rooms.MemberID]*Player{}, Shells: map[uint32]*Shell{}}}}
}

// State returns the state to save.
func (g *pool) State() any { return &g.state }

// Shared returns the state that players see.
func (g *pool) Shared() rooms.View { return &g.state.Pool }

// Start adds the initial shells. After a restore it refills the step budgets,
// because clients resend the steps that they made while the room was down.
func (g *pool) Start(r rooms.Room, why rooms.Start) {
	for len(g.state.Pool.Shells) < restShells {
		g.newShell(r)
	}
	if why.Why == rooms.Created {
		r.SetPrivate(false) // also if a link has created the pool
	}
	if why.Why == rooms.Restored {
		for _, p := range g.state.Pool.Players {
			p.Budget = stepBudget
		}
	}
	g.state.Pool.Tide = tideAt(g.state.Clock)
	g.relabel(r)
}

// join places a new player in open water.
func (g *pool) join(r rooms.Room, m rooms.Member, f Profile) error {
	if len(g.state.Pool.Players) >= MaxPlayers {
		return rooms.Refuse("this pool is full")
	}
	hue := uint16(r.Rand().IntN(360))
	x, y := openWater(r.Rand())
	p := &Player{Hue: hue, X: x, Y: y, Budget: stepBudget}
	p.wear(f)
	g.state.Pool.Players[m.ID()] = p
	g.relabel(r)
	return nil
}

// Leave removes a player's limpet.
func (g *pool) Leave(r rooms.Room, m rooms.Member, _ rooms.Reason) {
	delete(g.state.Pool.Players, m.ID())
	g.relabel(r)
}

// step applies one step of a player, unless it has sent too many.
func (g *pool) step(r rooms.Room, m rooms.Member, s Step) error {
	p := g.state.Pool.Players[m.ID()]
	if p == nil || p.Budget < 1 {
		return nil
	}
	p.Budget--
	p.move(s)
	g.ram(r, m.ID(), p)
	g.gather(p)
	return nil
}

// Tick advances the simulation, including any ticks that the room skipped.
func (g *pool) Tick(r rooms.Room, dt time.Duration) {
	for range max(1, int(dt*TickRate/time.Second)) {
		g.advance(r)
	}
	if g.state.Clock%TickRate == 0 {
		g.relabel(r)
	}
}

func (g *pool) advance(r rooms.Room) {
	g.state.Clock++
	g.state.Pool.Tide = tideAt(g.state.Clock)
	for id, p := range g.state.Pool.Players {
		m := r.Member(id)
		p.Away = m == nil || !m.Connected()
		p.Budget = min(p.Budget+stepAccrue, stepBudget)
		p.cling()
	}
	g.separate()
	g.flow(r)
	g.wash(r)
}

// listing is the summary of a pool in room lists.
type listing struct {
	players int
	leader  string
	score   uint32
}

// Measure publishes the number of shells and the top score as metrics.
func (g *pool) Measure(_ rooms.Room, set func(string, float64)) {
	set("shells", float64(len(g.state.Pool.Shells)))
	top := 0.0
	if p := g.state.leader(); p != nil {
		top = float64(p.Score)
	}
	set("top_score", top)
}

// relabel updates the room's labels if the listing has changed.
func (g *pool) relabel(r rooms.Room) {
	now := listing{players: len(g.state.Pool.Players)}
	if p := g.state.leader(); p != nil {
		now.leader, now.score = p.Name, p.Score
	}
	if now == g.listed && g.labeled {
		return
	}
	g.listed, g.labeled = now, true
	labels := map[string]string{"players": strconv.Itoa(now.players)}
	if now.players > 0 {
		labels["leader"] = now.leader
		labels["score"] = strconv.FormatUint(uint64(now.score), 10)
	}
	r.SetLabels(labels)
}

var (
	_ rooms.Starter  = (*pool)(nil)
	_ rooms.Ticker   = (*pool)(nil)
	_ rooms.Stateful = (*pool)(nil)
	_ rooms.Sharer   = (*pool)(nil)
)
