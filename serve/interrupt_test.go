//go:build linux

package serve

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/limpet-games/limpet/test/support/wait"
)

func TestReloadOutlastsAnInterrupt(t *testing.T) {
	said := make(chan string, 1)
	defer outlastInterrupt(writerFunc(func(text string) { said <- text }))()
	must(t, syscall.Kill(os.Getpid(), syscall.SIGINT))
	if text := wait.Receive(t, "the warning", said); !strings.Contains(text, "continues the rollout") {
		t.Errorf("got %q", text)
	}
}

type writerFunc func(string)

func (f writerFunc) Write(p []byte) (int, error) {
	f(string(p))
	return len(p), nil
}
