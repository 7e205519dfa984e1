package sim

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/rooms"
)

// pagerIP is the address of the service that receives alerts and heartbeats.
const pagerIP = "10.0.3.77"

// pager is the workload of an operator who gets alerts. It causes a harmless problem: the maintenance of an unused kind.
type pager struct {
	s *simulation

	mu         sync.Mutex
	messages   []string
	heartbeats []time.Time
	mayRepeat  bool // a sender has ended right after a message
}

func newPager(s *simulation, _ random) workload { return &pager{s: s} }

func (*pager) kinds(*process) []rooms.Kind {
	return []rooms.Kind{{Name: "paged", New: newTurnstile, Routes: turnstileRoutes}}
}

// alertFlags returns the flags that all nodes have if the run has a pager.
func (s *simulation) alertFlags() []string {
	for _, w := range s.workloads {
		if _, ok := w.(*pager); ok {
			return []string{"--alert-url", "http://" + pagerIP + "/topic", "--heartbeat-url", "http://" + pagerIP + "/beat"}
		}
	}
	return nil
}

func (w *pager) listen() (stop func()) {
	server, ln := &http.Server{Handler: http.HandlerFunc(w.receive)}, w.s.net.Process(pagerIP).Listen(80)
	go func() { _ = server.Serve(ln) }()
	return func() { _ = server.Close() }
}

func (w *pager) receive(_ http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // its sender has crashed
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if r.URL.Path == "/beat" {
		w.heartbeats = append(w.heartbeats, time.Now())
		return
	}
	from := w.s.nodes[slices.IndexFunc(w.s.nodes, func(n *node) bool { return strings.HasPrefix(r.RemoteAddr, n.ip+":") })]
	w.s.notef("%s sends the alert %q", from.name, body)
	w.messages = append(w.messages, string(body))
	sender := w.s.current(from)
	time.AfterFunc(time.Second, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.mayRepeat = w.mayRepeat || sender.Dead()
	})
}

// received returns the messages that contain a text.
func (w *pager) received(text string) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.messages), func(m string) bool { return !strings.Contains(m, text) })
}

func (w *pager) run(ctx context.Context, r random) {
	defer w.listen()()
	provoke := func() response {
		return w.s.retry(r, http.MethodPost, "/v1/maintenance", "", `{"on":true,"kind":"paged"}`)
	}
	provoke()
	<-ctx.Done()
	if res := provoke(); !res.ok() { // a fault may have prevented the first
		w.s.failf("alerts", "maintenance was answered %s", res)
		return
	}
	// If faults have used up the budget of messages, a warning waits for up to 50 minutes.
	warning := "WARNING: " + health.Maintenance.Title
	if !eventually(time.Hour, func() bool { return len(w.received(warning)) > 0 }) {
		w.s.failf("alerts", "the maintenance was not reported: %q", w.received(""))
	}
	got := w.received(warning)
	w.s.count("alerts", len(got))
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(got) > 1 && !w.mayRepeat && w.s.accidents.noneSince(w.s.history.start) {
		w.s.failf("alerts", "without a fault, the maintenance was reported %d times", len(got))
	}
}
