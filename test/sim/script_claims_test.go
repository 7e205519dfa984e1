package sim

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// One request reveals a store that rejects claims, and no further one is needed to keep or to end the report.
func TestScriptedStoreRejectsClaims(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.serveKindsOf(retention{})
		rejection := errors.New("NOPERM no permission to access a key")
		want := func(when string, reported bool) {
			t.Helper()
			ready := s.callNode(s.hosts[0], http.MethodGet, "/readyz", "", "")
			if ready.ok() == reported || strings.Contains(ready.body, rejection.Error()) != reported {
				s.t.Errorf("%s: /readyz responds %s", when, ready)
			}
			var h api.Health
			s.must(s.get(s.gateways[0], "/v1/health", &h))
			found := len(h.Problems) > 0 && h.Problems[0].Code == "claims_rejected" && strings.Contains(h.Problems[0].Detail, rejection.Error())
			if found != reported || !reported && len(h.Problems) > 0 {
				s.t.Errorf("%s: the problems are %s", when, mustJSON(h.Problems))
			}
		}
		s.store.rejectsClaims.Store(&rejection)
		if res := s.call(s.r, http.MethodPost, "/api/v1/rooms", "", `{"kind":"kept","name":"one"}`); res.ok() {
			s.t.Fatal("a room has started without a claim")
		}
		time.Sleep(2 * time.Second)
		want("after one request", true)
		time.Sleep(time.Minute)
		want("after a minute without requests", true)
		s.store.rejectsClaims.Store(nil)
		time.Sleep(3 * time.Second)
		want("after the repair", false)

		for message, lines := range map[string]int{"failed to claim room": 2, "store rejects claims": 1, "store grants claims again": 1} {
			if n := strings.Count(s.String(), `"message":"`+message); n != lines {
				s.t.Errorf("%q is logged %d times, want %d", message, n, lines)
			}
		}
		if saved := s.request(http.MethodGet, "/v1/saved", ""); strings.Contains(saved, "probe") {
			s.t.Errorf("the probe's room is listed: %s", saved)
		}
		s.createRoom("kept/one")
	})
}
