package sim

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

const (
	villageRoom = "village/main"

	maxCooldown = 8 * time.Second
	maxUnseen   = 500 * time.Millisecond
	// maxHonestWait is how long a player on a good line may wait for one recovery: a lease's end, and the room's wait for the others.
	maxHonestWait = 6 * time.Second
)

// honestDay checks G21. Its players come and go, have long frames and bad networks, and sometimes meet a bug. Nobody may be
// refused, held back or removed for something that she did not do.
type honestDay struct {
	s          *simulation
	durability rooms.Durability
	villagers  int // at a time
	// scripted is set if deploys only go forward, and faults are short. Builds then differ, and seats have the default grace.
	scripted bool
	visits   atomic.Int32

	mu      sync.Mutex
	ticks   int           // the highest that any instance has run
	burstAt time.Time     // when it did
	burst   time.Duration // the game's time that has passed at that moment

	// The host's crash, and the village's first panic after it. Each begins a recovery with its own wait for the others.
	crashedAt, panickedAt time.Time
}

func newHonestDay(s *simulation, r random) workload {
	return &honestDay{s: s, villagers: 2, durability: pick(r, []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()})}
}

// calmSince reports whether nothing but the day's own events has happened since a time.
func (w *honestDay) calmSince(t time.Time) bool { return w.s.delayFaults.noneSince(t) }

// crashes records that the village's host is about to crash.
func (w *honestDay) crashes() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.crashedAt = time.Now()
}

// panics records that the village is about to panic.
func (w *honestDay) panics() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.crashedAt.IsZero() && w.panickedAt.IsZero() {
		w.panickedAt = time.Now()
	}
}

// longestWait returns the longest part of a wait: before the crash, in its recovery, or after a panic has followed that.
// Other panics do not divide a wait, so a series of them cannot hold a player up unnoticed.
func (w *honestDay) longestWait(from, to time.Time) (longest time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, at := range []time.Time{w.crashedAt, w.panickedAt} {
		if at.After(from) {
			longest, from = max(longest, at.Sub(from)), at
		}
	}
	return max(longest, to.Sub(from))
}

// ticked checks G18. New ticks that run at the same moment as the one before them were seen by nobody.
func (w *honestDay) ticked(room string, n int, dt time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if room != villageRoom || n <= w.ticks {
		return
	}
	w.ticks, w.burst = n, w.burst+dt
	if now := time.Now(); now.After(w.burstAt) {
		w.burstAt, w.burst = now, 0
	}
	if w.burst >= maxUnseen+dt && w.calmSince(w.burstAt) {
		w.s.failf(room, "G18: it has run on for %v while nobody could see it", w.burst)
	}
}

func (w *honestDay) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for i := range w.villagers {
		r := r.fork()
		wg.Go(func() {
			for r.pause(ctx, 0, 5*time.Second) && !w.s.failed() {
				if i%2 == 0 {
					w.visit(r, (*villager).shop)
				} else {
					w.visit(r, (*villager).travel)
				}
			}
		})
	}
	wg.Wait()
}

func (w *honestDay) poison(r random) { w.visit(r, (*villager).meetBug) }

// villager is a new player during her visit.
type villager struct {
	*player
	*tab
	w     *honestDay
	r     random
	ctx   context.Context
	began time.Time
	steps int

	atFault   atomic.Bool  // she may have a cooldown
	inexact   atomic.Bool  // some of her steps may not count
	longFrame atomic.Int64 // as a time.Duration: how long her page takes for its next event
}

// visit lets a new player join, play and leave. All of her steps must count.
func (w *honestDay) visit(r random, play func(*villager)) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*retryFor)
	defer cancel()
	v := &villager{player: w.s.newSparedPlayer(fmt.Sprint("villager-", w.visits.Add(1))), w: w, r: r, ctx: ctx, began: time.Now()}
	joined := v.promptly("join", func() (err error) {
		v.tab, err = v.open(villageRoom, nil, nil, v.observe)
		return err
	})
	if !joined {
		return
	}
	defer v.Close()
	play(v)
	counted, err := v.room.Request(ctx, []byte(`{"type":"countSteps"}`))
	if !v.inexact.Load() && (err != nil || string(counted) != fmt.Sprint(v.steps)) {
		v.s.failf(v.name, "G21: %s of her %d steps count (%v)", counted, v.steps, err)
	}
	if err := v.room.Leave(ctx); err != nil {
		v.s.failf(v.name, "cannot leave: %v", err)
	}
	v.s.count("honest visits", 1)
}

func (v *villager) observe(_ *client.Room, e client.Event) {
	wronged := false
	switch e := e.(type) {
	case *client.Failed:
		wronged = !v.atFault.Load()
	case *client.Left:
		wronged = e.Code != wire.CodeLeft
	case *client.Skipped: // a long outage has filled her buffer
		v.inexact.Store(true)
		wronged = v.w.calmSince(v.began)
	case *client.Dropped:
		wronged = e.Code == wire.CloseFlood || e.Code == wire.CloseSlow
	}
	if wronged {
		v.s.failf(v.name, "G21: she has done nothing wrong, and gets %T %+v", e, e)
	}
	time.Sleep(time.Duration(v.longFrame.Swap(0)))
}

// promptly calls f, which must succeed, and without faults must not take long. It reports whether f has succeeded.
func (v *villager) promptly(what string, f func() error) bool {
	began := time.Now()
	err := f()
	took := time.Since(began)
	if err != nil || (v.w.longestWait(began, time.Now()) > maxHonestWait && v.w.calmSince(began)) {
		v.s.failf(v.name, "G21: her %s has taken %v (error: %v)", what, took, err)
	}
	return err == nil
}

// walk sends steps to random places from x on, at a varying rate.
func (v *villager) walk(x float64, d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end) && v.over() == nil; v.steps++ {
		if _, err := v.room.Send(fmt.Appendf(nil, `{"type":"walk","X":%v,"Mood":1}`, x+v.r.Float64())); err != nil {
			v.s.failf(v.name, "cannot walk: %v", err)
		}
		time.Sleep(v.r.between(20*time.Millisecond, 300*time.Millisecond))
	}
}

func (v *villager) order(x float64) error {
	_, err := v.room.Request(v.ctx, fmt.Appendf(nil, `{"type":"bakeryOrder","X":%v}`, x+v.r.Float64()))
	return err
}

// shop is the visit of a player on a good line, whom nothing must hold up.
func (v *villager) shop() {
	for range 1 + v.r.IntN(10) {
		v.walk(0, v.r.between(0, 3*time.Second))
		v.promptly("order", func() error { return v.order(0) })
	}
}

// travel is the visit of a player whose own device or network is in trouble.
func (v *villager) travel() {
	v.s.net.SetDelayOf(v.IP(), 20*time.Millisecond)
	v.walk(0, 3*time.Second)
	var wg sync.WaitGroup
	defer wg.Wait()
	switch v.r.IntN(5) {
	case 0:
		v.s.notef("%s has long frames", v.name)
		for range 5 {
			v.longFrame.Store(int64(v.r.between(200*time.Millisecond, 3*time.Second)))
			v.walk(0, 3*time.Second)
		}
	case 1:
		v.s.notef("%s moves to a slow network", v.name)
		v.s.net.SetDelayOf(v.IP(), 700*time.Millisecond)
		v.Sever(bothWays)
	case 2:
		v.s.notef("%s passes through a tunnel", v.name)
		d := v.r.between(time.Second, 25*time.Second)
		wg.Go(func() { v.s.partition(d, func(from, to string) bool { return from == v.IP() || to == v.IP() }) })
	case 3:
		v.s.notef("the connections of %s keep breaking", v.name)
		for range 8 {
			v.Reset()
			v.walk(0, 3*time.Second)
		}
	case 4:
		v.s.notef("%s has a narrow line", v.name)
		v.s.net.SetRateTo(v.IP(), 500)
	}
	v.walk(0, 15*time.Second)
}

// meetBug is the visit of a player who holds a key at the edge of the map, and orders from there. She can then walk away.
func (v *villager) meetBug() {
	v.walk(0, time.Second)
	v.atFault.Store(true)
	v.inexact.Store(true)
	v.walk(villageWidth, v.r.between(0, 4*time.Second))
	for range 3 {
		if v.order(villageWidth) == nil {
			v.s.failf(v.name, "an order that panics has succeeded")
		}
	}
	v.s.count("bugs met by honest players", 1)
	if v.w.calmSince(v.began) {
		time.Sleep(maxCooldown)
		v.atFault.Store(false)
		v.walk(0, time.Second)
	}
}
