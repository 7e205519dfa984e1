//go:build integration

// Package integration tests, with real processes, each mechanism that the simulation cannot reach: Redis, epoll, TLS,
// exec, shared memory, a browser and the scripts of CI.
//
// Nothing here depends on the machine's speed. A step that the product may refuse or abandon on a slow machine is
// retried, and the only deadline is that of go test.
package integration

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
)

// programDir holds the programs under test.
var programDir string

func TestMain(m *testing.M) {
	var err error
	if programDir, err = os.MkdirTemp("", "limpet-integration-"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	status := m.Run()
	if err := os.RemoveAll(programDir); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(status)
}

// program builds a package of this module, once, and returns the path of the binary.
func program(t *testing.T, pkg string) string {
	t.Helper()
	path, err := cluster.Program(t.Context(), programDir, pkg)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// testContext ends shortly before go test times out, so that a test that hangs can report what it was waiting for.
func testContext(t *testing.T) context.Context {
	deadline, ok := t.Deadline()
	if !ok {
		return t.Context()
	}
	ctx, cancel := context.WithDeadline(t.Context(), deadline.Add(-5*time.Second))
	t.Cleanup(cancel)
	return ctx
}

// retry calls step until it succeeds.
func retry(ctx context.Context, t *testing.T, what string, step func() error) {
	t.Helper()
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		err := step()
		if err == nil {
			return
		}
		if cluster.Sleep(ctx, pause) != nil {
			t.Fatalf("%s: %v", what, err)
		}
	}
}
