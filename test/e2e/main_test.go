//go:build e2e

// Package e2e holds the end-to-end tests: real processes, a real Redis, real
// signals.
package e2e

import (
	"context"
	"flag"
	"fmt"
	"os"
	"runtime"
	"testing"

	"github.com/limpet-games/limpet/test/harness/cluster"
)

// bin is where the programs under test were built.
var bin string

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	dir, err := os.MkdirTemp("", "limpet-e2e-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	bin = dir
	if flag.Parse(); flag.Lookup("test.run").Value.String() == "" { // single tests build what they need
		if err := buildPrograms(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
	}
	return m.Run()
}

// buildPrograms builds ahead what tests will ask for, so that no compiler runs beside a test that watches the clock.
func buildPrograms() error {
	programs := [][]string{
		{"cmd/gatewayd"}, {"cmd/gatewayd", "-tags=faults"}, {"cmd/limpet"},
		{"test/programs/roomd"}, {"test/programs/roomd", "-tags=faults"},
		{"test/programs/roomd/bad"}, {"test/programs/roomd/fewer"}, {"test/programs/roomd/next"},
	}
	if runtime.GOARCH == "amd64" {
		programs = append(programs, []string{"test/programs/roomd/behind", "-ldflags=-checklinkname=0"})
	}
	for _, p := range programs {
		if _, err := cluster.Program(context.Background(), bin, p[0], p[1:]...); err != nil {
			return err
		}
	}
	return nil
}

// program builds a package of this module once and returns the binary.
func program(t testing.TB, pkg string, flags ...string) string {
	t.Helper()
	path, err := cluster.Program(t.Context(), bin, pkg, flags...)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// startCluster starts a cluster that ends with the test. Its logs stay where
// LIMPET_E2E_LOGS names a directory for them.
func startCluster(t testing.TB, hosts, gateways int) *cluster.Cluster {
	t.Helper()
	return startClusterOf(t, cluster.Config{Roomd: program(t, "test/programs/roomd"), Hosts: hosts, Gateways: gateways})
}

// startClusterOf is startCluster for a configuration that may name its own
// directory.
func startClusterOf(t testing.TB, cfg cluster.Config) *cluster.Cluster {
	t.Helper()
	if cfg.Dir == "" {
		cfg.Dir = os.Getenv("LIMPET_E2E_LOGS")
	}
	if cfg.Dir == "" {
		cfg.Dir = t.TempDir()
	}
	cfg.Gatewayd, cfg.Log = program(t, "cmd/gatewayd"), t.Output()
	c, err := cluster.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Stop() })
	return c
}
