//go:build unix

package daemon

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/test/support/wait"
)

// TestLogLevelChangesWhileItRuns by request and by signal, for logs that were made before.
func TestLogLevelChangesWhileItRuns(t *testing.T) {
	_, log := runProcess(t, opshttp.Flags{Addr: "127.0.0.1:0"}, func(w *Wiring) error {
		part := w.Log.With().Str("area", "part").Logger()
		w.Parts.Add("one", func(ctx context.Context) error {
			ask := func(level string, status int) {
				resp, err := http.Post("http://"+w.opsAddr+"/v1/log-level", "application/json", strings.NewReader(level))
				if err != nil {
					t.Error(err)
					return
				}
				defer func() { _ = resp.Body.Close() }()
				if raw, _ := io.ReadAll(resp.Body); resp.StatusCode != status {
					t.Errorf("%s: %d, %s", level, resp.StatusCode, raw)
				}
			}
			signal := func(want zerolog.Level) {
				if err := syscall.Kill(syscall.Getpid(), syscall.SIGUSR1); err != nil {
					t.Error(err)
				}
				wait.For(t, "the signal is heeded", func() error {
					if got := zerolog.GlobalLevel(); got != want {
						return fmt.Errorf("level %s, want %s", got, want)
					}
					return nil
				})
			}
			part.Debug().Msg("unheard 1")
			ask(`{"level":"debug"}`, http.StatusOK)
			part.Debug().Msg("heard 1")
			ask(`{"level":"loud"}`, http.StatusBadRequest)
			ask(`{"level":"error"}`, http.StatusOK)
			part.Warn().Msg("unheard 2")
			signal(zerolog.DebugLevel)
			part.Debug().Msg("heard 2")
			signal(zerolog.InfoLevel)
			part.Debug().Msg("unheard 3")
			stopThisProcess(t)
			<-ctx.Done()
			return nil
		})
		return nil
	})
	if strings.Contains(log, "unheard") || strings.Count(log, `"heard `) != 2 || strings.Count(log, "log level changed") != 4 {
		t.Error(log)
	}
}
