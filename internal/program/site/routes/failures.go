package routes

import (
	"context"
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// A route is failing if most of its last judgedRequests have failed, and at least minFailures. Counting requests rather
// than seconds also finds a route that is rarely used, such as a sign-in.
const (
	judgedRequests = 10
	minFailures    = 5
	// failuresLast is the time after a route's latest failure at which its failures are forgotten.
	failuresLast     = time.Hour
	maxFailingRoutes = 256 // further routes are not reported
	maxCause         = 200 // bytes
)

// Failures finds the routes that mostly fail on one host. The zero value is ready, and safe for concurrent use.
type Failures struct {
	mu     sync.Mutex
	routes map[string]*outcomes // those with a failure among their judged requests, by pattern; guarded by mu
}

// outcomes are a route's latest requests, from its first failure on.
type outcomes struct {
	failed   uint // a bit for each request, the latest lowest
	requests int
	cause    string // of the latest failure
	failedAt time.Time
}

// add records a request. cause is "" if it has succeeded.
func (f *Failures) add(pattern, cause string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	o := f.routes[pattern]
	if o == nil {
		if cause == "" || len(f.routes) >= maxFailingRoutes {
			return
		}
		if f.routes == nil {
			f.routes = map[string]*outcomes{}
		}
		o = &outcomes{}
		f.routes[pattern] = o
	}
	o.failed, o.requests = (o.failed<<1)%(1<<judgedRequests), min(o.requests+1, judgedRequests)
	if cause != "" {
		o.failed, o.cause, o.failedAt = o.failed|1, wire.Clip(cause, maxCause), time.Now()
	}
	if o.failed == 0 {
		delete(f.routes, pattern)
	}
}

// Failing describes the routes that are failing, or returns "". Call it regularly, because it also forgets old failures.
func (f *Failures) Failing() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.routes, func(_ string, o *outcomes) bool { return time.Since(o.failedAt) >= failuresLast })
	var found []string
	for pattern, o := range f.routes {
		if n := bits.OnesCount(o.failed); n >= minFailures && 2*n > o.requests {
			found = append(found, fmt.Sprintf("%s has failed %d of its last %d requests: %q", pattern, n, o.requests, o.cause))
		}
	}
	slices.Sort(found)
	return strings.Join(found[:min(len(found), api.MaxNamed)], "; ")
}

// Forget forgets all failures, because another problem explains them.
func (f *Failures) Forget() {
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.routes)
}

type responseKey struct{}

// Explain counts a request that a Server is serving among its Failures, whatever its status, with a cause that only
// operators see.
func Explain(ctx context.Context, cause error) {
	if w, ok := ctx.Value(responseKey{}).(*response); ok {
		w.cause.Store(new(cause.Error()))
	}
}
