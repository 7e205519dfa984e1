package sim

import (
	"context"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/test/support/simdisk"
)

// playWithPager starts the cluster and some players.
func (s *script) playWithPager() (w *pager, stop func()) {
	w = &pager{s: s.simulation}
	players, stopPager := restarts{s.simulation}, w.listen()
	s.workloads = []workload{w, players}
	for _, n := range s.nodes {
		s.start(n)
	}
	s.awaitReady()
	ctx, cancel := context.WithCancel(context.Background())
	r := s.r.fork()
	s.background.Go(func() { players.run(ctx, r) })
	time.Sleep(20 * time.Second)
	return w, func() { cancel(); stopPager() }
}

func (s *script) wantPublic(path string, status int) {
	s.t.Helper()
	for _, n := range s.gateways {
		req, err := http.NewRequest(http.MethodGet, "http://"+n.ip+playersPort+path, nil)
		s.must(err)
		if res := roundTrip(s.api, req); res.status != status {
			s.t.Errorf("%s of %s: %s, want %d", path, n.name, res, status)
		}
	}
}

// wantAlerts checks how all messages so far begin.
func (s *script) wantAlerts(w *pager, beginnings ...string) {
	s.t.Helper()
	if got := w.received(""); !slices.EqualFunc(got, beginnings, strings.HasPrefix) {
		s.t.Errorf("got the alerts %q, want %q", got, beginnings)
	}
}

// duringOutage runs f as a fault that excuses what players notice.
func (s *script) duringOutage(f func()) {
	s.inject(s.r, faultKind{"outage", losesHost, disrupts, func(*simulation, random) { f() }})
}

func TestScriptedHealthyPlayWithDeploysSendsNoAlert(t *testing.T) {
	minutes := 6
	if os.Getenv("LIMPET_SIM_LARGE") != "" {
		minutes = 60
	}
	deploys := map[int]int{minutes / 6: 1, minutes / 2: 2} // the builds, by minute
	runScript(t, 2, func(s *script) {
		w, stop := s.playWithPager()
		defer stop()
		for minute := range minutes {
			if build, ok := deploys[minute]; ok {
				s.mu.Lock()
				s.nextBuild = func() int { return build }
				s.mu.Unlock()
				s.inject(s.r, rollout)
			}
			s.wantPublic("/limpet/status", http.StatusOK)
			time.Sleep(time.Minute)
		}
		s.wantAlerts(w)
		w.mu.Lock()
		defer w.mu.Unlock()
		if n := len(w.heartbeats); n < minutes-1 || n > minutes+6 {
			t.Errorf("%d heartbeats: %v", n, w.heartbeats)
		}
	})
}

func TestScriptedAlertsOfAStoreOutage(t *testing.T) {
	runScript(t, 2, func(s *script) {
		w, stop := s.playWithPager()
		defer stop()
		s.duringOutage(func() {
			s.store.outages.Add(1)
			defer s.store.outages.Add(-1)
			time.Sleep(time.Minute)
			s.wantAlerts(w, "CRITICAL: The store is unreachable")
			s.wantPublic("/limpet/status", http.StatusServiceUnavailable)
			s.wantPublic("/healthz", http.StatusOK)
			s.wantPublic("/readyz", http.StatusOK)
			for _, n := range s.gateways { // the sender may be among them
				s.current(n).kill()
				s.start(n)
			}
			time.Sleep(90 * time.Second)
		})
		time.Sleep(20 * time.Second)
		s.wantPublic("/limpet/status", http.StatusOK)
		time.Sleep(3 * time.Minute)
		s.wantAlerts(w, "CRITICAL", "RESOLVED: The store is unreachable")
	})
}

func TestScriptedAlertsOfASenderThatStopsInAnOutage(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.hostFlags = append(s.hostFlags, "--drain-deadline", "3m")
		w, sender := &pager{s: s.simulation}, s.hosts[0]
		defer w.listen()()
		s.workloads = []workload{w}
		s.start(sender)
		time.Sleep(15 * time.Second) // it is alone in its first round
		for _, n := range s.gateways {
			s.start(n)
		}
		s.awaitReady()
		time.Sleep(propagationTime)
		s.createRoom("paged/unsaved")
		if test := s.request(http.MethodPost, "/v1/test-alert", "{}"); !strings.Contains(test, `"`+sender.name+`"`) {
			t.Fatalf("%s is not the sender: %s", sender.name, test)
		}
		p := s.current(sender)
		s.duringOutage(func() {
			s.store.outages.Add(1)
			defer s.store.outages.Add(-1)
			time.Sleep(3 * time.Second)
			p.stop()
			time.Sleep(80 * time.Second)
			if p.Dead() || len(w.received("CRITICAL")) == 0 {
				t.Errorf("the host has exited: %t; the alerts are %q", p.Dead(), w.received(""))
			}
		})
		<-p.ended
		s.start(sender)
		s.awaitReady()
	})
}

func TestScriptedCrashesAndDeploysWakeNobody(t *testing.T) {
	runScript(t, 2, func(s *script) {
		w, stop := s.playWithPager()
		defer stop()
		for i := range 10 {
			s.mu.Lock()
			s.nextBuild = func() int { return 1 + i%2 }
			s.mu.Unlock()
			s.inject(s.r, rollout)
		}
		s.wantAlerts(w)
		s.duringOutage(func() {
			s.current(s.hosts[0]).kill()
			time.Sleep(3 * time.Minute)
			s.start(s.hosts[0])
			s.awaitReady()
		})
		s.wantAlerts(w, "WARNING: Nodes crashed")
	})
}

func TestScriptedAlertsOfAFullDisk(t *testing.T) {
	runScript(t, 2, func(s *script) {
		s.sqlite = newSQLiteBackend(s.simulation)
		s.store.backend = s.sqlite
		w, stop := s.playWithPager()
		defer stop()
		s.duringOutage(func() {
			defer s.sqlite.current().disk.Inject(simdisk.Fault{Full: true, CopyOnWrite: true})()
			time.Sleep(2 * time.Minute)
			s.wantAlerts(w, "CRITICAL: The store is full")
			s.wantPublic("/limpet/status", http.StatusServiceUnavailable)
		})
		time.Sleep(2 * time.Minute)
		s.wantAlerts(w, "CRITICAL", "RESOLVED: The store is full")
	})
}

func TestScriptedAlertsWithoutGateways(t *testing.T) {
	runScript(t, 2, func(s *script) {
		w := &pager{s: s.simulation}
		defer w.listen()()
		s.serveKindsOf(w)
		s.request(http.MethodPost, "/v1/test-alert", "{}")
		s.request(http.MethodPost, "/v1/maintenance", `{"on":true}`)
		time.Sleep(propagationTime)
		s.wantPublic("/limpet/status", http.StatusServiceUnavailable)
		s.request(http.MethodPost, "/v1/maintenance", `{"on":false}`)
		for _, n := range s.gateways {
			s.current(n).powerOff()
		}
		time.Sleep(2 * time.Minute)
		s.wantAlerts(w, "TEST", "CRITICAL: No gateway is up")
		metrics := s.callNode(s.hosts[0], http.MethodGet, "/metrics/all", "", "").body
		for _, line := range []string{`up{instance="gateway-1"} 0`, `up{instance="host-1"} 1`, `limpet_host_lease{instance="host-2"} 1`} {
			if !strings.Contains(metrics, "\n"+line+"\n") {
				t.Errorf("the metrics of all nodes lack %s", line)
			}
		}
	})
}

func TestScriptedAlertsThroughRestartsOfAllNodes(t *testing.T) {
	runScript(t, 2, func(s *script) {
		w := &pager{s: s.simulation}
		defer w.listen()()
		s.serveKindsOf(w)
		s.request(http.MethodPost, "/v1/maintenance", `{"on":true}`)
		time.Sleep(time.Minute)
		for _, n := range s.nodes {
			s.replace(n)
			time.Sleep(3 * time.Second)
		}
		time.Sleep(2 * time.Minute)
		s.request(http.MethodPost, "/v1/maintenance", `{"on":false}`)
		time.Sleep(90 * time.Second)
		s.wantAlerts(w, "WARNING: Maintenance", "RESOLVED: Maintenance")
	})
}
