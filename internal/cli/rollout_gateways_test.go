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

	"github.com/limpet-games/limpet/internal/testkit/localnet"
)

// gateways answers for two, of which the second is of a release that can't restart in
// place. After is what the first one says of itself once it has restarted.
func gateways(t *testing.T, after string, connections int) *httptest.Server {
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
			fmt.Fprintf(w, `{"gateways":[{"name":"gateway-1","connections":%d},{"name":"gateway-2"}]}`, connections)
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
// halts at one that loses its players.
func TestRolloutOfGatewaysInPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const passed = `"players":{"restarts":1,"connections":4000,"resumed":7,"pause_ms":85}`
		for name, c := range map[string]struct {
			after       string
			connections int // that it has in the end
			status      int
			said        string
		}{
			"nothing lost":        {passed, 3900, 0, "4000 connections handed over with a pause of 85 ms, 7 asked to resume"},
			"players leave":       {strings.Replace(passed, "}", `,"closed":3000}`, 1), 900, 0, "rolled out: gateway-1"},
			"it drops players":    {passed, 2900, 1, "halted at gateway-1, after 0 of 1 nodes: gateway lost 1100 of 4000 connections"},
			"it takes no players": {passed + `,"not_ready":"keys: none"`, 4000, 1, "gateway-1 is not ready: keys: none"},
			"the process died":    {`"node":"gateway-1#2"`, 0, 1, "the process exited during the handover"},
			"the sockets closed":  {`"players":{"restarts":1,"error":"no file"}`, 0, 1, "clients reconnect automatically: no file"},
			"it did not restart":  {`"failed":"no memory"`, 4000, 1, "gateway-1 did not restart and is still running: no memory"},
		} {
			ops := gateways(t, c.after, c.connections)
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
		ops := gateways(t, `"players":{"restarts":1,"connections":1,"pause_ms":3}`, 1)
		defer ops.Close()
		for _, c := range []struct {
			args   string
			status int
			said   string
		}{
			{"gateway-1 --dry-run", 0, "gateway-1 runs build v2 and would run v3"},
			{"gateway-1", 0, "gateway-1 restarted, build v3\n1 connection handed over with a pause of 3 ms, 0 asked to resume\n"},
			{"gateway-2", 1, "limpet restart: gateway-2 runs build v1, which can't restart in place"},
		} {
			status, out, errOut := say(append(append([]string{"restart"}, strings.Fields(c.args)...), "--ops", ops.URL)...)
			if status != c.status || !strings.Contains(out+errOut, c.said) {
				t.Errorf("restart %s: status %d: %s%s", c.args, status, out, errOut)
			}
		}
	})
}
