package storehealth

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/snapshot"
)

const fillInterval = 10 * time.Second

// fillMonitor polls the store's capacity.
type fillMonitor struct {
	store       snapshot.Measured // nil if the store cannot report it
	log         zerolog.Logger
	used, limit *prometheus.GaugeVec

	fullest atomic.Pointer[snapshot.Fill] // nil until known
}

func newFillMonitor(store snapshot.Store, log zerolog.Logger, reg prometheus.Registerer) *fillMonitor {
	gauges := func(name, help string) *prometheus.GaugeVec {
		return promauto.With(reg).NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, []string{"store"})
	}
	return &fillMonitor{
		store: snapshot.MeasuredOf(store), log: log,
		used: gauges("limpet_store_used_bytes", "Redis memory in use, or SQLite file size, by store node."),
		limit: gauges("limpet_store_limit_bytes", "Store capacity: Redis maxmemory or else machine memory, or the SQLite "+
			"file plus free disk space. 0 if unknown."),
	}
}

// run polls until ctx is done.
func (m *fillMonitor) run(ctx context.Context) error {
	for m.store != nil && ctx.Err() == nil {
		m.measure(ctx)
		retry.Sleep(ctx, fillInterval)
	}
	return nil
}

func (m *fillMonitor) measure(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, batch.Timeout)
	defer cancel()
	all, err := m.store.Fill(ctx)
	if err != nil {
		m.log.Debug().Err(err).Msg("failed to query store usage")
		return // keep the last result: usage changes slowly
	}
	m.used.Reset()
	m.limit.Reset()
	var fullest *snapshot.Fill
	for i, f := range all {
		m.used.WithLabelValues(f.Part).Set(float64(f.Used))
		m.limit.WithLabelValues(f.Part).Set(float64(f.Limit))
		if f.Limit > 0 && (fullest == nil || float64(f.Used)/float64(f.Limit) > float64(fullest.Used)/float64(fullest.Limit)) {
			fullest = &all[i]
		}
	}
	m.fullest.Store(fullest)
}
