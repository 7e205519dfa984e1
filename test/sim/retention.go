package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// keepFor is how long the retention workload's rooms are kept unused.
const keepFor = 12 * time.Second

// retention visits rooms at intervals around their kind's KeepFor. None may be removed early, and all in the end.
type retention struct{ s *simulation }

func newRetention(s *simulation, _ random) workload { return retention{s} }

func (retention) kinds(*process) []rooms.Kind {
	return []rooms.Kind{{
		Name: "kept", New: func() rooms.Handler { return &register{} }, Routes: registerRoutes, EmptyAfter: 300 * time.Millisecond, KeepFor: keepFor,
	}}
}

func (w retention) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for visitor := range 3 {
		r := r.fork()
		wg.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				w.visit(ctx, r, fmt.Sprintf("kept/v%d-%d", visitor, n))
			}
		})
	}
	wg.Wait()
	// Hosts begin to look for unused rooms a minute after their start.
	var res response
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); time.Sleep(3 * time.Second) {
		var saved struct{ Rooms []struct{ Room string } }
		res = w.s.retry(r, http.MethodGet, "/v1/saved?kind=kept", "", "")
		if res.ok() && json.Unmarshal([]byte(res.body), &saved) == nil && len(saved.Rooms) == 0 {
			return
		}
	}
	w.s.failf("kept/", "unused rooms are still in the store: %s", res)
}

// visit creates a room and appends to its log until it has been removed.
func (w retention) visit(ctx context.Context, r random, room string) {
	used := time.Now()             // at the earliest
	if !w.s.createBy(r, room, 1) { // a rival that is delayed would find the room removed
		return
	}
	for n := 1; r.pause(ctx, keepFor/2, keepFor*3/2); n++ {
		sent := time.Now()
		res := w.s.retry(r, http.MethodPost, commandPath(room), fmt.Sprint("visit-", n), fmt.Sprint(n))
		w.s.count("visits", 1)
		if res.status == http.StatusNotFound && time.Since(used) >= keepFor {
			w.s.count("removals", 1)
			return
		}
		if !res.ok() || res.body != fmt.Sprint(n) {
			w.s.failf(room, "visit %d, %v after the last, was answered %s", n, time.Since(used), res)
			return
		}
		used = sent
	}
}
