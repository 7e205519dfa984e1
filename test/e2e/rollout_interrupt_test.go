//go:build e2e

package e2e

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"
)

func TestInterruptedRolloutSaysHowToContinue(t *testing.T) {
	t.Parallel()
	limpet := program(t, "cmd/limpet")
	for _, c := range []struct {
		flag   string
		signal syscall.Signal
		ending string
	}{
		{"--canary=1m", syscall.SIGINT, "limpet rollout --undo rolls it back\n"},
		{"--undo", syscall.SIGTERM, "to continue, repeat the command\n"},
	} {
		t.Run(c.flag, func(t *testing.T) {
			if signal.Ignored(c.signal) { // in a background job, and the command would inherit that
				c.signal = syscall.SIGTERM
			}
			node := httptest.NewUnstartedServer(nil)
			defer node.Close()
			var out strings.Builder
			cmd := exec.CommandContext(t.Context(), limpet, "rollout", c.flag, "--ops", "http://"+node.Listener.Addr().String())
			cmd.Stderr = &out
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			node.Config.Handler = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if err := cmd.Process.Signal(c.signal); err != nil {
					t.Error(err)
				}
				_, _ = io.Copy(io.Discard, r.Body) // only then does the server notice that the command has ended
				<-r.Context().Done()
			})
			node.Start()
			err := cmd.Wait()
			if status, _ := cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signal() != c.signal {
				t.Errorf("the command ended with %v, want signal %v", err, c.signal)
			}
			if !strings.HasSuffix(out.String(), c.ending) {
				t.Errorf("got %q, want it to end with %q", out.String(), c.ending)
			}
		})
	}
}
