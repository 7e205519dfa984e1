//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

var loopDevice = flag.Bool("loop-device", false, "cut the power of a real file system in a loop device, which needs root")

// Fifty clients press the README's counter through ten crashes and ten power cuts. After each, and before any client can resend
// its inputs, the disk has every press that any of them has seen.
func TestCounterSurvivesCrashesAndPowerCuts(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	counter := buildCounter(t)
	var disk powerDisk = simulatedDisk(t.TempDir())
	if *loopDevice {
		disk = newLoopDisk(t)
	}
	cl := startClusterOf(t, cluster.Config{Roomd: counter, Hosts: 1, Gateways: 1, NoRedis: true, Data: disk.store(), Env: disk.env(),
		Edge: []string{"--max-cpu", "0"}})
	host, gateway := cl.Hosts[0], cl.Gateways[0]

	var pressing sync.WaitGroup
	keepPressing, stop := context.WithCancel(ctx)
	defer func() { stop(); pressing.Wait() }()
	var sent, mostSeen atomic.Int64
	var players []*presser
	for range 50 {
		p := joinCounter(ctx, t, cl, &mostSeen)
		players = append(players, p)
		pressing.Go(func() {
			for cluster.Sleep(keepPressing, rand.N(200*time.Millisecond)) == nil {
				if _, err := p.room.Send([]byte(`{"type":"Press"}`)); err != nil {
					t.Errorf("press: %v", err)
					return
				}
				sent.Add(1)
			}
		})
	}
	allSee := func(presses int64) {
		for _, p := range players {
			wait.Until(t, "all players see "+strconv.FormatInt(presses, 10), func() bool { return p.seen.Load() >= presses })
		}
	}

	for fault := range 20 {
		allSee(sent.Load() + 50 + rand.Int64N(200))
		if fault%2 == 0 {
			host.Signal(syscall.SIGKILL)
		} else {
			disk.cutPower(t, host, gateway)
		}
		stored := storedPresses(t, counter, disk.store())
		if seen := mostSeen.Load(); stored < seen {
			t.Fatalf("after fault %d, the disk has %d presses, but a player has seen %d", fault+1, stored, seen)
		}
		startAgain(ctx, t, host)
		if fault%2 == 1 {
			startAgain(ctx, t, gateway)
		}
	}
	stop()
	pressing.Wait()
	allSee(sent.Load())
	if mostSeen.Load() != sent.Load() {
		t.Errorf("%d presses are counted as %d", sent.Load(), mostSeen.Load())
	}
	t.Logf("%d presses", sent.Load())
}

// buildCounter builds the program that the README shows, with testdata/counter/disk.go.
func buildCounter(t *testing.T) string {
	readme, err := os.ReadFile("../../README.md")
	code := regexp.MustCompile("(?s)```go counter/main.go\n(.*?)```").FindSubmatch(readme)
	if code == nil {
		t.Fatalf("the README has no counter: %v", err)
	}
	dir := t.TempDir()
	main, overlay, built := filepath.Join(dir, "main.go"), filepath.Join(dir, "overlay.json"), filepath.Join(dir, "counter")
	text, err := json.Marshal(map[string]map[string]string{"Replace": {"testdata/counter/main.go": main}})
	if err := errors.Join(err, os.WriteFile(main, code[1], 0o600), os.WriteFile(overlay, text, 0o600)); err != nil {
		t.Fatal(err)
	}
	mustRun(t, "go", "build", "-overlay", overlay, "-o", built, "./testdata/counter")
	return built
}

func mustRun(t *testing.T, argv ...string) []byte {
	t.Helper()
	out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput() // without the test's context, because cleanups call it too
	if err != nil {
		t.Fatalf("%s: %v\n%s", argv, err, out)
	}
	return out
}

// storedPresses reads a copy of the store, and so leaves its recovery to the host.
func storedPresses(t *testing.T, counter, store string) (presses int64) {
	duplicate := t.TempDir()
	if err := os.CopyFS(duplicate, os.DirFS(store)); err != nil {
		t.Fatal(err)
	}
	out := mustRun(t, counter, "replay", "counter/one", "--state", "--data", duplicate)
	for _, found := range regexp.MustCompile(`"Presses": ?(\d+)`).FindAllSubmatch(out, -1) {
		presses, _ = strconv.ParseInt(string(found[1]), 10, 64) // digits
	}
	return presses
}

// presser is a player of the counter.
type presser struct {
	room *client.Room
	seen atomic.Int64
}

// joinCounter returns a player who fails the test if anything that she has seen is undone.
func joinCounter(ctx context.Context, t *testing.T, cl *cluster.Cluster, mostSeen *atomic.Int64) *presser {
	p := &presser{}
	c, err := client.Dial(ctx, client.Config{URLs: cl.URLs(), OnEvent: func(r *client.Room, e client.Event) {
		switch e.(type) {
		case *client.Shared:
			var state struct{ Presses int64 }
			if err := r.Sees(&state); err != nil || state.Presses < p.seen.Swap(state.Presses) {
				t.Errorf("a player sees the counter go back to %d: %v", state.Presses, err)
			}
			for most := mostSeen.Load(); most < state.Presses; most = mostSeen.Load() {
				mostSeen.CompareAndSwap(most, state.Presses)
			}
		case *client.Rewound, *client.Failed, *client.GaveUp, *client.Skipped, *client.Violation:
			t.Errorf("a player is told %T %+v", e, e)
		}
	}})
	if err == nil {
		t.Cleanup(c.Close)
		p.room, err = c.Join(ctx, wire.ModeJoinOrCreate, "counter", "one", nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// powerDisk is a disk that loses what is not synced when the power fails.
type powerDisk interface {
	store() string // the hosts' directory
	env() []string // of the nodes
	// cutPower ends both nodes, and leaves in the directory what the disk has kept.
	cutPower(t *testing.T, host, gateway *cluster.Process)
}

// simulatedDisk is a directory under which the host simulates a disk.
type simulatedDisk string

func (d simulatedDisk) store() string { return string(d) }
func (d simulatedDisk) env() []string { return []string{"SIMULATED_DISK=" + string(d)} }

func (d simulatedDisk) cutPower(t *testing.T, host, gateway *cluster.Process) {
	host.Signal(syscall.SIGUSR1)
	err := host.Ended(wait.Context(t))
	gateway.Signal(syscall.SIGKILL)
	if err := errors.Join(err, os.RemoveAll(d.store()), os.Rename(d.store()+".cut", d.store())); err != nil {
		t.Fatal(err)
	}
}

// loopDisk is an ext4 file system in a file, which has only what the kernel has written to the device.
type loopDisk struct{ image, point string }

func newLoopDisk(t *testing.T) loopDisk {
	d := loopDisk{filepath.Join(t.TempDir(), "disk"), t.TempDir()}
	mustRun(t, "mkfs.ext4", "-q", d.image, "96M")
	mustRun(t, "mount", "-o", "loop", d.image, d.point)
	t.Cleanup(func() { mustRun(t, "umount", d.point) })
	return d
}

func (d loopDisk) store() string { return filepath.Join(d.point, "store") }
func (d loopDisk) env() []string { return nil }

func (d loopDisk) cutPower(t *testing.T, host, gateway *cluster.Process) {
	host.Signal(syscall.SIGKILL)
	gateway.Signal(syscall.SIGKILL)
	mustRun(t, "cp", d.image, d.image+".cut") // before umount writes the rest
	mustRun(t, "umount", d.point)
	mustRun(t, "mv", d.image+".cut", d.image)
	mustRun(t, "mount", "-o", "loop", d.image, d.point)
}
