// Package physics stands for the engine of docs/guides/libraries.md.
package physics

type World struct{ bodies []*Body }

type Body struct{ x, y, angle, vx, vy, spin float64 }

func NewWorld() *World { return &World{} }

func (w *World) AddBox(width, height float64) *Body {
	w.bodies = append(w.bodies, &Body{})
	return w.bodies[len(w.bodies)-1]
}

func (w *World) Step(seconds float64) {
	for _, b := range w.bodies {
		b.SetPose(b.x+seconds*b.vx, b.y+seconds*b.vy, b.angle+seconds*b.spin)
	}
}

func (b *Body) SetPose(x, y, angle float64)      { b.x, b.y, b.angle = x, y, angle }
func (b *Body) SetVelocity(x, y, spin float64)   { b.vx, b.vy, b.spin = x, y, spin }
func (b *Body) Pose() (x, y, angle float64)      { return b.x, b.y, b.angle }
func (b *Body) Velocity() (vx, vy, spin float64) { return b.vx, b.vy, b.spin }
