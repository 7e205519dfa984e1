package actor

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/backlog"
	"github.com/limpet-games/limpet/rooms/internal/actor/outage"
	"github.com/limpet-games/limpet/wire"
)

// openQuiz returns a room with two members, which notes when each input was sent.
func openQuiz(t *testing.T) *stage {
	s := &script{}
	s.input = func(_ rooms.Room, m rooms.Member, _ []byte) { s.note("at:%v", rooms.SentTime(m).Sub(start)) }
	st := open(t, s, func(c *Config) { c.HidesOutages = true })
	st.joins(st.a, 1, 2)
	st.API().SetTimer("question", time.Hour)
	st.sleep(10 * time.Second)
	return st
}

func (st *stage) answers(id wire.MemberID) {
	m := st.members.Get(id)
	st.Receive(st.now, backlog.Input{Port: m.Port(), Who: m.Who(), N: 1, Payload: []byte("a")})
}

func (st *stage) claims(id wire.MemberID, age time.Duration) {
	m := st.members.Get(id)
	st.Ages(st.now, m.Port(), m.Who(), maps.All(map[wire.Input]time.Duration{1: age}))
}

func (st *stage) wantLateCalls(want string) {
	st.t.Helper()
	if got := st.s.took(); got != want {
		st.t.Errorf("calls %q, want %q", got, want)
	}
}

func TestAgeCountsForNothingWithoutAnOutage(t *testing.T) {
	st := openQuiz(t)
	st.claims(1, 5*time.Second)
	st.answers(1)
	st.wantLateCalls("input:1:a at:10s")
}

func TestRoomAsksForAgesAfterAStoreOutage(t *testing.T) {
	st := openQuiz(t)
	st.Stalled(st.now, st.now)
	st.now = st.now.Add(5 * time.Second)
	st.a.took()
	st.Stalled(st.now, st.now)
	if frames := st.a.took(); strings.Count(frames, "timing:true") != 2 {
		t.Fatalf("the room has sent %s", frames)
	}
	st.answers(1)
	st.answers(1) // a duplicate
	st.answers(2)
	st.claims(1, time.Second)
	st.claims(2, time.Hour)
	st.sleep(maxHold)
	st.wantLateCalls("input:2:a at:10s input:1:a at:14s")
}

func TestMissingMemberDelaysInputsOnlyBriefly(t *testing.T) {
	st := openQuiz(t)
	st.PortLost(st.now, st.a)
	st.attach(st.b, 1, st.members.Get(1).Gen, peer.WhyResume, wire.Position{Epoch: 5, Seq: st.env.Seq})
	st.answers(1) // as an older client does
	st.wantLateCalls("")
	st.sleep(maxHold)
	st.wantLateCalls("input:1:a at:10s")
}

func TestHeldInputPrecedesItsSendersDisconnect(t *testing.T) {
	st := openQuiz(t)
	st.Stalled(st.now, st.now)
	st.answers(1)
	st.Detach(st.now, st.a, st.members.Get(1).Who())
	st.wantLateCalls("input:1:a at:10s dropped:1")
}

func TestSecondCrashDoesNotRunTheTicksOfTheFirstOutage(t *testing.T) {
	s := &script{}
	seamless := func(c *Config) {
		c.HidesOutages, c.Kind.New = true, func() rooms.Handler { return ticking{s} }
	}
	st := open(t, s, seamless)
	st.joins(st.a, 1)
	for _, down := range []time.Duration{10 * time.Minute, time.Second} {
		at := st.Clock(st.now).Add(down)
		st = st.again(st.saves(), s, func(c *Config) { seamless(c); c.Age, c.Time = down, at })
	}
	st.Outage().RollCalled(nil)
	st.attach(st.a, 1, st.members.Get(1).Gen, peer.WhyReattach, wire.Position{Epoch: 5})
	st.sleep(2 * time.Second)
	if n := st.Ticks().Ran(); n == 0 || n > 60 {
		t.Errorf("%d ticks have run, want at most those of the rewind and of two seconds", n)
	}
}

func TestMigrationDoesNotShortenTheWaitForAGateway(t *testing.T) {
	st := openQuiz(t)
	st.PortLost(st.now, st.a)
	packed, err := st.Pack(st.now)
	if err != nil {
		t.Fatal(err)
	}
	next := st.again(st.saves(), &script{}, func(c *Config) { c.MigrationState = packed })
	next.sleep(10 * time.Second)
	if !next.Outage().Waits() {
		t.Errorf("the room has given up: %s", next.s.took())
	}
}

// rewoundStage returns a room of epoch 5 that starts again 10 s after its checkpoint.
func rewoundStage(t *testing.T, s *script) (_ *stage, restarts func(outage.Rewind) *stage) {
	seamless := func(c *Config) {
		c.HidesOutages, c.Kind.New = true, func() rooms.Handler { return ticking{s} }
	}
	first := open(t, s, seamless)
	first.joins(first.a, 1)
	saved := first.saves()
	restarts = func(w outage.Rewind) *stage {
		st := first.again(saved, s, func(c *Config) { seamless(c); c.Age, c.Time, c.Rewind = 10*time.Second, start.Add(10*time.Second), w })
		st.Outage().RollCalled(nil)
		return st
	}
	return restarts(outage.Rewind{}), restarts
}

// returnsHavingSeen attaches member 1, which has seen an instance's state or message of 3 s after the checkpoint.
func (st *stage) returnsHavingSeen(epoch wire.Epoch, state bool) {
	a := peer.Attach{
		Handle: 1, Member: 1, Generation: st.members.Get(1).Gen, Instance: wire.Instance{1}, Why: peer.WhyReattach,
		Incarnation: 3, At: wire.Position{Epoch: epoch}, Sent: peer.MarkInput(0),
	}
	if state {
		a.State = wire.StatePosition{StateEpoch: epoch, Version: wire.Version(start.Add(3 * time.Second).UnixMilli())}
	} else {
		a.Silence = 7 * time.Second
	}
	st.Attach(st.now, st.a, a)
}

func TestOnlyTheCheckpointsInstanceShowsHowFarToRerun(t *testing.T) {
	for epoch, want := range map[wire.Epoch]uint64{5: 60, 6: 0} {
		for _, state := range []bool{true, false} {
			st, _ := rewoundStage(t, &script{})
			st.returnsHavingSeen(epoch, state)
			st.Tick(st.now)
			if got := st.Ticks().Ran(); got != want && got != want+1 {
				t.Errorf("epoch %d, by a state: %v: %d ticks, want %d", epoch, state, got, want)
			}
		}
	}
}

func TestPanicInARerunLosesNoTickThatWasSeen(t *testing.T) {
	s := &script{input: func(rooms.Room, rooms.Member, []byte) { panic("a bug") }}
	st, restarts := rewoundStage(t, s)
	st.returnsHavingSeen(5, true)
	st.answers(1)
	st.Tick(st.now)
	if st.Failure() == nil {
		t.Fatal("no panic")
	}
	st = restarts(st.Outage().Rewind())
	st.returnsHavingSeen(6, true)
	st.Tick(st.now)
	if got := st.Ticks().Ran(); got != 60 && got != 61 {
		t.Errorf("%d ticks, want 60", got)
	}
}
