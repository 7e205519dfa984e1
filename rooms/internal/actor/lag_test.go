package actor

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/backlog"
)

func withRewind(c *Config) { c.Kind.MaxRewind = time.Second }

// echoes responds to member 1's next probe after a delay, and returns its RTT.
func (st *stage) echoes(delay time.Duration) time.Duration {
	for st.a.probes == st.a.echoed {
		st.sleep(time.Millisecond)
	}
	nonce := st.a.nonce
	st.a.echoed = st.a.probes
	st.sleep(delay)
	st.Echo(st.now, st.a, peer.Who{Handle: st.a.handle, Member: 1, Generation: 1}, nonce)
	return rooms.RTT(st.API().Member(1))
}

func TestRTTIsTheMedianAndIsLimited(t *testing.T) {
	const ms = time.Millisecond
	st := open(t, &script{}, withRewind)
	st.joins(st.a, 1)
	for i, step := range []struct{ delay, want time.Duration }{
		{800 * ms, 800 * ms}, {100 * ms, 100 * ms}, {100 * ms, 100 * ms}, // a slow start is forgotten
		{102 * ms, 100 * ms}, {900 * ms, 100 * ms}, {103 * ms, 100 * ms}, // so are spikes and small changes
		{4 * time.Second, 100 * ms}, {4 * time.Second, 900 * ms}, {4 * time.Second, time.Second},
		{time.Minute, time.Second},
	} {
		if got := st.echoes(step.delay); got != step.want {
			t.Errorf("echo %d, after %v: RTT %v, want %v", i+1, step.delay, got, step.want)
		}
	}
	if next := st.again(st.saves(), &script{}, nil); rooms.RTT(next.API().Member(1)) != time.Second {
		t.Errorf("RTT %v after a restore", rooms.RTT(next.API().Member(1)))
	}
}

func TestEchoCountsOnlyOnceAndWithItsNonce(t *testing.T) {
	st := open(t, &script{}, withRewind)
	st.joins(st.a, 1)
	who, nonce := peer.Who{Handle: st.a.handle, Member: 1, Generation: 1}, st.a.nonce
	st.Echo(st.now, st.a, who, nonce+1)
	if rtt := rooms.RTT(st.API().Member(1)); rtt != 0 {
		t.Errorf("RTT %v from a guessed nonce", rtt)
	}
	for range quickSamples {
		st.echoes(50 * time.Millisecond)
	}
	for range 2 * rttSamples {
		st.sleep(10 * time.Millisecond)
		st.Echo(st.now, st.a, who, st.a.nonce)
	}
	if rtt := rooms.RTT(st.API().Member(1)); rtt != 50*time.Millisecond {
		t.Errorf("RTT %v after repeated echoes", rtt)
	}
}

func TestProbesEndWithTheLastConnection(t *testing.T) {
	st := open(t, &script{}, withRewind)
	st.joins(st.a, 1)
	st.sleep(11 * time.Second)
	if n := strings.Count(st.a.took(), "frame 0x98"); n != 2 {
		t.Errorf("%d further probes for a client that never responds, want 2", n)
	}
	st.PortDown(st.now, st.a)
	if st.sleep(time.Minute); !st.Next().IsZero() || st.lag.RTT(1) > 0 {
		t.Errorf("an empty room wakes at %v, and has a round trip of %v", st.Next(), st.lag.RTT(1))
	}
}

func TestKindWithoutMaxRewindMeasuresNothingAndWarns(t *testing.T) {
	var log bytes.Buffer
	s := &script{input: func(r rooms.Room, m rooms.Member, _ []byte) {
		if rooms.RTT(m) != 0 || !rooms.ViewTime(m).Equal(r.Now()) {
			t.Errorf("RTT %v, view time %v", rooms.RTT(m), rooms.ViewTime(m))
		}
	}}
	st := open(t, s, func(c *Config) { c.Log = slog.New(slog.NewTextHandler(&log, nil)) })
	st.joins(st.a, 1)
	if !st.Next().IsZero() || st.lag != nil {
		t.Errorf("an idle room wakes at %v, and has %+v", st.Next(), st.lag)
	}
	st.Receive(st.now, backlog.Input{Port: st.a, Who: st.members.Get(1).Who(), N: 1, View: 1, Payload: []byte("x")})
	if n := strings.Count(log.String(), "MaxRewind"); n != 1 {
		t.Errorf("%d warnings: %s", n, &log)
	}
}
