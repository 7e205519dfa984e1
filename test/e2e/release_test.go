//go:build e2e

package e2e

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/load"
	"github.com/limpet-games/limpet/test/support/wait"
)

// release is a tree of the repository, with programs that it has.
type release struct{ dir, roomd, gatewayd string }

// lastRelease returns the last release, without programs.
func lastRelease(t *testing.T) release {
	t.Helper()
	list, err := os.ReadFile("../releases.txt")
	if err != nil {
		t.Fatal(err)
	}
	words := strings.Fields(string(list))
	commit := words[len(words)-1]
	// The path is part of the key in Go's build cache, so it is the same in every run, unless it is taken.
	r := release{dir: filepath.Join(os.TempDir(), "limpet-release-"+commit)}
	if os.Mkdir(r.dir, 0o700) != nil {
		r.dir = t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(r.dir) })
	const unpack = `git -C ../.. archive "$1" | tar -x -C "$0"`
	if out, err := exec.CommandContext(t.Context(), "bash", "-o", "pipefail", "-c", unpack, r.dir, commit).CombinedOutput(); err != nil {
		t.Fatalf("unpack release %s, for which the repository's history has to be there: %v\n%s", commit, err, out)
	}
	return r
}

// upgradedHosts are the programs of test/programs that are built from both the last release and this tree.
var upgradedHosts = []string{"roomd", "caravan", "coins", "quay", "tower"}

func (r release) program(name string) string { return filepath.Join(r.dir, "bin", name) }

// built returns the release with its commands, and the named ones of test/programs.
func (r release) built(t *testing.T, programs ...string) release {
	t.Helper()
	r.roomd, r.gatewayd = r.program("roomd"), r.program("gatewayd")
	build := exec.CommandContext(t.Context(), "go", "build", "-o", "bin/", "./cmd/gatewayd", "./cmd/limpet")
	for _, name := range programs {
		build.Args = append(build.Args, "./test/programs/"+name)
	}
	build.Dir = r.dir
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the release: %v\n%s", err, out)
	}
	return r
}

func (r release) client() string { return filepath.Join(r.dir, "web/client/limpet.js") }

// jsPlayer is a player with a JavaScript client.
type jsPlayer struct {
	cmd  *exec.Cmd
	out  *bufio.Scanner
	stop func() error
}

func (r release) play(ctx context.Context, t *testing.T, room string, urls []string) *jsPlayer {
	t.Helper()
	cmd := exec.CommandContext(ctx, "node", append([]string{"clients/player.mjs", r.client(), room}, urls...)...)
	cmd.Stderr = t.Output()
	in, err1 := cmd.StdinPipe()
	out, err2 := cmd.StdoutPipe()
	if err1 != nil || err2 != nil {
		t.Fatal(err1, err2)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	p := &jsPlayer{cmd, bufio.NewScanner(out), in.Close}
	if !p.out.Scan() || p.out.Text() != "playing" {
		t.Fatalf("a JavaScript client does not play: %q, %v", p.out.Text(), cmd.Wait())
	}
	return p
}

// finish wants that nothing of the player's was lost, and gives what it sent.
func (p *jsPlayer) finish(t *testing.T) (sent uint64) {
	t.Helper()
	if err := p.stop(); err != nil {
		t.Fatal(err)
	}
	p.out.Scan()
	var told struct {
		Sent                  uint64
		Left, Closed          string
		Skipped, Failed, Gaps int
	}
	if err := json.Unmarshal(p.out.Bytes(), &told); err != nil {
		t.Fatalf("%q: %v", p.out.Text(), err)
	}
	if told.Left+told.Closed != "" || told.Skipped+told.Failed > 0 {
		t.Errorf("a JavaScript client was told %+v", told)
	}
	if err := p.cmd.Wait(); err != nil {
		t.Error(err)
	}
	return told.Sent
}

// mix plays in a room that shares state, with clients of the release and of another, while the second
// gateway is the release's and all else is the other's.
func (r release) mix(ctx context.Context, t *testing.T, other release, cl *cluster.Cluster) {
	t.Helper()
	urls := cl.URLs()
	out, err := exec.CommandContext(ctx, "node", "clients/mixture.mjs", r.client(), urls[1], other.client(), urls[0]).CombinedOutput()
	if err != nil || string(out) != "ok\n" {
		t.Errorf("JavaScript clients: %v\n%s", err, out)
	}
	for i, url := range urls {
		join := exec.CommandContext(ctx, r.program("limpet"), "join", "tally/go", "--gateway", url)
		join.Stdin = strings.NewReader("play\nplay\n")
		out, err := join.Output()
		if n := events(t, out); err != nil || n["joined"] != 1 || n["message"] != 2 || n["left"] != 1 || n["error"] != 0 {
			t.Errorf("limpet join through %s: %v\n%s", cl.Gateways[i].Name, err, out)
		}
	}
}

// keepsFrames wants that each of the release's examples of frames is one of this build, with the same fields.
func (r release) keepsFrames(t *testing.T) {
	t.Helper()
	type example struct {
		Frame, Hex string
		Value      map[string]any
	}
	var before, now []example
	for path, all := range map[string]*[]example{r.dir: &before, "../..": &now} {
		text, err := os.ReadFile(filepath.Join(path, "wire/testdata/frames.json"))
		if err != nil || json.Unmarshal(text, all) != nil {
			t.Fatalf("examples of frames in %s: %v", path, err)
		}
	}
	for _, b := range before {
		if !slices.ContainsFunc(now, func(n example) bool {
			for field, v := range b.Value {
				if !reflect.DeepEqual(n.Value[field], v) {
					return false
				}
			}
			return n.Frame == b.Frame && n.Hex == b.Hex
		}) {
			t.Errorf("%s %s has another meaning than in the release", b.Frame, b.Hex)
		}
	}
}

// TestRelease builds the last release, and has what belongs to it go together with what belongs to this build.
func TestRelease(t *testing.T) {
	// Not parallel: it compiles, which would slow the tests that watch the clock.
	last := lastRelease(t).built(t, upgradedHosts...)
	t.Run("frames", last.keepsFrames)
	canvas := last.buildOwn(t, "canvas")
	t.Run("canvas on Redis", func(t *testing.T) { keepCanvas(t, canvas, "") })
	t.Run("canvas on SQLite", func(t *testing.T) { keepCanvas(t, canvas, t.TempDir()) })

	// The rest run side by side, once everything is compiled.
	for _, name := range upgradedHosts {
		program(t, "test/programs/"+name)
	}
	releasedGems, lossyGems := last.buildOwn(t, "gems"), gemless(t)
	t.Run("lossy build", func(t *testing.T) { t.Parallel(); refuseLossyUpgrade(t, releasedGems, lossyGems) })
	t.Run("in flight", func(t *testing.T) { t.Parallel(); last.rollInFlight(t) })
	t.Run("roll", func(t *testing.T) { t.Parallel(); last.roll(t) })
	limpet := program(t, "cmd/limpet")
	t.Run("its rollout", func(t *testing.T) { t.Parallel(); last.rollOutWith(t, last.program("limpet")) })
	t.Run("this build's rollout", func(t *testing.T) { t.Parallel(); last.rollOutWith(t, limpet) })
	t.Run("SQLite", func(t *testing.T) { t.Parallel(); last.shareSQLite(t) })
	t.Run("messages", func(t *testing.T) { t.Parallel(); last.rollMessages(t) })
	t.Run("transfers", func(t *testing.T) { t.Parallel(); last.transfersBeside(t) })
	t.Run("spectators and alarms", func(t *testing.T) { t.Parallel(); last.rollTower(t) })
	t.Run("Redis Cluster", func(t *testing.T) { t.Parallel(); last.rollShards(t) })
}

// roll rolls a cluster of the last release to this build, and back, under players of both:
// hosts and a gateway restart in place from one to the other, rooms move and are taken up from
// the store between them. No input is lost, and no membership ends. On the way there a
// room that shares state is played through gateways of both.
func (r release) roll(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute) // it compiles a lot
	defer cancel()
	dir := t.TempDir()
	roomd, gatewayd := filepath.Join(dir, "roomd"), filepath.Join(dir, "gatewayd")
	install(t, r.roomd, roomd)
	install(t, r.gatewayd, gatewayd)
	next := release{dir: "../..", roomd: program(t, "test/programs/roomd"), gatewayd: program(t, "cmd/gatewayd")}
	if logs := os.Getenv("LIMPET_E2E_LOGS"); logs != "" {
		dir = logs
	}
	cl, err := cluster.Start(ctx, cluster.Config{Dir: dir, Roomd: roomd, Gatewayd: gatewayd, Hosts: 2, Gateways: 2,
		Edge: []string{"--drain-spread", "500ms"}, Log: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cl.Stop() })
	saved := crowdOn(ctx, t, cl, "ledger", 20, 2, 3)
	journaled := crowdOn(ctx, t, cl, "ledger-journal", 10, 2, 3)
	beside, err := load.Join(ctx, load.Config{URLs: cl.URLs(), Kind: "ledger", Prefix: "js-", Rooms: 2, PerRoom: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(beside.Close)
	js := []*jsPlayer{r.play(ctx, t, "js-0", cl.URLs()), next.play(ctx, t, "js-1", cl.URLs())}

	for _, to := range []release{next, r} {
		began := time.Now()
		install(t, to.roomd, roomd)
		install(t, to.gatewayd, gatewayd)
		rollHosts(ctx, t, saved)
		for i, g := range cl.Gateways {
			if i == 0 {
				restartGatewayInPlace(ctx, t, g)
			} else {
				g.Signal(syscall.SIGTERM)
				startAgain(ctx, t, g)
			}
			met(ctx, t, cl)
			if i == 0 && to == next {
				r.mix(ctx, t, next, cl)
			}
		}
		t.Logf("rolled in %s", time.Since(began).Round(time.Millisecond))
	}
	sent := []uint64{js[0].finish(t), js[1].finish(t)}
	for _, c := range []*crowd{saved, journaled} {
		c.finish(ctx, t)
	}
	books, err := beside.Books(ctx)
	if err != nil {
		t.Fatal(err)
	}
	for i, n := range sent {
		room := fmt.Sprint("js-", i)
		if err := inOrderOnce(books[room].Applied["js"].Numbers(), n); err != nil || n == 0 {
			t.Errorf("inputs of the JavaScript client in %s: %v", room, err)
		}
	}
}

// restartGatewayInPlace brings a gateway that has players to the program that is installed.
func restartGatewayInPlace(ctx context.Context, t *testing.T, g *cluster.Process) {
	t.Helper()
	s, err := cluster.RestartInPlace(ctx, g, g.Name, func() error { g.Signal(syscall.SIGUSR2); return nil })
	if err != nil || s.Players == nil || s.Players.Resumed == 0 {
		t.Fatalf("restart of %s in place: %+v, %v", g.Name, s.Players, err)
	}
}

// rollHosts brings two hosts to the program that is installed: the first in place, the
// second after rooms moved to and from it, by a crash.
func rollHosts(ctx context.Context, t *testing.T, c *crowd) {
	t.Helper()
	first, second := c.Hosts[0], c.Hosts[1]
	type plan struct {
		Rooms int
		Fits  bool
	}
	drained := func(h *cluster.Process) plan { // as it would be
		var dry struct{ Plan plan }
		if h.Admin(ctx, "/v1/drain", map[string]any{"host": h.Name, "dry_run": true}, &dry) != nil {
			return plan{}
		}
		return dry.Plan
	}
	wait.Until(t, "a host with rooms", func() bool { // after a crash all may be on either
		if drained(first).Rooms > 0 {
			return true
		}
		first, second = second, first
		return false
	})
	s, err := cluster.RestartInPlace(ctx, first, first.Name, func() error { // with force: kinds may have been added since the release
		return second.Admin(ctx, "/v1/restart", map[string]any{"host": first.Name, "force": true}, nil)
	})
	if err != nil {
		t.Fatal(err)
	}
	if s.Last.Shared == 0 || s.Last.Stored > 0 || s.Last.Error != "" {
		t.Errorf("restart in place: %+v", *s.Last)
	}
	for _, h := range []*cluster.Process{second, first} {
		wait.Until(t, "room for the rooms of "+h.Name, func() bool { return drained(h).Fits }) // gossip tells what the other takes
		s, err := cluster.Drain(ctx, h, h.Name, nil)
		if err != nil || s.Left > 0 || s.Moved == 0 && h == first { // all are there by then
			t.Errorf("drain of %s: %+v, %v", h.Name, s, err)
		}
		if err := h.Admin(ctx, "/v1/drain/cancel", map[string]any{"host": h.Name}, nil); err != nil {
			t.Fatal(err)
		}
	}
	second.Signal(syscall.SIGKILL) // with all rooms
	startAgain(ctx, t, second)
}

func startAgain(ctx context.Context, t *testing.T, p *cluster.Process) {
	t.Helper()
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	if err := p.Ready(ctx); err != nil {
		t.Fatal(err)
	}
}
