//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/kinds/regress"
	"github.com/limpet-games/limpet/test/support/wait"
)

// TestCanaryAndUndo shows what takes real processes: that a host's health checks reveal a slow build, and that hosts return to a
// build whose file is gone, also across crashes. The verdicts themselves are tested in internal/program/cli.
func TestCanaryAndUndo(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	roomd, limpet, builds := filepath.Join(dir, "roomd"), program(t, "cmd/limpet"), program(t, "test/programs/roomd/regress")
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	deploy := func(f regress.Fault) { must(regress.Install(builds, roomd, f)) }
	deploy(regress.Good)
	const rooms = 6
	c := crowdOn(ctx, t, startClusterOf(t, cluster.Config{Dir: dir, Roomd: roomd, Hosts: 2, Gateways: 1}), "ledger", rooms, 4, 1)
	roll := func(fails bool, says string, args ...string) {
		t.Helper()
		out, err := c.rollout(ctx, limpet, args...)
		if t.Log(out); (err != nil) != fails || !strings.Contains(out, says) {
			t.Fatalf("rollout %v: %v, want %q", args, err, says)
		}
	}
	await := func(what string, check func(hosts []api.NodeReport) bool) {
		t.Helper()
		wait.For(t, what, func() error {
			var all api.Overview
			if err := c.Gateways[0].Admin(ctx, "/v1/cluster", nil, &all); err != nil {
				return err
			}
			if len(all.Hosts) != 2 || len(all.Missing) > 0 || !check(all.Hosts) {
				return fmt.Errorf("%+v", all)
			}
			return nil
		})
	}
	good := func(h []api.NodeReport) bool {
		return h[0].Build == string(regress.Good) && h[1].Build == h[0].Build && h[0].RoomCount+h[1].RoomCount == rooms
	}
	crash := func(h *cluster.Process) {
		h.Signal(syscall.SIGKILL)
		must(h.Start())
		must(h.Ready(ctx))
	}

	deploy(regress.Slow)
	roll(true, "[slow:ledger]", "--canary", "1m")
	await("the hosts are rolled back", good)

	deploy(regress.Panic)
	roll(false, "rolled out", "host-1", "host-2")
	crash(c.Hosts[1])
	must(os.WriteFile(regress.Fuse(roomd), nil, 0o600))
	await("all rooms are broken", func(h []api.NodeReport) bool { return h[0].RoomCount+h[1].RoomCount == 0 })
	roll(false, "rolled back: host-1, host-2", "--undo")
	await("the rooms run again, on both hosts", func(h []api.NodeReport) bool { return good(h) && min(h[0].RoomCount, h[1].RoomCount) >= 2 })
	roll(false, "nothing to undo", "--undo")

	crash(c.Hosts[0])
	await("the host is back with the previous build", good)
	c.finish(ctx, t)
}
