//go:build e2e

package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/sys/version"
	"github.com/limpet-games/limpet/internal/testkit/wait"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

// wantAdvice checks that a command has failed, and names the last release.
func wantAdvice(t *testing.T, what, out string, err error) {
	t.Helper()
	t.Logf("%s: %s", what, out)
	if err == nil || !strings.Contains(out, "bring all nodes to "+(version.Current-1).String()+" first") {
		t.Errorf("%s has returned %v, want a refusal with advice", what, err)
	}
}

// refuseRollout has a cluster of r, which is two releases old, meet this build in each way. Its players lose nothing.
func (r release) refuseRollout(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	dir, limpet, next := t.TempDir(), program(t, "cmd/limpet"), program(t, "test/programs/roomd")
	roomd := filepath.Join(dir, "roomd")
	install(t, r.roomd, roomd)
	cl, err := cluster.Start(ctx, cluster.Config{Dir: dir, Roomd: roomd, Gatewayd: r.gatewayd, Hosts: 2, Gateways: 1, Log: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cl.Stop() })
	players := crowdOn(ctx, t, cl, "ledger", 4, 2, 3)
	install(t, next, roomd)
	out, err := players.rollout(ctx, limpet, "--force")
	wantAdvice(t, "rollout", out, err)

	first, second := cl.Hosts[0], cl.Hosts[1]
	first.Signal(syscall.SIGTERM)
	if err := first.Start(); err != nil {
		t.Fatal(err)
	}
	if err := first.Ended(ctx); err != nil {
		t.Fatal(err)
	}
	log, _ := os.ReadFile(filepath.Join(dir, first.Name+".log"))
	wantAdvice(t, "a starting host", string(log[max(0, len(log)-400):]), first.Stop())
	players.finish(ctx, t)

	// After a stop this build starts on the same store. A host of r knows of no check, so it joins.
	second.Signal(syscall.SIGTERM)
	cl.Gateways[0].Signal(syscall.SIGKILL)
	startAgain(ctx, t, first)
	second.Change(r.roomd)
	if err := second.Start(); err != nil {
		t.Fatal(err)
	}
	wait.Until(t, "ps reports the older host", func() bool {
		out, _ := exec.CommandContext(ctx, limpet, "ps", "--json", "--ops", first.OpsAddr()).Output()
		return strings.Contains(string(out), `"releases_apart"`)
	})
}

// refuseReload has a server of r, which is two releases old, and one of this build refuse each other.
func (r release) refuseReload(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	old, next, dir := r.program("served"), program(t, "test/programs/served"), t.TempDir()
	data, addr := filepath.Join(dir, "data"), cluster.NewLoopback().Addr(1)
	for _, builds := range [][2]string{{old, next}, {next, old}} { // a server that was stopped may skip releases
		server, err := cluster.Launch(cluster.Command{
			Name: "serve", Dir: dir, Ops: addr + ":7412", Argv: []string{builds[0], "serve", "--data", data, "--listen", addr + ":8080", "--ops", addr + ":7412"},
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = server.Stop() })
		wait.Until(t, "the server takes a reload", func() bool { return exec.CommandContext(ctx, builds[0], "reload", "--data", data).Run() == nil })
		out, err := exec.CommandContext(ctx, builds[1], "reload", "--data", data).CombinedOutput()
		wantAdvice(t, "reload", string(out), err)
		server.Signal(syscall.SIGTERM)
	}
}
