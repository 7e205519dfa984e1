package alert

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/quiet"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
)

const (
	roundInterval     = 10 * time.Second
	joinTime          = 2 * time.Second
	heartbeatInterval = time.Minute
	heartbeatRetry    = 2 * roundInterval
	// failuresToReport is the number of consecutive failed requests that are a problem of their own.
	failuresToReport = 3
)

// Config configures an Agent.
type Config struct {
	URLs      Flags
	Node      string // unique in the cluster
	Title     string // the cluster's name in messages
	File      string // keeps the ledger; optional
	Transport http.RoundTripper
	Log       zerolog.Logger
	Metrics   prometheus.Registerer

	// Clock converts a local time to the cluster's.
	Clock func(time.Time) time.Time
	// Verdict returns the cluster's health within a few seconds.
	Verdict func(context.Context) api.Health
	// Broadcast calls Agent.Exchange on the other nodes, and returns the responses that arrive within a few seconds.
	Broadcast func(context.Context, State) []State
	// Withheld, if set, says in each round what must not be sent, because this server is a copy of another.
	Withheld func() (alerts, heartbeat bool)
}

// Agent sends a cluster's alerts and heartbeats, or stands by for the node that does. It is safe for concurrent use.
type Agent struct {
	cfg      Config
	group    string
	requests *prometheus.CounterVec
	noise    zerolog.Logger // for what may fail in every round

	// Owned by Run.
	observer *observer
	nextBeat time.Duration // from now

	mu           sync.Mutex
	self         candidate
	yielded      time.Time // when it last heard from the sender, by the local clock
	ledger       Ledger
	beatFailures int
	beatError    string
}

// New returns an Agent, and registers its metric.
func New(cfg Config) *Agent {
	cfg.Title = inert(cfg.Title)
	a := &Agent{
		cfg: cfg, group: cfg.URLs.group(), self: candidate{Node: cfg.Node}, ledger: Ledger{Incidents: map[string]incident{}},
		noise: quiet.Log(cfg.Log, 2, 10*time.Minute),
		requests: metric.Counters(prometheus.CounterOpts{Name: "limpet_alert_requests_total",
			Help: "Requests to --alert-url and --heartbeat-url, by result. A message is deferred in each round in which it must wait."},
			metric.By("to", "alert", "heartbeat"), metric.By("result", "ok", "failed", "deferred")),
	}
	cfg.Metrics.MustRegister(a.requests)
	return a
}

// now has no monotonic reading, so that it compares alike on all nodes.
func (a *Agent) now() time.Time { return a.cfg.Clock(time.Now()).Round(0) }

// Run runs the agent until ctx is done, and then leaves the sending to another node.
func (a *Agent) Run(ctx context.Context) error {
	defer a.resign()
	file := ledgerFile{path: a.cfg.File}
	if earlier, err := file.load(); err != nil {
		a.cfg.Log.Warn().Err(err).Msg("cannot read which alerts were sent: some may be repeated")
	} else {
		a.Restore(earlier)
	}
	rounds := time.NewTicker(roundInterval)
	defer rounds.Stop()
	// A rollout can replace all nodes within one round, so the ledger is fetched as soon as this node knows the others.
	if retry.Sleep(ctx, joinTime) {
		a.broadcast(ctx)
	}
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-rounds.C:
			a.round(ctx)
		}
		if err := file.save(a.State()); err != nil {
			a.noise.Warn().Err(err).Msg("cannot record which alerts were sent: a restart may repeat some")
		}
	}
	return nil
}

func (a *Agent) round(ctx context.Context) {
	if !a.claim() {
		return
	}
	a.broadcast(ctx)
	if !a.State().Sending() {
		return
	}
	verdict := a.cfg.Verdict(ctx)
	if ctx.Err() != nil { // then no node has responded
		return
	}
	var noAlerts, noHeartbeat bool
	if a.cfg.Withheld != nil {
		noAlerts, noHeartbeat = a.cfg.Withheld()
	}
	if a.cfg.URLs.webhook != nil && !noAlerts {
		a.report(ctx, &verdict)
	}
	if a.cfg.URLs.heartbeat != nil && !noHeartbeat {
		a.beat(ctx, &verdict)
	}
}

func (a *Agent) broadcast(ctx context.Context) {
	for _, response := range a.cfg.Broadcast(ctx, a.State()) {
		a.Exchange(response)
	}
}

// report sends a message if one is due.
func (a *Agent) report(ctx context.Context, verdict *api.Health) {
	m, due := a.prepare(verdict)
	if !due {
		return
	}
	f := post(ctx, a.cfg.Transport, *a.cfg.URLs.webhook, m)
	a.count("alert", f)
	a.finish(m, f)
	a.broadcast(ctx)
}

func (a *Agent) prepare(verdict *api.Health) (m message, due bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.self.sending() { // it has yielded while it waited for the verdict
		return m, false
	}
	now := a.now()
	a.observer.observe(&a.ledger, verdict, now)
	m, due = compose(&a.ledger, a.cfg.Title, verdict)
	if due && !a.ledger.Pace.begin(now, m.urgent) {
		a.requests.WithLabelValues("alert", "deferred").Inc()
		return m, false
	}
	return m, due
}

func (a *Agent) finish(m message, f *failure) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := a.now()
	a.ledger.Pace.end(now, f)
	if f != nil {
		a.self.Failed = now
		return
	}
	a.self.Failed = time.Time{}
	a.ledger.markTold(m, now)
	a.cfg.Log.Info().Interface("problems", m.tells).Msg("sent an alert")
}

// beat sends a heartbeat if one is due.
func (a *Agent) beat(ctx context.Context, verdict *api.Health) {
	a.nextBeat -= roundInterval
	if a.nextBeat > 0 || !health.Playable(verdict) {
		return
	}
	f := ping(ctx, a.cfg.Transport, a.cfg.URLs.heartbeat)
	a.count("heartbeat", f)
	a.mu.Lock()
	defer a.mu.Unlock()
	if f == nil {
		a.nextBeat, a.beatFailures = heartbeatInterval, 0
	} else {
		a.nextBeat, a.beatFailures, a.beatError = max(heartbeatRetry, f.wait), a.beatFailures+1, f.text
	}
}

func (a *Agent) count(to string, f *failure) {
	result := "ok"
	if f != nil {
		result = "failed"
		a.noise.Warn().Str("error", f.text).Msg("cannot reach --" + to + "-url")
	}
	a.requests.WithLabelValues(to, result).Inc()
}

// Err returns an error while this node is the sender, and its requests keep failing.
func (a *Agent) Err() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case !a.self.sending():
	case a.ledger.Pace.Failures >= failuresToReport:
		return errors.New("--alert-url: " + a.ledger.Pace.Error)
	case a.beatFailures >= failuresToReport:
		return errors.New("--heartbeat-url: " + a.beatError)
	}
	return nil
}

// Test sends a test message and a heartbeat at once, whatever the cluster's health.
func (a *Agent) Test(ctx context.Context) (t TestResult) {
	result := func(host string, f *failure) *Delivery {
		if f != nil {
			return &Delivery{Host: host, Error: f.text}
		}
		return &Delivery{Host: host}
	}
	var beat sync.WaitGroup
	if to := a.cfg.URLs.heartbeat; to != nil {
		beat.Go(func() { t.Heartbeat = result(to.Host, ping(ctx, a.cfg.Transport, to)) })
	}
	if to := a.cfg.URLs.webhook; to != nil {
		verdict := a.cfg.Verdict(ctx)
		t.Alert = result(to.Host, post(ctx, a.cfg.Transport, *to, testMessage(a.cfg.Title, &verdict)))
	}
	beat.Wait()
	return t
}

// TestResult is the result of a test of --alert-url and --heartbeat-url.
type TestResult struct {
	Node      string    `json:"node"`                // the name of the node that has made the requests
	Alert     *Delivery `json:"alert,omitempty"`     // nil without --alert-url
	Heartbeat *Delivery `json:"heartbeat,omitempty"` // nil without --heartbeat-url
}

// Delivery is the result of one request.
type Delivery struct {
	Host  string `json:"host"` // the rest of the URL is secret
	Error string `json:"error,omitempty"`
}
