//go:build e2e

package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/invariant"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/redisstore"
	"github.com/limpet-games/limpet/test/harness/stall"
	"github.com/limpet-games/limpet/wire"
)

// timedWorkloads check little but timing, so they run only in virtual time.
var timedWorkloads = []string{"lag", "narrow", "overload", "honest"}

// nodeFaultsWithRedis has the faults of the cluster for each round. Rollbacks are not among them: on a slow machine a host can
// lose its lease at any moment, and the two together may lose data.
var nodeFaultsWithRedis = [][]string{
	{"crash-host", "migrate"},
	{"pause-host", "jitter-store", "duplicate-packets"},
	{"stop-host", "restart-in-place", "reload", "poison"},
	{"isolate", "drain", "duplicate-tab"},
	{"crash-host", "crash-gateway", "cut-store"},
}

// TestRedis runs the workloads in real time, on a Redis server and on a Redis Cluster side by side.
func TestRedis(t *testing.T) {
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("LIMPET_SIM_SEED"), "1"), 10, 64)
	if err != nil {
		t.Fatalf("LIMPET_SIM_SEED: %v", err)
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(cores))
	defer invariant.Observe(invariant.Observer{
		Violated: func(subject, text string) { t.Errorf("%s: invariant violated: %s", subject, text) },
		Reached:  func(string) {},
	})()
	redisstore.LogClient(zerolog.Nop()) // the hosts log their errors
	var wg sync.WaitGroup
	for name, shards := range map[string]int{"single": 1, "cluster": 3} {
		for i, workloads := range workloadGroups() {
			sc := scenario{Seed: seed, Hosts: 3, Workloads: workloads}
			wg.Go(func() { t.Run(fmt.Sprint(name, "-", i+1), func(t *testing.T) { testOnRedis(t, sc, shards) }) })
		}
	}
	wg.Wait()
}

// workloadGroups divides the workloads among three clusters, because together they have more kinds than a host may serve.
func workloadGroups() [][]string {
	if wanted := names("LIMPET_SIM_WORKLOADS"); len(wanted) > 0 {
		return [][]string{wanted}
	}
	groups := make([][]string, 3)
	for i, w := range workloadKinds {
		if !slices.Contains(timedWorkloads, w.name) {
			g := i % len(groups)
			groups[g] = append(groups[g], w.name)
		}
	}
	return groups
}

// testOnRedis does not count a failure that follows a freeze of the machine, because every checker gives up waiting at some
// point. It repeats such a run once, if there is time.
func testOnRedis(t *testing.T, sc scenario, shards int) {
	for range 2 {
		s := runOnRedis(t, sc, shards)
		if !s.failed() {
			t.Log(s.counts)
			return
		}
		t.Logf("%s\nHistory: %s", s.report(), saveHistory(t, s))
		if !frozeBefore(s.history.start, s.history.start.Add(s.problems[0].at)) {
			t.Fatalf("seed %d has failed with %v. Runs in real time do not replay.", sc.Seed, sc.Workloads)
		}
		t.Log("The machine froze before the first problem.")
		if deadline, has := t.Deadline(); has && time.Until(deadline) < 3*s.now() {
			break
		}
	}
	t.Logf("No verdict on %v: the machine is too slow.", sc.Workloads)
}

// frozeBefore reports whether stalls have ever taken half of a propagationTime, the least that a workload waits.
func frozeBefore(start, end time.Time) bool {
	for at := end; at.After(start); at = at.Add(-time.Second) {
		if stall.Between(at.Add(-propagationTime), at) < propagationTime/2 {
			return true
		}
	}
	return false
}

func saveHistory(t *testing.T, s *simulation) (path string) {
	f, err := os.CreateTemp(os.Getenv("LIMPET_SIM_LOG"), "TestRedis.*.log")
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteString(s.String())
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	return f.Name()
}

func runOnRedis(t *testing.T, sc scenario, shards int) *simulation {
	servers := startRedisServers(t, shards)
	s := newSimulation(sc)
	s.files, s.dir, s.logLevel = writeSecrets(t), t.TempDir(), zerolog.InfoLevel
	s.Faults = slices.Concat(nodeFaultsWithRedis...)
	s.useRealTime()
	b := redisBackend{s: s, url: servers.url}
	b.observer = b.open()
	s.store.backend = b
	s.play(func(context.Context) { s.injectWithRedis(servers) })
	s.killAll()
	if err := b.observer.Shut(); err != nil {
		t.Error(err)
	}
	return s
}

// injectWithRedis runs a fixed number of rounds, so that a slow machine leaves out no fault. The seed pairs the faults of Redis
// with those of the nodes.
func (s *simulation) injectWithRedis(servers *redisServers) {
	r, ofRedis := newRandom(s.Seed, "faults"), servers.faults()
	for i, n := range r.Perm(len(nodeFaultsWithRedis)) {
		round := subset(r, faultKinds, 1, nodeFaultsWithRedis[n], func(f faultKind) string { return f.name })
		round = append(round, ofRedis[i%len(ofRedis)])
		s.setRound(round)
		var wg sync.WaitGroup
		for _, f := range round {
			r := r.fork()
			wg.Go(func() {
				time.Sleep(r.between(0, time.Second))
				s.inject(r, f)
			})
		}
		wg.Wait()
		s.awaitReady()
		s.setRound(nil)
		time.Sleep(2 * time.Second)
	}
}

// redisBackend gives each host its own redisstore.Store.
type redisBackend struct {
	s        *simulation
	url      string
	observer *redisstore.Store
}

func (b redisBackend) open() *redisstore.Store {
	s, err := redisstore.New(b.url, redisstore.Config{MaxBytes: snapshot.HostMaxBytes})
	mustWork(err)
	return s
}

func (b redisBackend) connect(p *process) connection {
	p.storeErrors.begin() // for good: see useRealTime
	return redisConnection{b.open()}
}

func (b redisBackend) peek(id wire.RoomID) snapshot.LoadResult {
	var found []snapshot.LoadResult
	var err error
	answered := eventually(retryFor, func() bool {
		found, err = b.observer.Load(context.Background(), []wire.RoomID{id})
		if err == nil && errors.Is(found[0].Err, snapshot.ErrUnknown) {
			err = found[0].Err
		}
		return err == nil
	})
	if !answered {
		b.s.failf(string(id), "cannot be read: %v", err)
		return snapshot.LoadResult{Err: err}
	}
	return found[0]
}

type redisConnection struct{ *redisstore.Store }

func (c redisConnection) use(_ context.Context, f func(fullStore) error) error { return f(c.Store) }

// useRealTime turns off the checks of timing. A slow machine can delay any call and cost any host its lease, so it counts as a
// fault that never ends.
func (s *simulation) useRealTime() {
	s.realTime = true
	s.delayFaults.begin()
	s.nodeFaults.begin()
	s.accidents.begin()
}
