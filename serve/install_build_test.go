//go:build linux

package serve

import (
	"io"
	"slices"
	"strings"
	"testing"
)

// Nothing listens at the store's address, so a rehearsal by install would fail.
func TestInstallLeavesTheRehearsalToTheHost(t *testing.T) {
	for _, force := range []bool{false, true} {
		v, _ := planInstall(t, nil, "--join 127.0.0.1 --redis redis://127.0.0.1:1 --data "+t.TempDir())
		must(t, v.checkBuild(t.Context(), &settings{redis: "redis://127.0.0.1:1"}, reloadRequest{Force: force}, io.Discard))
		accepts := slices.ContainsFunc(v.nodes[0].settings, func(s string) bool { return strings.HasPrefix(s, "LIMPET_ACCEPT_BUILD=") })
		if accepts != force {
			t.Errorf("with force %v, the host gets %v", force, v.nodes[0].settings)
		}
	}
}
