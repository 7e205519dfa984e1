// Package leaktest detects goroutine leaks in tests that use gossip.
package leaktest

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// Main runs a package's tests, and fails if goroutines are left. It waits for memberlist's last probe, which outlives a
// Shutdown.
func Main(m *testing.M) {
	if code := m.Run(); code != 0 {
		os.Exit(code)
	}
	err := goleak.Find()
	for limit := time.Now().Add(time.Minute); probes(err) && time.Now().Before(limit); {
		err = goleak.Find()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "goleak:", err)
		os.Exit(1)
	}
}

func probes(leaks error) bool {
	return leaks != nil && strings.Contains(leaks.Error(), "memberlist.(*Memberlist).probeNode")
}
