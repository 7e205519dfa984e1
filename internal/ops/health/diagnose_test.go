package health

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
)

const mib = 1 << 20

// fakeHost is a host whose measurements a test sets, on a clock that the test advances.
type fakeHost struct {
	*Watcher
	node    *directory.Node
	now     time.Time
	rooms   []Room
	usage   pressure.Usage
	build   *api.NewBuild
	calls   callstats.Stats
	endings *prometheus.CounterVec
}

func newFakeHost(name string) *fakeHost {
	h := &fakeHost{
		node: &directory.Node{ID: directory.MakeNodeID(name, 1), Role: directory.RoleHost}, now: time.Unix(1_800_000_000, 0),
		usage:   pressure.Usage{Memory: 30 * mib, MemoryLimit: 16000 * mib, CPU: 1, Cores: 2},
		endings: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "limpet_room_endings_total"}, []string{"kind", "reason"}),
	}
	c, metrics := new(fakeCluster), metric.NewRegistry()
	c.view.Store(&directory.View{Nodes: []*directory.Node{gatewayNode, h.node}, Hosts: []*directory.Node{h.node}})
	metrics.MustRegister(h.endings)
	h.Watcher = NewWatcher(Config{
		Self: h.node.ID, Role: h.node.Role, Members: c, Clock: c, Metrics: metrics, Calls: &h.calls,
		NotReady: func() map[string]string { return nil }, Known: func() []api.Problem { return nil },
		Usage: func() pressure.Usage { return h.usage }, NewBuild: func() *api.NewBuild { return h.build },
		Rooms: func(yield func(*Room) bool) {
			for i := range h.rooms {
				if !yield(&h.rooms[i]) {
					return
				}
			}
		},
	})
	return h
}

// run checks the host every second for d, after calling each, which may be nil.
func (h *fakeHost) run(d time.Duration, each func(second int)) {
	for i := range int(d / checkInterval) {
		if h.now = h.now.Add(checkInterval); each != nil {
			each(i)
		}
		h.once(h.now)
	}
}

func (h *fakeHost) report() dispatch.Result[api.NodeReport] {
	return dispatch.Result[api.NodeReport]{Node: h.node, Value: api.NodeReport{Health: new(h.Latest())}}
}

func verdictOf(reports ...dispatch.Result[api.NodeReport]) api.Health {
	return Judge(append(reports, dispatch.Result[api.NodeReport]{Node: gatewayNode}), nil)
}

func codesOf(h api.Health) string {
	var all []string
	for _, p := range slices.Concat(h.Problems, h.Hints) {
		all = append(all, p.Code+" "+string(p.Severity))
	}
	return strings.Join(all, ", ")
}

// reefs returns n rooms like r, with 8 players unless r has some, that tick at 20 Hz.
func reefs(prefix string, n int, r Room) (all []Room) {
	for i := range n {
		r.Room, r.Kind, r.TickRate = fmt.Sprint("reef/", prefix, i), "reef", 20
		if r.Players == 0 {
			r.Players = 8
		}
		r.Members = r.Players
		all = append(all, r)
	}
	return all
}

func TestLagIsDiagnosed(t *testing.T) {
	cheap := Room{Cost: api.Cost{CPU: 0.2, Code: 0.1, TickMS: 0.1}}
	waits := Room{Cost: api.Cost{CPU: 2, Code: 1.5, TickMS: 1.5, LagMS: 400, Skipped: 30}, OwnLagMS: 0.2}
	slow := Room{Cost: api.Cost{CPU: 100, Code: 100, TickMS: 200, LagMS: 1000, Skipped: 75}, OwnLagMS: 1000}
	hot := Room{Cost: api.Cost{CPU: 30, Code: 30, TickMS: 15, LagMS: 4.5}, OwnLagMS: 4.5}
	crowded := hot
	crowded.Players = 200
	for name, c := range map[string]struct {
		rooms        []Room
		cpu          float64 // of two cores
		demand       int
		want, detail string
	}{
		"healthy":            {reefs("a", 500, cheap), 70, 2, "", ""},
		"heavy by design":    {reefs("a", 4, hot), 60, 1, "", ""},
		"a kind sleeps":      {reefs("a", 3, slow), 0.5, 0, "code_slow critical, rooms_late critical", "kind reef, in 3 of 3 rooms: reef/a0 takes 200 ms per tick of 50 ms, mostly sleeping or blocked"},
		"a kind burns":       {reefs("a", 2, slow), 100, 2, "code_slow critical, rooms_late critical", "kind reef, in 2 of 2 rooms: reef/a0 takes 200 ms per tick of 50 ms"},
		"one room burns":     {slices.Concat(reefs("a", 5, cheap), reefs("bad", 1, slow)), 52, 1, "code_slow critical, rooms_late critical", "room reef/bad0 takes 200 ms per tick of 50 ms"},
		"it starves others":  {slices.Concat(reefs("a", 5, waits), reefs("bad", 1, slow)), 55, 4, "code_slow critical, rooms_late critical", "room reef/bad0 takes 200 ms per tick of 50 ms"},
		"a little too slow":  {reefs("a", 1, Room{Cost: api.Cost{CPU: 100, Code: 100, TickMS: 45, LagMS: 120}, OwnLagMS: 120}), 50, 1, "code_slow warning, rooms_late warning", "room reef/a0 takes 45 ms per tick of 50 ms"},
		"a large state":      {reefs("a", 1, Room{Cost: api.Cost{CPU: 100, Code: 2, TickMS: 80, LagMS: 400, StateBytes: 12 * mib}, OwnLagMS: 400}), 50, 1, "state_large critical, rooms_late critical", "room reef/a0 takes 80 ms per tick of 50 ms, with a state of 12.0 MiB"},
		"too many rooms":     {reefs("a", 100, waits), 99, 80, "host_busy critical, rooms_late critical", "uses 99% of its 2 cores, and the costliest kind is reef (100 rooms, 1.5 ms per tick)"},
		"preempted in calls": {reefs("a", 40, slow), 100, 40, "host_busy critical, rooms_late critical", "uses 100% of its 2 cores, and the costliest kind is reef (40 rooms, 10.0 ms per tick)"},
		"a noisy neighbor":   {reefs("a", 2, slow), 5, 2, "host_busy critical, rooms_late critical", "gets 0.1 of its 2 cores: other processes or a CPU limit withhold the rest, and the costliest kind is reef (2 rooms, 10.0 ms per tick)"},
		"one hot room":       {slices.Concat(reefs("a", 1, cheap), reefs("bad", 1, hot)), 16, 0, "room_hot warning", "room reef/bad0 takes 15 ms per tick of 50 ms: 30% of a core, while others of its kind use 0.2%"},
		"a hot room alone":   {reefs("bad", 1, hot), 16, 0, "room_hot hint", "room reef/bad0 takes 15 ms per tick of 50 ms"},
		"a crowded room":     {slices.Concat(reefs("a", 9, cheap), reefs("big", 1, crowded)), 16, 0, "room_hot hint", "room reef/big0 takes 15 ms per tick of 50 ms: 30% of a core, while others of its kind use 0.2%"},
	} {
		h := newFakeHost("host-1")
		h.rooms, h.usage.CPU, h.usage.Demand = c.rooms, c.cpu, c.demand
		h.run(20*time.Second, nil)
		v := verdictOf(h.report())
		if got := codesOf(v); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
			continue
		}
		if c.want == "" {
			continue
		}
		p := slices.Concat(v.Problems, v.Hints)[0]
		if p.Detail != c.detail {
			t.Errorf("%s: got %q, want %q", name, p.Detail, c.detail)
		}
		if strings.Contains(c.detail, "reef/bad0") && !slices.Equal(p.Rooms, []string{"reef/bad0"}) {
			t.Errorf("%s: blames %v", name, p.Rooms)
		}
		if p.Severity != api.Hint && testutil.ToFloat64(h.gauge.WithLabelValues(p.Code, string(p.Severity))) != 1 {
			t.Errorf("%s: limpet_problems lacks %s", name, p.Code)
		}
		h.rooms = reefs("a", 3, cheap)
		if h.run(20*time.Second, nil); codesOf(verdictOf(h.report())) != "" {
			t.Errorf("%s: after recovery: %s", name, codesOf(verdictOf(h.report())))
		}
	}
}

func TestMemoryIsDiagnosed(t *testing.T) {
	leak := func(perSecond float64) func(*fakeHost, int) {
		return func(h *fakeHost, s int) {
			if s%10 == 9 { // it shows only after a collection
				h.usage.Memory += int64(10 * perSecond * mib)
			}
		}
	}
	for name, c := range map[string]struct {
		limit  int64
		within time.Duration
		each   func(h *fakeHost, second int)
		want   string
	}{
		"a leak":                {16000, time.Minute, leak(2.6), "memory_growing warning"},
		"a leak near the limit": {250, time.Minute, leak(2.6), "memory_growing critical"},
		"a slow leak":           {16000, 17 * time.Minute, leak(0.1), "memory_growing warning"},
		"a drip":                {16000, 17 * time.Minute, leak(0.01), ""},
		"one large map": {16000, 2 * time.Minute, func(h *fakeHost, s int) {
			if s >= 20 && s < 30 {
				h.usage.Memory += 50 * mib
			}
		}, ""},
		"rooms arrive": {16000, 17 * time.Minute, func(h *fakeHost, s int) {
			if s < 300 {
				h.rooms, h.usage.Memory = append(h.rooms, h.rooms[0]), h.usage.Memory+5*mib
			}
		}, ""},
		"heavy rooms arrive": {16000, 2 * time.Minute, func(h *fakeHost, s int) {
			if s < 60 && s%12 == 0 {
				h.rooms, h.usage.Memory = append(h.rooms, h.rooms[0]), h.usage.Memory+100*mib
			}
		}, ""},
		"a leak while players come and go": {16000, time.Minute, func(h *fakeHost, s int) {
			h.rooms[0].Members = 8 + s/5%3
			leak(2.6)(h, s)
		}, "memory_growing warning"},
		"rooms fill up": {16000, 3 * time.Minute, func(h *fakeHost, s int) {
			n := min(8+s, 100)
			h.rooms, h.usage.Memory = reefs("a", 3, Room{Players: n}), int64(30*mib+(n*n-64)*mib/10)
		}, ""},
		"resume logs fill up": {16000, 2 * time.Minute, func(h *fakeHost, _ int) {
			h.rooms[0].BufferBytes, h.usage.Memory = h.rooms[0].BufferBytes+4*mib, h.usage.Memory+4*mib
		}, ""},
	} {
		h := newFakeHost("host-1")
		h.rooms, h.usage.MemoryLimit = reefs("a", 3, Room{}), c.limit*mib
		h.run(time.Minute, nil)
		got := ""
		h.run(c.within, func(s int) {
			if got == "" || c.want != "" {
				got = codesOf(verdictOf(h.report()))
			}
			c.each(h, s)
		})
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestGrowingStateIsNamed(t *testing.T) {
	h := newFakeHost("host-1")
	h.rooms, h.usage.MemoryLimit = reefs("a", 3, Room{}), 1000*mib
	h.run(40*time.Second, func(int) {
		h.rooms[0].StateBytes, h.usage.Memory = h.rooms[0].StateBytes+mib, h.usage.Memory+3*mib
	})
	want := "grew by 108.0 MiB in 36s to 150.0 MiB of 1000.0 MiB, so the node rejects players in about 3m; the state of kind reef grew by 36.0 MiB"
	if v := verdictOf(h.report()); len(v.Problems) != 1 || v.Problems[0].Detail != want {
		t.Errorf("got %+v, want %s", v.Problems, want)
	}
}

func TestNewBuildIsBlamed(t *testing.T) {
	slow := reefs("a", 2, Room{Cost: api.Cost{CPU: 100, Code: 100, TickMS: 200, LagMS: 1000}, OwnLagMS: 1000})
	host := func(name string, isNew bool, healthy time.Duration) dispatch.Result[api.NodeReport] {
		h := newFakeHost(name)
		if isNew {
			h.build = &api.NewBuild{Build: "v2", Previous: "v1", Since: h.now}
		}
		h.run(healthy, nil)
		h.rooms = slow
		h.run(20*time.Second, nil)
		return h.report()
	}
	v := verdictOf(host("host-1", true, 30*time.Second))
	cause, symptom := v.Problems[0], v.Problems[1]
	if !strings.HasSuffix(cause.Detail, "; began 31s after build v2 started in place of v1") || !strings.Contains(cause.Do, "limpet rollout --undo") ||
		cause.After == nil || !slices.Equal(symptom.Causes, []string{"code_slow"}) || strings.Contains(symptom.Do, "undo") {
		t.Errorf("got %+v", v.Problems)
	}
	before, veteran := host("host-2", false, 0), newFakeHost("host-2").report()
	before.Value.Health.Problems[0].Since = cause.After.Since.Add(-time.Minute)
	veteran.Value.Build, veteran.Value.BuildSince = "v2", cause.After.Since.Add(-24*time.Hour)
	for name, v := range map[string]api.Health{
		"no new build":            verdictOf(host("host-1", false, 30*time.Second)),
		"long after it":           verdictOf(host("host-1", true, 16*time.Minute)),
		"the problem is older":    verdictOf(host("host-1", true, 30*time.Second), before),
		"it has run on elsewhere": verdictOf(host("host-1", true, 30*time.Second), veteran),
	} {
		if p := v.Problems[0]; p.After != nil || strings.Contains(p.Do+p.Detail, "build") {
			t.Errorf("%s: got %+v", name, p)
		}
	}
}

// A host that has not started in a handover cannot know whether its build is new.
func TestEveryPanicIsAWarning(t *testing.T) {
	for _, after := range []time.Duration{0, time.Minute, 5 * time.Minute} {
		h := newFakeHost("host-1")
		h.run(after, nil)
		h.endings.WithLabelValues("reef", "failed").Inc()
		h.endings.WithLabelValues("chat", "idle").Inc()
		h.run(time.Minute, nil) // long enough for an alert
		v := verdictOf(h.report())
		if codesOf(v) != "rooms_failing warning" || !slices.Equal(v.Problems[0].Kinds, []string{"reef"}) || h.Latest().Status != "rooms fail" {
			t.Errorf("a panic after %s: got %+v", after, v)
		}
		h.run(eventWindow, nil)
		if got := codesOf(verdictOf(h.report())); got != "" {
			t.Errorf("a panic after %s is still reported: %s", after, got)
		}
	}
}

func TestCausesComeBeforeSymptoms(t *testing.T) {
	for want, problems := range map[string][]api.Problem{
		"rooms_broken critical, players_without_room critical, node_died warning": {
			PlayersWithoutRoom.On("gateway-1", ""), NodeDied.On("host-2", ""), RoomsBroken.On("host-1", "")},
		"build_refused critical, kind_without_host critical":   {KindWithoutHost.On("", ""), BuildRefused.On("host-1", "")},
		"kind_quarantined critical, rooms_broken critical":     {RoomsBroken.On("host-1", ""), KindQuarantined.On("host-1", "")},
		"node_lost critical, players_without_room critical":    {PlayersWithoutRoom.On("gateway-1", ""), NodeLost.On("host-2", "")},
		"memory_growing critical, short_of_resources critical": {ShortOfResources.On("host-1", ""), MemoryGrowing.On("host-1", "")},
		"short_of_resources critical, memory_growing warning":  {ShortOfResources.On("host-1", ""), MemoryGrowing.On("host-2", "")},
	} {
		reports := []dispatch.Result[api.NodeReport]{newFakeHost("host-1").report(), {Node: gatewayNode}}
		if got := codesOf(Judge(reports, problems)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	for at, c := range conditions {
		for _, cause := range c.symptomOf {
			if rankOf(cause.Code) > at {
				t.Errorf("%s is listed after its symptom %s", cause.Code, c.Code)
			}
		}
	}
}
