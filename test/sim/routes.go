package sim

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/program/site/routes"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
)

// httpRoutes sends requests to a game's own HTTP handlers. A POST must run at most once and a GET at most twice, and
// neither if the gateway reports that no host has taken it. A complete response must be the handler's.
type httpRoutes struct {
	s *simulation

	mu   sync.Mutex
	runs map[string]int // by request
}

func newHTTPRoutes(s *simulation, _ random) workload {
	return &httpRoutes{s: s, runs: map[string]int{}}
}

func (*httpRoutes) kinds(*process) []rooms.Kind { return nil }

// scriptedRoute is a script's workload with an HTTP route.
type scriptedRoute interface {
	serveHTTP(*process, http.ResponseWriter, *http.Request)
}

// routesOf returns the HTTP routes of a host's process.
func (s *simulation) routesOf(p *process) (all []routes.Route) {
	for _, w := range s.workloads {
		switch w := w.(type) {
		case *httpRoutes:
			all = append(all, routes.Route{Pattern: "/echo/{id}", Handler: http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
				w.echo(p, out, r)
			})})
		case *globals:
			all = append(all, routes.Route{Pattern: "POST /donate", Handler: http.HandlerFunc(serveDonation)})
		case *signIns:
			all = append(all, signInRoutes()...)
		case scriptedRoute:
			all = append(all, routes.Route{Pattern: "POST /script", Handler: http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
				w.serveHTTP(p, out, r)
			})})
		}
	}
	return all
}

// echo takes long enough for faults to hit it before and during its response.
func (w *httpRoutes) echo(p *process, out http.ResponseWriter, r *http.Request) {
	if p.Dead() {
		return
	}
	w.mu.Lock()
	w.runs[r.PathValue("id")]++
	w.mu.Unlock()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(out, err.Error(), http.StatusBadRequest)
		return
	}
	for _, part := range []string{host.CallerOf(r).User + " " + r.RemoteAddr + " ", string(body)} {
		time.Sleep(400 * time.Millisecond)
		if _, err := io.WriteString(out, part); err != nil || http.NewResponseController(out).Flush() != nil {
			return
		}
	}
}

func (w *httpRoutes) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for i := range 4 {
		// Not from newPlayer: a request cannot survive a fault of its own connection.
		p, r := &player{Process: w.s.net.Process(fmt.Sprint("10.1.200.", i+1)), s: w.s, name: fmt.Sprint("caller-", i)}, r.fork()
		wg.Go(func() {
			limits := map[string]int{} // of the runs, by request
			for r.pause(ctx, 0, 500*time.Millisecond) {
				id := fmt.Sprint(p.name, "-", len(limits))
				limits[id] = w.call(r, p, id)
			}
			w.mu.Lock()
			defer w.mu.Unlock()
			for id, limit := range limits {
				if w.runs[id] > limit {
					w.s.failf(id, "its handler ran %d times, want at most %d", w.runs[id], limit)
				}
			}
		})
	}
	wg.Wait()
}

// call sends a request, and returns how often its handler may run.
func (w *httpRoutes) call(r random, p *player, id string) (limit int) {
	method, body, limit := http.MethodGet, "", 2
	if !r.oneIn(3) {
		method, body, limit = http.MethodPost, strings.Repeat(id, pick(r, []int{0, 0, 1, 4000})), 1
	}
	req, err := http.NewRequest(method, "http://"+pick(r, w.s.gateways).ip+playersPort+"/echo/"+id, strings.NewReader(body))
	if err != nil {
		panic(err)
	}
	req.Header.Set("Authorization", "Bearer "+string(playerToken(p.name)))
	began, res := time.Now(), response{}
	c := http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{DialContext: p.dial, DisableKeepAlives: true}}
	impatient := r.oneIn(10)
	if impatient {
		c.Timeout = r.between(time.Millisecond, 700*time.Millisecond)
	}
	if resp, err := c.Do(req); err == nil {
		if got, err := io.ReadAll(resp.Body); resp.Body.Close() == nil && err == nil {
			res = response{resp.StatusCode, string(got)}
		}
	}
	w.s.notef("%s /echo/%s via %s: %s", method, id, req.Host, res)
	switch {
	case res.ok() && res.body != p.name+" "+p.IP()+":0 "+body:
		w.s.failf(id, "the response is not the handler's: %s", res)
	case res.ok():
		w.s.count("routes", 1)
	case impatient && res.status == 0:
	case w.s.delayFaults.noneSince(began):
		w.s.failf(id, "failed without a fault: %s", res)
	case res.notDone():
		return 0
	case res.status == http.StatusNotFound:
		w.s.failf(id, "the gateway denies that the route exists")
	}
	return limit
}
