package sim

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
)

// enterTurnstiles has a player in one room of each of the kinds, all on one host and with an input that may be unsaved.
func (s *script) enterTurnstiles(n *node, kinds ...rooms.Kind) (all commuters) {
	for _, k := range kinds {
		all = append(all, s.newCommuter(k.Name+"/a"))
		s.moveTo(k.Name+"/a", n)
	}
	time.Sleep(time.Second)
	all.pass()
	return all
}

func TestScriptedRestartsInPlaceGoUnnoticed(t *testing.T) {
	for hosts := 1; hosts <= 2; hosts++ {
		runScript(t, hosts, func(s *script) {
			s.mixBuilds()
			s.serve(turnstileKinds...)
			all := s.enterTurnstiles(s.hosts[0], turnstileKinds...)
			defer all.close()
			for _, load := range []time.Duration{0, time.Second, restartWithin - 3*time.Second} {
				got := s.restartInPlace(s.r, s.hosts[0], func(random, *process, *launch) { time.Sleep(load) })
				if want := (restartReport{Rooms: len(all), Shared: len(all)}); got != want {
					s.t.Errorf("a successor that starts after %v reports %+v, want %+v", load, got, want)
				}
				all.pass()
				all.wantUndisturbed()
			}
		})
	}
}

// A crash at any point loses no input. One that leaves a complete file rewinds nobody.
func TestScriptedCrashesDuringARestartInPlace(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.serve(turnstileKinds...)
		all := s.enterTurnstiles(s.hosts[0], turnstileKinds[:2]...)
		defer all.close()
		for _, point := range []string{
			"handover.committed", "handover.announced", "handover.written", "adopt.found", "adopt.taken", "adopt.claimed", "adopt.resumed",
		} {
			crashed := s.at(point, (*process).kill)
			s.restartInPlace(s.r, s.hosts[0], loadProgram)
			crashed()
			all.pass()
			if point == "handover.committed" {
				all.wantUndisturbed()
			}
		}
	})
}

func TestScriptedSuccessorNeverComes(t *testing.T) {
	runScript(t, 2, func(s *script) {
		s.serve(turnstileKinds...)
		all := s.enterTurnstiles(s.hosts[0], turnstileKinds[:2]...)
		defer all.close()
		s.restartInPlace(s.r, s.hosts[0], func(_ random, _ *process, next *launch) {
			next.sockets.Kill()
			began := time.Now()
			all.pass()
			if took := time.Since(began); took < restartWithin-time.Second || took > restartWithin+settleTime {
				s.t.Errorf("the other host has taken over after %v, want about %v", took, restartWithin)
			}
		})
		p := s.current(s.hosts[0])
		if got, want := s.awaitReport(p, p.adopted), len(all); got.Rooms != want || got.Shared > 0 {
			s.t.Errorf("a later process reports %+v, want it to discard %d outdated rooms", got, want)
		}
		all.pass()
	})
}

func TestScriptedStopDuringARestartInPlace(t *testing.T) {
	for hosts := 1; hosts <= 2; hosts++ {
		runScript(t, hosts, func(s *script) {
			s.serve(turnstileKinds...)
			n := s.hosts[0]
			all := s.enterTurnstiles(n, turnstileKinds[:2]...)
			defer all.close()
			n.stopping.Store(true)
			s.at("handover.announced", func(p *process) {
				p.stop()
				time.Sleep(time.Millisecond)
			})
			s.current(n).daemon.Restart()
			if got := s.followRestart(s.r, s.current(n), loadProgram); got.Rewound+got.Lost > 0 || got.Error != "" {
				s.t.Errorf("the successor reports %+v", got)
			}
			if !eventually(settleTime, s.current(n).Dead) {
				s.t.Fatal("the host has ignored SIGTERM")
			}
			s.start(n)
			all.pass()
			if hosts > 1 {
				all.wantUndisturbed()
			}
		})
	}
}

// A room writes itself to shared memory just after its host has given up waiting, and has listed it as left to the store.
func TestScriptedRoomIsLateForItsHandover(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.serve(turnstileKinds...)
		c := s.newCommuter("turnstile/a")
		defer c.Close()
		s.at("input.applied", func(*process) {
			listed := make(chan struct{})
			s.at("handover.written", func(*process) {
				close(listed)
				time.Sleep(100 * time.Millisecond)
			})
			<-listed
		})
		c.send()
		time.Sleep(time.Second)
		if got, want := s.restartInPlace(s.r, s.hosts[0], loadProgram), (restartReport{Rooms: 1, Shared: 1}); got != want {
			s.t.Errorf("the successor reports %+v, want %+v", got, want)
		}
		c.pass()
	})
}

// Both hosts of a machine stop during an outage. The one that starts first must not restore the other's rooms from the store.
func TestScriptedNeighborsLeaveRoomsInSharedMemory(t *testing.T) {
	runScript(t, 2, func(s *script) {
		s.hosts[1].beside = s.hosts[0]
		s.serve(turnstileKinds...)
		all := s.enterTurnstiles(s.hosts[0], turnstileKinds[0])
		defer all.close()
		s.store.outages.Add(1)
		time.Sleep(5 * time.Second)
		all.pass()
		for _, n := range s.hosts {
			s.current(n).stop()
			<-s.current(n).ended
		}
		time.Sleep(restartWithin)
		s.store.outages.Add(-1)
		s.start(s.hosts[1])
		time.Sleep(8 * time.Second)
		s.start(s.hosts[0])
		p := s.current(s.hosts[0])
		if got, want := s.awaitReport(p, p.adopted), (restartReport{Rooms: 1, Shared: 1}); got != want {
			s.t.Errorf("the host reports %+v, want %+v", got, want)
		}
		all.pass()
	})
}

// kindsByBuild is a workload that only serves kinds.
type kindsByBuild struct {
	workload
	builds [][]rooms.Kind
}

func (w kindsByBuild) kinds(p *process) []rooms.Kind { return w.builds[p.build] }

// serveUpgrade starts the cluster with one build, and then installs another.
func (s *script) serveUpgrade(first, second []rooms.Kind) {
	s.nextBuild = nil
	s.serveKindsOf(kindsByBuild{builds: [][]rooms.Kind{first, second}})
	s.nextBuild = func() int { return 1 }
}

func (s *script) wantRestartRefused(n *node, why string) {
	s.t.Helper()
	if got := s.restartInPlace(s.r, n, loadProgram); !strings.Contains(got.Error, why) {
		s.t.Errorf("the restart reports %+v, want an error with %q", got, why)
	}
}

func TestScriptedRestartAfterOneThatLeftItsMarker(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.serve(turnstileKinds...)
		n := s.hosts[0]
		s.current(n).stuck.Store(&[]string{"RenewLease"})
		s.wantRestartRefused(n, "extend lease")
		s.current(n).stuck.Store(nil)
		time.Sleep(restartWithin + settleTime)
		if got := s.restartInPlace(s.r, n, loadProgram); got.Error != "" {
			s.t.Errorf("the second restart reports %+v", got)
		}
	})
}

// The outage may have been noticed when the restart is ordered, or show only in the write of the marker.
func TestScriptedRestartWaitsOutAShortOutage(t *testing.T) {
	runScript(t, 2, func(s *script) {
		s.serve(turnstileKinds...)
		n := s.hosts[0]
		all := s.enterTurnstiles(n, turnstileKinds...)
		defer all.close()
		for _, before := range []time.Duration{0, 2 * time.Second} {
			s.store.outages.Add(1)
			time.Sleep(before)
			time.AfterFunc(3*time.Second, func() { s.store.outages.Add(-1) })
			s.request(http.MethodPost, "/v1/restart", fmt.Sprintf(`{"host":%q}`, n.name))
			if got, want := s.followRestart(s.r, s.current(n), loadProgram), (restartReport{Rooms: len(all), Shared: len(all)}); got != want {
				s.t.Fatalf("%s into an outage, the restart reports %+v, want %+v", before, got, want)
			}
			all.pass()
			time.Sleep(settleTime)
		}
		all.wantUndisturbed()
	})
}

func TestScriptedRefusedRestartsChangeNothing(t *testing.T) {
	runScript(t, 2, func(s *script) {
		s.serve(turnstileKinds...)
		n := s.hosts[0]
		all := s.enterTurnstiles(n, turnstileKinds...)
		defer all.close()
		s.store.outages.Add(1)
		s.wantRestartRefused(n, "restart marker") // the host has not noticed the outage yet
		time.Sleep(3 * time.Second)
		s.wantRestartRefused(n, "store outage")
		s.store.outages.Add(-1)
		time.Sleep(settleTime)
		s.request(http.MethodPost, "/v1/drain", fmt.Sprintf(`{"host":%q}`, n.name))
		s.wantRestartRefused(n, "draining")
		all.pass()
		all.wantUndisturbed()
	})
}

// The rooms of a kind that the next build lacks continue on another host, also those without durability.
func TestScriptedRestartDropsKinds(t *testing.T) {
	runScript(t, 2, func(s *script) {
		s.serveUpgrade(turnstileKinds, nil)
		n := s.hosts[0]
		all := s.enterTurnstiles(n, turnstileKinds...)
		defer all.close()
		s.wantRestartRefused(n, "no longer serves")
		s.request(http.MethodPost, "/v1/restart", fmt.Sprintf(`{"host":%q,"force":true}`, n.name))
		if got, want := s.followRestart(s.r, s.current(n), loadProgram), (restartReport{Rooms: len(all)}); got != want {
			s.t.Errorf("the successor reports %+v, want %+v", got, want)
		}
		all.pass()
	})
}

// closingTurnstile is a turnstile with a bug: it closes its room.
type closingTurnstile struct{ turnstile }

func (*closingTurnstile) Input(r rooms.Room, _ rooms.Member, _ []byte) error {
	r.Close("by mistake")
	return nil
}

func TestScriptedNewBuildClosesAUsersRoom(t *testing.T) {
	runScript(t, 1, func(s *script) {
		good := rooms.Kind{Name: "home", PerUser: true, New: newTurnstile, Routes: turnstileRoutes}
		bad := good
		bad.New = func() rooms.Handler { return &closingTurnstile{} }
		bad.Routes = []rooms.Route{rooms.OnInput((*closingTurnstile).Input)}
		s.serveUpgrade([]rooms.Kind{good}, []rooms.Kind{bad})
		c := s.newCommuter("home/commuter")
		defer c.Close()
		c.pass()
		s.deployTo(s.r, s.hosts[0])
		c.send()
		if !eventually(settleTime, func() bool { return c.over() != nil }) {
			s.t.Fatal("the room has not closed")
		}
		time.Sleep(time.Second)
		s.replace(s.hosts[0])
		ends := s.copiesOf(s.r, "home/commuter", api.CauseEnd)
		if len(ends) != 1 {
			s.t.Fatalf("the copies from its end are %s", mustJSON(ends))
		}
		if got := s.exported(api.ExportOrder{Room: "home/commuter", Copy: ends[0].Key}); string(got.State) != "1" {
			s.t.Errorf("the copy has the state %s, want 1", got.State)
		}
	})
}
