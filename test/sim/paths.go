package sim

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/harness/load"
	"github.com/limpet-games/limpet/test/kinds/ledger"
	"github.com/limpet-games/limpet/test/support/simnet"
)

const (
	bothWays = simnet.Up | simnet.Down

	searchAttempt  = 3600 * time.Millisecond // the least time for which a client waits for a socket that does not open
	betweenMishaps = 12 * time.Second        // after which a client has forgotten a doubt
)

// silencePaths lets the connections of some players die without an error. In the end they deliver what they have held.
func (s *simulation) silencePaths(r random) {
	var wg sync.WaitGroup
	for _, p := range s.somePlayers(r) {
		lost, d := pick(r, []simnet.Direction{simnet.Up, simnet.Down, bothWays}), duration(r)
		s.faultf("silence the connections of %s for %v (up: %t, down: %t)", p.name, d, lost&simnet.Up != 0, lost&simnet.Down != 0)
		wg.Go(func() {
			defer p.Sever(lost)()
			time.Sleep(d)
		})
	}
	wg.Wait()
}

// paths has players whose own network fails without an error (G19). Package check verifies their inputs and messages.
type paths struct {
	s    *simulation
	kind rooms.Kind
}

// A mishap is something that happens to a player's network.
type mishap struct {
	name   string
	lost   simnet.Direction // by the present connection
	tunnel time.Duration    // for which no new connection opens either
	twice  bool             // the next connection dies too, with the resume on its way
}

var mishaps = []mishap{
	{name: "a switch", lost: bothWays},
	{name: "lost requests", lost: simnet.Up},
	{name: "lost responses", lost: simnet.Down},
	{name: "a gap that ends in the race", tunnel: 1200 * time.Millisecond},
	{name: "a tunnel", tunnel: 8 * time.Second},
	{name: "a tunnel to another network", lost: bothWays, tunnel: 22 * time.Second},
	{name: "two switches", lost: bothWays, twice: true},
	{name: "a lost response to the resume", lost: simnet.Down, twice: true},
}

func newPaths(s *simulation, _ random) workload {
	w := &paths{s: s, kind: ledger.JournalKind("paths")}
	w.kind.Grace = longGrace
	return w
}

func (w *paths) kinds(*process) []rooms.Kind { return []rooms.Kind{w.kind} }

func (w *paths) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for _, name := range []string{"walker", "rider"} {
		r := r.fork()
		rtt, every := r.between(0, 400*time.Millisecond), pick(r, []time.Duration{200 * time.Millisecond, 3 * time.Second})
		wg.Go(func() {
			w.roam(name, rtt, every, func(p *roamer) {
				for r.pause(ctx, betweenMishaps, betweenMishaps+3*time.Second) {
					p.suffer(pick(r, mishaps), !r.oneIn(3))
				}
			})
		})
	}
	wg.Wait()
}

// roamer is a player with a room of her own.
type roamer struct {
	*player
	member    *load.Player
	rtt       time.Duration
	onDropped atomic.Pointer[func()] // called once, before the next connection carries a frame
}

// roam lets a player send inputs at an interval while travel runs, and then checks her history.
func (w *paths) roam(name string, rtt, every time.Duration, travel func(*roamer)) {
	s, room := w.s, w.kind.Name+"/"+name+"0"
	p := &roamer{player: s.newSparedPlayer(name), rtt: rtt}
	s.net.SetDelayOf(p.IP(), rtt/2)
	joining, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	fleet, err := load.Join(joining, load.Config{
		URLs: s.gatewayURLs(), Token: playerToken(name), Kind: w.kind.Name, Prefix: name, Rooms: 1, PerRoom: 1,
		Record: true, Began: s.history.start, Insist: true, Journaled: true, NetDial: p.dial,
		OnEvent: func(_ *load.Player, e client.Event) { p.observe(room, e) },
	})
	if err != nil {
		s.failf(name, "%v", err)
		return
	}
	defer fleet.Close()
	p.member = fleet.Players[0]

	playing, stop := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		for playing.Err() == nil && p.send() != 0 {
			sleep(playing, every)
		}
	})
	travel(p)
	stop()
	wg.Wait()
	if err := (&inputs{s: s}).verify(fleet, w.kind, room); err != nil {
		s.failf(name, "%v", err)
	}
}

func (p *roamer) observe(room string, e client.Event) {
	p.s.noteEvent(p.name, room, e)
	switch e := e.(type) {
	case *client.Left:
		p.s.failf(p.name, "has lost her seat with %v: %s", e.Code, e.Text)
	case *client.Dropped:
		if f := p.onDropped.Swap(nil); f != nil {
			(*f)()
		}
	}
}

// send sends an input and returns its number, or 0 after a failure.
func (p *roamer) send() uint64 {
	n, err := p.member.Send()
	if err != nil {
		p.s.failf(p.name, "%v", err)
	}
	return n
}

// timeToPlay returns how long it takes until the player learns that a new input was applied.
func (p *roamer) timeToPlay() time.Duration {
	began, n := time.Now(), p.send()
	for uint64(p.member.Room.Status().Applied) < n && time.Since(began) < retryFor {
		time.Sleep(25 * time.Millisecond)
	}
	return time.Since(began)
}

// promptly is how soon the player plays again: a second and three round trips to doubt, four to resume, one for the
// input, and the delay of its ack.
func (p *roamer) promptly() time.Duration { return 1300*time.Millisecond + 8*p.rtt }

// suffer causes a mishap, and checks how soon she plays again. With deliversLate, the abandoned connections then come back to life.
func (p *roamer) suffer(m mishap, deliversLate bool) {
	s, began, dials := p.s, time.Now(), p.member.Dials()
	s.faultf("%s has %s", p.name, m.name)
	heals := make(chan func(), 2)
	sever := func() { heals <- p.Sever(m.lost) }
	limit, maxDials := p.promptly(), 1+int64(m.tunnel/searchAttempt)
	if m.lost != 0 {
		sever()
	}
	if m.lost == simnet.Up { // the gateway's last message may end a first doubt
		limit, maxDials = 2*limit, maxDials+1
	}
	if m.twice {
		p.onDropped.Store(&sever)
		limit, maxDials = 2*limit+3*time.Second, maxDials+1 // a client allows for a large state, and delays frequent attempts
	}
	if m.tunnel > 0 {
		s.partition(m.tunnel, func(from, to string) bool { return from == p.IP() || to == p.IP() })
		maxDials++
	}
	took := p.timeToPlay()
	p.onDropped.Store(nil)
	dials = p.member.Dials() - dials
	s.notef("%s plays %v after %s, with %d attempts", p.name, took, m.name, dials)
	if s.delayFaults.noneSince(began.Add(-betweenMishaps)) && s.sheds.noneSince(began.Add(-betweenMishaps)) {
		s.count("paths replaced in time", 1)
		if took > limit || dials > maxDials {
			s.failf(p.name, "plays %v after %s, with %d attempts: want at most %v and %d", took, m.name, dials, limit, maxDials)
		}
	}
	for deliversLate && len(heals) > 0 {
		(<-heals)()
	}
	if m.twice {
		time.Sleep(betweenMishaps)
	}
}
