//go:build e2e

// Package hostile attacks its own gateway as an anonymous client could, and checks that other players are not affected.
package hostile

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/load"
	"github.com/limpet-games/limpet/test/kinds/ledger"
	"github.com/limpet-games/limpet/test/support/wait"
)

// target is a cluster with players in it.
type target struct {
	t     *testing.T
	c     *cluster.Cluster
	addr  string // of its gateway
	fleet *load.Fleet
	long  bool // the long form

	mu    sync.Mutex
	sent  map[string]map[uint64]time.Time // by player and input; guarded by mu
	times []time.Duration                 // from an input to its echo; guarded by mu
	fails []string                        // what happened to players; guarded by mu
}

const perRoom = 10

// Players beside the attackers: fewer in the short form, for machines that run
// other tests meanwhile.
const shortPlayers, longPlayers = 150, 500

func begin(t *testing.T, gatewayFlags ...string) *target {
	t.Helper()
	dir := t.TempDir()
	if keep := os.Getenv("LIMPET_E2E_LOGS"); keep != "" {
		dir = keep
	}
	cfg, err := cluster.Build(t.Context(), t.TempDir(), 1, 1)
	if err != nil {
		t.Fatal(err)
	}
	cfg.Dir, cfg.Log = dir, t.Output()
	// Attackers choose their addresses by X-Forwarded-For.
	cfg.Edge = []string{"--insecure-anonymous", "--trusted-proxies", "127.0.0.0/8", "--log-level", "info"}
	cfg.Edge = append(cfg.Edge, gatewayFlags...)
	c, err := cluster.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Stop() })
	players := shortPlayers
	if isLong() {
		players = longPlayers
	}
	x := &target{t: t, c: c, long: isLong(), addr: strings.TrimPrefix(c.URLs()[0], "ws://"), sent: map[string]map[uint64]time.Time{}}
	x.fleet, err = load.Join(t.Context(), load.Config{
		URLs: c.URLs(), Kind: "ledger", Rooms: players / perRoom, PerRoom: perRoom, OnEvent: x.heard,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(x.fleet.Close)
	return x
}

func (x *target) heard(p *load.Player, e client.Event) {
	switch e := e.(type) {
	case *client.Message:
		var note ledger.Note
		if json.Unmarshal(e.Payload, &note) != nil || note.Client != p.Name {
			return
		}
		x.mu.Lock()
		defer x.mu.Unlock()
		if at, ok := x.sent[p.Name][note.N]; ok {
			x.times = append(x.times, time.Since(at))
			delete(x.sent[p.Name], note.N)
		}
	case *client.Dropped, *client.Left, *client.Rewound, *client.Gap:
		x.mu.Lock()
		defer x.mu.Unlock()
		x.fails = append(x.fails, fmt.Sprintf("%s: %T %+v", p.Name, e, e))
	}
}

// play sends two inputs a second for each player until ctx is done.
func (x *target) play(ctx context.Context) {
	players := len(x.fleet.Players)
	tick := time.NewTicker(time.Second / time.Duration(2*players))
	defer tick.Stop()
	for i := 0; ; i++ {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		p := x.fleet.Players[i%players]
		x.mu.Lock()
		if x.sent[p.Name] == nil {
			x.sent[p.Name] = map[uint64]time.Time{}
		}
		x.sent[p.Name][p.Sent()+1] = time.Now()
		x.mu.Unlock()
		if _, err := p.Send(); err != nil {
			x.mu.Lock()
			x.fails = append(x.fails, err.Error())
			x.mu.Unlock()
		}
	}
}

// p99 is of the echoes since it was last asked.
func (x *target) p99() (time.Duration, int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	times := x.times
	x.times = nil
	if len(times) == 0 {
		return 0, 0
	}
	slices.Sort(times)
	return times[len(times)*99/100], len(times)
}

// metric reads one of the gateway's, without labels.
func (x *target) metric(name string) float64 {
	x.t.Helper()
	m := regexp.MustCompile(`(?m)^` + name + ` (\S+)$`).FindStringSubmatch(x.get("/metrics"))
	if m == nil {
		panic("no metric " + name)
	}
	v, err := strconv.ParseFloat(m[1], 64)
	if err != nil {
		panic(err)
	}
	return v
}

func (x *target) get(path string) string {
	x.t.Helper()
	resp, err := http.Get(x.c.Gateways[0].Ops(path))
	if err != nil {
		panic(err) // the gateway is gone; not only the test's goroutine asks
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		panic(err)
	}
	return string(b)
}

// heap returns the bytes that the gateway keeps alive.
func (x *target) heap() float64 {
	x.get("/debug/pprof/heap?gc=1")
	return x.metric("go_memstats_heap_alloc_bytes")
}

func (x *target) cpu() float64 { return x.metric("process_cpu_seconds_total") }

// patience bounds every wait, and cutWithin the time until an attacker is cut.
const (
	patience  = 20 * time.Second
	cutWithin = 5 * time.Second
)

// lasting returns how long each attack goes on: LIMPET_HOSTILE, or a second.
func lasting(t *testing.T) time.Duration {
	s := os.Getenv("LIMPET_HOSTILE")
	if s == "" {
		return time.Second
	}
	d, err := time.ParseDuration(s)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func isLong() bool { return os.Getenv("LIMPET_HOSTILE") != "" }

// floor is below what a p99 says nothing: attackers, gateway, host, store and
// players share two cores, and the first of them take what they get. The short
// form runs beside other tests, and finds stalls alone.
func (x *target) floor() time.Duration {
	if x.long {
		return 10 * time.Millisecond
	}
	return 400 * time.Millisecond
}

// What attackers may cost, besides: outbox and 64 KiB each, within the noise of a
// heap that others use too; and of the gateway's time, seconds a second.
const (
	outboxMost = 256 << 10
	costEach   = outboxMost + 64<<10
	heapNoise  = 8 << 20
	cpuMost    = 0.9
)

func TestHostile(t *testing.T) {
	x := begin(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var wg sync.WaitGroup
	wg.Go(func() { x.play(ctx) })
	long := lasting(t)
	time.Sleep(2 * time.Second) // play without attackers: this is what they are measured against
	x.p99()
	time.Sleep(2 * time.Second)
	quiet, n := x.p99()
	if n < len(x.fleet.Players) {
		t.Fatalf("%d echoes in 2 s", n)
	}
	heap, goroutines := x.heap(), x.metric("go_goroutines")
	t.Logf("quiet: p99 %v of %d echoes, heap %.1f MiB, %.0f goroutines", quiet, n, heap/(1<<20), goroutines)
	for _, a := range attacks {
		t.Run(a.name, func(t *testing.T) {
			x.t = t
			// A machine that others use is slow without any attack: what it is
			// just then, without one, is what the attack is held against.
			most := quiet
			for try := 1; ; try++ {
				if x.long || try > 1 {
					most = max(most, x.measure(t, "without an attack", func(*testing.T, *target) {}, long/3).p99)
				}
				got := x.measure(t, a.name, a.run, long)
				got.check(t, a.attackers)
				bound := 2 * max(most, x.floor())
				if got.p99 <= bound {
					break
				}
				if try == tries {
					t.Fatalf("players' p99 is above %v each of %d times", bound, tries)
				}
			}
		})
	}
	x.t = t
	cancel()
	wg.Wait()
	x.aftermath(heap, goroutines)
}

// tries bounds how often an attack is measured, since others may use the machine.
const tries = 3

// measured tells what an attack cost.
type measured struct {
	p99    time.Duration // of the players
	cpu    float64       // of the gateway, seconds a second
	heap   float64       // bytes that the gateway kept alive more than before, at most
	outbox float64       // bytes that waited for one socket, at most
}

// check holds an attack by n attackers at once to what they may cost.
func (m measured) check(t *testing.T, n int) {
	t.Helper()
	if most := float64(n*costEach + heapNoise); m.heap > most {
		t.Errorf("%d attackers cost %.1f MiB, want %.1f at most", n, m.heap/(1<<20), most/(1<<20))
	}
	if m.cpu > cpuMost {
		t.Errorf("the gateway spent %.2f s a second, want %v at most", m.cpu, cpuMost)
	}
	if m.outbox > outboxMost {
		t.Errorf("%.0f bytes waited for one socket, want %d at most", m.outbox, outboxMost)
	}
}

// measure keeps an attack up.
func (x *target) measure(t *testing.T, what string, attack func(*testing.T, *target), long time.Duration) (m measured) {
	t.Helper()
	x.p99()
	before := x.heap()
	watched := x.watchMemory(before)
	defer watched() // also where the attack fails
	cpu, began := x.cpu(), time.Now()
	for round := 1; round == 1 || time.Since(began) < long; round++ {
		attack(t, x)
		time.Sleep(time.Until(began.Add(time.Duration(round) * time.Second)))
	}
	took := time.Since(began)
	var n int
	m = watched()
	m.cpu = (x.cpu() - cpu) / took.Seconds()
	m.p99, n = x.p99()
	t.Logf("%s, %.1f s: gateway's CPU %.2f s a second, heap +%.1f MiB, %.0f KiB in one outbox, players' p99 %v of %d",
		what, took.Seconds(), m.cpu, m.heap/(1<<20), m.outbox/(1<<10), m.p99.Round(10*time.Microsecond), n)
	return m
}

// watchMemory looks at what the gateway keeps alive, and what waits in it for one
// socket, until the function that it returns is called, which tells the most.
func (x *target) watchMemory(before float64) func() measured {
	stop, ended := make(chan struct{}), make(chan struct{})
	var most measured
	go func() {
		defer close(ended)
		for {
			select {
			case <-stop:
				return
			case <-time.After(700 * time.Millisecond):
				most.heap = max(most.heap, x.heap()-before)
				most.outbox = max(most.outbox, x.metric("limpet_gateway_outbox_most_bytes"))
			}
		}
	}()
	return sync.OnceValue(func() measured {
		close(stop)
		<-ended
		return most
	})
}

// aftermath checks that the players lost nothing and the gateway kept nothing.
func (x *target) aftermath(heap, goroutines float64) {
	t := x.t
	t.Helper()
	open := 0.0
	defer func() {
		if t.Failed() {
			t.Logf("%.0f connections are open", open)
		}
	}()
	wait.Until(t, "attackers' connections gone", func() bool {
		open = x.metric("limpet_gateway_connections")
		return open == float64(len(x.fleet.Players))
	})
	wait.Until(t, "goroutines back", func() bool { return x.metric("go_goroutines") <= goroutines+20 })
	wait.Until(t, "memory back", func() bool { return x.heap() <= heap*1.25+4<<20 })
	t.Logf("after: heap %.1f MiB, was %.1f", x.heap()/(1<<20), heap/(1<<20))
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := x.fleet.Settle(ctx); err != nil {
		t.Error(err)
	}
	books, err := x.fleet.Books(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range x.fleet.Players {
		applied := books[p.RoomName].Applied[p.Name].Numbers()
		if uint64(len(applied)) != p.Sent() || !slices.IsSorted(applied) {
			t.Errorf("%s sent %d inputs, its room has %d", p.Name, p.Sent(), len(applied))
		}
	}
	for room, b := range books {
		if len(b.Applied) != perRoom {
			t.Errorf("%s has inputs of %d, want of its %d players alone", room, len(b.Applied), perRoom)
		}
	}
	x.wantPlayersUndisturbed()
}
