package actor

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/wire"
)

// inn is a script whose members see the round, and each its own hand.
type inn struct {
	*script
	table struct {
		Round int
		Hand  rooms.Own[string]
	}
	shared func()
}

func (s *inn) Shared() rooms.View {
	if s.shared != nil {
		s.shared()
	}
	return &s.table
}

// openInn starts an inn with two members behind each port, who have the first state.
func openInn(t *testing.T, change func(*Config)) (*stage, *inn) {
	s := &inn{script: &script{}}
	s.table.Hand = rooms.Own[string]{}
	st := open(t, s.script, func(c *Config) {
		c.Kind.New = func() rooms.Handler { return s }
		if change != nil {
			change(c)
		}
	})
	st.joins(st.a, 1, 2)
	st.joins(st.b, 3, 4)
	st.sleep(time.Second)
	st.a.took()
	st.b.took()
	return st, s
}

// got is want without acks.
func (st *stage) got(p *fakePort, want string) {
	st.t.Helper()
	p.got = slices.DeleteFunc(p.got, func(s string) bool { return strings.HasPrefix(s, "acks") })
	st.want(p, want)
}

func TestStateGoesAheadOfWhatWasSaid(t *testing.T) {
	st, s := openInn(t, nil)
	s.input = func(r rooms.Room, m rooms.Member, data []byte) {
		r.All().Send([]byte("before"))
		s.table.Round++
		s.table.Hand[m.ID()] = string(data)
	}
	st.input(st.a, 1, 1, 1, "ace")
	st.Share(st.now)
	st.got(st.a, "tell:1.1=state+more all=state all=1:before")
	st.got(st.b, "all=state all=1:before")

	s.input = func(r rooms.Room, m rooms.Member, data []byte) { s.table.Hand[m.ID()] = string(data) }
	st.input(st.a, 1, 1, 2, "king")
	st.Share(st.now)
	st.got(st.a, "") // so soon after the last one
	st.sleep(50 * time.Millisecond)
	st.got(st.a, "tell:1.1=state")
	st.got(st.b, "")
	st.sleep(time.Minute)
	if got := st.a.took(); strings.Contains(got, "state") {
		t.Errorf("nothing changed, and clients got %s", got)
	}
}

func TestWhoComesIsCaughtUpWith(t *testing.T) {
	st, s := openInn(t, nil)
	s.table.Hand[5] = "queen"
	s.join = func(r rooms.Room, _ rooms.Member, _ []byte) error { r.All().Send([]byte("hi")); return nil }
	st.attach(st.a, 5, 1, peer.WhyJoin, wire.Position{})
	st.Share(st.now)
	// In a quiet room at once. The others are shown nothing, as nothing changed for them.
	st.got(st.a, "all=1:hi joined:5.1@0#0(0,0)[0..0] only+5=1:hi tell:5.1=state+more+whole+catchup only+5=state+whole+catchup")
	st.b.took()
	s.join = nil
	for id := range wire.MemberID(3) {
		st.attach(st.b, 6+id, 1, peer.WhyJoin, wire.Position{})
		st.Share(st.now)
	}
	if got := st.b.took(); strings.Contains(got, "state") {
		t.Errorf("so soon after the last one a member got state: %s", got)
	}
	st.sleep(50 * time.Millisecond)
	st.got(st.b, "tell:6.1=state+more+whole+catchup tell:7.1=state+more+whole+catchup tell:8.1=state+more+whole+catchup "+
		"but+3+4=state+whole+catchup")

	st.Behind(st.now, st.a, peer.Who{Handle: 1, Member: 2, Generation: 1})
	st.sleep(50 * time.Millisecond)
	st.got(st.a, "tell:2.1=state+more+whole+catchup only+2=state+whole+catchup")
}

// What members are to see in the end is what there is when the room closes, and not what their Leave leaves of it.
func TestLastState(t *testing.T) {
	st, s := openInn(t, func(c *Config) { c.Kind.Durability = rooms.None() })
	s.leave = func(_ rooms.Room, m rooms.Member, _ rooms.Reason) { s.table.Round, s.table.Hand[m.ID()] = 0, "gone" }
	s.input = func(r rooms.Room, m rooms.Member, _ []byte) {
		m.Send([]byte("you lost"))
		r.Kick(m, "out")
	}
	st.input(st.a, 1, 1, 1, "x")
	st.Share(st.now)
	st.got(st.a, "tell:1.1=state only+1=1:you lost left:1.1:kicked:out")
	s.input = func(r rooms.Room, m rooms.Member, _ []byte) { // without a word, and soon after the last state
		r.Kick(m, "out")
	}
	st.b.took()
	st.input(st.b, 4, 1, 1, "x")
	st.Share(st.now)
	st.got(st.b, "tell:4.1=state left:4.1:kicked:out")
	st.a.took()
	s.input = func(r rooms.Room, _ rooms.Member, _ []byte) {
		s.table.Round = 9
		r.All().Send([]byte("over"))
		r.Close("bye")
	}
	st.input(st.a, 2, 1, 1, "x")
	st.Share(st.now)
	st.got(st.a, "all=state all=2:over gone:room_closed:bye")
	st.got(st.b, "all=state all=2:over gone:room_closed:bye")

	st, s = openInn(t, func(c *Config) { c.Kind.Durability = rooms.None() })
	s.input = func(r rooms.Room, _ rooms.Member, _ []byte) {
		s.table.Round = 9
		r.Close("bye")
	}
	st.input(st.a, 2, 1, 1, "x")
	st.Share(st.now)
	st.got(st.a, "all=state gone:room_closed:bye")
}

func TestFailedLookIsLeftOut(t *testing.T) {
	st, s := openInn(t, nil)
	s.table.Round = 1
	s.shared = func() { panic("boom") }
	s.input = func(r rooms.Room, _ rooms.Member, _ []byte) { r.All().Send([]byte("on we go")) }
	st.input(st.a, 1, 1, 1, "x")
	st.Share(st.now)
	st.got(st.a, "tell:1.1=error:bad_state:Shared tell:2.1=error:bad_state:Shared all=1:on we go")
	st.attach(st.a, 5, 1, peer.WhyJoin, wire.Position{})
	st.Share(st.now)
	st.got(st.a, "joined:5.1@1#0(0,0)[0..0] tell:5.1=error:bad_state:Shared tell:5.1=state+more+whole+catchup only+5=state+whole+catchup")
	if st.Failure() != nil || st.Sync().Stats().LeftOut != 2 {
		t.Errorf("failure %v, %+v", st.Failure(), st.Sync().Stats())
	}
	s.shared = nil
	st.b.took()
	st.input(st.a, 1, 1, 2, "x")
	st.Share(st.now)
	st.got(st.b, "all=state all=2:on we go")
}

// TestFaultsAreTold: members get an error when a fault begins, and joiners for each one that is present.
func TestFaultsAreTold(t *testing.T) {
	st, s := openInn(t, nil)
	s.input = func(r rooms.Room, _ rooms.Member, _ []byte) { s.table.Round++; r.All().Send([]byte("x")) }
	const told = "=error:bad_state:struct.Round"
	s.table.Round = 1 << 60
	st.input(st.a, 1, 1, 1, "x")
	st.Share(st.now)
	st.got(st.b, "tell:3.1"+told+" tell:4.1"+told+" tell:3.1=state+more+whole tell:4.1=state+more+whole all=state+whole all=1:x")
	st.input(st.a, 1, 1, 2, "x")
	st.Share(st.now)
	st.got(st.b, "all=state all=2:x")
	st.attach(st.b, 5, 1, peer.WhyJoin, wire.Position{})
	st.Share(st.now)
	st.got(st.b, "joined:5.1@2#0(0,0)[0..0] tell:5.1"+told+" tell:5.1=state+more+whole+catchup only+5=state+whole+catchup")

	// One that comes and goes is told once a second, and one in an Own to its member alone.
	var heard string
	for i := range 38 {
		s.table.Round = i % 2 << 60
		s.table.Hand[3] = strings.Repeat("x", statesync.MaxOwn)
		s.table.Hand[4] = strings.Repeat("x", statesync.MaxOwn*(i/30))
		st.input(st.a, 1, 1, wire.Input(3+i), "x")
		st.Share(st.now)
		st.sleep(50 * time.Millisecond)
		heard += strings.Join(st.b.got, " ")
		st.b.took()
	}
	const hand = "=error:bad_state:struct.Hand"
	for what, want := range map[string]int{"3.1" + told: 1, "3.1" + hand: 1, "4.1" + hand: 1, "5.1" + hand: 0} {
		if got := strings.Count(heard, what); got != want {
			t.Errorf("%s %d times in less than two seconds, want %d", what, got, want)
		}
	}
}

// TestNoStateIsInvented: who joins a room whose Shared has never worked gets an error and nulls, and later the state.
func TestNoStateIsInvented(t *testing.T) {
	s := &inn{script: &script{}}
	st := open(t, s.script, func(c *Config) { c.Kind.New = func() rooms.Handler { return s } })
	s.shared = func() { panic("boom") }
	st.attach(st.a, 1, 1, peer.WhyJoin, wire.Position{})
	st.Share(st.now)
	st.got(st.a, "joined:1.1@0#0(0,0)[0..0] tell:1.1=error:bad_state:Shared all=state+whole+catchup")
	if _, err := st.SharedState(st.now, 0); err == nil {
		t.Error("operators are shown a state")
	}
	s.shared = nil
	st.input(st.a, 1, 1, 1, "x")
	st.sleep(time.Second)
	st.got(st.a, "tell:1.1=state+more+whole all=state+whole")
}

// Shared must only look: nothing else that it does has an effect.
func TestSharedOnlyLooks(t *testing.T) {
	st, s := openInn(t, nil)
	st.saves()
	var rng uint64
	s.shared = func() {
		st.API().All().Send([]byte("x"))
		st.API().Close("x")
		rng = st.API().Rand().Uint64()
	}
	st.s.calls, s.table.Round = nil, 1
	s.back = nil
	st.env.Share.Invalidate()
	st.sleep(50 * time.Millisecond)
	st.got(st.a, "all=state")
	if st.Dirty() || st.API().Rand().Uint64() != rng {
		t.Errorf("dirty %t, or its random source went on", st.Dirty())
	}
}

// TestShareRate: in a room that ticks often, members are shown every so many ticks, however late some run.
func TestShareRate(t *testing.T) {
	for _, c := range []struct{ ticks, shares, want int }{{20, 20, 20}, {30, 20, 15}, {60, 20, 20}, {20, 60, 20}, {10, 20, 10}, {128, 1, 1}} {
		s := &innWithTicks{inn{script: &script{}}}
		st := open(t, s.script, func(k *Config) {
			k.Kind.New, k.Kind.TickRate, k.Kind.ShareRate = func() rooms.Handler { return s }, c.ticks, c.shares
		})
		st.joins(st.a, 1)
		st.sleep(time.Second)
		before := st.Sync().Stats().States
		for end := st.now.Add(10 * time.Second); st.now.Before(end); st.now = st.now.Add(3 * time.Millisecond) {
			if next := st.Next(); next.After(st.now) {
				st.now = next
			}
			st.Tick(st.now)
			st.Flush(st.now)
			st.Share(st.now)
		}
		if n := int(st.Sync().Stats().States - before); n < 10*c.want-2 || n > 10*c.want+2 {
			t.Errorf("%d ticks and at most %d states a second: %d states in 10 s, want %d", c.ticks, c.shares, n, 10*c.want)
		}
	}
}

// innWithTicks goes to the next round at each tick.
type innWithTicks struct{ inn }

func (s *innWithTicks) Tick(rooms.Room, time.Duration) { s.table.Round++ }

// TestNumbersOutOfRangeAreLogged, once a field.
func TestNumbersOutOfRangeAreLogged(t *testing.T) {
	st, s := openInn(t, nil)
	var log strings.Builder
	st.Room.env.Log = slog.New(slog.NewTextHandler(&log, nil))
	for range 3 {
		s.table.Round = 1 << 60
		st.input(st.a, 1, 1, st.members.Get(1).Applied+1, "x")
		st.sleep(time.Second)
	}
	if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "field=struct.Round") {
		t.Errorf("the log says %q", got)
	}
}

// reef shows a thousand crabs, and each member those around it.
type reef struct {
	*script
	moves float64
	blind rooms.MemberID
	shown struct {
		Players map[rooms.MemberID]*reefBody
		Crabs   rooms.Near[uint32, *reefBody]
		All     map[uint32]*reefBody
	}
}

type reefBody struct {
	X, Y           float64 `share:"1/32,smooth"`
	VX, VY, Angle  float64 `share:"1/64"`
	Health, Weapon int
	Name           string
	Step           rooms.Applied `share:"-"`
}

func (b *reefBody) At() (x, y float64)                             { return b.X, b.Y }
func (s *reef) Shared() rooms.View                                 { return &s.shown }
func (s *reef) Join(rooms.Room, rooms.Member, []byte) error        { return nil }
func (s *reef) Input(r rooms.Room, m rooms.Member, _ []byte) error { return nil }
func (s *reef) Leave(rooms.Room, rooms.Member, rooms.Reason)       {}
func (s *reef) Sync(rooms.Room, rooms.Member)                      {}
func (s *reef) Start(rooms.Room, rooms.Start)                      {}
func (s *reef) Tick(r rooms.Room, _ time.Duration) {
	for _, b := range s.shown.All {
		b.X += s.moves
	}
}

func (s *reef) Eye(m rooms.Member) (x, y, reach float64) {
	if m.ID() == s.blind {
		panic("blind")
	}
	return float64(m.ID()) * 10, float64(m.ID()) * 10, 100
}

// openReef starts a reef with 50 members behind two gateways. Next runs its next tick.
func openReef(t testing.TB, moves float64) (r *Room, next func()) {
	s := &reef{script: &script{}, moves: moves}
	s.shown.Crabs, s.shown.All = rooms.Near[uint32, *reefBody]{}, map[uint32]*reefBody{}
	for i := range uint32(1000) {
		s.shown.All[i] = &reefBody{X: float64(i), Y: float64(i), Name: "crab"}
		if i%5 == 0 {
			s.shown.Crabs[i] = s.shown.All[i]
		}
	}
	kind, err := rooms.Kind{Name: "k", New: func() rooms.Handler { return s }, Routes: playRoutes, Durability: rooms.None()}.Checked()
	if err != nil {
		t.Fatal(err)
	}
	r, err = New(Config{Kind: &kind, Room: "k/x", Epoch: 5}, start)
	if err != nil {
		t.Fatal(err)
	}
	ports := []*nullPort{{handle: 1}, {handle: 2}}
	for i := range 50 {
		r.Attach(start, ports[i%2], peer.Attach{Member: wire.MemberID(i + 1), Generation: 1})
	}
	next = func() {
		now := r.Next()
		r.Tick(now)
		r.Flush(now)
		r.Share(now)
	}
	for range 5 {
		next()
	}
	return r, next
}

// TestShowingAllocatesNothing, whether things move or rest.
func TestShowingAllocatesNothing(t *testing.T) {
	for _, moves := range []float64{0, 1} {
		r, next := openReef(t, moves)
		before := r.Sync().Stats()
		if n := testing.AllocsPerRun(100, next); n != 0 {
			t.Errorf("moving by %v, a tick takes %v allocations", moves, n)
		}
		if sent := r.Sync().Stats().States - before.States; (sent > 0) != (moves > 0) {
			t.Errorf("moving by %v, 100 ticks were shown in %d frames", moves, sent)
		}
	}
}

func BenchmarkTickAtRest(b *testing.B) { benchmarkReef(b, 0) }
func BenchmarkTickMoving(b *testing.B) { benchmarkReef(b, 1) }

func benchmarkReef(b *testing.B, moves float64) {
	_, next := openReef(b, moves)
	b.ReportAllocs()
	for b.Loop() {
		next()
	}
}

// TestEyeThatPanics costs its own member the sight of what is near, and the others nothing.
func TestEyeThatPanics(t *testing.T) {
	r, next := openReef(t, 0.1)
	r.calls.Game.Handler.(*reef).blind = 7
	var log strings.Builder
	r.env.Log = slog.New(slog.NewTextHandler(&log, nil))
	before := r.Sync().Stats()
	for range 10 {
		next()
	}
	if now := r.Sync().Stats(); now.States == before.States || now.LeftOut == before.LeftOut || r.Failure() != nil {
		t.Errorf("%+v after %+v, failure %v", now, before, r.Failure())
	}
	if got := log.String(); !strings.Contains(got, "Eye panicked: blind at") || !strings.Contains(got, "share_test.go") {
		t.Errorf("the log says %q", got)
	}
}

// steps shows each player's last input, and a bag that it alone sees.
type steps struct {
	plain
	all   []rooms.Member
	shown struct {
		Here    int
		Players map[rooms.MemberID]*stepper
		Bags    rooms.Own[string]
	}
}

type stepper struct{ Step rooms.Applied }

func (h *steps) Shared() rooms.View {
	h.shown.Here = 0
	for _, m := range h.all {
		if m.Connected() {
			h.shown.Here++
		}
	}
	return &h.shown
}

func (h *steps) Join(_ rooms.Room, m rooms.Member, _ []byte) error {
	h.all = append(h.all, m)
	h.shown.Players[m.ID()], h.shown.Bags[m.ID()] = &stepper{}, ""
	return nil
}

func openSteps(t *testing.T, poisoned ...poison.ID) *Room {
	h := &steps{}
	h.shown.Players, h.shown.Bags = map[rooms.MemberID]*stepper{}, rooms.Own[string]{}
	kind, err := rooms.Kind{Name: "k", New: func() rooms.Handler { return h }, Routes: playRoutes, MaxMembers: 1000}.Checked()
	if err != nil {
		t.Fatal(err)
	}
	r, err := New(Config{Kind: &kind, Room: "k/x", Epoch: 5, Poisoned: poisoned}, start)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// TestShownWithoutCalls: what clients learn of inputs and members is right also where no handler is called for them.
func TestShownWithoutCalls(t *testing.T) {
	r, p, now := openSteps(t, poison.ID{Member: 1, N: 2}), &nullPort{handle: 1}, start
	who := peer.Who{Handle: 1, Member: 1, Generation: 1}
	for id := range wire.MemberID(2) {
		r.Attach(now, p, peer.Attach{Member: id + 1, Generation: 1})
	}
	for _, c := range []struct {
		what string
		do   func()
		want string
	}{
		{"an input", func() { r.Input(now, p, who, 1, nil) }, "here:2 players:map[1:map[step:1]"},
		{"an input that is left out", func() { r.Input(now, p, who, 2, nil) }, "here:2 players:map[1:map[step:2]"},
		{"skipped ones", func() { r.Skip(now, p, who, 3, 7) }, "here:2 players:map[1:map[step:7]"},
		{"a page that was loaded anew", func() {
			r.Attach(now, p, peer.Attach{Member: 1, Generation: 1, Why: peer.WhyResume, Instance: wire.Instance{9}})
		}, "here:2 players:map[1:map[step:0]"},
		{"a connection that was lost", func() { r.Detach(now, p, peer.Who{Handle: 1, Member: 2, Generation: 1}) }, "here:1 "},
		{"its return", func() {
			r.Attach(now, p, peer.Attach{Member: 2, Generation: 1, Why: peer.WhyResume})
		}, "here:2 "},
	} {
		c.do()
		now = now.Add(time.Second)
		r.Share(now)
		var client statesync.Client
		state, err := r.SharedState(now, 0)
		if err == nil {
			err = client.Take(state)
		}
		if got := fmt.Sprint(client.Tree()); err != nil || !strings.Contains(got, c.want) {
			t.Errorf("after %s: %v, want %s; %v", c.what, got, c.want, err)
		}
	}
}
