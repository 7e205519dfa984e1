package redisstore

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// fakePrimary answers probes as a Redis with one replica does.
type fakePrimary struct {
	mu      sync.Mutex
	server  string
	frozen  bool // the replica
	refusal error
	down    error
	probes  int
}

func (p *fakePrimary) change(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

func (p *fakePrimary) send(replicas int) (probeResult, error) {
	p.mu.Lock()
	p.probes++
	got, err, misses := probeResult{server: p.server, refusal: p.refusal}, p.down, p.frozen || replicas > 1
	p.mu.Unlock()
	switch {
	case got.refusal != nil || err != nil:
	case misses:
		time.Sleep(replicaTimeout + 100*time.Millisecond) // Redis checks timeouts ten times a second
	default:
		time.Sleep(time.Millisecond)
		got.acks = 1
	}
	return got, err
}

func watched(p *fakePrimary) *replication {
	r := &replication{send: p.send}
	r.look("1")
	r.awaitProbes(context.Background())
	return r
}

// write returns how long a write waits whose caller retries after a second, as the journal's does.
func write(t *testing.T, r *replication) time.Duration {
	began := time.Now()
	for {
		server, waits := r.before()
		if !waits {
			return time.Since(began)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		err := r.confirm(ctx, server)
		if cancel(); err == nil {
			return time.Since(began)
		}
		if time.Since(began) > time.Minute {
			t.Fatal(err)
		}
		time.Sleep(250 * time.Millisecond)
	}
}

func TestWritesWaitOnceForASilentReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &fakePrimary{server: "a"}
		r := watched(p)
		for range 2 {
			if took := write(t, r); took == 0 || r.problem() != nil {
				t.Errorf("with a working replica, a write takes %v, and the problem is %v", took, r.problem())
			}
			p.change(func() { p.frozen = true })
			if took := write(t, r); took < replicaPatience || took > 5*time.Second {
				t.Errorf("the first write without the replica takes %v", took)
			}
			time.Sleep(time.Minute)
			r.look("1")
			if took := write(t, r); took > 0 || r.problem() == nil {
				t.Errorf("a later write takes %v, and the problem is %v", took, r.problem())
			}
			r.awaitProbes(t.Context())
			p.change(func() { p.frozen = false })
			r.look("1")
			r.awaitProbes(t.Context())
		}
	})
}

func TestShortStallOfAReplicaIsWaitedOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &fakePrimary{server: "a"}
		r := watched(p)
		for range 3 { // stalls do not add up
			p.change(func() { p.frozen = true })
			time.AfterFunc(2*time.Second, func() { p.change(func() { p.frozen = false }) })
			if took := write(t, r); took < 2*time.Second || r.problem() != nil {
				t.Errorf("the write takes %v, and the problem is %v", took, r.problem())
			}
		}
	})
}

func TestNoWriteWaitsForAReplicaThatHasNeverAnswered(t *testing.T) {
	for name, p := range map[string]*fakePrimary{
		"placeholder":    {frozen: true},
		"WAIT forbidden": {refusal: errors.New("NOPERM this user has no permissions to run the 'wait' command")},
		"WAIT unknown":   {refusal: errors.New("ERR command is not supported")},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := watched(p)
			if _, waits := r.before(); waits || errors.Is(r.problem(), errWaitRejected) != (p.refusal != nil) {
				t.Errorf("%s: writes wait: %t, and the problem is %v", name, waits, r.problem())
			}
		})
	}
}

func TestPrimaryWithoutReplicasIsNotProbed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &fakePrimary{}
		r := &replication{send: p.send}
		r.look("0")
		if took := write(t, r); took > 0 || p.probes > 0 {
			t.Errorf("a write takes %v, after %d probes", took, p.probes)
		}
	})
}

func TestOnlyTheWritesOwnPrimaryConfirmsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &fakePrimary{server: "a"}
		r := watched(p)
		server, _ := r.before()
		p.change(func() { p.down = errors.New("connection refused") })
		if err := r.confirm(t.Context(), server); err == nil {
			t.Error("a write is confirmed although its primary has died")
		}
		p.change(func() { p.down, p.server, p.frozen = nil, "b", true }) // the only replica is promoted
		if err := r.confirm(t.Context(), server); !errors.Is(err, errPrimaryChanged) {
			t.Errorf("after a failover: %v", err)
		}
		if took := write(t, r); took > 0 || r.problem() == nil {
			t.Errorf("a write to the new primary takes %v, and the problem is %v", took, r.problem())
		}
		time.Sleep(replicaMissedFor + time.Second)
		if r.look("0"); r.problem() != nil {
			t.Errorf("long after the replica has gone: %v", r.problem())
		}
	})
}

func TestRequiredReplicasAreNeverGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &replication{required: 2, send: (&fakePrimary{}).send}
		for range 20 {
			if server, waits := r.before(); !waits || !errors.Is(r.confirm(t.Context(), server), errNotReplicated) {
				t.Fatal("a write is confirmed by one of two required replicas")
			}
		}
	})
}
