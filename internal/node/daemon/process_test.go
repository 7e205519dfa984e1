package daemon

import (
	"bytes"
	"context"
	"errors"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/process"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/opshttp"
)

// logText is what a log that many write to holds.
type logText struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (l *logText) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(p)
}

func (l *logText) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.String()
}

// runProcess runs a process whose wiring the test gives.
func runProcess(t *testing.T, ops opshttp.Flags, wire func(*Wiring) error) (status int, log string) {
	t.Helper()
	var out logText // by the process's parts, each in its goroutine
	f := flags.New("testd", "")
	f.Err = &out
	f.Env = func(string) string { return "" }
	if _, ok := f.Parse(nil); !ok {
		t.Fatal(out.String())
	}
	t.Cleanup(func() { zerolog.SetGlobalLevel(zerolog.TraceLevel) })
	status = Run(f, Process{Program: "testd", Node: "node-1", Ops: ops, Log: LogFlags{Level: "info", Format: "json"}, Wire: wire})
	return status, out.String()
}

func stopThisProcess(t *testing.T) {
	self, err := os.FindProcess(os.Getpid())
	if err == nil {
		err = process.Stop(self)
	}
	if err != nil {
		t.Error(err)
	}
}

func TestProcessEndsAtASignal(t *testing.T) {
	closed := false
	status, log := runProcess(t, opshttp.Flags{Addr: "127.0.0.1:0"}, func(w *Wiring) error {
		w.Defer(func() error { closed = true; return nil })
		w.Parts.Add("one", func(ctx context.Context) error {
			stopThisProcess(t)
			<-ctx.Done()
			if closed {
				t.Error("closed before the parts ended")
			}
			return nil
		})
		return nil
	})
	if status != 0 || !closed || !strings.Contains(log, `"message":"ended"`) || !strings.Contains(log, `"self":"node-1"`) {
		t.Errorf("status %d, closed %v, log %s", status, closed, log)
	}
}

func TestProcessStatusTellsWhoseFaultItWas(t *testing.T) {
	for _, c := range []struct {
		wire error
		want int
	}{{errors.New("disk on fire"), 1}, {BadSetting(errors.New("no such store")), flags.ExitUsage}} {
		status, log := runProcess(t, opshttp.Flags{Addr: "127.0.0.1:0"}, func(*Wiring) error { return c.wire })
		if status != c.want || !strings.Contains(log, c.wire.Error()) {
			t.Errorf("%v: status %d, says %s", c.wire, status, log)
		}
	}
	status, log := runProcess(t, opshttp.Flags{Addr: "0.0.0.0:0"}, func(*Wiring) error { return nil })
	if status != flags.ExitUsage || strings.Count(log, "\n") != 1 {
		t.Errorf("operations off loopback: status %d, says %s", status, log)
	}
	broken := errors.New("broken")
	status, log = runProcess(t, opshttp.Flags{Addr: "127.0.0.1:0"}, func(w *Wiring) error {
		w.Parts.Add("one", func(context.Context) error { return broken })
		return nil
	})
	if status != 1 || !strings.Contains(log, "one: broken") {
		t.Errorf("a part that breaks: status %d, says %s", status, log)
	}
}
