package statesync

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/limpet-games/limpet/rooms"
)

type (
	MemberID                                               = rooms.MemberID
	Own[T any]                                             = rooms.Own[T]
	Near[K comparable, V interface{ At() (x, y float64) }] = rooms.Near[K, V]
	Applied                                                = rooms.Applied
	Connected                                              = rooms.Connected
)

// pool is the shooter: players and bots in a world of 4,000 x 4,000.
type pool struct {
	Players Near[MemberID, *body]
	Round   int
}

type body struct {
	X, Y   float64 `share:"1/32,smooth"`
	VX, VY float64 `share:"1/256"`
	Angle  float64 `share:"1/64,smooth"`
	Health int
	Name   string
	Step   Applied
}

func (b *body) At() (x, y float64) { return b.X, b.Y }

func (b *body) move(r *rand.Rand, by float64) {
	b.X = math.Mod(b.X+(r.Float64()*2-1)*by+4000, 4000)
	b.Y = math.Mod(b.Y+(r.Float64()*2-1)*by+4000, 4000)
}

func bodies(r *rand.Rand, n int) map[MemberID]*body {
	m := map[MemberID]*body{}
	for i := range n {
		m[MemberID(i+1)] = &body{X: r.Float64() * 4000, Y: r.Float64() * 4000, Health: 100, Name: fmt.Sprint("bot ", i)}
	}
	return m
}

type crowd struct{ Bodies map[MemberID]*body }

func planOf[T any](t testing.TB) *Plan {
	t.Helper()
	p, err := NewPlan(reflect.TypeFor[*T](), true)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func compare(t testing.TB, s *Shadow, view any) {
	if err := s.Compare(view); err != nil {
		t.Fatal(err)
	}
}

func BenchmarkThousandMoving(b *testing.B) { benchmarkThousand(b, 4) }
func BenchmarkThousandAtRest(b *testing.B) { benchmarkThousand(b, 0) }

func benchmarkThousand(b *testing.B, by float64) {
	r := rand.New(rand.NewPCG(1, 2))
	c := &crowd{bodies(r, 1000)}
	all := make([]*body, 0, 1000)
	for _, x := range c.Bodies {
		all = append(all, x)
	}
	s := NewShadow(planOf[crowd](b), nil)
	compare(b, s, c)
	compare(b, s, c)
	b.ReportAllocs()
	bytes := 0
	steps := make([]float64, 4099) // drawn ahead, so that no time goes into it
	for i := range steps {
		steps[i] = (r.Float64()*2 - 1) * by
	}
	at := 0
	for b.Loop() {
		if by > 0 {
			for _, x := range all {
				x.X, x.Y = x.X+steps[at], x.Y+steps[at+1]
				at = (at + 2) % (len(steps) - 1)
			}
		}
		compare(b, s, c)
		bytes += len(s.Changes())
	}
	b.ReportMetric(float64(bytes)/float64(b.N), "B/tick")
}

// BenchmarkNear is a tick with all that members are sent: exact sight.
func BenchmarkNear(b *testing.B) {
	for _, c := range []struct{ bodies, members int }{{230, 30}, {2000, 50}, {10000, 200}} {
		b.Run(fmt.Sprintf("bodies=%d/members=%d", c.bodies, c.members), func(b *testing.B) {
			r := rand.New(rand.NewPCG(1, 2))
			p := &pool{Players: bodies(r, c.bodies)}
			all := make([]*body, 0, c.bodies)
			for _, x := range p.Players {
				all = append(all, x)
			}
			members := make([]*Member, c.members)
			for i := range members {
				members[i] = &Member{ID: uint64(i + 1)}
			}
			s := NewShadow(planOf[pool](b), nil)
			var buf []byte
			bytes := 0
			tick := func() {
				compare(b, s, p)
				for _, m := range members {
					eye := p.Players[MemberID(m.ID)]
					buf = s.AppendAlone(buf[:0], m, Eye{eye.X, eye.Y, 600})
					bytes += len(buf)
				}
			}
			tick()
			tick()
			bytes = 0
			b.ReportAllocs()
			for b.Loop() {
				b.StopTimer()
				for _, x := range all {
					x.move(r, 4)
				}
				b.StartTimer()
				tick()
			}
			b.ReportMetric(float64(bytes)/float64(b.N), "B/tick")
			b.ReportMetric(float64(bytes)/float64(b.N)/float64(c.members), "B/member")
		})
	}
}

func planOfValue(t testing.TB, view any) *Plan {
	t.Helper()
	p, err := NewPlan(reflect.TypeOf(view), true)
	if err != nil {
		t.Fatal(err)
	}
	return p
}
