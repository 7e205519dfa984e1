package sim

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
)

// purses has two builds. The second has renamed the field of the kinds "purse" and "logged-purse".
type purses struct {
	workload
	second atomic.Bool // for the processes that start from now on
}

func (w *purses) kinds(*process) []rooms.Kind {
	second := w.second.Load()
	journaled := func() rooms.Handler {
		return &purse[gold]{coins: func(s *gold) *int { return &s.Gold }, announce: second}
	}
	saved := journaled
	if second {
		saved = func() rooms.Handler { return &purse[renamed]{coins: func(s *renamed) *int { return &s.Coins }} }
	}
	return []rooms.Kind{
		{Name: "purse", New: saved, Routes: purseRoutes, EmptyAfter: 20 * time.Second, Durability: rooms.Checkpoint(time.Second)},
		{Name: "journaled-purse", New: journaled, Routes: purseRoutes, CreatedBy: rooms.Clients | rooms.Rooms, EmptyAfter: 20 * time.Second, Durability: rooms.Journal()},
		{Name: "logged-purse", New: saved, Routes: purseRoutes, EmptyAfter: 20 * time.Second, Durability: rooms.Journal()},
	}
}

// serve starts the cluster with the first build.
func (w *purses) serve(s *script) {
	s.nextBuild = func() int {
		if w.second.Load() {
			return 1
		}
		return 0
	}
	s.serveKindsOf(w)
}

// fill creates purses with two coins each.
func (s *script) fill(purses ...string) {
	for _, room := range purses {
		s.createRoom(room)
		s.command(room, "1")
		s.command(room, "1")
	}
}

// problem returns the cluster's problem or hint with a code, or the zero value.
func (s *script) problem(code string) api.Problem {
	var h api.Health
	s.must(s.get(s.gateways[0], "/v1/health", &h))
	for _, p := range append(h.Problems, h.Hints...) {
		if p.Code == code {
			return p
		}
	}
	return api.Problem{}
}

// wantOriginals rolls back to the first build. It checks that exactly the given purses have a copy with lost data, and
// that they return from it with their two coins.
func (s *script) wantOriginals(w *purses, purses ...string) {
	s.t.Helper()
	w.second.Store(false)
	time.Sleep(30 * time.Second) // the rooms are overwritten, and unload
	for _, n := range s.hosts {
		s.replace(n)
	}
	time.Sleep(70 * time.Second) // until the first sweep
	if p := s.problem("originals_kept"); p.Count != len(purses) || s.problem("data_lost").Count > 0 {
		s.t.Errorf("after the rollback, the hint is %s", mustJSON(p))
	}
	for _, room := range purses {
		copies := s.copiesOf(s.r, room, api.CauseLoss)
		if len(copies) != 1 {
			s.t.Fatalf("%s has the copies %s, want one", room, mustJSON(copies))
		}
		kept := copies[0]
		if got := s.exported(api.ExportOrder{Room: room, Copy: kept.Key, Field: "Gold"}); string(got.State) != "2" {
			s.t.Errorf("the copy of %s has %s coins, want 2", room, got.State)
		}
		s.request(http.MethodPost, "/v1/set-aside", fmt.Sprintf(`{"room":%q}`, room))
		s.request(http.MethodPost, "/v1/data/bring-back", string(mustJSON(api.BringBackOrder{Room: room, Copy: kept.Key})))
		if coins := s.command(room, "{}"); coins != "2" || kept.Expires.Sub(kept.Time) < api.CopiesKeptFor {
			s.t.Errorf("%s came back from %s with %s coins, want 2", room, mustJSON(kept), coins)
		}
	}
}

// Nothing rehearses this deploy. Rooms reach the new build by a drain, from the store, and from a journal.
func TestScriptedLossyDeployKeepsOriginals(t *testing.T) {
	runScript(t, 2, func(s *script) {
		w, a, b := new(purses), s.hosts[0], s.hosts[1]
		w.serve(s)
		s.fill("purse/stored", "journaled-purse/unchanged")
		s.createRoom("purse/empty")
		time.Sleep(30 * time.Second)
		w.second.Store(true)
		s.current(b).kill()
		time.Sleep(15 * time.Second)
		s.fill("purse/moved")
		s.start(b)
		s.awaitReady()
		time.Sleep(propagationTime)
		res := s.callNode(a, http.MethodPost, "/v1/move", "", fmt.Sprintf(`{"room":"purse/moved","to":%q}`, b.name))
		if res.ok() || !strings.Contains(res.body, "State.Gold") {
			t.Errorf("a move that would lose data is answered %s", res)
		}
		for _, path := range []string{"/v1/drain", "/v1/drain/cancel"} {
			s.request(http.MethodPost, path, fmt.Sprintf(`{"host":%q}`, a.name))
			time.Sleep(2 * time.Second)
		}
		s.current(b).kill()
		time.Sleep(15 * time.Second)
		s.fill("logged-purse/replayed")
		s.current(a).kill()
		s.start(b)
		s.start(a)
		s.awaitReady()
		for _, room := range []string{"logged-purse/replayed", "journaled-purse/unchanged", "purse/empty", "purse/stored"} {
			s.command(room, "1")
		}
		time.Sleep(3 * time.Second)
		if p := s.problem("data_lost"); p.Count != 2 || !strings.Contains(p.Detail, "purse/stored: build ") || !strings.Contains(p.Detail, "State.Gold") {
			t.Errorf("the problem is %s", mustJSON(p))
		}
		s.wantOriginals(w, "logged-purse/replayed", "purse/moved", "purse/stored")
	})
}

// The room does not start while its original cannot be written, and a crash in the middle leaves no second one.
func TestScriptedOriginalIsKeptBeforeTheRoomStarts(t *testing.T) {
	runScript(t, 1, func(s *script) {
		w, host := new(purses), s.hosts[0]
		w.serve(s)
		s.fill("purse/one")
		time.Sleep(30 * time.Second)
		w.second.Store(true)
		s.replace(host)
		time.Sleep(10 * time.Second)
		earn := func() response { return s.callNode(host, http.MethodPost, commandPath("purse/one"), "", "1") }

		wait := s.at("store.PutCopies", func(p *process) { p.kill() })
		earn()
		wait()
		s.replace(host)
		time.Sleep(10 * time.Second)

		s.current(host).stuck.Store(&[]string{"ListCopies", "PutCopies"})
		if res := earn(); res.ok() || strings.Contains(res.body, "broken") {
			t.Errorf("without an original, the room responds %s", res)
		}
		s.current(host).stuck.Store(nil)
		if coins := s.command("purse/one", "1"); coins != "1" {
			t.Errorf("the second build has %s coins", coins)
		}
		s.wantOriginals(w, "purse/one")
	})
}

// The original has a payment in its journal, which the room has delivered since.
func TestScriptedJournaledOriginalPaysOnce(t *testing.T) {
	runScript(t, 1, func(s *script) {
		w, host := new(purses), s.hosts[0]
		w.serve(s)
		s.fill("logged-purse/payer")
		w.second.Store(true)
		wait := s.at("journal.appended", func(p *process) { p.kill() })
		s.callNode(host, http.MethodPost, commandPath("logged-purse/payer"), "", "pay")
		wait()
		s.replace(host)
		time.Sleep(30 * time.Second)
		s.wantOriginals(w, "logged-purse/payer")
		time.Sleep(10 * time.Second)
		if coins := s.command("journaled-purse/payee", "{}"); coins != "1" {
			t.Errorf("the payee has %s coins, want 1", coins)
		}
	})
}

// The original has a payment in its outbox, which the room has delivered since.
func TestScriptedOriginalPaysOnce(t *testing.T) {
	runScript(t, 1, func(s *script) {
		w, host := new(purses), s.hosts[0]
		w.serve(s)
		s.fill("purse/payer")
		time.Sleep(5 * time.Second)
		w.second.Store(true)
		wait := s.at("save.stored", func(p *process) { p.kill() })
		s.callNode(host, http.MethodPost, commandPath("purse/payer"), "", "pay")
		wait()
		s.replace(host)
		time.Sleep(30 * time.Second)
		s.wantOriginals(w, "purse/payer")
		time.Sleep(10 * time.Second)
		if coins := s.command("journaled-purse/payee", "{}"); coins != "1" {
			t.Errorf("the payee has %s coins, want 1", coins)
		}
	})
}
