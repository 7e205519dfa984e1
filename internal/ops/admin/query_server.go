package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/query"
	"github.com/limpet-games/limpet/wire"
)

// queries limits and counts the queries that a node serves.
type queries struct {
	composing, scanning chan struct{}

	asked *prometheus.CounterVec
	took  prometheus.Histogram
	scans prometheus.Histogram
}

func newQueries(reg prometheus.Registerer) *queries {
	q := &queries{
		composing: make(chan struct{}, maxQueries), scanning: make(chan struct{}, maxScans),
		asked: metric.Counters(prometheus.CounterOpts{Name: "limpet_queries_total",
			Help: "Admin queries, by result."}, metric.By("result", "answered", "bad_query", "refused")),
		took: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "limpet_query_seconds",
			Help: "Duration of admin queries across all hosts.", Buckets: prometheus.ExponentialBuckets(0.001, 2, 15)}),
		scans: prometheus.NewHistogram(prometheus.HistogramOpts{Name: "limpet_query_scan_seconds",
			Help:    "Duration of a query's scan of this host's rooms.",
			Buckets: prometheus.ExponentialBuckets(0.0001, 2, 15)}),
	}
	reg.MustRegister(q.asked, q.took, q.scans)
	return q
}

// takeSlot acquires a slot, or returns a busy error if none is free.
func takeSlot(slots chan struct{}, what string) error {
	select {
	case slots <- struct{}{}:
		return nil
	default:
		return &wire.Error{Code: wire.CodeBusy, RetryMS: 100, Text: "too many concurrent queries " + what}
	}
}

// handleQueries registers the handler for callQuery.
func (s *server) handleQueries() {
	s.Cluster.Mesh.OnCall(callQuery, func(ctx context.Context, _ *link.Link, body []byte) ([]byte, error) {
		q, err := query.Parse(string(body))
		if err != nil {
			return nil, wire.Refuse(wire.CodeBadRequest, err.Error())
		}
		if err := takeSlot(s.queries.scanning, "here"); err != nil {
			return nil, err
		}
		defer func() { <-s.queries.scanning }()
		begun := time.Now()
		p, err := s.Host.Query(ctx, q)
		if err != nil {
			return nil, fmt.Errorf("scan rooms: %w", err)
		}
		s.queries.scans.Observe(time.Since(begun).Seconds())
		raw, err := p.Encode()
		if err != nil {
			return nil, wire.Refuse(wire.CodeTooBig, err.Error())
		}
		return raw, nil
	})
}

// serveQuery serves the Query route. The response to a syntax error includes its position.
func (s *server) serveQuery(w http.ResponseWriter, r *http.Request) {
	var in api.QueryRequest
	err := readRequest(r, &in)
	if err == nil {
		err = s.answerQuery(w, r, in)
	}
	var bad *query.Error
	switch {
	case err == nil:
		s.queries.asked.WithLabelValues("answered").Inc()
	case errors.As(err, &bad):
		s.queries.asked.WithLabelValues("bad_query").Inc()
		opshttp.WriteJSON(w, http.StatusBadRequest, map[string]any{"error": err.Error(), "at": bad.At})
	default:
		s.queries.asked.WithLabelValues("refused").Inc()
		opshttp.WriteError(w, statusOf(err), err.Error())
	}
}

func (s *server) answerQuery(w http.ResponseWriter, r *http.Request, in api.QueryRequest) error {
	within := DefaultQueryTimeout
	if in.Deadline != 0 {
		within = time.Duration(in.Deadline * float64(time.Millisecond))
	}
	if within < time.Millisecond || within > MaxQueryTimeout {
		return wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("deadline of %s: want 1ms to %s", within, MaxQueryTimeout))
	}
	q, err := query.Parse(in.Query)
	if err != nil {
		return err
	}
	if err := takeSlot(s.queries.composing, "on this node"); err != nil {
		return err
	}
	defer func() { <-s.queries.composing }()
	begun := time.Now()
	ctx, cancel := context.WithTimeout(r.Context(), within-min(queryMargin, within/10))
	defer cancel()
	if in.Stream {
		s.streamQuery(ctx, w, q)
	} else {
		opshttp.WriteJSON(w, http.StatusOK, s.query(ctx, q, nil))
	}
	s.queries.took.Observe(time.Since(begun).Seconds())
	return nil
}

// streamQuery responds with JSON lines. The last line is the final result.
func (s *server) streamQuery(ctx context.Context, w http.ResponseWriter, q *query.Query) {
	w.Header().Set("Content-Type", "application/x-ndjson")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	lines, flusher := json.NewEncoder(w), http.NewResponseController(w)
	// A write error means that the client has disconnected, which cancels ctx and the query.
	say := func(a api.QueryAnswer) { _ = errors.Join(lines.Encode(a), flusher.Flush()) }
	say(s.query(ctx, q, say))
}
