package sim

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

func TestScriptedUnusedRoomInARollback(t *testing.T) {
	runScript(t, 1, func(s *script) {
		const room = "gate/one"
		w := creation{s.simulation}
		s.serveKindsOf(w)
		before := s.replicate()
		attached := s.at("attach.before", func(*process) { s.store.outages.Add(1) })
		s.background.Go(func() { _ = w.visit(s.newPlayer("stranger"), playerToken("stranger"), room) })
		attached()
		time.Sleep(10 * time.Second)
		s.failOver(before)
		s.store.outages.Add(-1)
		time.Sleep(repairTime)
		s.must(w.visit(s.newPlayer("friend"), playerToken("friend"), room))
	})
}

func TestScriptedRefusalInARollbackVoidsNoTicket(t *testing.T) {
	runScript(t, 1, func(s *script) {
		const room = "gate/match"
		w, p := creation{s.simulation}, s.newPlayer("friend")
		s.serveKindsOf(w)
		before := s.replicate()
		ticket, err := w.issue(s.r, p.name, room)
		s.must(err)
		if err := w.visit(p, playerToken("stranger"), room); !hasCode(err, wire.CodeRefused) {
			t.Fatalf("a stranger was answered: %v", err)
		}
		s.failOver(before)
		time.Sleep(repairTime)
		if err := w.visit(p, ticket, room); err != nil {
			s.failf(room, "a ticket that was never used was answered: %v", err)
		}
	})
}

func TestScriptedTicketAfterARollback(t *testing.T) {
	runScript(t, 1, func(s *script) {
		const room = "gate/match"
		w, p := creation{s.simulation}, s.newPlayer("friend")
		s.serveKindsOf(w)
		before := s.replicate()
		ticket, err := w.issue(s.r, p.name, room)
		s.must(err)
		s.must(w.visit(p, ticket, room))
		s.request(http.MethodDelete, roomPath(room), "")
		time.Sleep(time.Second)
		defer s.at("store.Load", func(*process) { s.failOver(before) })()
		if err := w.visit(p, ticket, room); !hasCode(err, wire.CodeEnded) {
			s.failf(room, "the ticket of an ended match was answered: %v", err)
		}
	})
}

func TestScriptedStoredCloseInARollback(t *testing.T) {
	runScript(t, 2, func(s *script) {
		const room = "kept/one"
		s.serveKindsOf(retention{})
		s.createRoom(room)
		time.Sleep(time.Second)
		before := s.replicate()
		s.request(http.MethodDelete, roomPath(room), "")
		s.failOver(before)
		time.Sleep(repairTime)
		if res := s.retry(s.r, http.MethodGet, roomPath(room), "", ""); res.status != http.StatusNotFound {
			s.failf(room, "is back after its close: %s", res)
		}
	})
}

func TestScriptedRollbackBetweenTwoHeartbeats(t *testing.T) {
	runScript(t, 1, func(s *script) {
		const room = "quiet/one"
		s.store.HideServer()
		s.serve(rooms.Kind{Name: "quiet", New: func() rooms.Handler { return &register{} }, Routes: registerRoutes})
		s.createRoom(room)
		time.Sleep(repairTime)
		s.at("beat.counted", func(*process) {})()
		before := s.replicate()
		s.command(room, "7")
		s.failOver(before)
		time.Sleep(repairTime)
		s.replace(s.hosts[0])
		if log := s.command(room, "log"); log != "[7]" {
			s.failf(room, "its log is %s, want [7]", log)
		}
	})
}

// The room is saved and released while its host moves all claims to a new lease.
func TestScriptedUnloadAtTheEndOfALease(t *testing.T) {
	runScript(t, 1, func(s *script) {
		const room = "kept/one"
		s.serveKindsOf(retention{})
		before := s.replicate()
		s.createRoom(room)
		s.at("park.saved", func(p *process) {
			p.stuck.Store(&[]string{"Check"}) // so the release finds no room, which is then written again
			holding := make(chan struct{})
			s.at("hold.before", func(*process) {
				close(holding)
				time.Sleep(50 * time.Millisecond)
				p.stuck.Store(nil)
				time.Sleep(900 * time.Millisecond)
			})
			s.failOverAfter(before, 3*time.Second)
			<-holding
		})()
		s.wantExpired(room)
	})
}

// The command is lost, as documented. When it is repeated, the service must be able to recognize its task.
func TestScriptedHostLostInARollback(t *testing.T) {
	runScript(t, 1, func(s *script) {
		const room = "job/one"
		w := newTasks(s.simulation, s.r).(*tasks)
		s.serveKindsOf(w)
		var before *replica
		claimed := s.at("claim.granted", func(*process) { before = s.replicate() })
		s.createRoom(room)
		claimed()
		payload, rep := w.newReport(room, 0)
		rep.confirmed = true
		s.command(room, "post "+payload)
		w.verify()
		for _, n := range s.nodes {
			s.current(n).kill()
		}
		s.failOver(before)
		s.serveKindsOf(w)
		rep.accepted = false
		s.command(room, "post "+payload)
		w.verify()
	})
}

// After the rollback the room continues from memory under a new claim, but its host crashes before it has saved.
func TestScriptedUnsavedInputUnderANewClaim(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		for _, crash := range []bool{true, false} {
			runScript(t, 2, func(s *script) {
				s.serve(rooms.Kind{Name: "desk", New: func() rooms.Handler { return &desk{} }, Routes: deskRoutes, Durability: d})
				tab, err := s.newPlayer("ann").open(deskRoom, nil, nil, nil)
				s.must(err)
				defer tab.Close()
				time.Sleep(repairTime)
				before := s.replicate()
				s.moveOff(deskRoom, s.hostOf(deskRoom))
				time.Sleep(2 * time.Second)
				host, epoch := s.hostOf(deskRoom), tab.room.Status().Epoch
				s.current(host).stuck.Store(&[]string{"Save", "Append"})
				_, err = tab.room.Send([]byte("unsaved"))
				s.must(err)
				s.failOver(before)
				time.Sleep(repairTime)
				if stored, _ := s.store.Room(deskRoom); stored.Claim.Epoch <= epoch {
					s.t.Fatal("the room has no new claim")
				}
				if crash {
					s.replace(host)
				}
				s.current(host).stuck.Store(nil)
				time.Sleep(settleTime)
				ctx, cancel := context.WithTimeout(s.t.Context(), settleTime)
				defer cancel()
				s.must(tab.room.Settle(ctx))
				if last, err := tab.room.Request(ctx, nil); string(last) != "unsaved" {
					s.failf(deskRoom, "its last input is %q, %v", last, err)
				}
			})
		}
	}
}

// No heartbeat shows the rollback. Only the directory knows that another host has had the room since.
func TestScriptedStartBehindTheDirectory(t *testing.T) {
	runScript(t, 2, func(s *script) {
		s.store.HideServer()
		s.serve(rooms.Kind{Name: "quiet", New: func() rooms.Handler { return &register{} }, Routes: registerRoutes, EmptyAfter: 50 * time.Millisecond})
		for n := range 8 { // placement may choose the same host twice
			room := fmt.Sprint("quiet/", n)
			s.createRoom(room)
			time.Sleep(repairTime)
			s.at("beat.counted", func(*process) {})()
			time.Sleep(20 * time.Millisecond)
			before := s.replicate()
			unloaded := s.at("park.saved", func(*process) {}) // can precede the command's response
			s.command(room, "7")
			unloaded()
			time.Sleep(20 * time.Millisecond)
			s.failOver(before)
			if log := s.command(room, "log"); log != "[7]" {
				s.failf(room, "its log is %s, want [7]", log)
			}
		}
	})
}

// The same, but the directory still has the entry, and skips it: the caller, whose cache is stale, has just missed the
// room on that host.
func TestScriptedStartPastAnEntry(t *testing.T) {
	runScript(t, 2, func(s *script) {
		s.store.HideServer()
		s.serve(rooms.Kind{Name: "quiet", New: func() rooms.Handler { return &register{} }, Routes: registerRoutes, EmptyAfter: 50 * time.Millisecond})
		stale, fresh := s.gateways[0], s.gateways[1]
		for n := range 40 { // it depends on the room's owner and placement
			room := fmt.Sprint("quiet/", n)
			command := func(through *node, body string) response {
				return s.callNode(through, http.MethodPost, commandPath(room), "", body)
			}
			s.createRoom(room)
			command(stale, "log")
			time.Sleep(time.Second)
			command(fresh, "log")
			time.Sleep(repairTime)
			s.at("beat.counted", func(*process) {})()
			time.Sleep(20 * time.Millisecond)
			before := s.replicate()
			unloaded := s.at("park.saved", func(*process) {})
			written := command(fresh, "7")
			unloaded()
			time.Sleep(5 * time.Millisecond)
			s.failOver(before)
			command(stale, "log")
			if log := s.command(room, "log"); log != "[7]" {
				s.failf(room, "its log is %s, want [7]; the write got %s", log, written)
			}
			time.Sleep(repairTime)
		}
	})
}

// No heartbeat shows that the store has lost a batch of idempotency keys. The room's next host needs them.
func TestScriptedUnnoticedLossOfKeys(t *testing.T) {
	for name, change := range map[string]func(s *script, room string){
		"crash later": func(s *script, room string) {
			time.Sleep(repairTime)
			s.replace(s.hostOf(room))
		},
		"migration before the repair": func(s *script, room string) {
			s.moveOff(room, s.hostOf(room))
			s.keyedCommand(room, "loads the keys", "log")
			time.Sleep(2 * repairTime)
		},
	} {
		t.Run(name, func(t *testing.T) {
			runScript(t, 2, func(s *script) {
				const room = "lasting/r"
				s.store.HideServer()
				s.serve(rooms.Kind{Name: "lasting", New: func() rooms.Handler { return &register{} }, Routes: registerRoutes,
					Durability: rooms.Journal(), EmptyAfter: time.Hour})
				s.createRoom(room)
				s.keyedCommand(room, "first", "7")
				time.Sleep(repairTime)
				s.at("beat.counted", func(*process) {})()
				time.Sleep(20 * time.Millisecond)
				before := s.replicate()
				for n := range 6 {
					s.keyedCommand(room, fmt.Sprint("pad-", n), "pad")
				}
				time.Sleep(20 * time.Millisecond)
				s.failOver(before)
				s.command(room, "8")
				change(s, room)
				s.command(room, "9")
				s.keyedCommand(room, "first", "7")
				if log := s.command(room, "log"); log != "[7,8,9]" {
					s.failf(room, "its log is %s, want [7,8,9]", log)
				}
			})
		})
	}
}

func (s *script) keyedCommand(room, key, body string) {
	s.t.Helper()
	if res := s.call(s.r, http.MethodPost, commandPath(room), key, body); res.status != http.StatusOK {
		s.t.Fatalf("command %s: %s", body, res)
	}
}
