package sim

import (
	"net/http"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

func TestScriptUnusedRoomInARollback(t *testing.T) {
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

func TestScriptTicketAfterARollback(t *testing.T) {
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

func TestScriptStoredCloseInARollback(t *testing.T) {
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

func TestScriptRollbackBetweenTwoHeartbeats(t *testing.T) {
	runScript(t, 1, func(s *script) {
		const room = "quiet/one"
		s.store.HideServer()
		s.serve(rooms.Kind{Name: "quiet", New: func() rooms.Handler { return &register{} }})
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
func TestScriptUnloadAtTheEndOfALease(t *testing.T) {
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
func TestScriptHostLostInARollback(t *testing.T) {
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
