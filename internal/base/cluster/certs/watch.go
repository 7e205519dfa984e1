package certs

import (
	"crypto/x509"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/textfile"
)

// pollInterval is the minimum interval between checks for changed files.
const pollInterval = time.Second

// Watch configures how reloads of changed files are reported.
type Watch struct {
	Log     zerolog.Logger
	Metrics prometheus.Registerer // may be nil
	What    string                // metric label: players, operations or links
}

// watched is a value that is loaded from files, and reloaded when they change. If a reload fails, for example because a
// file is partly written, the previous value stays in use.
type watched[T any] struct {
	paths   []string
	load    func() (value T, good validity, err error)
	log     zerolog.Logger
	what    string
	loads   *prometheus.CounterVec
	current prometheus.Gauge

	mu     sync.Mutex
	value  T // guarded by mu, like the fields below
	stamps []textfile.Stamp
	looked time.Time
	warned time.Time
	good   validity
}

// validity is a certificate's validity period.
type validity struct{ from, until time.Time }

func validityOf(c *x509.Certificate) validity { return validity{c.NotBefore, c.NotAfter} }

func (l validity) endsSoon(now time.Time) bool {
	return EndsSoon(l.until.Sub(now), l.until.Sub(l.from))
}

// EndsSoon reports whether a certificate has less than 20% of its lifetime left, and less than two weeks. Automatic
// renewal normally happens earlier.
func EndsSoon(left, lifetime time.Duration) bool { return left < min(lifetime/5, 14*24*time.Hour) }

func newWatched[T any](w Watch, paths []string, load func() (T, validity, error)) (*watched[T], error) {
	f := &watched[T]{paths: paths, load: load, log: w.Log, what: w.What,
		loads: metric.Counters(prometheus.CounterOpts{Name: "limpet_certificate_loads_total",
			Help:        "Certificate loads at startup and after file changes, by result.",
			ConstLabels: prometheus.Labels{"for": w.What}}, metric.By("result", "ok", "failed")),
		current: metric.KeysCurrent("certificate_" + w.What),
	}
	if w.Metrics != nil {
		w.Metrics.MustRegister(append(validityGauges(w.What, f.validity), f.loads, f.current)...)
	}
	for _, p := range paths {
		f.stamps = append(f.stamps, textfile.StampOf(p))
	}
	if err := f.loadLocked(); err != nil {
		return nil, err
	}
	f.looked = time.Now()
	f.warnOfExpiryLocked(f.looked)
	return f, nil
}

// validity returns the certificate's validity period. It checks the files, which otherwise happens only on the next
// connection.
func (f *watched[T]) validity() validity {
	f.get(time.Now())
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.good
}

func validityGauges(what string, current func() validity) []prometheus.Collector {
	gauge := func(name, help string, at func() time.Time) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help, ConstLabels: prometheus.Labels{"for": what}},
			func() float64 { return float64(at().Unix()) })
	}
	return []prometheus.Collector{
		gauge("limpet_certificate_begins_seconds", "Start of the certificate's validity, as Unix time in seconds.", func() time.Time { return current().from }),
		gauge("limpet_certificate_expires_seconds", "Expiry of the certificate, as Unix time in seconds.", func() time.Time { return current().until }),
	}
}

func (f *watched[T]) loadLocked() error {
	value, good, err := f.load()
	if err != nil {
		f.current.Set(0)
		return err
	}
	f.current.Set(1)
	f.value, f.good = value, good
	f.loads.WithLabelValues("ok").Inc()
	return nil
}

// get returns the value, after reloading the files if they have changed. It checks them at most once per pollInterval.
func (f *watched[T]) get(now time.Time) T {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now.Sub(f.looked) >= pollInterval {
		f.looked = now
		f.warnOfExpiryLocked(now)
		f.reloadLocked()
	}
	return f.value
}

func (f *watched[T]) reloadLocked() {
	changed := false
	for i, p := range f.paths {
		if s := textfile.StampOf(p); !s.Equal(f.stamps[i]) {
			f.stamps[i], changed = s, true
		}
	}
	if !changed {
		return
	}
	if err := f.loadLocked(); err != nil {
		f.loads.WithLabelValues("failed").Inc()
		f.log.Warn().Err(err).Str("for", f.what).Msg("cannot reload certificate: the previous one stays in use")
		return
	}
	f.log.Info().Str("for", f.what).Time("expires", f.good.until).Msg("certificate reloaded")
}

// warnOfExpiryLocked logs a warning once a day if the certificate expires soon.
func (f *watched[T]) warnOfExpiryLocked(now time.Time) {
	if !f.good.endsSoon(now) || now.Sub(f.warned) < 24*time.Hour {
		return
	}
	f.warned = now
	f.log.Warn().Str("for", f.what).Time("expires", f.good.until).Msg("certificate expires soon: replace its files")
}
