package arena

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

const tick = time.Second / TickRate

// stage is a pool in the room that hosts run it in.
type stage struct {
	*roomtest.Room
	t *testing.T
}

func newStage(t *testing.T) stage { return stage{roomtest.New(t, Kind()), t} }

func (s stage) join(name string) *roomtest.Player {
	return s.Join("", map[string]any{"name": name, "hue": 200})
}

func (s stage) state() *State { return &s.Handler().(*pool).state }

func (s stage) ticks(n int) { s.Advance(time.Duration(n) * tick) }

// player returns a player's limpet, or nil.
func (s stage) player(p *roomtest.Player) *Player { return s.state().Pool.Players[p.ID()] }

// put places a limpet that stands still.
func (s stage) put(p *roomtest.Player, x, y float64, str uint8) *Player {
	l := s.player(p)
	l.X, l.Y, l.VX, l.VY, l.Cool, l.String = x, y, 0, 0, 0, str
	return l
}

func steps(p *roomtest.Player, n int, s Step) {
	for range n {
		p.Input(s)
	}
}

func drift(a, b *Player) float64 { return length(a.X-b.X, a.Y-b.Y) }

func TestKindIsValid(t *testing.T) {
	k, err := Kind().Checked()
	if err != nil {
		t.Fatal(err)
	}
	if k.TickRate != 20 || k.MaxMembers != 50 || k.Durability.Interval() != time.Second {
		t.Errorf("kind is %d ticks/s, %d seats, saved every %s", k.TickRate, k.MaxMembers, k.Durability.Interval())
	}
}

func TestJoinDataIsChecked(t *testing.T) {
	for _, bad := range []string{"{", `"Ann"`, `{"name":5}`, `{"hue":-1}`, "\xff\xfe"} {
		if _, err := newStage(t).TryJoin("", bad); err == nil || !strings.HasPrefix(err.Error(), "refused: join data") {
			t.Errorf("join with %q: %v, want a refusal", bad, err)
		}
	}
	for data, want := range map[string]string{
		"":                              "limpet",
		`{"name":"  Ann   B "}`:         "Ann B",
		`{"name":"\u0000\u202e\n"}`:     "limpet",
		`{"name":"abcdefghijklmnopqr"}`: "abcdefghijklmnop",
		`{"name":"Zoë 🐚"}`:              "Zoë 🐚",
		`{"hue":725}`:                   "limpet",
	} {
		s := newStage(t)
		if p := s.player(s.Join("", data)); p.Name != want || p.Hue >= 360 {
			t.Errorf("join with %s: name %q hue %d, want %q", data, p.Name, p.Hue, want)
		}
	}
}

func TestGarbageInputsDoNothing(t *testing.T) {
	s := newStage(t)
	ann := s.join("Ann")
	before := *s.player(ann)
	for _, in := range []any{[]byte{}, []byte{1, 0, 1, 127, 0, 0}, make([]byte, 16<<10), "null]", `{"x":"1"}`, `{"x":1e999}`, "[1]"} {
		ann.Input(in)
	}
	if got := *s.player(ann); got != before {
		t.Errorf("player is %+v, was %+v", got, before)
	}
}

func TestPlayersStayInsideAndWithinSpeed(t *testing.T) {
	s := newStage(t)
	ann := s.join("Ann")
	for i := range 2000 {
		s.ticks(1)
		was := *s.player(ann)
		ann.Input(Step{math.Sin(float64(i)), math.Cos(float64(i) * 1.7), i%5 == 0})
		p := s.player(ann)
		if p.X < playerRadius || p.X > Width-playerRadius || p.Y < playerRadius || p.Y > Height-playerRadius {
			t.Fatalf("step %d: player at %.1f, %.1f", i, p.X, p.Y)
		}
		if d := drift(p, &was); d > dashSpeed+0.01 {
			t.Fatalf("step %d went %.1f", i, d)
		}
	}
}

// A client can't go faster by sending more steps: only a stored stretch, as
// after a broken connection, is taken at once.
func TestStepsAreBudgeted(t *testing.T) {
	s := newStage(t)
	ann := s.join("Ann")
	s.put(ann, 20, 400, 0)
	steps(ann, 1000, Step{X: 1})
	if x := s.player(ann).X; x > 20+stepBudget*topSpeed || x < 20+stepBudget*rockSpeed*0.9 {
		t.Errorf("went to %.0f with a budget of %d steps", x, stepBudget)
	}
	budget := s.player(ann).Budget
	s.ticks(40)
	if got := s.player(ann).Budget - budget; math.Abs(got-42) > 0.01 {
		t.Errorf("gained %.2f steps in 40 ticks, want 42", got)
	}
}

func TestShellsAreGathered(t *testing.T) {
	s := newStage(t)
	ann := s.join("Ann")
	p := s.player(ann)
	s.state().Pool.Shells = map[uint32]*Shell{500: {X: p.X + 20, Y: p.Y}, 501: {X: p.X + 22, Y: p.Y, Pearl: true}, 502: {X: 5, Y: 5}}
	steps(ann, 4, Step{X: 1})
	if p.Score != 1+pearl || p.String != 2 || len(s.state().Pool.Shells) != 1 {
		t.Errorf("score %d, string %d, %d shells left", p.Score, p.String, len(s.state().Pool.Shells))
	}
}

func TestShellsComeBackAndStayBounded(t *testing.T) {
	s := newStage(t)
	ann := s.join("Ann")
	s.put(ann, Rocks[0].X, Rocks[0].Y, 0)
	clear(s.state().Pool.Shells)
	s.ticks(3*restShells + 10)
	if n := len(s.state().Pool.Shells); n != restShells {
		t.Errorf("%d shells, want %d", n, restShells)
	}
	for range 10 {
		s.put(ann, 400, 400, maxString)
		s.Handler().(*pool).scatter(&stillRoom{rnd: rand.New(rand.NewPCG(1, 1))}, s.player(ann), maxString)
	}
	if n := len(s.state().Pool.Shells); n != maxShells {
		t.Errorf("%d shells, want the bound of %d", n, maxShells)
	}
}

func TestRamKnocksShellsLoose(t *testing.T) {
	s := newStage(t)
	ann, bob := s.join("Ann"), s.join("Bob")
	s.ticks(1)
	clear(s.state().Pool.Shells)
	meet := func() *Player {
		s.put(ann, 500, 380, 0)
		bob.Messages()
		return s.put(bob, 560, 380, 9)
	}
	b := meet()
	score := b.Score
	ann.Input(Step{X: 1, Dash: true})
	var hit Ram
	bob.Next().JSON(&hit)
	if want := (Ram{By: ann.ID(), On: bob.ID(), Lost: 3}); hit != want {
		t.Errorf("Bob was told %+v, want %+v", hit, want)
	}
	if b.String != 6 || b.Score != score || b.X <= 560 {
		t.Errorf("Bob has string %d, score %d, x %.0f", b.String, b.Score, b.X)
	}
	if n := len(s.state().Pool.Shells); n != 3 {
		t.Errorf("%d shells lie about, want the 3 knocked loose", n)
	}
	b = meet()
	b.Clings = true
	ann.Input(Step{X: 1, Dash: true})
	if b.String != 9 || b.X != 560 {
		t.Errorf("Bob held on, but has string %d, x %.0f", b.String, b.X)
	}
}

func TestTideBanksAndTakes(t *testing.T) {
	s := newStage(t)
	ann, bob := s.join("Ann"), s.join("Bob")
	s.state().Clock = phases[0].ticks - 20
	a, b := s.put(ann, Rocks[0].X, Rocks[0].Y, 5), s.put(bob, 1050, 300, 5)
	clear(s.state().Pool.Shells)
	annScore, was := a.Score, *b
	s.ticks(20 + int(phases[1].ticks+phases[2].ticks))
	if a.String != 0 || a.Score != annScore+5*bankWorth || a.X != Rocks[0].X {
		t.Errorf("who held on has string %d, score %d, x %.1f", a.String, a.Score, a.X)
	}
	if b.String != 0 || drift(b, &was) < 100 {
		t.Errorf("who didn't has string %d and was swept by %.0f", b.String, drift(b, &was))
	}
}

func TestLimpetsPart(t *testing.T) {
	s := newStage(t)
	ann, bob := s.join("Ann"), s.join("Bob")
	a, b := s.put(ann, 1050, 380, 0), s.put(bob, 1050, 380, 0)
	s.ticks(40)
	if d := drift(a, b); d < 2*playerRadius-2 {
		t.Errorf("still %.1f apart", d)
	}
}

func TestLabelsFollowTheLeader(t *testing.T) {
	s := newStage(t)
	ann := s.join(strings.Repeat("🐚", 40))
	if l := s.Labels(); l["players"] != "1" || len(l["leader"]) > rooms.MaxLabelBytes || l["leader"] == "" {
		t.Errorf("labels are %v", l)
	}
	s.player(ann).Score = 12
	s.ticks(TickRate)
	if l := s.Labels(); l["score"] != "12" {
		t.Errorf("labels are %v", l)
	}
}

func TestTideRunsItsCourse(t *testing.T) {
	all := uint64(0)
	for _, p := range phases {
		all += p.ticks
	}
	if all != tideAll {
		t.Errorf("phases take %d ticks, not %d", all, tideAll)
	}
	for at, want := range map[uint64]Tide{
		0:                     {Phase: "out", Left: 23, Lasts: 23},
		459:                   {Phase: "out", Left: 1, Lasts: 23},
		460 + 80:              {Phase: "rising", Left: 4, Lasts: 8, Level: 0.5},
		tideAll*7 + 460 + 160: {Phase: "high", Left: 9, Lasts: 9, Level: 1},
		899:                   {Phase: "falling", Left: 1, Lasts: 5, Level: ease(0.01)},
	} {
		got := tideAt(at)
		got.Current = 0
		if math.Abs(got.Level-want.Level) > 1e-9 {
			t.Errorf("at %d the level is %v, want %v", at, got.Level, want.Level)
		}
		if got.Level = want.Level; got != want {
			t.Errorf("at %d the tide is %+v, want %+v", at, got, want)
		}
	}
	if dx, dy := tideAt(100).push(); dx != 0 || dy != 0 {
		t.Error("a current at low tide")
	}
	if !tideAt(460 + 160 + 5).sweeping() {
		t.Error("no current at high tide")
	}
}

// stillRoom is a room for measuring the game without what runs it.
type stillRoom struct {
	rooms.Room
	rnd *rand.Rand
}

func (s *stillRoom) Rand() *rand.Rand                   { return s.rnd }
func (s *stillRoom) Member(rooms.MemberID) rooms.Member { return s }
func (s *stillRoom) SetLabels(map[string]string)        {}
func (s *stillRoom) SetPrivate(bool)                    {}
func (s *stillRoom) ID() rooms.MemberID                 { return 1 }
func (s *stillRoom) User() string                       { return "" }
func (s *stillRoom) Claims() []byte                     { return nil }
func (s *stillRoom) Seat() string                       { return "" }
func (s *stillRoom) Connected() bool                    { return true }
func (s *stillRoom) Send([]byte)                        {}
func (s *stillRoom) Latest(uint32, []byte)              {}
func (s *stillRoom) Ephemeral([]byte)                   {}
func (s *stillRoom) All() rooms.Audience                { return s }

func fullPool(t testing.TB) (*pool, rooms.Room) {
	var r rooms.Room = &stillRoom{rnd: rand.New(rand.NewPCG(3, 4))}
	g := newPool()
	g.Start(r, rooms.Start{})
	for i := range MaxPlayers {
		x, y := openWater(r.Rand())
		g.state.Pool.Players[rooms.MemberID(i+1)] = &Player{Name: fmt.Sprint(i), X: x, Y: y, Budget: stepBudget}
	}
	return g, r
}

func FuzzInput(f *testing.F) {
	for _, s := range []string{`{"x":1,"y":-1,"dash":true}`, `{"x":1e308,"y":1e308,"dash":true}`, `{"x":5e-324,"dash":true}`, `{"y":-0.3}`, `null`} {
		f.Add([]byte(s))
	}
	g, r := fullPool(f)
	m := r.Member(1)
	f.Fuzz(func(t *testing.T, in []byte) {
		var s Step
		if json.Unmarshal(in, &s) != nil {
			return
		}
		p := g.state.Pool.Players[1]
		p.Budget = 3
		for range 3 {
			_ = g.step(r, m, s)
			g.Tick(r, tick)
		}
		if !(p.X >= 0 && p.X <= Width && p.Y >= 0 && p.Y <= Height) || math.IsNaN(p.VX+p.VY) {
			t.Fatalf("player is %+v", *p)
		}
		if _, err := json.Marshal(g.state); err != nil {
			t.Fatal(err)
		}
	})
}

func TestTickAllocatesNothing(t *testing.T) {
	g, r := fullPool(t)
	g.relabel(r)
	if n := testing.AllocsPerRun(10, func() { g.advance(r) }); n > 1 { // a new shell now and then
		t.Errorf("a tick allocates %.0f times", n)
	}
}

func BenchmarkTick(b *testing.B) {
	g, r := fullPool(b)
	b.ReportAllocs()
	for b.Loop() {
		g.Tick(r, tick)
	}
}
