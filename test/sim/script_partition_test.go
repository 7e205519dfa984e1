package sim

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

var residentKind = rooms.Kind{Name: "resident", New: func() rooms.Handler { return &register{} }, Routes: registerRoutes, EmptyAfter: time.Hour}

func TestScriptedRoomsStartInAShortPartition(t *testing.T) {
	runScript(t, 3, func(s *script) {
		s.serve(residentKind)
		a, b := s.hosts[0], s.hosts[1]
		s.cut(8*time.Second, func(from, to string) bool { return from == a.ip && to == b.ip || from == b.ip && to == a.ip })
		s.current(a).Reset()
		for n := range 24 {
			r := s.r.fork()
			s.background.Go(func() { s.createBy(r, fmt.Sprint("resident/r", n), 1) })
		}
		s.background.Wait()
		time.Sleep(propagationTime)
		if room, disagreement := s.compareRooms(0); disagreement != "" {
			s.failf(room, "%s", disagreement)
		}
	})
}

func TestScriptedCloseWhileTheHostIsCutOff(t *testing.T) {
	runScript(t, 2, func(s *script) {
		const room = "resident/one"
		s.serve(residentKind)
		s.createRoom(room)
		host := s.hostOf(room)
		s.cut(30*time.Second, func(from, to string) bool {
			return (from == host.ip || to == host.ip) && from != storeIP && to != storeIP
		})
		time.Sleep(20 * time.Second)
		s.request(http.MethodDelete, roomPath(room), "")
		if time.Sleep(40 * time.Second); s.hostOf(room) != nil {
			s.failf(room, "still runs after its close")
		}
	})
}

// Another host runs and ends the match after this one has checked the ticket, and before its claim arrives.
func TestScriptedMatchEndsBeforeATicketsClaim(t *testing.T) {
	runScript(t, 1, func(s *script) {
		const room = "gate/match"
		w, p := creation{s.simulation}, s.newPlayer("friend")
		s.serveKindsOf(w)
		ticket, err := w.issue(s.r, p.name, room)
		s.must(err)
		claimed := func() { t.Error("the host has not read the room's history") }
		defer s.at("store.Load", func(*process) {
			claimed = s.at("store.Claim", func(*process) {
				req := snapshot.ClaimRequest{Room: room, Holder: "other#1/1", Nonce: 1, Mode: wire.ModeCreate}
				res, err := s.store.Claim(s.t.Context(), []snapshot.ClaimRequest{req})
				if err == nil {
					_, err = s.store.Close(s.t.Context(), []snapshot.CloseRequest{{Claim: res[0].Claim}})
				}
				if err != nil || res[0].Err != nil {
					t.Errorf("run the match: %v, %+v", err, res)
				}
			})
		})()
		err = w.visit(p, ticket, room)
		if claimed(); !hasCode(err, wire.CodeEnded) {
			s.failf(room, "the ticket of an ended match was answered: %v", err)
		}
	})
}

func TestScriptedClaimWithoutAResponse(t *testing.T) {
	runScript(t, 1, func(s *script) {
		const room = "kept/one"
		s.serveKindsOf(retention{})
		s.createRoom(room)
		time.Sleep(time.Second)
		s.current(s.hosts[0]).unanswered.Store(new("Claim"))
		if res := s.call(s.r, http.MethodPost, commandPath(room), "", "1"); res.ok() {
			s.failf(room, "has started without a claim")
		}
		time.Sleep(settleTime)
		s.current(s.hosts[0]).unanswered.Store(nil)
		s.wantExpired(room)
	})
}
