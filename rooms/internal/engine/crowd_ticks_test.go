package engine

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/runqueue"
	"github.com/limpet-games/limpet/wire"
)

// tickLog records the calls of a room "tally/a", by the room's clock and by the real one.
type tickLog struct {
	mu    sync.Mutex
	calls []string
	at    map[string][]time.Time // by method
	each  func(rooms.Room)       // is called in every tick
}

func (l *tickLog) add(r rooms.Room, method string) (each func(rooms.Room)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r.Name() != "a" {
		return nil
	}
	l.calls = append(l.calls, fmt.Sprint(method, " ", r.Now()))
	l.at[method] = append(l.at[method], time.Now())
	return l.each
}

func (l *tickLog) times(method string) []time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.at[method])
}

func (l *tickLog) inEachTick(f func(rooms.Room)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.each = f
}

type tickingMessenger struct {
	messenger
	log *tickLog
}

func (g *tickingMessenger) Start(r rooms.Room, _ rooms.Start) { r.SetTimer("t", 3210*time.Millisecond) }
func (g *tickingMessenger) Timer(r rooms.Room, _ string)      { g.log.add(r, "Timer") }

func (g *tickingMessenger) Tick(r rooms.Room, _ time.Duration) {
	if each := g.log.add(r, "Tick"); each != nil {
		each(r)
	}
}

func (g *tickingMessenger) Join(r rooms.Room, _ rooms.Member, _ []byte) error {
	g.log.add(r, "Join")
	return nil
}

func (g *tickingMessenger) Receive(r rooms.Room, _ rooms.Message) ([]byte, error) {
	g.log.add(r, "Receive")
	return nil, nil
}

func (*tickingMessenger) Reply(rooms.Room, rooms.Message, []byte, error) {}

// withTicks runs a test with the empty room a, on a host with so many other members.
func withTicks(t *testing.T, others int64, test func(*messageCluster, *tickLog)) {
	withTicksOf(t, rooms.Checkpoint(time.Second), others, test)
}

func withTicksOf(t *testing.T, d rooms.Durability, others int64, test func(*messageCluster, *tickLog)) {
	synctest.Test(t, func(t *testing.T) {
		log, tasks := &tickLog{at: map[string][]time.Time{}}, newTaskCluster(t, d)
		tasks.kind.New = func() rooms.Handler { return &tickingMessenger{log: log} }
		tasks.kind.Tasks, tasks.kind.EmptyAfter = nil, time.Hour
		c := &messageCluster{taskCluster: tasks}
		c.startHost()
		c.host.table.members.Add(others)
		c.tell("tally/a", "log")
		test(c, log)
	})
}

func (c *messageCluster) savesIn(d time.Duration) uint64 {
	r := c.host.table.find("tally/a")
	before := r.info(time.Now()).Saves
	time.Sleep(d)
	return r.info(time.Now()).Saves - before
}

func TestEmptyRoomCannotTellThatItsTicksAreDeferred(t *testing.T) {
	var calls [2][]string
	var steps [2]int
	for i, others := range []int64{0, 2 * crowd} {
		withTicks(t, others, func(c *messageCluster, log *tickLog) {
			joinAt := time.Now().Truncate(time.Second).Add(10333 * time.Millisecond)
			log.inEachTick(func(r rooms.Room) { r.Rand().Uint64() }) // it changes the room
			if n := c.savesIn(time.Until(joinAt)); n < 10 || n > 12 {
				c.t.Errorf("beside %d members: %d checkpoints in 10 s", others, n)
			}
			joined(c.t, c.host.node, "tally/a")
			steps[i] = len(slices.Compact(log.times("Tick")))
			time.Sleep(time.Second)
			synctest.Wait()
			if ticks := log.times("Tick"); len(slices.Compact(ticks[len(ticks)-20:])) != 20 {
				c.t.Errorf("beside %d members: a member's ticks were deferred", others)
			}
			log.mu.Lock()
			defer log.mu.Unlock()
			calls[i] = slices.Clone(log.calls)
		})
	}
	if !slices.Equal(calls[0], calls[1]) {
		t.Errorf("a crowded host called\n%q, and another\n%q", calls[1], calls[0])
	}
	if steps[0] < 200 || steps[1] > steps[0]/3 {
		t.Errorf("the ticks ran in %d steps on a crowded host, and in %d on another", steps[1], steps[0])
	}
}

func TestRoomsThatDeferNoTicks(t *testing.T) {
	for name, tc := range map[string]struct {
		durability rooms.Durability
		tick       time.Duration
	}{
		"no durability":       {rooms.None(), 0},
		"a short interval":    {rooms.Checkpoint(200 * time.Millisecond), 0},
		"it became expensive": {rooms.Checkpoint(time.Second), 5 * time.Millisecond},
	} {
		withTicksOf(t, tc.durability, 2*crowd, func(c *messageCluster, log *tickLog) {
			time.Sleep(3 * time.Second)
			log.inEachTick(func(rooms.Room) { time.Sleep(tc.tick) })
			time.Sleep(5 * time.Second)
			ticks := log.times("Tick")
			for i := len(ticks) - 20; i < len(ticks); i++ {
				if gap := ticks[i].Sub(ticks[i-1]); gap < 40*time.Millisecond || gap > 60*time.Millisecond {
					c.t.Fatalf("%s: %v between two ticks", name, gap)
				}
			}
		})
	}
}

func TestSlowTicksEndTheirBatch(t *testing.T) {
	withTicks(t, 2*crowd, func(c *messageCluster, log *tickLog) {
		time.Sleep(3 * time.Second)
		log.inEachTick(func(rooms.Room) { time.Sleep(200 * time.Millisecond) })
		time.Sleep(deferFor + 100*time.Millisecond)
		for range 5 {
			sent := time.Now()
			if c.tell("tally/a", "log"); time.Since(sent) > 1500*time.Millisecond {
				c.t.Errorf("a command took %v", time.Since(sent))
			}
		}
		if testutil.ToFloat64(c.host.metrics.kinds["tally"].ticksSkipped) == 0 {
			c.t.Error("no tick counts as skipped")
		}
	})
}

func TestEventWaitsForTheRestartAfterADeferredPanic(t *testing.T) {
	withTicks(t, 2*crowd, func(c *messageCluster, log *tickLog) {
		time.Sleep(3 * time.Second)
		c.tell("tally/a", "log")
		log.inEachTick(func(rooms.Room) {
			log.inEachTick(nil)
			panic("bug")
		})
		time.Sleep(120 * time.Millisecond)
		_, err := c.host.Commands.Send(c.t.Context(), "tally/a", actor.Command{Data: []byte("log")})
		if err == nil || wire.CodeOf(err).Code != wire.CodeBusy {
			c.t.Errorf("the command that woke the room got %v, want a retryable error", err)
		}
	})
}

func TestMessagesWaitForTheTickOnACrowdedHost(t *testing.T) {
	for others, want := range map[int64]bool{0: false, 2 * crowd: true} {
		withTicks(t, others, func(c *messageCluster, log *tickLog) {
			joined(c.t, c.host.node, "tally/a")
			time.Sleep(1013 * time.Millisecond)
			sent := time.Now()
			c.tell("tally/b", "tally/a hello")
			time.Sleep(time.Second)
			got := log.times("Receive")
			if len(got) != 1 || slices.Contains(log.times("Tick"), got[0]) != want || got[0].Sub(sent) > 150*time.Millisecond {
				c.t.Errorf("beside %d members: sent at %v, received at %v", others, sent, got)
			}
		})
	}
}

func TestEarlyCheckpointsOfATickingRoom(t *testing.T) {
	for _, tc := range []struct {
		name        string
		others      int64
		tick        time.Duration
		urgentEvery int // ticks
		least, most uint64
	}{
		{"few members", 0, 0, 0, 50, 70},
		{"crowded", 10 * crowd, 0, 0, 19, 22},
		{"crowded and late", 10 * crowd, 80 * time.Millisecond, 0, 9, 12},
		{"crowded, with urgent checkpoints", 10 * crowd, 0, 8, 24, 27},
	} {
		withTicks(t, tc.others, func(c *messageCluster, log *tickLog) {
			joined(c.t, c.host.node, "tally/a")
			c.tell("tally/b", "log")
			ticks := 0
			log.inEachTick(func(r rooms.Room) {
				_ = rooms.Send(r, "tally/b", []byte("more"))
				if ticks++; tc.urgentEvery > 0 && ticks%tc.urgentEvery == 0 {
					r.Durable(func() {})
				}
				time.Sleep(tc.tick)
			})
			time.Sleep(2 * time.Second)
			if n := c.savesIn(10 * time.Second); n < tc.least || n > tc.most {
				c.t.Errorf("%s: %d checkpoints in 10 s, want %d to %d", tc.name, n, tc.least, tc.most)
			}
		})
	}
}

func TestWaitingEventsWakeTheRoomAtALimit(t *testing.T) {
	b := newMailbox(8, 1000, 1)
	b.letWait(1<<evPacket | 1<<evSaved)
	b.putInternal(event{kind: evSaved})
	if b.takeSignal() {
		t.Error("the result of a checkpoint woke the room")
	}
	if b.letWait(1 << evPacket); !b.takeSignal() {
		t.Error("it did not wake the room once it could no longer wait")
	}
	for i := 1; i <= maxPackets/2+1; i++ {
		if _, wake := b.put(event{kind: evPacket, eventData: &eventData{packet: new(mail.Packet)}}, nil); wake != (i > maxPackets/2) {
			t.Fatalf("packet %d: wake is %v", i, wake)
		}
	}
}

func TestEventsDoNotWaitBehindTimers(t *testing.T) {
	b := newMailbox(1, 1, 1)
	if b.resume(); b.laneLocked() != runqueue.Timers {
		t.Error("a tick is in the lane of events")
	}
	if b.wake(); b.laneLocked() != runqueue.Events {
		t.Error("an event is in the lane of timers")
	}
}
