//go:build e2e

package workflow

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/sys/process"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

const hosts = 2

var checkout, _ = filepath.Abs("../../..")

// game is a project that limpet new creates, with its cluster and players.
type game struct {
	t, top             *testing.T // the current step, and the whole test
	program, dir, data string
	roomd, bots        string             // packages or programs
	release            func(build string) // replaces the game with that build of testdata/game
	build              string             // that should be running
	dev                *devProcess
	saved, unsaved     player
}

func newGame(t *testing.T) *game {
	home := filepath.Join(t.TempDir(), "Zoë Smith") // as users' home directories are named
	g := &game{t: t, top: t, program: filepath.Join(home, process.Exe("limpet")), dir: filepath.Join(home, "mygame"),
		data: filepath.Join(home, "data #1 100%")}
	if err := os.MkdirAll(g.dir, 0o700); err != nil {
		t.Fatal(err)
	}
	return g
}

// step runs a subtest. A failure ends the test, because each step depends on those before it.
func (g *game) step(name string, f func()) {
	ok := g.top.Run(name, func(t *testing.T) { g.t = t; f() })
	if g.t = g.top; !ok {
		g.t.FailNow()
	}
}

func (g *game) command(args ...string) *exec.Cmd {
	cmd := exec.Command(g.program, args...)
	cmd.Dir = g.dir
	return cmd
}

func (g *game) limpet(args ...string) (string, error) {
	out, err := g.command(args...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("limpet %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return string(out), err
}

func (g *game) succeeds(args ...string) {
	g.t.Helper()
	if _, err := g.limpet(args...); err != nil {
		g.t.Fatal(err)
	}
}

func (g *game) fails(want string, args ...string) {
	g.t.Helper()
	if out, err := g.limpet(args...); err == nil || !strings.Contains(out, want) {
		g.t.Errorf("limpet %s: want a failure with %q, got %v\n%s", strings.Join(args, " "), want, err, out)
	}
}

// devProcess is a run of limpet dev --watch.
type devProcess struct {
	cmd    *exec.Cmd
	exited chan struct{}
	output output
	read   int // bytes of output that says has consumed
}

type output struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

func (g *game) startDev() {
	d := &devProcess{exited: make(chan struct{}),
		cmd: g.command("dev", "--watch", "--port", "0", "--hosts", fmt.Sprint(hosts), "--data", g.data)}
	if g.roomd != "." {
		d.cmd.Args = append(d.cmd.Args, "--roomd", g.roomd, "--pages", "web")
	}
	d.cmd.Stdout, d.cmd.Stderr, d.cmd.WaitDelay = &d.output, &d.output, time.Second
	if err := d.cmd.Start(); err != nil {
		g.t.Fatal(err)
	}
	go func() { _ = d.cmd.Wait(); close(d.exited) }()
	g.top.Cleanup(func() {
		_ = d.cmd.Process.Kill()
		<-d.exited
		g.top.Logf("limpet dev:\n%s", d.output.String())
	})
	g.dev = d
	g.says("Press Ctrl-C to stop")
}

// says waits until limpet dev prints the texts, in any order, after those of the previous call.
func (g *game) says(texts ...string) {
	g.t.Helper()
	from := g.dev.read
	for _, text := range texts {
		wait.Until(g.t, "limpet dev says "+text, func() bool {
			at := strings.Index(g.dev.output.String()[from:], text)
			if at >= 0 {
				g.dev.read = max(g.dev.read, from+at+len(text))
			}
			return at >= 0
		})
	}
}

// devState is the part of dev.json that the test uses.
type devState struct {
	Demo            string
	Gateways, Hosts []struct{ Name, URL string }
}

func (g *game) state() (s devState) {
	g.t.Helper()
	raw, err := os.ReadFile(filepath.Join(g.data, "dev.json"))
	if err == nil {
		err = json.Unmarshal(raw, &s)
	}
	if err != nil {
		g.t.Fatal(err)
	}
	return s
}

func (g *game) otherHost(name string) string {
	all := g.state().Hosts
	if all[0].Name == name {
		return all[1].Name
	}
	return all[0].Name
}

// pids returns the process ID of each node, which must all be running.
func (g *game) pids() map[string]int {
	g.t.Helper()
	resp, err := http.Get(g.state().Demo + "dev/status")
	if err != nil {
		g.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	var status struct {
		Nodes []struct {
			Name string
			PID  int
		}
	}
	err = json.NewDecoder(resp.Body).Decode(&status)
	pids := map[string]int{}
	for _, n := range status.Nodes {
		if n.PID > 0 {
			pids[n.Name] = n.PID
		}
	}
	if err != nil || len(pids) != hosts+1 {
		g.t.Fatalf("nodes: %+v, %v", status, err)
	}
	return pids
}

func get(t *testing.T, url string) (status int, media string) {
	t.Helper()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	return resp.StatusCode, resp.Header.Get("Content-Type")
}

// kill ends a process with SIGKILL or TerminateProcess.
func kill(t *testing.T, pid int) {
	t.Helper()
	p, err := os.FindProcess(pid)
	if err == nil {
		err = errors.Join(p.Kill(), p.Release())
	}
	if err != nil {
		t.Fatal(err)
	}
}

// player is the only member of a room of testdata/game.
type player struct {
	member   *client.Room
	requests int
	drops    atomic.Int32
}

func (p *player) join(g *game, kind, room string) {
	t := g.t
	t.Helper()
	ctx := wait.Context(t)
	c, err := client.Dial(ctx, client.Config{URLs: []string{g.state().Gateways[0].URL},
		OnEvent: func(_ *client.Room, e client.Event) {
			if _, ok := e.(*client.Dropped); ok {
				p.drops.Add(1)
			}
		}})
	if err == nil {
		g.top.Cleanup(c.Close)
		p.member, err = c.Join(ctx, wire.ModeJoinOrCreate, kind, room, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// expect checks that the room runs a build, and has counted every request exactly once.
func (p *player) expect(t *testing.T, build string) {
	t.Helper()
	ctx := wait.Context(t)
	p.requests++
	got, err := p.member.Request(ctx, []byte("next"))
	if want := fmt.Sprint(build, " ", p.requests); err != nil || string(got) != want {
		t.Fatalf("%s responds %q (%v), want %q", p.member.ID(), got, err, want)
	}
}
