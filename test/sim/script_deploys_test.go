package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// servePayments starts a cluster whose hosts have the given builds, with the rooms payer/p and payee/p.
func (s *script) servePayments(builds ...int) {
	w := newDeploys(s.simulation, s.r)
	s.nextBuild = func() (build int) {
		build, builds = builds[0], builds[min(1, len(builds)-1):]
		return build
	}
	s.serveKindsOf(w)
	s.createRoom("payer/p")
	s.createRoom("payee/p")
}

// wantPaidOnce checks the payment "x".
func (s *script) wantPaidOnce() {
	s.t.Helper()
	s.command("payer/p", "list")
	time.Sleep(5 * time.Second)
	if got := s.command("payee/p", "list"); !strings.Contains(got, `"x":1`) {
		s.t.Errorf("the payee has received %s, want x once", got)
	}
}

func TestScriptedTimerOfASlowerBuild(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.servePayments(1, 2)
		s.command("payer/p", "timer x")
		time.Sleep(100 * time.Millisecond)
		s.replace(s.hosts[0])
		s.wantPaidOnce()
		if got := s.request(http.MethodGet, "/v1/history", ""); strings.Contains(got, "diverged") {
			t.Errorf("the room was replayed: %s", got)
		}
	})
}

func TestScriptedOperatorHandlesFailedCalls(t *testing.T) {
	runScript(t, 2, func(s *script) {
		w := newBugs(s.simulation, s.r).(*bugs)
		w.emptyAfter = 100 * time.Millisecond
		rooms := []string{"errand/retried", "journaled-errand/discarded"}
		for _, room := range rooms {
			w.all[room] = &bug{method: "Timer", left: 4}
		}
		s.serveKindsOf(w)
		for _, room := range rooms {
			s.createRoom(room)
			s.command(room, "go")
		}
		time.Sleep(40 * time.Second)
		if got := s.request(http.MethodGet, "/v1/health", ""); !strings.Contains(got, "calls_failed") || !strings.Contains(got, "Timer for") {
			t.Errorf("the health verdict does not name the calls: %s", got)
		}
		if got := s.request(http.MethodGet, "/v1/failed?room="+rooms[0], ""); !strings.Contains(got, `"method":"Timer","name":"step"`) {
			t.Errorf("the call is not listed: %s", got)
		}
		s.request(http.MethodPost, "/v1/failed/retry", fmt.Sprintf(`{"room":%q}`, rooms[0]))
		s.request(http.MethodPost, "/v1/failed/discard", fmt.Sprintf(`{"room":%q}`, rooms[1]))
		if got := s.command(rooms[0], "list"); !strings.Contains(got, `"Timer":1`) {
			t.Errorf("after a retry, the room has made the calls %s", got)
		}
		time.Sleep(time.Minute)
		if got := s.command(rooms[1], "list"); strings.Contains(got, "Timer") {
			t.Errorf("after a discard, the room has made the calls %s", got)
		}
	})
}

func TestScriptedFailedCallsOfAnArchivedRoomAreNotReported(t *testing.T) {
	runScript(t, 1, func(s *script) {
		w := newBugs(s.simulation, s.r).(*bugs)
		w.emptyAfter, w.all["errand/e"] = 100*time.Millisecond, &bug{method: "Timer", left: -1}
		s.serveKindsOf(w)
		s.createRoom("errand/e")
		s.command("errand/e", "go")
		time.Sleep(40 * time.Second)
		before := s.problem("calls_failed")
		s.request(http.MethodPost, "/v1/set-aside", `{"room":"errand/e"}`)
		time.Sleep(15 * time.Second)
		if after := s.problem("calls_failed"); before.Count != 1 || after.Count != 0 {
			t.Errorf("the problem is %s, and was %s", mustJSON(after), mustJSON(before))
		}
	})
}

// The payee defers its reply, and gives it while the payer is archived.
func TestScriptedUnarchivedRoomGetsItsDeferredReply(t *testing.T) {
	runScript(t, 1, func(s *script) {
		var replies atomic.Int32
		s.serve(rooms.Kind{Name: "asker", New: func() rooms.Handler { return &asker{replies: &replies} }, Routes: askerRoutes, EmptyAfter: time.Second})
		s.createRoom("asker/a")
		s.createRoom("asker/b")
		s.command("asker/a", "ask")
		time.Sleep(10 * time.Second)
		var archived struct{ As string }
		s.must(json.Unmarshal([]byte(s.request(http.MethodPost, "/v1/set-aside", `{"room":"asker/a"}`)), &archived))
		s.command("asker/b", "answer")
		time.Sleep(20 * time.Second)
		s.request(http.MethodPost, "/v1/put-back", fmt.Sprintf(`{"room":%q}`, archived.As))
		if time.Sleep(20 * time.Second); replies.Load() != 1 {
			t.Errorf("the room has got %d replies, want 1", replies.Load())
		}
	})
}

type asker struct {
	rooms.Base
	waiting rooms.ResponseID
	replies *atomic.Int32 `cbor:"-"`
}

var askerRoutes = []rooms.Route{rooms.OnMessage((*asker).Receive), rooms.OnReply((*asker).Reply), rooms.OnCommand((*asker).Command)}

func (a *asker) State() any                                      { return &a.waiting }
func (a *asker) Reply(rooms.Room, string, []byte, []byte, error) { a.replies.Add(1) }

func (a *asker) Receive(r rooms.Room, _ string, _ []byte) ([]byte, error) {
	a.waiting = rooms.Defer(r)
	return nil, nil
}

func (a *asker) Command(r rooms.Room, data []byte) ([]byte, error) {
	if string(data) == "ask" {
		return nil, rooms.Send(r, "asker/b", data)
	}
	return nil, rooms.Respond(r, a.waiting, data, nil)
}

// hangsOnArrival blocks in Start after a migration.
type hangsOnArrival struct {
	desk
	release <-chan struct{} `cbor:"-"`
}

var hangsOnArrivalRoutes = []rooms.Route{
	rooms.OnJoin((*hangsOnArrival).Join),
	rooms.OnInput((*hangsOnArrival).Input),
	rooms.OnRequest((*hangsOnArrival).Request),
}

func (h *hangsOnArrival) Start(_ rooms.Room, s rooms.Start) {
	if s.Why == rooms.Moved {
		<-h.release
	}
}

func TestScriptedStartHangsAfterAMigration(t *testing.T) {
	runScript(t, 2, func(s *script) {
		release := make(chan struct{})
		defer close(release)
		s.serve(rooms.Kind{Name: "desk", Grace: longGrace, New: func() rooms.Handler { return &hangsOnArrival{release: release} }, Routes: hangsOnArrivalRoutes})
		tab, err := s.newPlayer("ann").open(deskRoom, nil, nil, nil)
		s.must(err)
		defer tab.Close()
		_, err = tab.room.Send([]byte("kept"))
		s.must(err)
		s.must(tab.room.Settle(s.t.Context()))
		for _, n := range s.hosts { // one of them has the room
			s.callNode(n, http.MethodPost, "/v1/move", "", fmt.Sprintf(`{"room":%q,"to":%q}`, deskRoom, n.name))
		}
		ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
		defer cancel()
		if got, err := tab.room.Request(ctx, nil); string(got) != "kept" {
			t.Errorf("the room answers %q, %v", got, err)
		}
	})
}
