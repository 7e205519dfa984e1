//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/wire"
)

// earlierPearls builds the earlier build of test/programs/pearls with the last release.
func earlierPearls(t *testing.T) string {
	t.Helper()
	r := lastRelease(t)
	if err := os.CopyFS(filepath.Join(r.dir, "pearls"), os.DirFS("../programs/pearls")); err != nil {
		t.Fatal(err)
	}
	build := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-w -X main.build=earlier", "-o", "bin/", "./pearls")
	build.Dir = r.dir
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the release: %v\n%s", err, out)
	}
	return r.program("pearls")
}

// A build adds a field to all that its rooms exchange, beside a host of the last release that lacks it.
func TestReleaseGetsNothingThatItWouldCutShort(t *testing.T) {
	earlier, later := earlierPearls(t), program(t, "test/programs/pearls")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cl, err := cluster.Start(t.Context(), cluster.Config{
		Dir: cmp.Or(os.Getenv("LIMPET_E2E_LOGS"), t.TempDir()), Roomd: later, Gatewayd: program(t, "cmd/gatewayd"), Hosts: 2, Gateways: 1, Log: t.Output(),
	})
	must(err)
	t.Cleanup(func() { _ = cl.Stop() })
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	next, old := cl.Hosts[0], cl.Hosts[1]
	old.Signal(syscall.SIGTERM)
	old.Change(earlier)
	startAgain(ctx, t, old)
	met(ctx, t, cl)

	runs := func(host *cluster.Process, name string) bool {
		type room struct{ Room string }
		var live struct{ Rooms []room }
		must(host.Admin(ctx, "/v1/rooms", nil, &live))
		return slices.Contains(live.Rooms, room{"oyster/" + name})
	}
	for host, names := range map[*cluster.Process][]string{next: {"a", "b"}, old: {"stays", "target", "asker", "looked-up", "joined"}} {
		for _, name := range names {
			must(cl.Create(ctx, "oyster/"+name))
			if !runs(host, name) {
				must(next.Admin(ctx, "/v1/move", map[string]string{"room": "oyster/" + name, "to": host.Name}, new(any)))
			}
		}
	}
	do := func(name, verb, to string) (log []string) {
		must(cl.Command(ctx, "oyster/"+name, map[string]string{"Do": verb, "To": to}, &log))
		return log
	}
	wantLog := func(name, want string) {
		t.Helper()
		for len(do(name, "", "")) <= strings.Count(want, "; ") {
			must(cluster.Sleep(ctx, 50*time.Millisecond))
		}
		if got := strings.Join(do(name, "", ""), "; "); got != want {
			t.Errorf("%s has the log %q, want %q", name, got, want)
		}
	}

	do("stays", "hello", "a")
	wantLog("a", "hello")
	do("a", "hello", "stays")
	wantLog("stays", "hello")
	if !runs(old, "stays") {
		t.Error("a room has moved for a message that its build sends itself")
	}
	// The rest waits until its room runs on the later build.
	do("asker", "give", "b")
	do("a", "give", "target")
	must(cluster.Sleep(ctx, 2*time.Second))
	for _, name := range []string{"asker", "target", "looked-up", "joined"} {
		for !runs(next, name) { // the release may be moving it too
			_ = next.Admin(ctx, "/v1/move", map[string]string{"room": "oyster/" + name, "to": next.Name}, new(any))
			must(cluster.Sleep(ctx, 50*time.Millisecond))
		}
	}
	wantLog("asker", "reply {1 2} <nil>")
	wantLog("target", "got {1 2}")

	player, err := client.Dial(ctx, client.Config{URLs: cl.URLs()})
	must(err)
	defer player.Close()
	_, err = player.Join(ctx, wire.ModeJoin, "oyster", "a", nil)
	must(err)
	wantLog("looked-up", "got {1 2}")
	do("a", "transfer", "joined")
	wantLog("joined", "joined {1 2}")

	// In a rollback, what is unchanged still arrives, and the rest fails whole.
	must(next.Admin(ctx, "/v1/drain", map[string]any{"host": next.Name}, nil))
	do("joined", "found", "new")
	for !runs(old, "new") {
		must(cluster.Sleep(ctx, 50*time.Millisecond))
	}
	wantLog("new", "founded; joined {0}")
	do("joined", "give", "stays")
	for !runs(old, "joined") {
		must(cluster.Sleep(ctx, 50*time.Millisecond))
	}
	if log := do("joined", "", ""); len(log) != 2 || strings.HasSuffix(log[1], "<nil>") {
		t.Errorf("the sender has the log %q, want a failure", log)
	}
	wantLog("stays", "hello")
}
