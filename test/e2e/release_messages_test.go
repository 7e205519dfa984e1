//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/payments"
)

// predecessor builds test/programs/NAME/released against the release.
func (r release) predecessor(t *testing.T, name string) string {
	t.Helper()
	const script = `mkdir -p "$0"/test/kinds/coins && cp ../kinds/coins/state.go "$0"/test/kinds/coins &&
		cp -r ../programs/"$1"/released "$0/$1" && cd "$0" && go build -o bin/ ./"$1"`
	if out, err := exec.CommandContext(t.Context(), "bash", "-c", script, r.dir, name).CombinedOutput(); err != nil {
		t.Fatalf("build against the release: %v\n%s", err, out)
	}
	return filepath.Join(r.dir, "bin", name)
}

// rollMessages upgrades a cluster to a game that passes coins between rooms, and rolls it back: entirely when the game
// is quiet, and in part while messages are in flight.
func (r release) rollMessages(t *testing.T, old string) {
	next := program(t, "test/programs/coins")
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
	game := payments.New(ctx, t, met(ctx, t, cl))
	replace := []func(){
		func() { restartInPlace(ctx, t, cl.Hosts[0]) },
		func() { cl.Hosts[1].Signal(syscall.SIGKILL); startAgain(ctx, t, cl.Hosts[1]) },
		func() { cl.Hosts[2].Signal(syscall.SIGTERM); startAgain(ctx, t, cl.Hosts[2]) }, // which drains
	}
	// roll replaces hosts. If the game is played, it waits for messages after each one but the first, whose rooms may
	// all be on old hosts.
	roll := func(to string, played bool, hosts ...int) {
		install(t, to, roomd)
		for i, host := range hosts {
			replace[host]()
			if met(ctx, t, cl); played && i > 0 && to == next {
				game.Progress(50)
			}
		}
	}

	stop := game.Play()
	roll(next, true, 0, 1, 2)
	stop()
	game.Verify()
	game.AwaitUnloaded()
	roll(old, false, 0, 1, 2)
	game.Verify()

	stop = game.Play()
	roll(next, true, 0, 1, 2)
	roll(old, true, 0, 1)
	roll(next, true, 1, 0)
	stop()
	game.Verify()
}
