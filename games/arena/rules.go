package arena

import (
	"maps"
	"slices"

	"github.com/limpet-games/limpet/rooms"
)

const (
	gripAfter = 8 // ticks at rest on a rock before a limpet clings
	washEvery = 8 // at high tide, ticks between banking or losing a shell
	bankWorth = 2
	pearl     = 5
)

// Ram is the message sent when one player runs into another.
type Ram struct {
	By   rooms.MemberID `json:"by"`
	On   rooms.MemberID `json:"on"`
	Lost uint8          `json:"lost"` // number of shells knocked off
}

// cling updates the player's grip, which builds up while it rests on a rock.
func (p *Player) cling() {
	switch {
	case !onRock(p.X, p.Y) || p.speed() > 1:
		p.Grip = 0
	case p.Grip < gripAfter:
		p.Grip++
	}
	p.Clings = p.Grip == gripAfter
}

// gather picks up the shells that the player touches.
func (g *pool) gather(p *Player) {
	for id, sh := range g.state.Pool.Shells {
		if length(sh.X-p.X, sh.Y-p.Y) > playerRadius+shellRadius {
			continue
		}
		delete(g.state.Pool.Shells, id)
		p.Score++
		if sh.Pearl {
			p.Score += pearl - 1
		}
		p.String = min(p.String+1, maxString)
	}
}

// ram checks whether a dashing player hits another one. A player that is not
// clinging is pushed away and loses shells.
func (g *pool) ram(r rooms.Room, id rooms.MemberID, p *Player) {
	if p.speed() < ramSpeed {
		return
	}
	for on, o := range g.state.Pool.Players {
		if o == p || o.Away || length(o.X-p.X, o.Y-p.Y) > 2*playerRadius {
			continue
		}
		hit := Ram{By: id, On: on}
		if !o.Clings {
			hit.Lost = (o.String + 2) / 3
			o.VX, o.VY = p.VX*0.6, p.VY*0.6
			o.place(o.X+o.VX, o.Y+o.VY)
			g.scatter(r, o, hit.Lost)
		}
		p.VX, p.VY = p.VX*-0.3, p.VY*-0.3
		rooms.Tell(r, r.All(), hit)
		return
	}
}

// scatter removes n shells from the player's string and drops them nearby, up
// to maxShells.
func (g *pool) scatter(r rooms.Room, p *Player, n uint8) {
	p.String -= n
	for range n {
		if len(g.state.Pool.Shells) >= maxShells {
			return
		}
		x := p.X + (r.Rand().Float64()-0.5)*160
		y := p.Y + (r.Rand().Float64()-0.5)*160
		g.state.addShell(x, y, false)
	}
}

// separate pushes overlapping limpets apart. Those that cling or are
// disconnected do not move.
func (g *pool) separate() {
	g.pairs = slices.AppendSeq(g.pairs[:0], maps.Values(g.state.Pool.Players))
	for i, a := range g.pairs {
		for _, b := range g.pairs[i+1:] {
			dx, dy := b.X-a.X, b.Y-a.Y
			d := length(dx, dy)
			if d >= 2*playerRadius {
				continue
			}
			if d == 0 {
				dx, dy, d = 1, 0, 1
			}
			push := (2*playerRadius - d) / d / 4
			if !a.fixed() {
				a.place(a.X-dx*push, a.Y-dy*push)
			}
			if !b.fixed() {
				b.place(b.X+dx*push, b.Y+dy*push)
			}
		}
	}
}

// fixed reports whether the player is immune to the current and to pushing.
func (p *Player) fixed() bool { return p.Clings || p.Away }

// flow moves unfixed players with the current, and spawns new shells.
func (g *pool) flow(r rooms.Room) {
	if dx, dy := g.state.Pool.Tide.push(); dx != 0 || dy != 0 {
		for _, p := range g.state.Pool.Players {
			if !p.fixed() {
				p.place(p.X+dx, p.Y+dy)
			}
		}
	}
	if g.state.Clock%3 == 0 && len(g.state.Pool.Shells) < restShells {
		g.newShell(r)
	}
}

// newShell spawns a shell in open water.
func (g *pool) newShell(r rooms.Room) {
	x, y := openWater(r.Rand())
	g.state.addShell(x, y, r.Rand().IntN(12) == 0)
}

// wash applies the high tide, one shell at a time: clinging players bank their
// string as score, and the others lose it.
func (g *pool) wash(r rooms.Room) {
	if g.state.Clock%washEvery != 0 || !g.state.Pool.Tide.sweeping() {
		return
	}
	for _, p := range g.state.Pool.Players {
		switch {
		case p.String == 0 || p.Away:
		case p.Clings:
			p.String--
			p.Score += bankWorth
		default:
			g.scatter(r, p, 1)
		}
	}
}
