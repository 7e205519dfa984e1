package health

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
)

func TestOneLateEventIsNoLateHost(t *testing.T) {
	metrics := prometheus.NewRegistry()
	lateness := prometheus.NewHistogram(prometheus.HistogramOpts{Name: "limpet_room_lateness_seconds", Buckets: []float64{0.01, lagThreshold, 1}})
	metrics.MustRegister(lateness)
	m, began := meter{from: metrics}, time.Now()
	late := func(events int, after time.Duration) (found bool) {
		for range events {
			lateness.Observe(0.5)
		}
		l := Findings{node: "host-1"}
		m.check(&l, began.Add(after))
		return slices.ContainsFunc(l.found, func(p api.Problem) bool { return p.Code == RoomsLate.Code })
	}
	late(0, 0)
	for range 20 {
		lateness.Observe(0)
	}
	if late(1, sampleInterval) {
		t.Error("one late event of 21 makes a host late")
	}
	if !late(10, 2*sampleInterval) {
		t.Error("a third of all events was late, and nobody says so")
	}
}

func TestCertificatesThatRunOutAreTold(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Unix(1_800_000_000, 0)
	for _, c := range []struct {
		life, left time.Duration
		want       string
	}{
		{90 * day, 60 * day, "ok"},
		{time.Hour, 40 * time.Minute, "ok"},
		{90 * day, 3 * day, "certificate; certificate_expires: the certificate for players expires in 3 days"},
		{90 * day, -time.Minute, "certificate; certificate_expired: the certificate for players expired 1m ago"},
	} {
		metrics := prometheus.NewRegistry()
		for name, after := range map[string]time.Duration{"begins": c.left - c.life, "expires": c.left} {
			metrics.MustRegister(prometheus.NewGaugeFunc(
				prometheus.GaugeOpts{Name: "limpet_certificate_" + name + "_seconds", ConstLabels: prometheus.Labels{"for": "players"}},
				func() float64 { return float64(now.Add(after).Unix()) }))
		}
		m, l := meter{from: metrics}, Findings{node: "gateway-1"}
		m.check(&l, now)
		got := statusWith(api.StatusOK, l.found)
		for _, p := range l.found {
			got += "; " + p.Code + ": " + p.Detail
		}
		if got != c.want {
			t.Errorf("%s of %s are left: %q, want %q", c.left, c.life, got, c.want)
		}
	}
}

func TestForgottenDrainIsTold(t *testing.T) {
	w, now := &Watcher{}, time.Now()
	told := func(after time.Duration) bool {
		return len(w.lasting([]api.Problem{DrainLasts.On("host-1", "")}, now.Add(after))) > 0
	}
	for after := time.Duration(0); after < 14*time.Minute; after += checkInterval {
		if told(after) {
			t.Fatalf("a drain is a problem after %v", after)
		}
	}
	for after := 14 * time.Minute; !told(after); after += checkInterval {
		if after > 16*time.Minute {
			t.Fatal("a host that drains for ever is no problem")
		}
	}
}

// TestConditionsAreInTheRunbook also holds their words to what they are for.
func TestConditionsAreInTheRunbook(t *testing.T) {
	runbook, err := os.ReadFile("../../../docs/operations/runbook.md")
	if err != nil {
		t.Fatal(err)
	}
	codes := map[string]bool{}
	for _, c := range conditions {
		if c.Runbook != "" && !strings.Contains(string(runbook), "\n### "+c.Runbook+"\n") {
			t.Errorf("%s: the runbook has no %s", c.Code, c.Runbook)
		}
		if codes[c.Code] || c.Title == "" || c.Do == "" {
			t.Errorf("%s: it is there twice, or has no title, or does not say what to do", c.Code)
		}
		codes[c.Code] = true
	}
}

// TestVerdictComparesNodes judges answers of nodes that each think they are well.
func TestVerdictComparesNodes(t *testing.T) {
	host := func(name, build string, sees int, secrets ...string) dispatch.Result[api.NodeReport] {
		return dispatch.Result[api.NodeReport]{Node: &directory.Node{ID: directory.MakeNodeID(name, 1), Role: directory.RoleHost, Kinds: []string{"chat"}},
			Value: api.NodeReport{Name: name, Role: "host", Build: build, Secrets: secrets, RoomCount: 1,
				Health: &api.NodeHealth{Status: api.StatusOK, Hosts: sees, SteadyMS: viewSettleTime.Milliseconds()}}}
	}
	gate := dispatch.Result[api.NodeReport]{Node: &directory.Node{ID: directory.MakeNodeID("gateway-1", 1), Role: directory.RoleGateway}}
	codes := func(answers ...dispatch.Result[api.NodeReport]) (all string) {
		for _, p := range Judge(answers, nil).Problems {
			all += p.Code + " " + strings.Join(p.Nodes, ",") + "; "
		}
		return all
	}
	one := host("host-1", "a", 3, "k1")
	if got := codes(gate, one, host("host-2", "a", 3, "k1")); got != "" {
		t.Errorf("all is well, and yet: %s", got)
	}
	if got, want := codes(gate, one, host("host-2", "a", 3, "k1"), host("host-3", "b", 2, "k2", "k1")),
		"secrets_differ host-1,host-2; views_differ host-3; builds_differ host-1,host-2,host-3; "; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	synctest.Test(t, func(t *testing.T) {
		for age, want := range map[time.Duration]string{time.Second: "rooms_broken host-2; ", time.Hour: ""} {
			broken := host("host-2", "a", 3, "k1")
			broken.Value.Broken = []api.BrokenReport{{Room: "chat/a", Since: time.Now().Add(-age)}}
			if got := codes(gate, one, broken); got != want {
				t.Errorf("a room broke %s ago, unknown to the host's last check: got %q, want %q", age, got, want)
			}
		}
	})
	asked := gate
	asked.Value.Health = &api.NodeHealth{Status: api.StatusOK, Hints: []api.Problem{KindUnknown.On("gateway-1", "tug")}}
	if h := Judge([]dispatch.Result[api.NodeReport]{asked, one}, nil); h.State != api.StateOK || len(h.Problems) > 0 ||
		len(h.Hints) != 1 || h.Hints[0].Detail != "tug" {
		t.Errorf("a player asks for an unknown kind: %+v", h)
	}
	one.Value.Draining = true
	died := host("host-2", "a", 3, "k1")
	died.Value.Health.Gone = []api.GoneNode{{Node: "host-9#0000000000000001", Role: "host", Kinds: []string{"arena"}, Died: true}}
	died.Err = errors.New("it hangs")
	if got, want := codes(one, died), "no_gateway ; kind_without_host ; node_silent host-2; "; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	died.Err = nil
	h := Judge([]dispatch.Result[api.NodeReport]{gate, one, died}, nil)
	if h.State != api.StateCritical || h.Problems[0].Code != "kind_without_host" || h.Problems[0].Detail != "kinds: arena" ||
		h.Problems[1].Code != "node_died" || len(h.Forbids) != 1 || h.Forbids[0].Node != "host-2" || h.Forbids[0].Action != "drain" {
		t.Errorf("the last host of a kind died, and another drains: %+v", h)
	}
}

func TestWordsOfTheVerdict(t *testing.T) {
	for _, c := range []*Condition{LoginsRefused, KeysOld, ClockOff} {
		if statusWith(api.StatusOK, []api.Problem{c.On("gateway-1", "")}) == api.StatusOK {
			t.Errorf("a gateway with the problem %s is ok", c.Code)
		}
	}
	if got := roughly(20 * time.Second); got != "20s" {
		t.Errorf("a certificate ends in %q", got)
	}
}
