//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
)

// treasury is a cluster of two hosts of test/programs/gems, whose only hero has gems and is not loaded.
type treasury struct {
	*crowd
	t         *testing.T
	ctx       context.Context
	installed string
	cli       string
}

func gemless(t *testing.T) string {
	return program(t, "test/programs/gems", "-ldflags=-w -X main.build=gemless")
}

func startTreasury(t *testing.T, first string) *treasury {
	dir := t.TempDir()
	y := &treasury{t: t, installed: filepath.Join(dir, "roomd"), cli: program(t, "cmd/limpet")}
	install(t, first, y.installed)
	y.crowd = &crowd{Cluster: startClusterOf(t, cluster.Config{Dir: dir, Roomd: y.installed, Hosts: 2, Gateways: 1})}
	var cancel context.CancelFunc
	y.ctx, cancel = context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	y.must(y.Create(y.ctx, "hero/ann"))
	y.must(y.Command(y.ctx, "hero/ann", map[string]int{"Gold": 100, "Gems": 5}, nil))
	y.awaitPS(`(?s)^All is well.*`, func(out string) bool { return !strings.Contains(out, "hero/ann") })
	return y
}

func (y *treasury) must(err error) {
	y.t.Helper()
	if err != nil {
		y.t.Fatal(err)
	}
}

// awaitPS returns the submatches of a pattern once the output of ps has it, and satisfies the conditions.
func (y *treasury) awaitPS(pattern string, conditions ...func(string) bool) (found []string) {
	y.t.Helper()
	y.must(y.Gateways[0].Await(y.ctx, func(ctx context.Context) error {
		out, _ := exec.CommandContext(ctx, y.cli, "ps", "--ops", y.Gateways[0].OpsAddr()).CombinedOutput() // a problem makes it fail
		found = regexp.MustCompile(pattern).FindStringSubmatch(strings.Join(strings.Fields(string(out)), " "))
		for _, holds := range conditions {
			if !holds(string(out)) {
				found = nil
			}
		}
		if found == nil {
			return fmt.Errorf("ps lacks %s:\n%s", pattern, out)
		}
		return nil
	}))
	return found
}

func (y *treasury) wantGems(want int) {
	y.t.Helper()
	var ann struct{ Gold, Gems int }
	if y.must(y.Command(y.ctx, "hero/ann", struct{}{}, &ann)); ann.Gold != 100 || ann.Gems != want {
		y.t.Errorf("Ann has %+v, want %d gems", ann, want)
	}
}

// replace stops a host, and starts it with the installed program.
func (y *treasury) replace(host *cluster.Process, flags ...string) {
	host.Signal(syscall.SIGTERM)
	host.Change("", flags...)
	y.must(host.Start())
}

// refuseColdStart checks that a host which starts with the lossy build says why it is not ready, and returns the build's ID.
func (y *treasury) refuseColdStart() string {
	y.replace(y.Hosts[1])
	id := y.awaitPS(`"State.Gems" has data in 1 room.*LIMPET_ACCEPT_BUILD=(\w+)`)[1]
	if err := y.Hosts[1].Admin(y.ctx, "/readyz", nil, new(any)); !strings.Contains(fmt.Sprint(err), "State.Gems") {
		y.t.Errorf("readiness: %v", err)
	}
	y.wantGems(5)
	return id
}

func TestHostRefusesALossyBuildUntilItIsAccepted(t *testing.T) {
	t.Parallel()
	lossy := gemless(t)
	y := startTreasury(t, program(t, "test/programs/gems"))
	install(t, lossy, y.installed)
	id := y.refuseColdStart()
	y.replace(y.Hosts[0])
	y.awaitPS("CRITICAL A build takes no rooms.*State.Gems.*No host accepts new rooms")
	y.replace(y.Hosts[0], "--accept-build", id)
	y.must(y.Hosts[1].Ready(y.ctx))
	y.wantGems(0)
}

func TestRolloutRehearses(t *testing.T) {
	t.Parallel()
	lossy := gemless(t)
	y := startTreasury(t, program(t, "test/programs/gems"))
	install(t, lossy, y.installed)
	for _, args := range [][]string{{"--dry-run"}, nil} {
		out, err := y.rollout(y.ctx, y.cli, args...)
		hasAdvice := strings.Contains(out, `Obsolete: []string{"State.Gems"}`)
		if err == nil || !hasAdvice || strings.Count(out, "rehearsed 1 stored") != 1 || strings.Contains(out, "restarted") {
			t.Fatalf("rollout %v: %v\n%s", args, err, out)
		}
	}
	y.Hosts[0].Signal(syscall.SIGUSR2)
	y.awaitPS("State.Gems.*it is installed")
	y.wantGems(5)
	if out, err := y.rollout(y.ctx, y.cli, "--tolerate", "1"); err != nil {
		t.Fatalf("rollout that tolerates the loss: %v\n%s", err, out)
	}
	y.wantGems(0)
}

// buildOwn builds a program of this tree's test/programs with the release.
func (r release) buildOwn(t *testing.T, name string) string {
	t.Helper()
	if err := os.CopyFS(filepath.Join(r.dir, name), os.DirFS("../programs/"+name)); err != nil {
		t.Fatal(err)
	}
	if _, err := cluster.Output(t.Context(), r.dir, "go", "build", "-o", "bin/", "./"+name); err != nil {
		t.Fatal(err)
	}
	return r.program(name)
}

// refuseLossyUpgrade brings a lossy build of this tree to hosts of the last release.
func refuseLossyUpgrade(t *testing.T, released, lossy string) {
	y := startTreasury(t, released)
	install(t, lossy, y.installed)
	out, err := y.rollout(y.ctx, y.cli)
	if err == nil || !strings.Contains(out, `Obsolete: []string{"State.Gems"}`) || strings.Contains(out, "restarted") {
		t.Fatalf("rollout: %v\n%s", err, out)
	}
	y.replace(y.Hosts[1]) // this build must find and run the one that the release has kept
	y.must(y.Hosts[1].Ready(y.ctx))
	y.wantGems(5)
}
