package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/test/support/localnet"
)

// Rooms that did not come through a restart as they were are not passed over: the
// exit status says so, and a rollout halts there.
func TestRestartTellsWhatItCost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, c := range map[string]struct {
			after  string // fields of the state after the order
			status int
			said   string
		}{
			"nothing":     {`"last":{"restarts":1,"rooms":5,"shared":3,"stored":2}`, 0, "3 through shared memory (0.0 MiB), 2 from the store"},
			"rooms":       {`"last":{"restarts":1,"rooms":5,"shared":2,"stored":2,"other":1,"rewound":2,"lost":1}`, 1, "2 rooms rolled back to an earlier checkpoint, 1 rooms were lost"},
			"the process": {`"node":"host-1#2"`, 1, "the process exited during the handover"},
			"refused":     {`"failed":"no space"`, 1, "host-1 did not restart and is still running: no space"},
		} {
			var ordered sync.Map // hosts
			ops := localnet.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				state := `"state":"serving"`
				switch {
				case r.URL.Path == "/v1/cluster":
					fmt.Fprint(w, `{"hosts":[{"name":"host-1","build":"v1"},{"name":"host-2","build":"v1"}]}`)
					return
				case r.Method == http.MethodPost:
					var q struct {
						Host   string
						DryRun bool `json:"dry_run"`
					}
					if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
						t.Error(err)
					}
					if !q.DryRun {
						ordered.Store(q.Host, true)
					}
					state += `,"next":{"build":"v1"}`
				default:
					if _, done := ordered.Load(r.FormValue("host")); done {
						state += "," + c.after
					}
				}
				fmt.Fprintf(w, `{%s}`, state)
			}))
			defer ops.Close()
			for _, args := range [][]string{{"restart", "host-1"}, {"restart", "host-1", "--json"}, {"rollout", "--watch-for", "0s", "--within", "5s"}} {
				ordered.Clear()
				status, out, errOut := say(append(args, "--ops", ops.URL)...)
				if status != c.status || !strings.Contains(out+errOut, c.said) && args[len(args)-1] != "--json" {
					t.Errorf("%s: %q ends with %d: %s%s", name, args, status, out, errOut)
				}
				if args[0] == "rollout" && c.status != 0 && strings.Contains(out, "host-2 restarted") {
					t.Errorf("%s: the rollout went on: %s", name, out)
				}
			}
		}
	})
}
