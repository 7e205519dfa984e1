// Package shots measures lag compensation: the JavaScript client, on Node, shoots at what it draws of a moving target.
package shots

import (
	"encoding/json"
	"math"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// The target circles at 300 units per second, so a shot misses if it is judged 17 ms early or late.
const (
	orbit  = 200.0
	speed  = 300.0
	radius = 5.0

	// Allowance is what rooms.ViewTime grants beyond the round trip, at 20 updates per second.
	Allowance = 200 * time.Millisecond
)

// Kind returns the kind of the shooting range.
func Kind() rooms.Kind {
	return rooms.Kind{
		Name: "range", New: func() rooms.Handler { return new(shootingRange) }, MaxRewind: time.Second,
		Routes: []rooms.Route{rooms.OnRequest((*shootingRange).request)},
	}
}

type point struct {
	X, Y float64 `share:"1/32,smooth"`
}

func (p point) hits(target point) bool { return math.Hypot(p.X-target.X, p.Y-target.Y) <= radius }

type shootingRange struct {
	rooms.Base
	view  struct{ Target point } `cbor:"-"`
	angle float64                `cbor:"-"`
	past  rooms.History[point]   `cbor:"-"`
}

// Shot is the room's judgment of one shot.
type Shot struct {
	Hit           bool // at the view time
	Uncompensated bool // it hits the target's current position
	Rewind, RTT   time.Duration
}

func (g *shootingRange) Shared() rooms.View { return &g.view }

func (g *shootingRange) Tick(r rooms.Room, dt time.Duration) {
	g.angle += dt.Seconds() * speed / orbit
	g.view.Target = point{orbit * math.Cos(g.angle), orbit * math.Sin(g.angle)}
	g.past.Add(r.Now(), g.view.Target)
}

func (g *shootingRange) request(r rooms.Room, m rooms.Member, data []byte) ([]byte, error) {
	var aim point
	if err := json.Unmarshal(data, &aim); err != nil {
		return nil, err
	}
	a, b, f := g.past.At(rooms.ViewTime(m))
	return json.Marshal(Shot{
		Hit: aim.hits(point{a.X + f*(b.X-a.X), a.Y + f*(b.Y-a.Y)}), Uncompensated: aim.hits(g.view.Target),
		Rewind: r.Now().Sub(rooms.ViewTime(m)), RTT: rooms.RTT(m),
	})
}
