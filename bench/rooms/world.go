package rooms

import (
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/limpet-games/limpet/bench/state"
	api "github.com/limpet-games/limpet/rooms"
)

const (
	side  = 4000 // of the world
	speed = 4    // units a tick
	sight = 600  // of a player in the shooter
)

// Body is a player or a bot.
type Body struct {
	X, Y   float64     `share:"1/32,smooth"`
	Aim    float64     `share:"1/16,smooth"`
	Health int         // of 100
	Step   api.Applied // for prediction
	Turn   float64     `share:"-"` // of a bot, a tick
}

// At says where it is.
func (b *Body) At() (x, y float64) { return b.X, b.Y }

// bodies is a game in which everybody moves all the time. Players aim with each input; bots turn now and then.
type bodies struct {
	bots int                    `cbor:"-"`
	all  map[api.MemberID]*Body // bots have the lowest numbers
}

func (g *bodies) State() any { return &g.all }

func (g *bodies) Start(r api.Room, why api.Start) {
	if g.all == nil {
		g.all = map[api.MemberID]*Body{}
	}
	for i := range g.bots {
		if id := api.MemberID(i + 1); g.all[id] == nil {
			g.all[id] = g.born(r)
		}
	}
}

func (g *bodies) born(r api.Room) *Body {
	return &Body{X: side * r.Rand().Float64(), Y: side * r.Rand().Float64(), Aim: 2 * math.Pi * r.Rand().Float64(), Health: 100}
}

func (g *bodies) join(r api.Room, m api.Member, _ []byte) error {
	g.all[m.ID()] = g.born(r)
	return nil
}

func (g *bodies) Leave(_ api.Room, m api.Member, _ api.Reason) { delete(g.all, m.ID()) }

func (g *bodies) input(_ api.Room, m api.Member, data []byte) error {
	if e, ok := state.Input(data); ok {
		b := g.all[m.ID()]
		b.Aim = math.Mod(b.Aim+0.1*math.Sin(float64(e.Number)/20+float64(e.Slot)), 2*math.Pi)
	}
	return nil
}

// Tick moves all, out at one side of the world and in at the other. About once in two seconds each is hit, and bots turn.
func (g *bodies) Tick(r api.Room, _ time.Duration) {
	chance := r.Rand().Uint64()
	for id, b := range g.all {
		switch (uint64(id)*0x9e3779b97f4a7c15 ^ chance) % 40 {
		case 0:
			if int(id) <= g.bots {
				b.Aim = math.Mod(b.Aim+2, 2*math.Pi)
			}
		case 1:
			if b.Health -= 20; b.Health <= 0 {
				b.Health = 100
			}
		}
		b.X = math.Mod(side+b.X+speed*math.Cos(b.Aim), side)
		b.Y = math.Mod(side+b.Y+speed*math.Sin(b.Aim), side)
	}
}

// Rooms in which all see all: state is shared in one, and packed by hand in the other.
type (
	crowd struct {
		bodies
		view struct{ Bodies map[api.MemberID]*Body } `cbor:"-"`
	}
	packedCrowd struct {
		bodies
		buf []byte `cbor:"-"`
	}
)

func (g *crowd) Shared() api.View {
	g.view.Bodies = g.all
	return &g.view
}

func (g *packedCrowd) Tick(r api.Room, dt time.Duration) {
	g.bodies.Tick(r, dt)
	g.buf = begin(g.buf[:0], r)
	for id, b := range g.all {
		g.buf = b.pack(g.buf, id)
	}
	r.All().Latest(0, g.buf)
}

// The shooter: players see what is around them.
type (
	shooter struct {
		bodies
		view struct {
			Bodies api.Near[api.MemberID, *Body]
		} `cbor:"-"`
	}
	packedShooter struct {
		bodies
		buf []byte `cbor:"-"`
	}
)

func (g *shooter) Shared() api.View {
	g.view.Bodies = g.all
	return &g.view
}

func (g *shooter) Eye(m api.Member) (x, y, reach float64) {
	if b := g.all[m.ID()]; b != nil {
		return b.X, b.Y, sight
	}
	return 0, 0, 0
}

func (g *packedShooter) Tick(r api.Room, dt time.Duration) {
	g.bodies.Tick(r, dt)
	for m := range r.Members {
		me := g.all[m.ID()]
		g.buf = begin(g.buf[:0], r)
		for id, b := range g.all {
			if math.Hypot(b.X-me.X, b.Y-me.Y) <= sight {
				g.buf = b.pack(g.buf, id)
			}
		}
		m.Latest(0, g.buf)
	}
}

// begin writes the time, by which pages draw bodies between two states.
func begin(b []byte, r api.Room) []byte {
	return binary.BigEndian.AppendUint64(b, uint64(r.Now().UnixMilli()))
}

// pack writes a body as a careful developer would: in 8 bytes, whatever has changed. Names of players by number, and
// what else stays, would go in messages of their own.
func (b *Body) pack(to []byte, id api.MemberID) []byte {
	to = binary.BigEndian.AppendUint16(to, uint16(id))
	to = binary.BigEndian.AppendUint16(to, uint16(b.X*16))
	to = binary.BigEndian.AppendUint16(to, uint16(b.Y*16))
	return append(to, byte(b.Aim*(128/math.Pi)), byte(b.Health))
}

// hands is a room in which each member sees a number of its own. At each tick one of them changes.
type hands struct {
	state struct{ Hand api.Own[int] }
	order []api.MemberID `cbor:"-"`
	turn  int            `cbor:"-"`
}

func (g *hands) State() any       { return &g.state }
func (g *hands) Shared() api.View { return &g.state }

func (g *hands) join(_ api.Room, m api.Member, _ []byte) error {
	if g.state.Hand == nil {
		g.state.Hand = api.Own[int]{}
	}
	g.state.Hand[m.ID()] = 0
	g.order = append(g.order, m.ID())
	return nil
}

func (g *hands) Leave(_ api.Room, m api.Member, _ api.Reason) {
	delete(g.state.Hand, m.ID())
	g.order = slices.DeleteFunc(g.order, func(id api.MemberID) bool { return id == m.ID() })
}

func (g *hands) input(api.Room, api.Member, []byte) error { return nil }

func (g *hands) Tick(api.Room, time.Duration) {
	if len(g.order) > 0 {
		g.turn++
		g.state.Hand[g.order[g.turn%len(g.order)]]++
	}
}
