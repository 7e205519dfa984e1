package sim

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// script is a run whose faults a test places itself. Scripts cover coincidences that seeds produce only once in
// thousands of runs, and loads near a limit.
type script struct {
	*simulation
	t          *testing.T
	r          random
	background sync.WaitGroup
}

// runScript calls f with a cluster that has not started yet.
func runScript(t *testing.T, hosts int, f func(*script)) {
	simulateTest(t, scenario{Seed: 1, Hosts: hosts}, func(t *testing.T, sim *simulation) {
		s := &script{simulation: sim, t: t, r: newRandom(1, "script")}
		s.joinRate, s.store.Store = 100, newMemoryStore()
		s.programs = nil // of a workload that the seed may have picked
		defer s.background.Wait()
		f(s)
	})
}

// simulateTest is simulate for a test with a fixed scenario. LIMPET_SIM_SEED picks only its schedule.
func simulateTest(t *testing.T, sc scenario, f func(*testing.T, *simulation)) {
	seed := chosenSeed(t)
	pattern := "^" + strings.NewReplacer("/", "$/^", "'", ".").Replace(regexp.QuoteMeta(t.Name())) + "$"
	command := fmt.Sprintf("LIMPET_SIM_SEED=%d test/simulate -test.run '%s'", seed, pattern)
	t.Log("trace", simulate(t, trial{sc, seed, command}, f))
}

// fixedKinds is a workload that only serves kinds.
type fixedKinds struct {
	workload
	all []rooms.Kind
}

func (w fixedKinds) kinds(*process) []rooms.Kind { return w.all }

// serve starts the cluster with these kinds.
func (s *script) serve(kinds ...rooms.Kind) { s.serveKindsOf(fixedKinds{all: kinds}) }

// serveKindsOf starts the cluster with a workload's kinds, and does not run the workload.
func (s *script) serveKindsOf(w workload) {
	s.workloads = []workload{w}
	for _, n := range s.nodes {
		s.start(n)
	}
	s.awaitReady()
	time.Sleep(propagationTime)
}

func (s *script) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// request retries a request until its outcome is final, which must be a success, and returns the response's body.
func (s *script) request(method, path, body string) string {
	s.t.Helper()
	res := s.retry(s.r, method, path, "", body)
	if !res.ok() {
		s.t.Fatalf("%s %s %s: %s", method, path, body, res)
	}
	return res.body
}

func (s *script) command(room, body string) string {
	s.t.Helper()
	return s.request(http.MethodPost, commandPath(room), body)
}

func (s *script) createRoom(room string) {
	if !s.createBy(s.r, room, 1) {
		s.t.FailNow()
	}
}

// hostOf returns the host that has a room in memory, or nil.
func (s *script) hostOf(room string) *node {
	for _, n := range s.hosts {
		live, err := s.liveRooms(n)
		if s.must(err); slices.ContainsFunc(live, func(r liveRoom) bool { return r.Room == room }) {
			return n
		}
	}
	return nil
}

func (s *script) hostAfter(n *node) *node { return s.hosts[(slices.Index(s.hosts, n)+1)%len(s.hosts)] }

// moveOff migrates a room to another host if it is on n.
func (s *script) moveOff(room string, n *node) {
	if s.hostOf(room) == n {
		s.request(http.MethodPost, "/v1/move", fmt.Sprintf(`{"room":%q,"to":%q}`, room, s.hostAfter(n).name))
	}
}

// at calls act on the next goroutine that reaches a fault point. wait returns when act has.
func (s *script) at(point string, act func(*process)) (wait func()) {
	done := make(chan struct{})
	s.trap.Store(&trap{point: point, act: func(p *process) bool {
		defer close(done)
		s.faultf("%s reaches %s", p.node.name, point)
		act(p)
		return true
	}})
	return func() {
		s.t.Helper()
		select {
		case <-done:
		case <-time.After(time.Minute):
			s.t.Fatalf("no host has reached %s", point)
		}
	}
}

// cut starts a partition, and does not wait for its end.
func (s *script) cut(d time.Duration, blocks func(from, to string) bool) {
	s.background.Go(func() { s.partition(d, blocks) })
	time.Sleep(time.Nanosecond)
}

// replace kills a node's process and starts another.
func (s *script) replace(n *node) {
	s.faultf("kill and restart %s", n.name)
	s.current(n).kill()
	s.start(n)
	s.awaitReady()
}

// wantExpired checks that retention deletes a room. Hosts begin to look for such rooms a minute after their start.
func (s *script) wantExpired(room string) {
	s.t.Helper()
	time.Sleep(2 * time.Minute)
	if saved := s.request(http.MethodGet, "/v1/saved", ""); strings.Contains(saved, room) {
		s.t.Errorf("%s has not expired: %s", room, saved)
	}
}
