package routes

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/internal/base/callstats"
)

func TestARouteThatMostlyFailsIsReported(t *testing.T) {
	inner, outer := http.NewServeMux(), http.NewServeMux()
	outer.Handle("/auth/", inner)
	inner.HandleFunc("/auth/works", func(http.ResponseWriter, *http.Request) {})
	inner.HandleFunc("/auth/try", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.RawQuery == "e" {
			Explain(r.Context(), errors.New("invalid_grant"))
		}
		w.WriteHeader(map[string]int{"2": 200, "4": 400, "5": 503, "e": 410}[r.URL.RawQuery])
	})
	for requests, want := range map[string]string{
		"5555":                 "",
		"4444444444":           "",
		"5252525252":           "",
		"555555555522222":      "",
		"22222222225555544444": `/auth/try has failed 5 of its last 5 requests: "status 503"`,
		"e2eee2e":              `/auth/try has failed 5 of its last 7 requests: "invalid_grant"`,
	} {
		synctest.Test(t, func(t *testing.T) {
			counter := new(callstats.Stats).Counter(callstats.Handler{Name: "http"})
			s := &Server{mux: outer, failures: new(Failures), calls: map[string]*callstats.Counter{"/auth/": counter}}
			for _, outcome := range requests {
				time.Sleep(5 * time.Minute)
				for _, path := range []string{"/auth/works", "/auth/try?" + string(outcome)} {
					s.serve(httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
				}
			}
			if got := s.failures.Failing(); got != want {
				t.Errorf("%s: got %q, want %q", requests, got, want)
			}
			time.Sleep(failuresLast)
			if got := s.failures.Failing(); got != "" {
				t.Errorf("%s: still %q", requests, got)
			}
		})
	}
}

func TestABrowserIsLedBackAfterAHostHasFailed(t *testing.T) {
	f := &Forwarder{results: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "results"}, []string{"result"})}
	for accept, want := range map[string]string{"text/html,*/*": `<a href="./../../">`, "*/*": "the room host failed"} {
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/auth/callback/club", nil)
		r.Header.Set("Accept", accept)
		f.fail(w, r, errors.New("the link has broken"))
		if w.Code != http.StatusBadGateway || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s", accept, w.Code, w.Body)
		}
	}
}
