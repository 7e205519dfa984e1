package sim

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

func (s *script) serveWorlds(change func(*rooms.Kind)) *worlds {
	w := newWorlds(s.simulation, s.r).(*worlds)
	kinds := w.kinds(nil)
	for i := range kinds {
		change(&kinds[i])
	}
	s.serve(kinds...)
	return w
}

// visit joins a room and leaves it.
func (s *script) visit(room string) {
	s.t.Helper()
	s.must(s.joinAs("ann", room).room.Leave(s.t.Context()))
}

func (s *script) wantRunning(w *worlds, when string, want bool, all ...string) {
	s.t.Helper()
	for _, room := range all {
		if got := w.runs(room); got != want {
			s.t.Errorf("%s: %s runs: %t, want %t", when, room, got, want)
		}
	}
}

func (s *script) restartEverything() { s.restartEverythingAfter(time.Minute) }

func (s *script) restartEverythingAfter(down time.Duration) {
	for _, n := range s.nodes {
		s.current(n).kill()
	}
	time.Sleep(down)
	for _, n := range s.nodes {
		s.start(n)
	}
	s.awaitReady()
}

func TestScriptedWorldsKeepRunning(t *testing.T) {
	runScript(t, 2, func(s *script) {
		w := s.serveWorlds(func(*rooms.Kind) {})
		all := []string{"always/a", "jalways/a", "daylong/a"}
		for _, room := range all {
			s.visit(room)
		}
		for _, event := range []struct {
			name string
			do   func()
		}{
			{"nothing", func() { time.Sleep(time.Minute) }},
			{"crashes", func() { s.replace(s.hosts[0]); s.replace(s.hosts[1]) }},
			{"drains", func() { s.stop(s.r, s.hosts[0]); s.awaitReady(); s.stop(s.r, s.hosts[1]); s.awaitReady() }},
			{"a restart of everything", s.restartEverything},
		} {
			event.do()
			time.Sleep(15 * time.Second)
			s.wantRunning(w, "after "+event.name, true, all...)
		}

		listed := s.request(http.MethodPost, "/v1/query", `{"query":"room where lasting = 'true'"}`)
		for _, room := range all {
			if !strings.Contains(listed, `"`+room+`"`) || strings.Contains(listed, "throne") {
				t.Errorf("the lasting rooms are %s, want %s", listed, all)
			}
			s.request(http.MethodPost, "/v1/stop", `{"room":"`+room+`"}`)
		}
		s.wantRunning(w, "after the stop", false, all...)
		s.restartEverything()
		s.request(http.MethodGet, roomPath("always/a"), "")
		time.Sleep(time.Minute)
		s.wantRunning(w, "after the stop, a restart and a look at it", false, all...)

		ann := s.joinAs("ann", "always/a")
		if res := s.retry(s.r, http.MethodPost, "/v1/stop", "", `{"room":"always/a"}`); res.status != http.StatusBadRequest {
			t.Errorf("the order to stop a room with a member was answered %s", res)
		}
		s.must(ann.room.Leave(s.t.Context()))
		time.Sleep(2 * time.Second) // or the crash would undo her visit
		s.restartEverything()
		time.Sleep(time.Minute)
		s.wantRunning(w, "after another visit", true, "always/a")
	})
}

func TestScriptedCrashesDoNotProlongAWorld(t *testing.T) {
	runScript(t, 1, func(s *script) {
		w := s.serveWorlds(func(k *rooms.Kind) { k.EmptyAfter = min(k.EmptyAfter, 6*time.Minute) })
		s.visit("always/a")
		end := time.Now().Add(6 * time.Minute)
		time.Sleep(3 * time.Minute)
		s.replace(s.hosts[0])
		time.Sleep(time.Until(end) - 10*time.Second)
		s.wantRunning(w, "before the end", true, "always/a")
		time.Sleep(10 * time.Second)
		s.wantRunning(w, "after the end", false, "always/a")
		s.replace(s.hosts[0])
		time.Sleep(15 * time.Second)
		s.wantRunning(w, "after the end and a crash", false, "always/a")
	})
}

func TestScriptedRefusedCreatorStartsNoWorld(t *testing.T) {
	runScript(t, 1, func(s *script) {
		w := s.serveWorlds(func(k *rooms.Kind) {
			k.Routes = append(k.Routes, rooms.OnJoin(func(*world, rooms.Room, rooms.Member, struct{}) error { return rooms.Refuse("no") }))
		})
		_, err := s.newPlayer("ann").open("always/a", nil, nil, nil)
		s.wantCode("join", err, wire.CodeRefused)
		s.wantRunning(w, "after the refusal", false, "always/a")
	})
}

func TestScriptedSenderUnloadsOnTime(t *testing.T) {
	for _, target := range []string{"throne/main", "vassal/a"} {
		t.Run(kindOf(target), func(t *testing.T) {
			runScript(t, 2, func(s *script) {
				w := newWorlds(s.simulation, s.r).(*worlds)
				kinds := w.kinds(nil)
				kinds[3].TickRate, kinds[3].New = 60, func() rooms.Handler { return &world{w: w, target: target} }
				s.serve(kinds...)
				s.visit("vassal/a")
				time.Sleep(kinds[3].EmptyAfter + 100*time.Millisecond)
				s.wantRunning(w, "after its EmptyAfter", false, "vassal/a")
				if s.hostOf("vassal/a") != nil {
					t.Error("the room is still loaded")
				}
			})
		})
	}
}

// factory has 5,000 things that move in every tick, and a cursor for each player.
type factory struct {
	rooms.Base
	state struct {
		Cursors map[rooms.MemberID]*thing
		Things  rooms.Near[int, *thing] `share:"every=1s"`
	}
}

type thing struct {
	X, Y     float64 `share:"1/8"`
	Progress uint8
}

func (x *thing) At() (_, _ float64) { return x.X, x.Y }

func (f *factory) State() any                         { return &f.state }
func (f *factory) Shared() rooms.View                 { return &f.state }
func (f *factory) Eye(rooms.Member) (_, _, _ float64) { return 0, 0, 1e6 }

func (f *factory) Start(rooms.Room, rooms.Start) {
	f.state.Cursors, f.state.Things = map[rooms.MemberID]*thing{}, rooms.Near[int, *thing]{}
	for i := range 5000 {
		f.state.Things[i] = &thing{X: float64(i % 70), Y: float64(i / 70)}
	}
}

func (f *factory) Tick(r rooms.Room, _ time.Duration) {
	for m := range r.Members {
		f.state.Cursors[m.ID()] = &thing{X: r.Rand().Float64() * 100, Y: r.Rand().Float64() * 100}
	}
	for _, x := range f.state.Things {
		x.X, x.Y, x.Progress = x.X+1, x.Y-1, x.Progress+7
	}
}

func TestScriptedLargeWorldFitsASmallLine(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.serve(rooms.Kind{Name: "factory", New: func() rooms.Handler { return new(factory) }})
		var bytes, frames atomic.Int64
		tap := &wiretap{received: func(msg []byte) { bytes.Add(int64(len(msg))); frames.Add(1) }}
		ann, err := s.newPlayer("ann").open("factory/a", nil, tap, nil)
		s.must(err)
		defer ann.Close()
		for range 7 {
			s.joinAs("bob", "factory/a")
		}
		time.Sleep(time.Second)
		var before, after factory
		s.must(ann.room.Sees(&before.state))
		bytes.Store(0)
		frames.Store(0)
		const seconds = 5
		time.Sleep(seconds * time.Second)
		s.must(ann.room.Sees(&after.state))
		if rate := bytes.Load() / seconds; rate > 40_000 || frames.Load() < 20*seconds {
			t.Errorf("a player gets %d bytes and %d frames per second, want at most 40,000 and at least 20", rate, frames.Load()/seconds)
		}
		if n := len(after.state.Things); n != 5000 || len(after.state.Cursors) != 8 {
			t.Fatalf("she sees %d things and %d cursors", n, len(after.state.Cursors))
		}
		if ticks := after.state.Things[0].X - before.state.Things[0].X; ticks < 20*(seconds-1) {
			t.Errorf("the things have moved by %v ticks in %d s", ticks, seconds)
		}
	})
}
