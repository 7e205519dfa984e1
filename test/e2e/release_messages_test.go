//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/payments"
)

// rollMessages upgrades a cluster whose rooms pass coins to each other, and rolls it back, while messages are in flight.
func (r release) rollMessages(t *testing.T) {
	old, next := r.program("coins"), program(t, "test/programs/coins")
	dir := t.TempDir()
	roomd := filepath.Join(dir, "roomd")
	install(t, old, roomd)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	cl, err := cluster.Start(t.Context(), cluster.Config{
		Dir: cmp.Or(os.Getenv("LIMPET_E2E_LOGS"), dir), Roomd: roomd, Gatewayd: r.gatewayd, Hosts: 3, Gateways: 1, Log: t.Output(),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cl.Stop() })
	game := payments.New(ctx, t, cl)
	replace := []func(){
		func() { restartInPlace(ctx, t, cl.Hosts[0]) },
		func() { cl.Hosts[1].Signal(syscall.SIGKILL); startAgain(ctx, t, cl.Hosts[1]) },
		func() { cl.Hosts[2].Signal(syscall.SIGTERM); startAgain(ctx, t, cl.Hosts[2]) }, // which drains
	}
	stop := game.Play()
	for _, to := range []string{next, old} {
		install(t, to, roomd)
		for _, replaceHost := range replace {
			replaceHost()
			met(ctx, t, cl)
			game.Progress(50)
		}
	}
	stop()
	game.Verify()
	game.AwaitUnloaded()
}
