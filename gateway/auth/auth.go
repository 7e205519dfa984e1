// Package auth, which games do not need, authenticates players by the JSON Web Tokens (RFC 7519) that a game issues.
// The verification keys come from files or from a JSON Web Key Set at a URL.
//
// Each key is valid for one algorithm, which a token cannot override. A token's key ID only selects among known keys.
// Keys, key URLs and certificates in a token's header are ignored, because a forger could supply them. A token with
// critical extensions (crit) is rejected.
//
// Shared secrets come only from files. If a key set has one, or any other unusable key, that key is skipped.
package auth

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

// Config defines which tokens are valid. It needs Files, JWKS or both.
type Config struct {
	Files []KeyFile
	JWKS  string // http(s) URL of a JSON Web Key Set

	// Tokens must have Issuer and Audience. An empty Issuer accepts any issuer; an empty Audience rejects tokens that
	// have one.
	Issuer, Audience string
	Leeway           time.Duration // allowed clock skew; default 5 s, negative for none
	Refresh          time.Duration // reload interval for Files and JWKS; default 5 min

	Log     zerolog.Logger
	Metrics prometheus.Registerer // may be nil
}

// Limits.
const (
	maxKeys           = 64
	maxKeySet         = 256 << 10 // bytes of a file or response
	maxKeyID          = 256
	fetchTimeout      = 5 * time.Second
	refetchInterval   = 10 * time.Second // minimum time between fetches for unknown key IDs
	minReloadInterval = time.Second      // minimum time between any two reloads for a token
)

// Verifier verifies tokens. Verify may be called concurrently, also while Run reloads the keys.
type Verifier struct {
	cfg  Config
	now  func() time.Time // static once Verify may be called
	keys atomic.Pointer[keySet]

	reloading  chan struct{} // a lock, held during a reload; it guards the next three fields
	reloadedAt time.Time     // time of the last reload
	complete   bool          // the last reload read all sources
	unusable   string        // the keys that were logged as unusable

	loads *prometheus.CounterVec // source, result
	known prometheus.Gauge
	// current is 0 while a source can't be read.
	current prometheus.Gauge
}

// GoBy sets the clock for checking expiry, in place of the system clock. Call it before Verify.
func (v *Verifier) GoBy(now func() time.Time) { v.now = now }

// New returns a Verifier and reads the key files. Run and Verify fetch the key set at the URL.
func New(cfg Config) (*Verifier, error) {
	if len(cfg.Files) == 0 && cfg.JWKS == "" {
		return nil, errors.New("no JWT verification keys configured")
	}
	if cfg.Leeway == 0 {
		cfg.Leeway = 5 * time.Second
	}
	cfg.Leeway = max(cfg.Leeway, 0)
	if cfg.Refresh == 0 {
		cfg.Refresh = 5 * time.Minute
	}
	v := &Verifier{
		cfg: cfg, now: time.Now, reloading: make(chan struct{}, 1),
		loads: metric.Counters(prometheus.CounterOpts{Name: "limpet_auth_key_loads_total",
			Help: "Loads of JWT verification keys, by source and result."},
			metric.By("source", cfg.sources()...), metric.By("result", "ok", "failed")),
		current: metric.KeysCurrent("players"),
		known:   prometheus.NewGauge(prometheus.GaugeOpts{Name: "limpet_auth_keys", Help: "Loaded JWT verification keys."}),
	}
	if cfg.Metrics != nil {
		cfg.Metrics.MustRegister(v.loads, v.known, v.current)
	}
	files, err := readFiles(cfg.Files)
	if err != nil {
		return nil, err
	}
	v.use(&keySet{files: files})
	return v, nil
}

// sources returns the configured key sources, as metric labels.
func (c *Config) sources() (all []string) {
	if len(c.Files) > 0 {
		all = append(all, "file")
	}
	if c.JWKS != "" {
		all = append(all, "url")
	}
	return all
}

func (v *Verifier) use(s *keySet) {
	v.keys.Store(s)
	v.known.Set(float64(len(s.files) + len(s.fetched)))
}

// Run reloads the keys periodically until ctx is done. If a source is unreadable, its previous keys stay in use.
func (v *Verifier) Run(ctx context.Context) error {
	for {
		v.reloadIfStale(ctx, 0)
		wait := v.cfg.Refresh
		if v.cfg.JWKS != "" && len(v.keys.Load().fetched) == 0 {
			wait = min(wait, time.Second)
		}
		if !retry.Sleep(ctx, wait) {
			return nil
		}
	}
}

// reloadIfStale reloads the keys unless the last reload is more recent than pause. It reports whether the known keys
// are current and complete.
func (v *Verifier) reloadIfStale(ctx context.Context, pause time.Duration) bool {
	select {
	case v.reloading <- struct{}{}:
		defer func() { <-v.reloading }()
	case <-ctx.Done():
		return false
	}
	switch age := time.Since(v.reloadedAt); {
	case pause > 0 && age < min(minReloadInterval, pause):
		return v.complete
	case age < pause:
		return false
	}
	v.reloadedAt = time.Now()
	v.complete = v.reload(ctx)
	return v.complete
}

func (v *Verifier) reload(ctx context.Context) (whole bool) {
	next := *v.keys.Load()
	files, err := readFiles(v.cfg.Files)
	if whole = v.loaded("file", err); whole {
		next.files = files
	}
	if v.cfg.JWKS != "" {
		fetched, err := fetch(ctx, v.cfg.JWKS)
		if v.loaded("url", err) {
			next.fetched = v.dropUnusable(fetched)
		} else {
			whole = false
		}
	}
	v.use(&next)
	v.current.Set(0)
	if whole {
		v.current.Set(1)
	}
	return whole
}

func (v *Verifier) loaded(source string, err error) bool {
	if err != nil {
		v.loads.WithLabelValues(source, "failed").Inc()
		v.cfg.Log.Warn().Err(err).Msg("cannot load JWT verification keys: keeping the previous ones")
		return false
	}
	v.loads.WithLabelValues(source, "ok").Inc()
	return true
}

// Ready returns an error until at least one key is loaded.
func (v *Verifier) Ready() error {
	if s := v.keys.Load(); len(s.files)+len(s.fetched) == 0 {
		return fmt.Errorf("no key from %s yet", v.cfg.JWKS)
	}
	return nil
}
