//go:build replay

package replay

import (
	"context"
	cryptorand "crypto/rand"
	"encoding/json/v2"
	"fmt"
	"hash/fnv"
	"hash/maphash"
	"iter"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

var (
	garbage []byte
	salt    = maphash.MakeSeed() // before any schedule
	isChild = os.Getenv("REPLAY_TEST_CHILD") != ""
)

func init() { runtime.GOMAXPROCS(1) }

func schedule(seed uint64, order Order) Schedule {
	return Schedule{seed, order, func(function string) bool { return strings.Contains(function, "test/replay.") }}
}

// runInChild runs the current test in another process, which collects garbage at other times.
func runInChild(t *testing.T) (string, error) {
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), "REPLAY_TEST_CHILD=1", "GOGC=30")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestScheduleDecidesTheTrace(t *testing.T) {
	if isChild {
		_ = json.Unmarshal([]byte("1"), new(string)).Error() // what a process has done before must not matter
	}
	var traces []uint64
	for _, order := range []Order{Usual, Shuffled, Preemptive} {
		for seed := range uint64(2) {
			first, again := trace(t, schedule(seed, order)), trace(t, schedule(seed, order))
			if again != first || slices.Contains(traces, first) {
				t.Errorf("seed %d, %s: %x, then %x; other schedules gave %x", seed, order, first, again, traces)
			}
			traces = append(traces, first)
		}
	}
	if isChild {
		fmt.Println(traces)
	} else if out, err := runInChild(t); err != nil || !strings.Contains(out, fmt.Sprint(traces)) {
		t.Errorf("got %v, and in another process (%v):\n%s", traces, err, out)
	}
}

// trace hashes a run that depends on every source of disorder that the overlay removes.
func trace(t *testing.T, s Schedule) uint64 {
	h := fnv.New64a()
	Test(t, s, func(t *testing.T) {
		var mu sync.Mutex
		note := func(v ...any) {
			mu.Lock()
			defer mu.Unlock()
			h.Write(fmt.Append(nil, v...))
			if rand.N(50) == 0 {
				runtime.Gosched() // so that others wait for the mutex
			}
		}
		pool := sync.Pool{New: func() any { note("new"); return new(int) }}
		root, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
		defer cancel()
		a, b := make(chan int, 3), make(chan int, 3)
		var wg sync.WaitGroup
		for id := range 200 {
			wg.Go(func() {
				ctx, cancel := context.WithCancel(root)
				defer cancel()
				pointers, boxed, names := map[*int]int{}, map[struct{ any }]int{}, map[string]int{}
				next, stop := iter.Pull(slices.Values(make([]int, 9)))
				defer stop()
				for i := range 12 {
					time.Sleep(rand.N[time.Duration](2) * time.Millisecond)
					select {
					case a <- id:
					case b <- id:
					case v := <-a:
						note(v)
					case v := <-b:
						note(-v)
					}
					pointers[new(int)], boxed[struct{ any }{new(int)}], names[fmt.Sprint(i)] = i, i, i
					garbage = make([]byte, 16<<10)
					pool.Put(pool.Get())
					next()
				}
				note(useMachine(id))
				<-ctx.Done()
				note(id, slices.Collect(maps.Values(pointers)), slices.Collect(maps.Values(boxed)))
				for name := range names {
					note(maphash.String(salt, name))
				}
			})
		}
		wg.Wait()
	})
	return h.Sum64()
}

// useMachine has a few goroutines do what depends on the machine, and returns what they learn.
func useMachine(id int) (any, error) {
	switch id {
	case 10:
		for i := range 30_000_000 { // long enough to be preempted
			garbage[0] += byte(i)
		}
	case 20:
		runtime.GC()
	case 30:
		_, err := os.ReadDir("/")
		return nil, err
	case 40:
		var used syscall.Rusage
		err := syscall.Getrusage(syscall.RUSAGE_SELF, &used)
		return used, err
	case 50:
		return debug.Stack(), nil
	case 60:
		return cryptorand.Text(), nil
	case 70:
		return nil, json.Unmarshal([]byte("1"), new(string))
	}
	return nil, nil
}

func TestOnlyPreemptionSeparatesTwoLocks(t *testing.T) {
	for _, order := range []Order{Usual, Shuffled, Preemptive} {
		Test(t, schedule(1, order), func(t *testing.T) {
			var mu sync.RWMutex
			var wg sync.WaitGroup
			sum := 0
			for range 100 {
				wg.Go(func() {
					mu.RLock()
					read := sum
					mu.RUnlock()
					mu.Lock()
					sum = read + 1
					mu.Unlock()
				})
			}
			wg.Wait()
			if lost := sum < 100; lost != (order == Preemptive) {
				t.Errorf("%s: %d of 100 updates took effect", order, sum)
			}
		})
	}
}

func TestLargeMapOfPointersEndsTheProgram(t *testing.T) {
	m := map[*int]bool{}
	for range 7168 {
		m[new(int)] = true
	}
	if isChild {
		m[new(int)] = true
	} else if out, err := runInChild(t); err == nil || !strings.Contains(out, "at most 7,168 entries") {
		t.Errorf("%v\n%s", err, out)
	}
}
