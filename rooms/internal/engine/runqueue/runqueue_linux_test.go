package runqueue

import (
	"context"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

const jobTime = 100 * time.Microsecond

// backlog keeps n jobs of jobTime in a queue on a single CPU, until the test ends, and counts those that have run.
func backlog(t *testing.T, n int, l Lane) (*Queue, *atomic.Int64) {
	procs := runtime.GOMAXPROCS(1)
	clock, err := timer.NewClock()
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	var ticking, jobs sync.WaitGroup
	ticking.Go(func() { _ = clock.Run(ctx) })
	q, ran := New(clock), new(atomic.Int64)
	var again job
	again = func() {
		for began := time.Now(); time.Since(began) < jobTime; {
		}
		if ran.Add(1); t.Context().Err() != nil {
			jobs.Done()
		} else {
			q.Add(again, l)
		}
	}
	jobs.Add(n)
	for range n {
		q.Add(again, l)
	}
	t.Cleanup(func() {
		jobs.Wait()
		q.Close()
		stop()
		ticking.Wait()
		runtime.GOMAXPROCS(procs)
	})
	return q, ran
}

// The runtime alone would poll after 10 ms. A slow machine only runs fewer jobs in that time.
func TestBacklogDoesNotKeepASingleCPUFromTheNetwork(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer w.Close()
	_, ran := backlog(t, 1000, Timers)
	for try, quick := 0, 0; quick < 10; try++ {
		if try == 200 {
			t.Fatalf("%d of %d reads have waited for at most %v of jobs", quick, try, pollEvery)
		}
		before := ran.Load()
		go func() { _, _ = w.Write([]byte{1}) }()
		if _, err := r.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
		if n := time.Duration(ran.Load() - before); n > 0 && n <= pollEvery/jobTime+2 {
			quick++
		}
	}
}

// Each poll then takes 10 ms or more.
func TestPollsBesideAGoroutineThatComputesDoNotLimitTheJobs(t *testing.T) {
	const jobs = 1000
	_, ran := backlog(t, jobs, Timers)
	most := int64(0) // between two of this goroutine's turns
	for last := ran.Load(); last < 20*jobs && most <= int64(pollEvery/jobTime)+2; {
		now := ran.Load()
		most, last = max(most, now-last), now
	}
	if most <= int64(pollEvery/jobTime)+2 {
		t.Errorf("at most %d jobs have run in a row", most)
	}
}

// Gateways measure a host's backlog so, because it responds to other calls in between.
func TestAwaitWaitsForTheBacklog(t *testing.T) {
	const jobs = 1000
	for name, lane := range map[string]Lane{"events": Events, "timers": Timers} {
		t.Run(name, func(t *testing.T) {
			q, ran := backlog(t, jobs, lane)
			before := ran.Load()
			if q.Await(t.Context()); ran.Load()-before < jobs/2 {
				t.Errorf("it has waited for %d of %d jobs", ran.Load()-before, jobs)
			}
		})
	}
}
