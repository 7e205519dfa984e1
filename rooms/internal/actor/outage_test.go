package actor

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/rollcall"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/wire"
)

type recoveringScript struct{ *script }

func (s recoveringScript) Recovered(_ rooms.Room, down time.Duration) {
	s.note("recovered:%s", down.Round(time.Second))
}

func hidingOutages(s *script) func(*Config) {
	return func(c *Config) {
		c.HidesOutages, c.Kind.New = true, func() rooms.Handler { return recoveringScript{s} }
	}
}

// openTurn returns a room with one member, and a timer that is due in a second.
func openTurn(t *testing.T, hides bool) *stage {
	s := &script{}
	st := open(t, s, func(c *Config) { hidingOutages(s)(c); c.HidesOutages = hides })
	st.joins(st.a, 1)
	st.API().SetTimer("turn", time.Second)
	return st
}

// failsOver restores a room after 10 s.
func (st *stage) failsOver() *stage {
	s, body := &script{}, st.saves()
	return st.again(body, s, func(c *Config) {
		hidingOutages(s)(c)
		c.Age, c.Time = 10*time.Second, st.Clock(st.now).Add(10*time.Second)
	})
}

func (st *stage) wantHeld() {
	st.t.Helper()
	st.sleep(10 * time.Millisecond)
	if calls := st.s.took(); strings.Contains(calls, "timer") || strings.Contains(calls, "recovered") {
		st.t.Fatalf("the room has not waited: %s", calls)
	}
}

// wantAfterEchoes checks that the room waits for two echoes of member 1, and which calls follow.
func (st *stage) wantAfterEchoes(want string) {
	st.t.Helper()
	for range 2 {
		st.wantHeld()
		st.Echo(st.now, st.a, st.members.Get(1).Who(), resendProbe)
	}
	st.sleep(0)
	if calls := st.s.took(); calls != want {
		st.t.Errorf("calls %q, want %q", calls, want)
	}
}

func TestRoomWaitsAfterAStandstill(t *testing.T) {
	st := openTurn(t, true)
	since := st.now
	st.now = since.Add(5 * time.Second)
	st.Stalled(st.now, since)
	st.wantAfterEchoes("recovered:5s timer:turn")
}

// Such a checkpoint does not say who was connected, and the attach of such a gateway has no input number.
func TestRoomWaitsAfterACheckpointOfAnEarlierRelease(t *testing.T) {
	st := openTurn(t, false).failsOver()
	if _, ask := st.Outage().TakeRollCall(); !ask {
		t.Fatal("no roll call")
	}
	st.wantHeld()
	st.Outage().RollCalled([]rollcall.Member{{ID: 1, Generation: st.members.Get(1).Gen}})
	st.wantHeld()
	st.attach(st.a, 1, st.members.Get(1).Gen, peer.WhyReattach, wire.Position{Epoch: 5})
	st.wantAfterEchoes("recovered:10s timer:turn")
}

func TestCrashDuringAWaitAddsToTheOutage(t *testing.T) {
	st := openTurn(t, true).failsOver().failsOver()
	st.Outage().RollCalled([]rollcall.Member{{ID: 1, Generation: st.members.Get(1).Gen - 1, Left: true}}) // an earlier connection
	st.wantHeld()
	st.attach(st.a, 1, st.members.Get(1).Gen, peer.WhyReattach, wire.Position{Epoch: 5})
	st.wantAfterEchoes("recovered:20s timer:turn")
}

// wantPauses checks the paused frames that a port has got since the last check.
func (st *stage) wantPauses(p *fakePort, want string) {
	st.t.Helper()
	st.Share(st.now)
	var got []string
	for frame := range strings.FieldsSeq(p.took()) {
		if _, paused, ok := strings.Cut(frame, "paused:"); ok {
			got = append(got, paused)
		}
	}
	if strings.Join(got, " ") != want {
		st.t.Errorf("paused %v, want %q", got, want)
	}
}

// returns resumes a member that has nothing to resend.
func (st *stage) returns(p *fakePort, id wire.MemberID) {
	st.attach(p, id, st.members.Get(id).Gen, peer.WhyResume, wire.Position{})
	st.sleep(0)
}

func TestMembersLearnOfAPauseThatLasts(t *testing.T) {
	st := openTurn(t, true)
	st.joins(st.b, 2)
	st.joins(st.b, 3)
	st.PortLost(st.now, st.b)
	st.sleep(400 * time.Millisecond)
	st.wantPauses(st.a, "")
	st.sleep(100 * time.Millisecond)
	st.wantPauses(st.a, "true")
	st.returns(st.b, 2)
	st.wantPauses(st.b, "true")
	st.sleep(time.Minute)
	st.wantPauses(st.a, "false")
	st.wantPauses(st.b, "false")
}

func TestRoomWithoutAClockAnnouncesNoPause(t *testing.T) {
	st := openTurn(t, true)
	st.calls.Game.Handler, st.calls.Game.Ticker, st.env.Ticks.On = st.s, nil, false
	for name := range maps.Collect(st.timers.Each) {
		st.timers.StopTimer(name)
	}
	st.joins(st.b, 2)
	st.PortLost(st.now, st.b)
	st.sleep(time.Minute)
	st.wantPauses(st.a, "")
}

func TestSpectatorsLearnOfAPauseAfterTheirDelay(t *testing.T) {
	for _, delay := range []time.Duration{0, time.Minute} {
		s := &script{}
		st := open(t, s, func(c *Config) { hidingOutages(s)(c); c.Kind.MaxSpectators, c.Kind.SpectatorDelay = 2, delay })
		st.joins(st.a, 1)
		st.attach(st.b, fanID, 1, peer.WhyJoin, wire.Position{})
		st.PortLost(st.now, st.a)
		st.sleep(delay)
		st.wantPauses(st.b, "")
		st.sleep(time.Second)
		st.wantPauses(st.b, "true")
		st.attach(st.b, fanID+1, 1, peer.WhyJoin, wire.Position{})
		st.wantPauses(st.b, "true")
		st.sleep(time.Minute)
		st.wantPauses(st.b, "false")
	}
}

func TestSilentMemberHoldsUpNobody(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		st := openTurn(t, true)
		st.joins(st.a, 2)
		st.Displaced(st.now, st.a, st.members.Get(1).Who(), false)
		st.Displaced(st.now, st.a, st.members.Get(2).Who(), true)
		st.sleep(10 * time.Second)
		if restarts {
			st = st.failsOver()
			st.Outage().RollCalled(nil)
		}
		st.wantHeld()
		st.returns(st.b, 1)
		if st.Outage().Waits() {
			t.Errorf("restarts %v: the room waits for the silent member", restarts)
		}
		st.sleep(member.FollowTimeout - time.Millisecond)
		if !restarts && !st.members.Get(2).Connected() {
			t.Error("the silent member had no time to return")
		}
		st.sleep(time.Millisecond)
		if calls := st.s.took(); strings.Count(calls, "dropped:2") != 1 {
			t.Errorf("restarts %v: calls %q, want the silent member dropped", restarts, calls)
		}
	}
}

func TestReplacedConnectionPausesNobody(t *testing.T) {
	st := openTurn(t, true)
	st.joins(st.b, 2)
	st.s.took()
	old := st.members.Get(1).Who()
	st.attach(st.b, 1, old.Generation, peer.WhyResume, wire.Position{Epoch: 5, Seq: st.env.Seq})
	st.Detach(st.now, st.a, old) // each way in which the old connection's end can arrive
	st.Displaced(st.now, st.a, old, false)
	st.PortLost(st.now, st.a)
	if calls := st.s.took(); st.Outage().Waits() || calls != "" {
		t.Errorf("waits: %v, calls %q", st.Outage().Waits(), calls)
	}
}
