package health

import (
	"context"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/internal/ops/judge"
	"github.com/limpet-games/limpet/wire"
)

// Findings collects the results of one health check of a node.
type Findings struct {
	Status     string // api.StatusOK unless set
	LocalStore bool   // the node's store is a file, which needs other advice than Redis
	// RestoreArgs is what limpet restore must be told on this host's machine, as words for a shell.
	RestoreArgs string
	// Restored is when a restore has refilled the store under this host, or zero. Set it before [CheckBackups].
	Restored time.Time

	node    string
	found   []api.Problem
	hints   []api.Problem
	forbids []api.Forbidden
}

// Found adds a problem. detail supplements the condition's title.
func (l *Findings) Found(c *Condition, detail string) {
	if c.Severity == api.Hint {
		l.hints = append(l.hints, c.On(l.node, detail))
		return
	}
	l.found = append(l.found, c.On(l.node, detail))
}

// Wrong adds a problem with err as its detail, unless err is nil.
func (l *Findings) Wrong(c *Condition, err error) {
	if err != nil {
		l.Found(c, err.Error())
	}
}

// Counted adds a problem that affects n out of all items, unless n is 0. all is 0 if the total is unknown.
func (l *Findings) Counted(c *Condition, n, all int, detail string) {
	if n > 0 {
		p := c.On(l.node, detail)
		p.Count, p.Of = n, all
		l.found = append(l.found, p)
	}
}

// Forbid records that the node currently rejects a command with the error why. It does nothing if why is nil.
func (l *Findings) Forbid(action string, why error) {
	if why != nil {
		l.forbids = append(l.forbids, api.Forbidden{Action: action, Node: l.node, Why: wire.CodeOf(why).Text})
	}
}

// checkInterval is the time between two health checks.
const checkInterval = time.Second

// Members is the node's view of its cluster. *directory.Members implements it.
type Members interface {
	View() *directory.View
	Lost() []directory.Lost
	Died() []directory.Lost
}

// Clock is the cluster's clock. *clock.Clock implements it.
type Clock interface {
	// At converts a local time to the cluster's.
	At(time.Time) time.Time
	// Wrong returns an error if the local clock is too far off.
	Wrong() error
}

// Config configures a Watcher. The fields from Check on are optional, except NotReady and Known. The functions must not block.
type Config struct {
	Self     directory.NodeID
	Role     directory.Role
	Members  Members
	Clock    Clock
	Releases func() error     // reports a node whose release does not fit; may be nil
	Metrics  *metric.Registry // the Watcher reads the node's metrics here, and registers its own

	// Check adds the problems that are specific to the node's role.
	Check func(*Findings)
	// NotReady returns the errors of the failing readiness checks, by name.
	NotReady func() map[string]string
	// Known returns cluster-wide problems that no check detects, such as maintenance mode.
	Known func() []api.Problem

	// Usage returns the process's use of its machine.
	Usage func() pressure.Usage
	// Rooms yields the rooms of a host.
	Rooms iter.Seq[*Room]
	// Calls counts the events of a host's rooms. Its baseline is from [Watcher.Baseline] of the previous process.
	Calls *callstats.Stats
	// NewBuild returns the node's build if it has replaced another, with its start by the local clock, or nil.
	NewBuild func() *api.NewBuild
	// History receives the diagnoses.
	History *history.Log
}

// Watcher checks the health of one node. Reports use the latest result, so they never wait for a component that hangs.
type Watcher struct {
	cfg       Config
	meter     meter
	diagnosis diagnosis
	reported  []api.Problem // by the last check, with its hints; owned by Run
	gauge     *prometheus.GaugeVec
	lagging   prometheus.Gauge
	seen      map[string]sighting // by condition code; owned by Run
	lagCauses lagCauses           // owned by Run
	shown     []api.Problem       // what the gauge shows; owned by Run

	mu       sync.Mutex
	last     api.NodeHealth // guarded by mu, like baseline and accepted
	baseline []callstats.Count
	accepted judge.Accepted
}

// NewWatcher returns a Watcher and registers its metrics.
func NewWatcher(cfg Config) *Watcher {
	if cfg.Calls == nil {
		cfg.Calls = new(callstats.Stats)
	}
	w := &Watcher{cfg: cfg, meter: meter{from: cfg.Metrics.Subset(watchedMetrics...)},
		baseline:  cfg.Calls.Inherited,
		diagnosis: diagnosis{trends: newMemoryTrends(), goroutines: newGoroutineTrends()},
		last:      api.NodeHealth{Status: api.StatusStarting, Problems: []api.Problem{}},
		gauge: prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "limpet_problems",
			Help: "1 if this node has the problem or sees it in the cluster, else 0; by code and severity."},
			[]string{"problem", "severity"}),
		lagging: prometheus.NewGauge(prometheus.GaugeOpts{Name: "limpet_players_lagging",
			Help: "Players in this node's rooms that lag, while it has the problem rooms_late."})}
	cfg.Metrics.MustRegister(w.gauge, w.lagging)
	by := byGateways
	if cfg.Role == directory.RoleHost {
		by = byHosts
	}
	for _, c := range conditions {
		for _, s := range []api.Severity{api.Critical, api.Warning} {
			if c.by&(by|byView) != 0 && (s == c.Severity || c.diagnosed) {
				w.gauge.WithLabelValues(c.Code, string(s))
			}
		}
	}
	return w
}

// Run checks the node every second until ctx is done.
func (w *Watcher) Run(ctx context.Context) error {
	for live := true; live; live = timer.Tick(ctx, checkInterval) {
		w.once(time.Now())
	}
	return nil
}

func (w *Watcher) once(now time.Time) {
	l := Findings{node: w.cfg.Self.Name(), Status: api.StatusOK}
	w.check(&l, now)
	for i := range l.found {
		switch c := conditionOf(l.found[i].Code); {
		case l.LocalStore && c.doLocal != "":
			l.found[i].Do = c.doLocal
		case c == StoreAwaitsRestore && l.RestoreArgs != "":
			l.found[i].Do = strings.Replace(c.Do, "limpet restore", "limpet restore "+l.RestoreArgs, 1)
		}
	}
	all := w.lasting(l.found, now)
	if w.cfg.NewBuild != nil {
		markNewBuild(all, w.cfg.NewBuild())
	}
	record(w.cfg.History, w.reported, all)
	w.reported = all
	found := []api.Problem{}
	for _, p := range all {
		if p.After != nil {
			p.After = new(*p.After) // shift modifies it
		}
		if p.Severity == api.Hint {
			l.hints = append(l.hints, p)
		} else {
			found = append(found, p)
		}
	}
	view := w.cfg.Members.View()
	h := api.NodeHealth{Status: statusWith(l.Status, found), Problems: found, Hints: l.hints, Forbids: l.forbids,
		Hosts: len(view.Hosts), SteadyMS: now.Sub(view.Settled()).Milliseconds()}
	addGone(&h, w.cfg.Members.Lost(), false)
	addGone(&h, w.cfg.Members.Died(), true)
	shift(&h, w.cfg.Clock.At(now).Sub(now.Round(0)))
	w.show(append(w.ofCluster(view, h.Gone), found...))
	w.mu.Lock()
	defer w.mu.Unlock()
	w.last, w.baseline = h, w.diagnosis.baseline
}

// ofCluster returns the cluster-wide problems that this node can detect from its view alone.
func (w *Watcher) ofCluster(view *directory.View, gone []api.GoneNode) []api.Problem {
	all := make([]dispatch.Result[api.NodeReport], len(view.Nodes))
	for i, n := range view.Nodes {
		all[i].Node, all[i].Value.Draining = n, n.Draining
		if n.ID == w.cfg.Self {
			all[i].Value.Health = &api.NodeHealth{Gone: gone}
		}
	}
	return Judge(all, w.cfg.Known()).Problems
}

// shift converts the times from this machine's clock, which may be wrong, to the cluster's.
func shift(h *api.NodeHealth, by time.Duration) {
	for _, all := range [][]api.Problem{h.Problems, h.Hints} {
		for i := range all {
			p := &all[i]
			if !p.Since.IsZero() {
				p.Since = p.Since.Add(by)
			}
			if p.After != nil {
				p.After.Since = p.After.Since.Add(by)
			}
		}
	}
	for i := range h.Gone {
		h.Gone[i].Since = h.Gone[i].Since.Add(by)
	}
}

func addGone(h *api.NodeHealth, gone []directory.Lost, died bool) {
	for _, l := range gone {
		h.Gone = append(h.Gone, api.GoneNode{Node: string(l.ID), Role: l.Role.String(), Kinds: l.Kinds, Since: l.Since, Died: died})
	}
}

// check runs the checks that all nodes share, and those of the node's role.
func (w *Watcher) check(l *Findings, now time.Time) {
	l.Wrong(ClockOff, w.cfg.Clock.Wrong())
	if w.cfg.Releases != nil {
		l.Wrong(ReleasesApart, w.cfg.Releases())
	}
	if w.cfg.Check != nil {
		w.cfg.Check(l)
	}
	w.meter.check(l, now)
	if reasons := w.cfg.NotReady(); len(reasons) > 0 && len(l.found) == 0 && l.Status == api.StatusOK {
		l.Found(NotReady, joined(reasons))
	}
	w.diagnosis.check(l, &w.cfg, &w.meter)
}

// joined formats the entries of a map as one line.
func joined(about map[string]string) string {
	var all []string
	for _, what := range slices.Sorted(maps.Keys(about)) {
		all = append(all, what+": "+about[what])
	}
	return strings.Join(all, "; ")
}

// show updates the gauge. An ongoing problem never drops to 0 in between, which would restart an alert's timer.
func (w *Watcher) show(found []api.Problem) {
	for _, p := range w.shown {
		if !slices.ContainsFunc(found, func(f api.Problem) bool { return f.Code == p.Code && f.Severity == p.Severity }) {
			w.gauge.WithLabelValues(p.Code, string(p.Severity)).Set(0)
		}
	}
	lagging := 0
	for _, p := range found {
		w.gauge.WithLabelValues(p.Code, string(p.Severity)).Set(1)
		if p.Code == RoomsLate.Code {
			lagging += p.Count
		}
	}
	w.lagging.Set(float64(lagging))
	w.shown = found
}

// statusWith returns a node's status: that of its most severe problem. A status such as draining overrides warnings,
// but not critical problems.
func statusWith(status string, found []api.Problem) string {
	for _, severity := range []api.Severity{api.Critical, api.Warning} {
		for _, p := range found {
			if c := conditionOf(p.Code); p.Severity == severity && c.Status != "" {
				return c.Status
			}
		}
		if status != api.StatusOK {
			break
		}
	}
	return status
}

// Latest returns the result of the last check. It is safe for concurrent use.
func (w *Watcher) Latest() api.NodeHealth {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last
}

// Accept leaves the topics of some findings out of the baseline, so that the next build sets what is usual for them. It is safe
// for concurrent use.
func (w *Watcher) Accept(a judge.Accepted) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.accepted = a
}

// Baseline returns the counts with which the next build is compared. It is safe for concurrent use.
func (w *Watcher) Baseline() []callstats.Count {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.baseline), func(c callstats.Count) bool { return w.accepted.Has(c.Topic) })
}
