//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
)

// transfersBeside has JavaScript clients follow rooms.Transfer through the release's gateway. One of the two hosts runs
// the release too.
func (r release) transfersBeside(t *testing.T) {
	quay := program(t, "test/programs/quay")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cl, err := cluster.Start(t.Context(), cluster.Config{
		Dir: cmp.Or(os.Getenv("LIMPET_E2E_LOGS"), t.TempDir()), Roomd: quay, Gatewayd: r.gatewayd, Hosts: 2, Gateways: 1, Log: t.Output(),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cl.Stop() })
	old := cl.Hosts[1]
	old.Signal(syscall.SIGTERM)
	old.Change(r.program("quay"))
	startAgain(ctx, t, old)
	players := exec.CommandContext(ctx, "node", append([]string{"clients/quay.mjs"}, met(ctx, t, cl).URLs()...)...)
	if out, err := players.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
