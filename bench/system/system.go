//go:build linux

package system

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/bench/load"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

// colyseus is the one baseline from elsewhere: bench/colyseus has its rooms, and npm the rest.
const colyseus = "colyseus"

// Params say what a system is started for.
type Params struct {
	Dir      string // for logs, binaries and data
	Binaries string // as Build left them
	Pin      bool   // servers on CPU 0, all else on CPU 1
	Tick     int
	Size     int
	Messages int
	Reliable bool
	Echo     bool   // rooms answer inputs and don't tick
	World    string // kind of Limpet's rooms that players move in; empty: they send states of Size
	Gateways int    // of Limpet
	Store    string
	TLS      bool // to players
	Ordinary bool // the ordinary game, with default settings

	Heartbeat time.Duration // of Limpet's gateways; default one minute
}

// System runs and can be loaded.
type System struct {
	Name     string
	Addrs    []netip.AddrPort
	Protocol load.Protocol
	Procs    []*Process // measured
	Others   []*Process // the store
}

// Stop ends all processes.
func (s *System) Stop() {
	for _, p := range append(s.Procs, s.Others...) {
		p.child.Signal(syscall.SIGKILL)
	}
}

// Names are the systems that Start knows and that need nothing from elsewhere;
// the first is Limpet. Colyseus is known too: it comes from npm.
func Names() []string {
	names := []string{"limpet", "gorilla"}
	if compiler() != "" {
		names = append(names, "rawc")
	}
	return names
}

func compiler() string {
	for _, name := range []string{"cc", "gcc", "clang"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	return ""
}

// Module is the directory that holds Limpet's sources.
func Module(ctx context.Context) (string, error) {
	root, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}").Output()
	if err != nil {
		return "", fmt.Errorf("find the module: %w", err)
	}
	return strings.TrimSpace(string(root)), nil
}

// Build puts the systems' programs into dir, unless they are already there. The system "limpet@COMMIT" is the gateway
// and the room host of that commit.
func Build(ctx context.Context, dir string, names ...string) error {
	top, err := Module(ctx)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := build(ctx, top, Programs(dir, name), name); err != nil {
			return fmt.Errorf("build %s: %w", name, err)
		}
	}
	return nil
}

// Checkout unpacks a commit of Limpet into a directory below dir, and returns that.
func Checkout(ctx context.Context, dir, commit string) (string, error) {
	source := filepath.Join(dir, "source-"+url.PathEscape(commit))
	top, err := Module(ctx)
	if err := errors.Join(err, os.RemoveAll(source), os.MkdirAll(source, 0o755)); err != nil {
		return "", err
	}
	if _, err := cluster.Output(ctx, top, "git", "archive", "-o", source+".tar", "--end-of-options", commit); err != nil {
		return "", err
	}
	_, err = cluster.Output(ctx, source, "tar", "-xf", source+".tar")
	return source, err
}

// Programs returns the directory of a system's programs.
func Programs(dir, name string) string {
	if strings.HasPrefix(name, "limpet@") {
		return filepath.Join(dir, url.PathEscape(name))
	}
	return dir
}

func build(ctx context.Context, top, dir, name string) error {
	result := name // the file that is written last
	var cmds [][]string
	switch commit, earlier := strings.CutPrefix(name, "limpet@"); {
	case name == "limpet":
		result, cmds = "roomd", [][]string{{"go", "build", "-o", dir + "/", "./cmd/gatewayd", "./bench/roomd"}}
	case earlier:
		source, err := Checkout(ctx, dir, commit)
		if err != nil {
			return err
		}
		result, cmds = "roomd", [][]string{{"go", "build", "-C", source, "-buildvcs=false", "-o", dir + "/", "./cmd/gatewayd", "./bench/roomd"}}
	case name == "gorilla":
		cmds = [][]string{{"go", "build", "-o", dir + "/", "./bench/baselines/gorilla"}}
	case name == "rawc":
		cmds = [][]string{{cmp.Or(compiler(), "cc"), "-O2", "-Wall", "-o", dir + "/rawc", "bench/baselines/rawc/rawc.c"}}
	case name == colyseus:
		result, cmds = "colyseus/node_modules/.package-lock.json", [][]string{
			{"cp", "-R", "bench/colyseus", dir},
			{"npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts", "--prefix", dir + "/colyseus"},
		}
	default:
		return fmt.Errorf("unknown system: want %s, colyseus or limpet@COMMIT", strings.Join(Names(), ", "))
	}
	if _, err := os.Stat(filepath.Join(dir, result)); err == nil {
		return nil
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, argv := range cmds {
		cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
		cmd.Dir, cmd.Env = top, append(os.Environ(), "CGO_ENABLED=0")
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", argv[0], err, out)
		}
	}
	return nil
}

// Start runs a system and waits until it takes clients.
func Start(ctx context.Context, name string, p Params) (*System, error) {
	dir, err := os.MkdirTemp(p.Dir, "run-")
	if err != nil {
		return nil, fmt.Errorf("create directory: %w", err)
	}
	p.Dir, p.Binaries = dir, Programs(p.Binaries, name)
	s := &System{Name: name}
	if strings.HasPrefix(name, "limpet") {
		err = s.startLimpet(ctx, p)
	} else {
		err = s.startBaseline(ctx, p)
	}
	if err != nil {
		s.Stop()
		return nil, fmt.Errorf("start %s: %w", name, err)
	}
	return s, nil
}

func (s *System) startBaseline(ctx context.Context, p Params) error {
	ip := cluster.NewLoopback().Addr(1)
	addr := ip + ":8080"
	argv := []string{p.Binaries + "/" + s.Name, "-listen", addr, "-tick", fmt.Sprint(p.Tick),
		"-size", fmt.Sprint(p.Size), "-messages", fmt.Sprint(max(1, p.Messages))}
	if s.Name == colyseus {
		argv = append([]string{"node", p.Binaries + "/colyseus/server.mjs"}, argv[1:]...)
		if p.Ordinary {
			argv = []string{"node", p.Binaries + "/colyseus/ordinary.mjs", addr}
		}
	}
	if p.Echo {
		argv = append(argv, "-echo")
	}
	s.Protocol = load.Raw{Pings: p.Echo}
	if s.Name == colyseus {
		s.Protocol = load.Colyseus{}
	}
	ops := ""
	if s.Name == "gorilla" {
		s.Protocol = load.WebSocket{}
		ops = ip + ":7300"
		argv = append(argv, "-ops", ops)
	}
	if p.TLS {
		if s.Name != "gorilla" {
			return errors.New("TLS is not supported")
		}
		cert, key, err := Certificate(p.Dir)
		if err != nil {
			return err
		}
		argv = append(argv, "-cert", cert, "-key", key)
	}
	s.Addrs = []netip.AddrPort{netip.MustParseAddrPort(addr)}
	proc, err := cluster.Launch(cluster.Command{Name: s.Name, Dir: p.Dir, Argv: append(p.onCPU(serverCPU), argv...), Ops: ops})
	if err != nil {
		return err
	}
	s.Procs = []*Process{Measure(s.Name, proc)}
	if ops != "" {
		if err := proc.AwaitPort(ctx, ops); err != nil {
			return err
		}
	}
	return proc.AwaitPort(ctx, addr)
}

// The CPUs of a pinned run.
const (
	serverCPU = "0"
	otherCPU  = "1"
)

// onCPU returns the prefix of a command that runs on one CPU, if the run is pinned.
func (p Params) onCPU(cpu string) []string {
	if !p.Pin {
		return nil
	}
	// nice fails without the right to it, and starts the program all the same.
	return []string{"nice", "-n", "-15", "taskset", "-c", cpu}
}
