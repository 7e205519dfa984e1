package roomtest_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// recorded is a test that keeps its log and its failure.
type recorded struct {
	*testing.T
	log, failure string
	cleanups     []func()
}

func (r *recorded) Logf(format string, args ...any)   { r.log += fmt.Sprintf(format, args...) + "\n" }
func (r *recorded) Errorf(format string, args ...any) { r.failure += fmt.Sprintf(format, args...) }
func (r *recorded) Cleanup(f func())                  { r.cleanups = append(r.cleanups, f) }

func (r *recorded) Fatalf(format string, args ...any) {
	r.Errorf(format, args...)
	panic(r)
}

func record(t *testing.T, test func(roomtest.T)) (r *recorded) {
	r = &recorded{T: t}
	defer func() {
		if v := recover(); v != nil && v != any(r) {
			panic(v)
		}
		for _, f := range r.cleanups {
			f()
		}
	}()
	test(r)
	return r
}

type (
	Stroke struct {
		ID int `share:"key"`
	}
	Spray struct{ Bytes, Colors int }
)

type mural struct {
	rooms.Base
	looks int `cbor:"-"`
	state struct {
		Strokes []Stroke
		Order   []int
		Paint   []byte `share:"-"`
	}
}

func (g *mural) State() any { return &g.state }

func (g *mural) Shared() rooms.View {
	g.looks += len(g.state.Strokes)
	return &g.state
}

func (g *mural) stroke(_ rooms.Room, _ rooms.Member, s Stroke) error {
	if s.ID < 0 {
		s.ID = -time.Now().Nanosecond()
	}
	g.state.Strokes, g.state.Order = append(g.state.Strokes, s), append(g.state.Order, s.ID)
	return nil
}

func (g *mural) spray(r rooms.Room, _ rooms.Member, s Spray) error {
	for range s.Bytes {
		g.state.Paint = append(g.state.Paint, byte(r.Rand().IntN(s.Colors)))
	}
	return nil
}

func muralKind(d rooms.Durability) rooms.Kind {
	return rooms.Kind{Name: "mural", New: func() rooms.Handler { return new(mural) }, Durability: d,
		Routes: []rooms.Route{rooms.OnInput((*mural).stroke), rooms.OnInput((*mural).spray)}}
}

func TestLimitsOfAHost(t *testing.T) {
	const large = 1100 << 10
	t.Setenv("LIMPET_CHECKPOINT_BYTES", "1048576")
	for name, c := range map[string]struct {
		play func(*roomtest.Room)
		want string
	}{
		"compressible": {func(rt *roomtest.Room) { rt.Join("ann", nil).Input(Spray{large, 1}) }, nearLimit},
		"never saved":  {func(rt *roomtest.Room) { rt.Join("ann", nil).Input(Spray{large, 256}) }, "would not save mural/test"},
		"saved": {func(rt *roomtest.Room) {
			rt.Join("ann", nil).Input(Spray{large, 256})
			rt.Checkpoint()
			rt.Handler().(*mural).state.Paint = nil
		}, "would not save mural/test"},
		"join data": {func(rt *roomtest.Room) { rt.Join("ann", make([]byte, 4097)) }, "4097 bytes of data"},
	} {
		kind := muralKind(rooms.Checkpoint(time.Second))
		got := record(t, func(t roomtest.T) { c.play(roomtest.New(t, kind)) })
		if (got.failure == "") != (c.want == nearLimit) || !strings.Contains(got.failure+got.log, c.want) {
			t.Errorf("%s: the failure is %q and the log %q, want %q", name, got.failure, got.log, c.want)
		}
	}
	kind := muralKind(rooms.Checkpoint(time.Second))
	for limit, want := range map[string]string{"1048576": "would not save", "2000000": ""} {
		t.Setenv("LIMPET_CHECKPOINT_BYTES", limit)
		wantFinding(t, record(t, func(t roomtest.T) { roomtest.New(t, kind).Join("ann", nil).Input(Spray{large, 256}) }), want)
	}
}

// Allocations and the rows that updates compare stand for time, which depends on the machine.
func TestGrowingListTakesLinearTime(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		rt := roomtest.New(t, muralKind(d))
		ann, bob, g := rt.Join("ann", nil), rt.Join("bob", nil), rt.Handler().(*mural)
		draw := func(n int) (bytes, rows int) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			g.looks = 0
			for range n {
				ann.Input(Stroke{len(g.state.Strokes)})
			}
			runtime.ReadMemStats(&after)
			return int(after.TotalAlloc-before.TotalAlloc) / n, g.looks / n
		}
		draw(1000)
		bytes, rows := draw(2000)
		if laterBytes, laterRows := draw(6000); laterBytes > 2*bytes || laterRows > 2*rows {
			t.Errorf("an input took %d bytes and %d rows at first, and later %d and %d", bytes, rows, laterBytes, laterRows)
		}
		bob.Drop()
		draw(1)
		var annSees, bobSees struct{ Strokes []Stroke }
		ann.Sees(&annSees)
		bob.Sees(&bobSees)
		if len(annSees.Strokes) != 9001 || len(bobSees.Strokes) != 9000 {
			t.Errorf("ann sees %d strokes, and bob %d", len(annSees.Strokes), len(bobSees.Strokes))
		}
		rt.Crash()
	}
}
