package directory

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// TestMain fails if goroutines are left. It waits for memberlist's last probe, which outlives a Shutdown.
func TestMain(m *testing.M) {
	if code := m.Run(); code != 0 {
		os.Exit(code)
	}
	err := goleak.Find()
	for limit := time.Now().Add(time.Minute); err != nil && strings.Contains(err.Error(), ").probeNode") && time.Now().Before(limit); {
		err = goleak.Find()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "goleak:", err)
		os.Exit(1)
	}
}
