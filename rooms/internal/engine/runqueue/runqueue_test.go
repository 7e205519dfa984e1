package runqueue

import (
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

type job func()

func (j job) Run() { j() }

// A bubble also ends only if all workers have exited.
func TestJobsThatBlockDelayNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, release := New(nil), make(chan struct{})
		defer q.Close()
		var ran atomic.Int64
		for i := range 10 * minTurn {
			q.Add(job(func() {
				switch ran.Add(1); i % 100 {
				case 0:
					<-release
				case 1:
					runtime.Goexit()
				}
			}), Events)
		}
		if synctest.Wait(); ran.Load() != 10*minTurn {
			t.Errorf("%d jobs have run", ran.Load())
		}
		close(release)
	})
}

func TestEveryJobRunsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, runs := New(nil), make([]int, 8000)
		defer q.Close()
		for part := range slices.Chunk(runs, 1000) {
			go func() {
				for i := range part {
					q.Add(job(func() { q.Add(job(func() { part[i]++ }), Lane(i%2)) }), Events)
				}
			}()
		}
		if synctest.Wait(); slices.Min(runs) != 1 || slices.Max(runs) != 1 {
			t.Errorf("jobs ran %d to %d times", slices.Min(runs), slices.Max(runs))
		}
	})
}

func TestEndlessJobsLeaveTheCPUToOthers(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	q := New(nil)
	defer q.Close()
	var ran, goroutines atomic.Int64
	var stop atomic.Bool
	var all sync.WaitGroup
	var again job
	again = func() {
		goroutines.Store(max(goroutines.Load(), int64(runtime.NumGoroutine())))
		if ran.Add(1); stop.Load() {
			all.Done()
		} else {
			q.Add(again, Timers)
		}
	}
	for range 100 {
		all.Add(1)
		q.Add(again, Timers)
	}
	const turns = 200
	for range turns {
		runtime.Gosched()
	}
	stop.Store(true)
	all.Wait()
	if ran.Load() > 3*turns*minTurn || goroutines.Load() > 20 || cap(q.lanes[Timers].jobs) > 1000 {
		t.Errorf("%d jobs on %d goroutines, in a queue for %d", ran.Load(), goroutines.Load(), cap(q.lanes[Timers].jobs))
	}
}

// Each round that another goroutine gets may take 20 ms.
func TestWaitingJobsNeedFewRoundsOfTheScheduler(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const jobs = 50 * minTurn
	for _, blocks := range []bool{false, true} {
		q, release := New(nil), make(chan struct{})
		defer q.Close()
		var started atomic.Int64
		j := job(func() {
			if started.Add(1)%minTurn == 0 && blocks {
				<-release
			}
		})
		for range jobs {
			q.Add(j, Events)
		}
		rounds := 0
		for ; started.Load() < jobs; rounds++ {
			runtime.Gosched()
		}
		if close(release); rounds > jobs/minTurn/2 {
			t.Errorf("blocking %v: %d rounds", blocks, rounds)
		}
	}
}

func TestAddDoesNotAllocate(t *testing.T) {
	q, done := New(nil), make(chan struct{})
	defer q.Close()
	j := job(func() { done <- struct{}{} })
	if n := testing.AllocsPerRun(1000, func() { q.Add(j, Events); <-done }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestLanesTakeTurns(t *testing.T) {
	var q Queue
	var order []byte
	for _, name := range []byte("ABCDE") {
		q.lanes[Timers].push(job(func() { order = append(order, name) }))
	}
	for _, name := range []byte("abc") {
		q.lanes[Events].push(job(func() { order = append(order, name) }))
	}
	for q.lenLocked() > 0 {
		q.popLocked().Run()
	}
	if string(order) != "AaBbCcDE" {
		t.Errorf("order %s", order)
	}
}
