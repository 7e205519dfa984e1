//go:build e2e

package e2e

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
)

// rollOutWith has a limpet command roll a cluster of the last release out to this build, and undo that. The command of the
// release judges the canary by what hosts of this build tell it, so they must keep every figure that it reads.
func (r release) rollOutWith(t *testing.T, limpet string) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	dir := t.TempDir()
	roomd, gatewayd := filepath.Join(dir, "roomd"), filepath.Join(dir, "gatewayd")
	install(t, r.roomd, roomd)
	install(t, r.gatewayd, gatewayd)
	cl, err := cluster.Start(ctx, cluster.Config{Dir: dir, Roomd: roomd, Gatewayd: gatewayd, Hosts: 2, Gateways: 1, Log: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cl.Stop() })
	players := crowdOn(ctx, t, cl, "ledger", 8, 1, 2)
	install(t, program(t, "test/programs/roomd"), roomd)
	install(t, program(t, "cmd/gatewayd"), gatewayd)
	for _, step := range []struct{ flag, says string }{
		{"--canary=2s", "is the canary for 2s"},
		{"--undo", "rolled back: host-1, host-2, gateway-1"},
	} {
		out, err := players.rollout(ctx, limpet, step.flag)
		if err != nil || !strings.Contains(out, step.says) || strings.Count(out, " restarted, build") != 3 || strings.Contains(out, "interrupted") {
			t.Fatalf("rollout %s: %v\n%s", step.flag, err, out)
		}
	}
	players.finish(ctx, t)
}
