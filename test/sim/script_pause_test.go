package sim

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// stopwatch is a room whose ticks wait for all players. Each tick sends a message.
type stopwatch struct {
	rooms.Base
	ticks int
}

const stopwatchRoom = "stopwatch/s1"

func (g *stopwatch) State() any                                 { return &g.ticks }
func (*stopwatch) Input(rooms.Room, rooms.Member, []byte) error { return nil }
func (*stopwatch) Recovered(rooms.Room, time.Duration)          {}

func (g *stopwatch) Tick(r rooms.Room, _ time.Duration) {
	g.ticks++
	r.All().Ephemeral([]byte("tick"))
}

// pauseWatcher is a client of a stopwatch. It checks that no tick arrives while it is told that the room is paused, and
// that it does not wait for two seconds without being told.
type pauseWatcher struct {
	*player

	mu        sync.Mutex
	paused    bool      // guarded by mu, as is the rest
	heard     time.Time // the last of the frames that it follows
	attached  time.Time
	firstTick time.Time // since attached
	pauses    int
}

func (w *pauseWatcher) received(msg []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now, wasPaused := time.Now(), w.paused
	switch wire.TypeOf(msg) {
	case wire.TypeJoined, wire.TypeAttached:
		w.paused, w.heard, w.attached, w.firstTick = false, now, now, time.Time{}
	case wire.TypePaused:
		f, err := wire.DecodePaused(msg)
		if err != nil {
			w.s.failf(w.name, "paused: %v", err)
		}
		w.paused = f.Paused
		if f.Paused {
			w.pauses++
		}
	case wire.TypeEphemeral:
		if w.paused {
			w.s.failf(w.name, "gets a tick while the room is said to be paused")
		}
		if w.firstTick.IsZero() {
			w.firstTick = now
		}
	default:
		return
	}
	if still := now.Sub(w.heard); !wasPaused && still > 2*time.Second {
		w.s.failf(w.name, "was not told why the room stood still for %v", still)
	}
	w.heard = now
}

// result returns when the client last attached, when its next tick arrived, and of how many pauses it was told.
func (w *pauseWatcher) result() (attached, firstTick time.Time, pauses int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.firstTick.IsZero() {
		w.s.failf(w.name, "the room has not gone on")
	}
	return w.attached, w.firstTick, w.pauses
}

// withStopwatch runs a script for each durability. Its argument opens a client with a round-trip time.
func withStopwatch(t *testing.T, drainSpread string, f func(s *script, open func(name string, mode wire.Mode, rtt time.Duration) *pauseWatcher)) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		runScript(t, 1, func(s *script) {
			s.gatewayFlags = []string{"--drain-spread", drainSpread}
			s.serve(rooms.Kind{
				Name: "stopwatch", New: func() rooms.Handler { return &stopwatch{} }, Routes: []rooms.Route{rooms.OnInput((*stopwatch).Input)},
				Durability: d, TickRate: 10, Grace: longGrace, MaxSpectators: 1,
			})
			s.createRoom(stopwatchRoom)
			var tabs []*tab
			defer func() {
				for _, t := range tabs {
					t.Close()
				}
			}()
			f(s, func(name string, mode wire.Mode, rtt time.Duration) *pauseWatcher {
				w := &pauseWatcher{player: s.newPlayer(name)}
				s.net.SetDelayOf(w.IP(), rtt/2)
				t, err := w.openAs(mode, stopwatchRoom, nil, &wiretap{received: w.received}, nil)
				s.must(err)
				tabs = append(tabs, t)
				return w
			})
		})
	}
}

// The gateways crash, so nobody knows that a player has gone, and the room waits.
func TestScriptedClientsLearnThatTheRoomWaits(t *testing.T) {
	withStopwatch(t, "0s", func(s *script, open func(string, wire.Mode, time.Duration) *pauseWatcher) {
		const rtt = 200 * time.Millisecond
		watchers := []*pauseWatcher{open("ann", wire.ModeJoin, rtt), open("fan", wire.ModeSpectate, rtt)}
		open("cyd", wire.ModeJoin, rtt).PowerOff()
		for _, n := range s.gateways {
			s.current(n).kill()
		}
		time.Sleep(time.Second)
		for _, n := range s.gateways {
			s.start(n)
		}
		time.Sleep(25 * time.Second)
		for _, w := range watchers {
			if _, _, pauses := w.result(); pauses == 0 {
				s.failf(w.name, "was told of no pause")
			}
		}
	})
}

// In a planned restart, the room waits for a player who is far away, and not for one whose path has just died.
func TestScriptedRestartWaitsOnlyForPlayersWhoAreThere(t *testing.T) {
	for _, hostsToo := range []bool{false, true} {
		withStopwatch(t, "0s", func(s *script, open func(string, wire.Mode, time.Duration) *pauseWatcher) {
			const near, far = 200 * time.Millisecond, 600 * time.Millisecond
			ann, bob := open("ann", wire.ModeJoin, near), open("bob", wire.ModeJoin, far)
			cyd := open("cyd", wire.ModeJoin, near)
			s.net.Pause(cyd.IP())
			defer cyd.Kill()
			groups := [][]*node{s.gateways}
			if hostsToo {
				groups = append(groups, s.hosts)
			}
			for _, nodes := range groups {
				var stopping sync.WaitGroup
				for _, n := range nodes {
					p := s.current(n)
					stopping.Go(func() { p.stop(); <-p.ended })
				}
				stopping.Wait()
			}
			for _, n := range slices.Concat(groups...) {
				s.start(n)
			}
			time.Sleep(30 * time.Second)
			annBack, goesOn, _ := ann.result()
			bobBack, _, _ := bob.result()
			last := slices.MaxFunc([]time.Time{annBack, bobBack}, time.Time.Compare)
			if waited := goesOn.Sub(last); waited < 0 || waited > 3*far {
				s.failf(stopwatchRoom, "went on %v after the last player who was there had returned", waited)
			}
		})
	}
}

// A gateway moves its players to another one. The path of one of them has just died.
func TestScriptedDrainDoesNotWaitForASilentPlayer(t *testing.T) {
	for _, spread := range []string{"0s", "1s", "5s"} {
		withStopwatch(t, spread, func(s *script, open func(string, wire.Mode, time.Duration) *pauseWatcher) {
			const rtt = 200 * time.Millisecond
			from, to := s.gateways[0], s.gateways[1]
			s.current(to).kill()
			ann, cyd := open("ann", wire.ModeJoin, rtt), open("cyd", wire.ModeJoin, rtt)
			s.start(to)
			s.awaitReady()
			s.net.Pause(cyd.IP())
			defer cyd.Kill()
			s.current(from).stop()
			time.Sleep(30 * time.Second)
			if back, goesOn, _ := ann.result(); goesOn.Sub(back) > 3*rtt {
				s.failf(stopwatchRoom, "spread %s: went on %v after ann had returned", spread, goesOn.Sub(back))
			}
		})
	}
}

// A client keeps its first connection, but the resumes on those that it has abandoned arrive all the same: with its latest
// token or an older one, twice each, at either gateway.
func TestScriptedAbandonedConnectionsReplaceNobody(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.serve(rooms.Kind{Name: "desk", New: func() rooms.Handler { return &desk{} }, Routes: deskRoutes, Grace: longGrace})
		p := s.newPlayer("racer")
		join := func(urls []string, tap *wiretap) (*tab, error) {
			c, err := client.Dial(s.t.Context(), client.Config{
				URLs: urls, Token: playerToken(p.name), NetDial: tap.wrap(p.dial), Instance: wire.Instance{7},
			})
			s.must(err)
			r, err := c.Join(s.t.Context(), wire.ModeJoinOrCreate, "desk", "d1", nil)
			return &tab{c, r}, err
		}
		var latest atomic.Pointer[[]byte]
		live, err := join(s.gatewayURLs(), &wiretap{received: func(msg []byte) {
			if token := resumeToken(msg); token != nil {
				latest.Store(&token)
			}
		}})
		s.must(err)
		defer live.Close()
		var tokens [][]byte
		for range 4 {
			tokens = append(tokens, *latest.Load())
			for _, token := range slices.Backward(tokens) {
				for _, url := range s.gatewayURLs() {
					abandoned, _ := join([]string{url}, &wiretap{resume: token}) // an old token is refused
					abandoned.Close()
				}
				if _, err := live.room.Request(s.t.Context(), nil); err != nil {
					s.failf(deskRoom, "the client has lost its membership to itself: %v", err)
					return
				}
			}
		}
	})
}
