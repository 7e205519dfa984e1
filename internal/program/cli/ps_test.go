package cli

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/support/localnet"
)

const overview = `{"gateways":[{"node":"gateway-1#01","name":"gateway-1","connections":5}],
"hosts":[{"node":"host-1#01","name":"host-1","room_count":1,"members":3,"up_ms":61000,"kinds":["arena","chat"],
 "usage":{"memory_bytes":52428800,"memory_limit_bytes":262144000,"cpu_percent":16,"cores":2},
 "costs":[{"kind":"chat","rooms":5,"members":3,"cost":{"cpu_percent":31,"code_percent":30,"state_bytes":2048,"sent_bytes_per_second":500},
  "costliest":"chat/hot","costliest_cpu_percent":30.2}],
 "warnings":{"clock":"1h0m0s behind"},
 "isolated":[{"kind":"board","state":"ready","pid":77,"memory_bytes":34603008,"deaths":2,"last_death":"crash"}]}],
"rooms":[{"room":"chat/lobby","host":"host-1","epoch":12,"members":3,"max":50,"connected":2,"cost":{"cpu_percent":0.25,"state_bytes":100}}],
"rooms_left_off":4,"asked":3,"answered":2,"missing":[{"node":"host-2#01","role":"host","error":"connection refused"}]}`

const verdictJSON = `{"state":"critical","summary":"2 problems","asked":3,"answered":2,
"problems":[{"code":"store_full","severity":"critical","title":"The store is full","nodes":["host-1"],"detail":"out of memory","do":"Give it more.","runbook":"LimpetStoreDoesNotAnswer"},
 {"code":"players_without_room","severity":"critical","title":"Players are without their room","nodes":["gateway-1"],"do":"See above.","count":54,"of":60,"counts":"players"}],
"forbids":[{"action":"restart","node":"host-1","why":"the store does not save"},{"action":"restart","node":"host-3","why":"the store does not save"}],
"nodes":[{"node":"gateway-1#01","name":"gateway-1","role":"gateway","status":"ok"},{"node":"host-1#01","name":"host-1","role":"host","status":"not saving"},
 {"node":"host-2#01","name":"host-2","role":"host","status":"no answer"}]}`

func TestPsBeginsWithWhatIsWrong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const token = "operators-token-for-tests"
		answers := map[string]string{"/v1/cluster": overview, "/v1/health": verdictJSON}
		var rooms atomic.Value
		var noVerdict atomic.Bool // the node gives no verdict
		ops := localnet.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			answer := answers[r.URL.Path]
			if answer == "" || answer == verdictJSON && noVerdict.Load() || !opshttp.BearerIs(r, []byte(token)) {
				opshttp.WriteError(w, http.StatusUnauthorized, "no")
				return
			}
			if r.URL.Path == "/v1/cluster" {
				rooms.Store(r.URL.Query().Get("rooms"))
			}
			_, _ = w.Write([]byte(answer))
		}))
		defer ops.Close()
		file := filepath.Join(t.TempDir(), "token")
		if err := os.WriteFile(file, []byte(token+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		ask := []string{"ps", "--ops", "http://127.0.0.1:1," + ops.URL, "--ops-token-file", file}
		status, out, errOut := say(ask...)
		if status != 3 || rooms.Load() != "20" {
			t.Fatalf("status %d, %v rooms asked for, says %s", status, rooms.Load(), errOut)
		}
		last := 0
		for _, want := range []string{"CRITICAL  The store is full\n  host-1: out of memory\n  > Give it more.\n", "54 of 60 players, gateway-1",
			"BLOCKED   restart host-1, host-3: the store does not save", "gateway-1  ok      5",
			"host-1  not saving  1      3        1m1s  16%  50 MiB (20%)", "arena,chat\n", "host-2  no answer", "board          host-1  ready  77   33 MiB  2        crash",
			"chat  5      3        30.0%      31.0%  2.0 KiB  500 B/s  chat/hot (30.2%)",
			"chat/lobby  host-1  12     3/50     2          0.2%  100 B  0 B/s", "and 4 more rooms"} {
			at := strings.Index(out, want)
			if at < last {
				t.Errorf("no %q, or not in its place, in\n%s", want, out)
			}
			last = max(last, at)
		}
		if status, _, _ := say(append(ask, "--rooms")...); status != 3 || rooms.Load() != "" {
			t.Errorf("all rooms: status %d, %v asked for", status, rooms.Load())
		}
		status, out, _ = say(append(ask, "--json")...)
		var got, want any
		if err := json.Unmarshal([]byte(out), &got); status != 0 || err != nil || rooms.Load() != "" {
			t.Fatalf("JSON: status %d, %v, %v rooms asked for", status, err, rooms.Load())
		}
		var o api.Overview
		if err := json.Unmarshal([]byte(overview), &o); err != nil {
			t.Fatal(err)
		}
		_ = json.Unmarshal([]byte(jsonText(t, o)), &want)
		if a, b := jsonText(t, got), jsonText(t, want); a != b {
			t.Errorf("JSON is %s, want %s", a, b)
		}
		if status, _, errOut := say("ps", "--ops", ops.URL); status != 1 || !strings.Contains(errOut, "401") {
			t.Errorf("without a token: status %d, says %s", status, errOut)
		}

		noVerdict.Store(true)
		status, out, _ = say(ask...)
		if status != 3 || !strings.Contains(out, "Nodes are not responding\n  host-2: connection refused") || !strings.Contains(out, "host-2  no answer") ||
			!strings.Contains(out, "host-1: 1h0m0s behind") {
			t.Errorf("without a verdict: status %d,\n%s", status, out)
		}
	})
}

func TestPsSucceedsDespiteHints(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		responses := map[string]string{"/v1/cluster": overview, "/v1/health": `{"state":"ok","summary":"All is well","problems":[],
"hints":[{"code":"kind_unknown","severity":"hint","title":"Players ask","nodes":["gateway-1"],"detail":"tug","do":"Check."}]}`}
		ops := localnet.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = w.Write([]byte(responses[r.URL.Path]))
		}))
		defer ops.Close()
		if status, out, _ := say("ps", "--ops", ops.URL); status != 0 || !strings.HasPrefix(out, "All is well\n\nHINT  Players ask\n  gateway-1: tug\n") {
			t.Errorf("status %d:\n%s", status, out)
		}
	})
}

func jsonText(t *testing.T, v any) string {
	t.Helper()
	raw, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(raw)
}
