package cli

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/test/support/localnet"
)

// What is confirmed stands for all hosts, so all must run one build, also those
// that are not named.
func TestRolloutConfirmsOnlyWhenAllHostsRunOneBuild(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for second, refused := range map[string]bool{"v1": true, "v2": false} {
			var confirms atomic.Int32
			ops := localnet.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch r.URL.Path {
				case "/v1/cluster":
					_, _ = w.Write([]byte(`{"hosts":[{"name":"host-1","build":"v2"},{"name":"host-2","build":"` + second + `"}]}`))
				case "/v1/confirm":
					confirms.Add(1)
					_, _ = w.Write([]byte(`{"confirmed":["ledger"]}`))
				}
			}))
			defer ops.Close()
			for _, args := range [][]string{{"rollout", "--confirm", "host-1"}, {"rollout", "--confirm"}} {
				confirms.Store(0)
				status, out, errOut := say(append(args, "--ops", ops.URL)...)
				if refused && (status != 1 || confirms.Load() != 0 || !strings.Contains(errOut, "build v1 on host-2: finish the rollout first")) {
					t.Errorf("%q: status %d after %d confirmations: %s", args, status, confirms.Load(), errOut)
				}
				if !refused && (status != 0 || confirms.Load() == 0 || !strings.Contains(out, "confirmed: ledger")) {
					t.Errorf("%q: status %d after %d confirmations: %s%s", args, status, confirms.Load(), out, errOut)
				}
			}
		}
	})
}

// A confirmation is irreversible, so a dry run must never send one.
func TestRolloutDryRunNeverConfirms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ops := localnet.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/v1/confirm" {
				t.Error("a dry run confirmed the rollout")
			}
			_, _ = w.Write([]byte(`{"hosts":[{"name":"host-1","build":"v2"}]}`))
		}))
		defer ops.Close()
		check := func(args ...string) {
			status, _, errOut := say(append(args, "--ops", ops.URL)...)
			if status != 2 || !strings.Contains(errOut, "--confirm cannot be combined with --dry-run") {
				t.Errorf("%q: status %d, stderr %q", args, status, errOut)
			}
		}
		check("rollout", "--dry-run", "--confirm")
		t.Setenv("LIMPET_CONFIRM", "1")
		check("rollout", "--dry-run")
	})
}

// Most hosts would say the same of open pages.
func TestRolloutListsOnceWhatOpenPagesLose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ops := localnet.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch r.URL.Path {
			case "/v1/cluster":
				_, _ = w.Write([]byte(`{"hosts":[{"name":"host-1","build":"v1"},{"name":"host-2","build":"v1"}]}`))
			case "/v1/restart":
				_, _ = w.Write([]byte(`{"build":"v1","next":{"build":"v2"},"shared_changes":[{"kind":"arena","field":"players.hp","was":"number"}]}`))
			}
		}))
		defer ops.Close()
		status, out, errOut := say("rollout", "--dry-run", "--ops", ops.URL)
		if status != 0 || strings.Count(out, "kind arena: players.hp is removed; connected clients lose it") != 1 {
			t.Errorf("status %d: %s%s", status, out, errOut)
		}
	})
}
