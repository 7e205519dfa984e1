package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/test/support/localnet"
)

// gateways answers for two, of which the second is of a release that can't restart in
// place. After is what the first one says of itself once it has restarted.
func gateways(t *testing.T, after string) *httptest.Server {
	var restarted atomic.Bool
	return localnet.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q struct {
			Host   string
			DryRun bool `json:"dry_run"`
		}
		if r.Method == http.MethodPost {
			if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
				t.Error(err)
			}
		}
		switch {
		case r.URL.Path == "/v1/cluster":
			fmt.Fprint(w, `{"gateways":[{"name":"gateway-1"},{"name":"gateway-2"}]}`)
		case q.Host+r.FormValue("host") == "gateway-2":
			w.WriteHeader(http.StatusServiceUnavailable)
			fmt.Fprint(w, `{"error":"gateway-2 runs build v1, which can't restart in place"}`)
		case q.DryRun:
			fmt.Fprint(w, `{"state":"serving","build":"v2","next":{"build":"v3"}}`)
		case q.Host != "":
			restarted.Store(true)
			fmt.Fprint(w, `{"state":"restarting","build":"v2"}`)
		case restarted.Load():
			fmt.Fprintf(w, `{"state":"serving","build":"v3",%s}`, after)
		default:
			fmt.Fprint(w, `{"state":"serving","build":"v2"}`)
		}
	}))
}

// A rollout goes over the gateways that can restart in place, says which can't, and
// halts at one that fails.
func TestRolloutOfGatewaysInPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const passed = `"players":{"restarts":1,"resumed":4000,"pause_ms":85}`
		for name, c := range map[string]struct {
			after  string
			status int
			said   string
		}{
			"nothing lost":        {passed, 0, "4000 connections asked to resume, and none accepted for 85 ms"},
			"it takes no players": {passed + `,"not_ready":"keys: none"`, 1, "gateway-1 is not ready: keys: none"},
			"the process died":    {`"node":"gateway-1#2"`, 1, "the process exited during the handover"},
			"it did not restart":  {`"failed":"no memory"`, 1, "gateway-1 did not restart and is still running: no memory"},
		} {
			ops := gateways(t, c.after)
			defer ops.Close()
			status, out, errOut := say("rollout", "--ops", ops.URL, "--watch-for", "0s", "--within", "1s")
			if status != c.status || !strings.Contains(out+errOut, c.said) {
				t.Errorf("%s: status %d: %s%s", name, status, out, errOut)
			}
			if !strings.Contains(out, "gateway-2 is skipped: gateway-2 runs build v1") {
				t.Errorf("%s: nothing of the gateway that can't: %s", name, out)
			}
		}
	})
}

func TestRestartOfAGateway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ops := gateways(t, `"players":{"restarts":1,"resumed":1,"pause_ms":3}`)
		defer ops.Close()
		for _, c := range []struct {
			args   string
			status int
			said   string
		}{
			{"gateway-1 --dry-run", 0, "gateway-1 runs build v2 and would run v3"},
			{"gateway-1", 0, "gateway-1 restarted, build v3\n1 connection asked to resume, and none accepted for 3 ms\n"},
			{"gateway-2", 1, "limpet restart: gateway-2 runs build v1, which can't restart in place"},
		} {
			status, out, errOut := say(append(append([]string{"restart"}, strings.Fields(c.args)...), "--ops", ops.URL)...)
			if status != c.status || !strings.Contains(out+errOut, c.said) {
				t.Errorf("restart %s: status %d: %s%s", c.args, status, out, errOut)
			}
		}
	})
}
