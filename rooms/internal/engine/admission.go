package engine

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/kind/redact"
)

const (
	// maxAdmitCalls limits the running calls of the admit function per kind. A call that ignores its context counts until it
	// returns.
	maxAdmitCalls = 4096
	// admitOvertime is how long a call may take to return its own error after the timeout.
	admitOvertime = 100 * time.Millisecond
)

var errAdmitExited = errors.New("it called runtime.Goexit")

// admitter runs the admit function for the rooms of a host. Its methods are safe for concurrent use.
type admitter struct {
	lookUp  admit.LookupFunc
	running map[string]chan struct{} // a semaphore for each kind with Admit
	counts  map[string]*callstats.Counter
	calls   *prometheus.CounterVec
	took    *prometheus.HistogramVec
}

func newAdmitter(reg prometheus.Registerer, stats *callstats.Stats, kinds map[string]*rooms.Kind, lookUp admit.LookupFunc) *admitter {
	a := &admitter{lookUp: lookUp, running: map[string]chan struct{}{}, counts: map[string]*callstats.Counter{}}
	var names []string
	for name, k := range kinds {
		if admit.FuncOf(k) != nil {
			a.running[name], names = make(chan struct{}, maxAdmitCalls), append(names, name)
			a.counts[name] = stats.Counter(callstats.Handler{Kind: name, Name: "admit"})
		}
	}
	f := factory{reg}
	a.calls = f.counters("limpet_admit_calls_total", "Calls of a kind's routes for admission, by result.",
		metric.By("kind", names...), metric.By("result", "admitted", "refused", "failed", "timeout", "canceled", "busy"))
	a.took = f.histogram("limpet_admit_seconds", "Duration of the calls of a kind's routes for admission.",
		prometheus.ExponentialBuckets(0.001, 2, 14))
	return a
}

// start runs an application in a goroutine. It calls report once, unless ctx is done by then.
func (a *admitter) start(ctx context.Context, kind string, app *admit.Application, report func(actor.AdmitResult)) {
	select {
	case a.running[kind] <- struct{}{}:
	default:
		a.calls.WithLabelValues(kind, "busy").Inc()
		report(actor.AdmitResult{Application: app, Err: admit.ErrBusy})
		return
	}
	began := time.Now()
	var once sync.Once
	finish := func(result []byte, err error) {
		once.Do(func() {
			if ctx.Err() != nil { // the error may be ctx's, which says nothing about the player
				a.calls.WithLabelValues(kind, "canceled").Inc()
				return
			}
			a.calls.WithLabelValues(kind, admitResult(err)).Inc()
			if _, refused := errors.AsType[*rooms.Refusal](err); err == nil || refused {
				a.counts[kind].Worked(1)
			} else {
				a.counts[kind].Failed(app.PlayerKey(), fmt.Sprint(redact.Quoted(err)))
			}
			a.took.WithLabelValues(kind).Observe(time.Since(began).Seconds())
			report(actor.AdmitResult{Application: app, Data: result, Err: err})
		})
	}
	late := time.AfterFunc(admit.Timeout+admitOvertime, func() { finish(nil, admit.ErrTimeout) })
	go func() {
		result, err := []byte(nil), errAdmitExited
		defer func() {
			late.Stop()
			<-a.running[kind]
			finish(result, err)
		}()
		result, err = app.Run(ctx, a.lookUp)
	}()
}

func admitResult(err error) string {
	switch _, refused := errors.AsType[*rooms.Refusal](err); {
	case err == nil:
		return "admitted"
	case refused:
		return "refused"
	case errors.Is(err, admit.ErrTimeout):
		return "timeout"
	}
	return "failed"
}

// finishAdmission continues the join that has waited for the admit function.
func (r *room) finishAdmission(now time.Time, a actor.AdmitResult) {
	out, attach := a.Application.Join()
	p, _ := out.(*port)
	if p == nil {
		r.actor.Finish(now, a)
		return
	}
	if a.Err == nil && p.refusesAttach() {
		a.Err = admit.ErrBusy
	}
	r.attachWith(p, attach, func() { r.actor.Finish(now, a) })
}
