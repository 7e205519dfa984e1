package recentwrites

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
)

const interval = 500 * time.Millisecond

// host has a scheduler with one kind of write, and records the repeats.
type host struct {
	*testing.T
	*Scheduler
	log       *Log[byte, string] // keyed by the first letter
	anonymous bool
	partial   bool

	mu    sync.Mutex
	calls []string // the writes of each call; "*" for RepeatAll
	takes time.Duration
	err   error
}

// inMemory stands for a RepeatAll that the host records.
func inMemory(context.Context) error { return nil }

func withHost(t *testing.T, kind Kind[string], test func(*host)) {
	synctest.Test(t, func(t *testing.T) {
		h := &host{T: t, Scheduler: New(interval, zerolog.Nop())}
		kind.Repeat = func(_ context.Context, writes []string) error { return h.call(strings.Join(writes, " ")) }
		if kind.RepeatAll != nil {
			kind.RepeatAll = func(context.Context) error { return h.call("*") }
		}
		h.log = Register[byte](h.Scheduler, kind)
		go func() { _ = h.Scheduler.Run(t.Context()) }()
		test(h)
	})
}

func (h *host) call(writes string) error {
	h.mu.Lock()
	h.calls = append(h.calls, writes)
	takes, err := h.takes, h.err
	h.mu.Unlock()
	time.Sleep(takes)
	return err
}

func (h *host) respond(takes time.Duration, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.takes, h.err = takes, err
}

func (h *host) add(writes ...string) {
	for _, w := range writes {
		h.log.Add(time.Now(), w[0], w)
	}
}

func (h *host) send(rollback bool) {
	time.Sleep(interval)
	synctest.Wait()
	h.Beat(Heartbeat{Sent: time.Now(), Anonymous: h.anonymous, Rollback: rollback, Partial: h.partial})
	synctest.Wait()
}

// beats sends successful heartbeats for the given time.
func (h *host) beats(d time.Duration) {
	for range d / interval {
		h.send(false)
	}
}

func (h *host) rollback() { h.send(true) }

// want checks the calls since the last check.
func (h *host) want(when string, calls ...string) {
	h.Helper()
	synctest.Wait()
	h.mu.Lock()
	defer h.mu.Unlock()
	if slices.Sort(h.calls); !slices.Equal(h.calls, calls) {
		h.Errorf("%s: repeated %q, want %q", when, h.calls, calls)
	}
	h.calls = nil
}

func TestWriteIsRepeatedOnceAfterAHeartbeat(t *testing.T) {
	for name, tc := range map[string]struct {
		kind      Kind[string]
		anonymous bool
		partial   bool
		want      []string
	}{
		"retained":                     {want: []string{"a2 b"}},
		"in memory, named store":       {kind: Kind[string]{RepeatAll: inMemory}},
		"in memory, anonymous store":   {kind: Kind[string]{RepeatAll: inMemory}, anonymous: true, want: []string{"a2 b"}},
		"in memory, always, any store": {kind: Kind[string]{RepeatAll: inMemory, Always: true}, want: []string{"a2 b"}},
	} {
		t.Run(name, func(t *testing.T) {
			withHost(t, tc.kind, func(h *host) {
				h.anonymous = tc.anonymous
				h.beats(interval)
				sent := time.Now()
				time.Sleep(time.Millisecond)
				h.add("a1", "a2", "b")
				h.Beat(Heartbeat{Sent: sent, Anonymous: tc.anonymous})
				time.Sleep(time.Hour)
				h.want("before a heartbeat has followed")
				h.beats(interval)
				h.want("after a heartbeat", tc.want...)
				if _, kept := h.log.Get('a'); kept != (tc.kind.RepeatAll == nil) {
					h.Errorf("the write is kept: %t", kept)
				}
				h.beats(2 * Window)
				h.want("later")
				if h.log.order.Len() != 0 || h.log.byKey != nil || h.log.bytes != 0 {
					h.Errorf("%d writes of %d bytes remain", h.log.order.Len(), h.log.bytes)
				}
			})
		})
	}
}

func TestLaterWriteRestartsTheDelay(t *testing.T) {
	withHost(t, Kind[string]{Delay: 2 * interval}, func(h *host) {
		h.add("a1")
		h.beats(2 * interval)
		h.add("a2")
		h.beats(2 * interval)
		h.want("within the delay")
		h.beats(interval)
		h.want("after the delay", "a2")
	})
}

func TestOutageDoesNotCountTowardsTheWindow(t *testing.T) {
	withHost(t, Kind[string]{}, func(h *host) {
		h.add("a")
		h.beats(Window / 2)
		h.want("after a heartbeat", "a")
		time.Sleep(time.Hour)
		h.beats(Window / 2)
		h.rollback()
		h.want("after an outage and a rollback", "a")
		h.beats(Window)
		h.rollback()
		h.want("at the end of the window since the repeat", "a")
		h.beats(Window + interval)
		h.rollback()
		h.want("beyond the window")
	})
}

// RepeatAll may have run before the write's owner learned that the store had accepted it.
func TestWriteInFlightDuringARollbackIsRepeated(t *testing.T) {
	withHost(t, Kind[string]{RepeatAll: inMemory}, func(h *host) {
		sent := time.Now()
		h.rollback()
		h.want("after a rollback", "*")
		time.Sleep(time.Millisecond)
		h.log.Add(sent, 'a', "a")
		h.add("b")
		h.beats(Window)
		h.want("after a heartbeat", "a")
	})
}

func TestFailedRepeatIsRetried(t *testing.T) {
	for call, kind := range map[string]Kind[string]{"a": {}, "*": {RepeatAll: inMemory}} {
		withHost(t, kind, func(h *host) {
			h.respond(0, errors.New("store is down"))
			h.add("a")
			h.rollback()
			h.want("after a rollback", call)
			for range 2 * Window / interval {
				h.beats(interval)
				h.want("after each heartbeat", call)
			}
			h.respond(interval+time.Millisecond, errors.New("timeout"))
			h.beats(interval)
			h.respond(0, nil)
			h.beats(interval)
			time.Sleep(time.Millisecond)
			h.want("after a call that outlasted a heartbeat", call, call)
			h.beats(Window)
			h.want("after a success")
		})
	}
}

func TestSlowRepeat(t *testing.T) {
	for name, tc := range map[string]struct {
		during func(*host)
		want   []string
	}{
		"heartbeat":   {func(h *host) { h.beats(interval) }, []string{"a1"}},
		"rollback":    {(*host).rollback, []string{"a1", "a1"}},
		"later write": {func(h *host) { h.add("a2") }, []string{"a1", "a2"}},
		"RepeatNow":   {func(h *host) { h.log.RepeatNow('a') }, []string{"a1", "a1"}},
	} {
		t.Run(name, func(t *testing.T) {
			withHost(t, Kind[string]{}, func(h *host) {
				h.respond(3*interval, nil)
				h.add("a1")
				h.beats(interval)
				tc.during(h)
				h.beats(Window)
				h.want("in the end", tc.want...)
			})
		})
	}
}

func TestRepeatsAreBatched(t *testing.T) {
	withHost(t, Kind[string]{BatchSize: 2, Concurrency: 2}, func(h *host) {
		h.respond(time.Millisecond, nil)
		h.add("a", "b", "c", "d", "e")
		h.beats(interval)
		h.want("first", "a b", "c d")
		time.Sleep(2 * time.Millisecond)
		h.want("then", "e")
	})
}

func TestSupersededWriteIsIgnored(t *testing.T) {
	withHost(t, Kind[string]{Supersedes: func(kept, added string) bool { return kept > added }}, func(h *host) {
		h.add("a2", "a1", "b1", "b2")
		h.beats(interval)
		h.want("after a heartbeat", "a2 b2")
	})
}

func TestOldestWriteIsEvicted(t *testing.T) {
	withHost(t, Kind[string]{Size: func(string) int { return MaxBytes / 3 }}, func(h *host) {
		const most = uint64(Window/interval) - 1
		h.add("a1", "b", "a2")
		if !h.Covers(most) || h.Covers(most+1) {
			h.Errorf("the longest covered rollback is not %d heartbeats", most)
		}
		h.add("c")
		h.beats(Window)
		h.want("after an eviction", "a2 c")
		if h.Covers(1) {
			h.Error("a rollback is covered after an eviction")
		}
		if h.beats(interval); !h.Covers(1) {
			h.Error("an eviction counts beyond the window")
		}
	})
}

func TestOtherShardsDoNotEvictTheWritesOfOneThatIsDown(t *testing.T) {
	withHost(t, Kind[string]{Size: func(string) int { return MaxBytes / 3 }}, func(h *host) {
		h.add("a")
		h.beats(interval)
		h.partial = true
		for _, w := range []string{"b", "c", "d"} {
			h.beats(Window + interval)
			h.add(w)
		}
		h.want("during the outage", "a", "b", "c")
		h.partial = false
		h.rollback()
		h.want("after it", "a d")
	})
}

func TestReadsWaitForOtherHostsRepeats(t *testing.T) {
	withHost(t, Kind[string]{}, func(h *host) {
		start := time.Now()
		check := func(when string, want time.Time) {
			h.Helper()
			if got := h.ReadAfter(start); !got.Equal(want) {
				h.Errorf("%s: read after %s, want %s", when, got.Sub(start), want.Sub(start))
			}
		}
		h.beats(Window)
		check("named store", start)
		h.anonymous = true
		h.beats(interval)
		check("anonymous store", start.Add(repairTime))
		h.rollback()
		detected := time.Now()
		h.beats(interval)
		check("during the repair", time.Now())
		h.beats(Window)
		check("after the repair", detected.Add(repairTime))
	})
}

func TestReplacingAWriteAllocatesNothing(t *testing.T) {
	l := Register[int](New(interval, zerolog.Nop()), Kind[string]{})
	if n := testing.AllocsPerRun(100, func() { l.Add(time.Time{}, 1, "a") }); n > 0 {
		t.Errorf("Add allocates %v times", n)
	}
}

func TestEarlyHeartbeatsDoNotShortenTheWindow(t *testing.T) {
	s, began := New(interval, zerolog.Nop()), time.Now()
	for i := range 11 {
		s.Beat(Heartbeat{Sent: began.Add(time.Duration(i) * interval * 9 / 10)})
	}
	if s.Uptime() != 10*interval {
		t.Errorf("uptime %v, want %v", s.Uptime(), 10*interval)
	}
}
