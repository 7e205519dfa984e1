//go:build e2e && linux

package e2e

import (
	"context"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/tmpfs"
)

// TestRestartWithLittleSharedMemory rolls over hosts whose rooms don't all fit into
// shared memory: the others go through the store as they are, and whoever asks is
// told. No socket closes and nobody is rewound.
func TestRestartWithLittleSharedMemory(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	limpet := program(t, "cmd/limpet")
	cl := startClusterOf(t, cluster.Config{Roomd: program(t, "test/programs/roomd"), Hosts: 2, Gateways: 2,
		Host: []string{"--shared-memory", tmpfs.New(t, 40<<10)}})
	c := crowdOn(ctx, t, cl, "ledger", 60, 2, 3)
	before := c.roomsOf(ctx, t)

	ops := strings.TrimSuffix(c.Gateways[0].Ops(""), "/")
	out, err := exec.CommandContext(ctx, limpet, "restart", "host-1", "--dry-run", "--ops", ops).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "shared memory is too small for about") {
		t.Errorf("the plan: %v\n%s", err, out)
	}
	if out, err := c.rollout(ctx, limpet, "host-1", "host-2"); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, h := range c.Hosts {
		s, err := cluster.RestartState(ctx, h, h.Name)
		if err != nil {
			t.Fatal(err)
		}
		l := *s.Last
		t.Logf("%s: %+v", h.Name, l)
		if l.Rooms < before[h.Name] || l.Shared == 0 || l.Stored == 0 || l.Shared+l.Stored != l.Rooms || l.Rewound+l.Lost > 0 {
			t.Errorf("%s had %d rooms: %+v", h.Name, before[h.Name], l)
		}
	}
	c.finish(ctx, t)
	if c.rec.drops != 0 || c.rec.rewinds != 0 {
		t.Errorf("members noticed: %s", c.rec.summary())
	}
}
