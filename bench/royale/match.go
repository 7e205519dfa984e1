package main

import (
	"math"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

const (
	things, loot, houses   = 2500, 600, 60
	body, pace             = 2.25, 30.0 // a player's radius, and units per second
	bulletPace, bulletLife = 260.0, 0.6
	cell                   = 32
	squadSize              = 4
	gasCloses              = 24 * time.Hour
)

type match struct {
	rooms.Base
	mode `cbor:"-"`
	s    State
	size float64          `cbor:"-"` // of the map's sides
	grid map[[2]int][]int `cbor:"-"` // things by cell
}

func (g *match) State() any { return &g.s }

func (g *match) Shared() rooms.View {
	if g.marked {
		return (*markedWorld)(&g.s.World)
	}
	return &g.s.World
}

func (g *match) Eye(m rooms.Member) (x, y, reach float64) {
	id := m.ID()
	if w := g.s.Me[id].Watching; g.s.Players[w] != nil {
		id = w
	}
	p := g.s.Players[id]
	return p.X, p.Y, 100 + 30*float64(g.s.Me[id].Scope)
}

func (g *match) id() int {
	g.s.Next++
	return g.s.Next
}

func (g *match) anywhere(r rooms.Room) Pos {
	return Pos{r.Rand().Float64() * g.size, r.Rand().Float64() * g.size}
}

func (g *match) drop(r rooms.Room, at Pos) {
	g.s.Loot[g.id()] = &Loot{at, []string{"ammo", "ammo", "meds", "scope"}[r.Rand().IntN(4)]}
	rooms.Changed(r, g.s.Loot, g.s.Next)
}

func (g *match) Start(r rooms.Room, why rooms.Start) {
	if why.Why == rooms.Created {
		g.s.Gas = g.size
		for range things * g.scale {
			g.s.Things[g.id()] = &Thing{g.anywhere(r), 2 + 3*r.Rand().Float64(), 200}
		}
		for range loot * g.scale {
			g.drop(r, g.anywhere(r))
		}
		for i := range houses * g.scale {
			g.s.Houses[g.id()] = &House{g.anywhere(r), 30 + 270/float64(i+1), 30 + 270/float64(i+1)}
		}
	}
	g.grid = map[[2]int][]int{}
	for id, t := range g.s.Things {
		for x := int(t.X-t.R-body) / cell; x <= int(t.X+t.R+body)/cell; x++ {
			for y := int(t.Y-t.R-body) / cell; y <= int(t.Y+t.R+body)/cell; y++ {
				g.grid[[2]int{x, y}] = append(g.grid[[2]int{x, y}], id)
			}
		}
	}
}

func (g *match) thingAt(p Pos, margin float64) (int, *Thing) {
	for _, id := range g.grid[[2]int{int(p.X) / cell, int(p.Y) / cell}] {
		if t := g.s.Things[id]; t != nil && t.to(p) < t.R+margin {
			return id, t
		}
	}
	return 0, nil
}

func (g *match) join(r rooms.Room, m rooms.Member, in Hello) error {
	s := &g.s
	p := &Player{Pos: g.anywhere(r), Name: in.Name}
	for id, q := range s.Squads {
		if len(q.Mates) < squadSize {
			p.Squad, p.Pos = id, s.Players[q.Mates[0].ID].Pos
		}
	}
	if p.Squad == 0 {
		p.Squad = g.id()
		s.Squads[p.Squad] = &Squad{}
	}
	q := s.Squads[p.Squad]
	q.Mates = append(q.Mates, Mate{ID: m.ID()})
	s.Players[m.ID()], s.Me[m.ID()], s.Squad[m.ID()] = p, &Kit{Health: 100, Ammo: 90}, q
	return nil
}

func (g *match) Leave(_ rooms.Room, m rooms.Member, _ rooms.Reason) {
	s, id := &g.s, m.ID()
	q := s.Squads[s.Players[id].Squad]
	if q.Mates = slices.DeleteFunc(q.Mates, func(x Mate) bool { return x.ID == id }); len(q.Mates) == 0 {
		delete(s.Squads, s.Players[id].Squad)
	}
	delete(s.Players, id)
	delete(s.Me, id)
	delete(s.Squad, id)
}

func (g *match) steer(_ rooms.Room, m rooms.Member, in Steer) error {
	g.s.Players[m.ID()].In = Steer{min(max(in.DX, -1), 1), min(max(in.DY, -1), 1), math.Mod(in.Aim, 2*math.Pi), in.Fire}
	return nil
}

// helper returns the distance to p's nearest teammate who stands.
func (g *match) helper(p *Player) float64 {
	d := math.Inf(1)
	for _, mate := range g.s.Squads[p.Squad].Mates {
		if o := g.s.Players[mate.ID]; o != p && !o.Down && !o.Dead {
			d = min(d, o.to(p.Pos))
		}
	}
	return d
}

func (g *match) hurt(r rooms.Room, id, by rooms.MemberID, damage float64) {
	p, k := g.s.Players[id], g.s.Me[id]
	if k.Health -= damage; k.Health > 0 || p.Dead {
		return
	}
	if !p.Down && !math.IsInf(g.helper(p), 1) {
		p.Down, k.Health = true, 60
		return
	}
	killer := "gas"
	if o := g.s.Players[by]; o != nil {
		killer = o.Name
		g.s.Me[by].Kills++
	}
	rooms.Tell(r, r.All(), Killed{p.Name, killer})
	g.drop(r, p.Pos)
	p.Pos, p.Down, k.Health = g.anywhere(r), false, 100
}

func (g *match) move(r rooms.Room, id rooms.MemberID, p *Player, dt float64) {
	k := g.s.Me[id]
	if n := math.Hypot(float64(p.In.DX), float64(p.In.DY)); n > 0 {
		p.X = min(max(p.X+float64(p.In.DX)/n*pace*dt, 0), g.size)
		p.Y = min(max(p.Y+float64(p.In.DY)/n*pace*dt, 0), g.size)
		if _, t := g.thingAt(p.Pos, body); t != nil {
			f := (t.R + body) / t.to(p.Pos)
			p.X, p.Y = t.X+(p.X-t.X)*f, t.Y+(p.Y-t.Y)*f
		}
	}
	p.Aim, p.Cool = p.In.Aim, max(p.Cool-dt, 0)
	switch {
	case p.Down && g.helper(p) < 5:
		k.Health += 5 * dt
		p.Down = k.Health < 100
	case p.Down:
		g.hurt(r, id, 0, 2*dt)
	case p.In.Fire && p.Cool < 0.001:
		p.Cool, k.Ammo = 0.1, max(k.Ammo-1, 0)
		g.s.Bullets[g.id()] = &Bullet{p.Pos, p.Aim, id, bulletLife}
	}
	if p.to(Pos{g.size / 2, g.size / 2}) > g.s.Gas {
		g.hurt(r, id, 0, 5*dt)
	}
}

// fly moves a bullet, and reports whether it is spent.
func (g *match) fly(r rooms.Room, b *Bullet, dt float64, ids []rooms.MemberID, living []*Player) bool {
	sin, cos := math.Sincos(b.Aim)
	shooter := g.s.Players[b.By]
	for left := bulletPace * dt; left > 0; left -= 3.25 {
		b.X, b.Y = b.X+cos*min(left, 3.25), b.Y+sin*min(left, 3.25)
		if id, t := g.thingAt(b.Pos, 0); t != nil {
			rooms.Changed(r, g.s.Things, id)
			if t.Health -= 10; t.Health <= 0 {
				delete(g.s.Things, id)
				g.drop(r, t.Pos)
			}
			return true
		}
		for i, p := range living {
			if math.Abs(p.X-b.X) < body && p.to(b.Pos) < body && (shooter == nil || p.Squad != shooter.Squad) {
				g.hurt(r, ids[i], b.By, 25)
				return true
			}
		}
	}
	b.Life -= dt
	return b.Life <= 0
}

func (g *match) Tick(r rooms.Room, dt time.Duration) {
	s := &g.s
	s.Played += dt
	s.Gas = g.size * max(0, 1-float64(s.Played)/float64(gasCloses))
	var ids []rooms.MemberID
	var living []*Player
	for id, p := range s.Players {
		if !p.Dead {
			g.move(r, id, p, dt.Seconds())
			ids, living = append(ids, id), append(living, p)
		}
	}
	for id, b := range s.Bullets {
		if g.fly(r, b, dt.Seconds(), ids, living) {
			delete(s.Bullets, id)
		}
	}
	for _, q := range s.Squads {
		for i, mate := range q.Mates {
			p := s.Players[mate.ID]
			q.Mates[i] = Mate{mate.ID, p.X, p.Y, s.Me[mate.ID].Health}
		}
	}
	s.Alive = len(living)
}
