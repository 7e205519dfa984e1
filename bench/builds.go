//go:build linux

package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

// developer takes a new user's steps with one checkout of Limpet, and an empty build cache.
type developer struct {
	checkout, dir string
	dev           *cluster.Process // limpet dev, while it runs
	edits         int
	figures
}

// A step of a developer adds its figures. All developers take it at the same time, so that the machine's drift affects them alike.
type step func(*developer, context.Context) error

var buildParts = map[string][]step{
	"demo": {(*developer).buildDemo},
	"game": {
		(*developer).create, (*developer).test, (*developer).play,
		(*developer).edit, (*developer).edit, (*developer).edit, (*developer).edit, (*developer).edit,
		(*developer).build,
	},
}

func buildsCommand(r *runner, f *flags) action {
	release := f.String("release", "", "version or commit to compare with (default: the last release)")
	only := f.only("parts", []string{"game", "demo"})
	return func(ctx context.Context) error {
		name, released, err := r.checkOutRelease(ctx, *release)
		here, errHere := os.Getwd()
		if err := cmp.Or(err, errHere); err != nil {
			return err
		}
		return r.eachRound(func(int) error {
			for _, part := range only() {
				ours, theirs := &developer{checkout: here}, &developer{checkout: released}
				if err := r.takeSteps(ctx, part, ours, theirs); err != nil {
					return err
				}
				for _, f := range ours.figures {
					r.add(f.Name, median(f.Limpet)).by(name, median(theirs.of(f.Name).Limpet))
				}
			}
			return nil
		})
	}
}

func (r *runner) takeSteps(ctx context.Context, part string, all ...*developer) (err error) {
	for _, d := range all {
		if d.dir, err = os.MkdirTemp(r.dir, "developer-"); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, d.stop(), os.RemoveAll(d.dir)) }()
	}
	for i, take := range buildParts[part] {
		r.progress.line("%s, step %d of %d", part, i+1, len(buildParts[part]))
		var together errgroup.Group
		for _, d := range all {
			together.Go(func() error { return take(d, ctx) })
		}
		if err := together.Wait(); err != nil {
			return err
		}
		for _, d := range all {
			last := d.figures[len(d.figures)-1]
			r.progress.line("%s: %s: %s", d.checkout, last.Name, withRange(last.Limpet))
		}
	}
	return nil
}

func (d *developer) limpet() string { return filepath.Join(d.dir, "limpet") }
func (d *developer) game() string   { return filepath.Join(d.dir, "mygame") }

// command returns the words that run a program with Go's default settings, and the developer's own cache.
func (d *developer) command(argv ...string) []string {
	env := []string{"env", "-u", "CGO_ENABLED", "-u", "GOFLAGS", "-u", "GOGC", "-u", "GOMEMLIMIT", "GOCACHE=" + filepath.Join(d.dir, "cache")}
	return append(env, argv...)
}

const cpuSeconds = ", CPU s"

// run adds the CPU time of a command as a figure, with that of its children.
func (d *developer) run(ctx context.Context, name, dir string, argv ...string) error {
	words := d.command(argv...)
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", argv, err, out)
	}
	d.add(name+cpuSeconds, (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds())
	return nil
}

// buildDemo runs the README's first command, as far as its help.
func (d *developer) buildDemo(ctx context.Context) error {
	readme, err := os.ReadFile(filepath.Join(d.checkout, "README.md"))
	if err != nil {
		return err
	}
	_, commands, _ := bytes.Cut(readme, []byte("```sh\n"))
	first, _, _ := bytes.Cut(commands, []byte("#"))
	return d.run(ctx, "the README's first command", d.checkout, append(strings.Fields(string(first)), "-h")...)
}

// create installs the limpet command, which is not measured, and creates the default template.
func (d *developer) create(ctx context.Context) error {
	if _, err := cluster.Output(ctx, d.checkout, "go", "build", "-buildvcs=false", "-o", d.limpet(), "./cmd/limpet"); err != nil {
		return err
	}
	return d.run(ctx, "limpet new", d.checkout, d.limpet(), "new", "--checkout", ".", d.game())
}

func (d *developer) test(ctx context.Context) error {
	if _, err := cluster.Output(ctx, d.dir, d.limpet(), "test", "-h"); err != nil { // 0.14.0 has no such command
		return d.run(ctx, "its tests", d.game(), "go", "test", "./...")
	}
	return d.run(ctx, "its tests", d.game(), d.limpet(), "test")
}

// play starts limpet dev, and waits until that serves the game.
func (d *developer) play(ctx context.Context) error {
	addr, err := new(supervisor.Ports).Free()
	ops, errOps := new(supervisor.Ports).Free()
	if err := cmp.Or(err, errOps); err != nil {
		return err
	}
	_, port, _ := net.SplitHostPort(addr)
	_, opsPort, _ := net.SplitHostPort(ops)
	argv := d.command(d.limpet(), "dev", "--watch", "--port", port, "--ops-port", opsPort, "--data", filepath.Join(d.dir, "data"))
	if d.dev, err = cluster.Launch(cluster.Command{Name: "dev", Dir: d.dir, WorkDir: d.game(), Argv: argv}); err != nil {
		return err
	}
	cpu, err := d.usedAt(ctx, "http://"+addr, 1)
	d.add("limpet dev"+cpuSeconds, cpu)
	return err
}

func (d *developer) edit(ctx context.Context) error {
	d.edits++
	errRest := cluster.Sleep(ctx, 5*time.Second) // for the checks that follow a build
	before, errBefore := d.usedAt(ctx, "", 0)
	source := fmt.Appendf(nil, "package game\n\nvar Edit int\n\nfunc init() { Edit += %d }\n", d.edits)
	if err := cmp.Or(errRest, errBefore, os.WriteFile(filepath.Join(d.game(), "game", "edit.go"), source, 0o644)); err != nil {
		return err
	}
	after, err := d.usedAt(ctx, "the new build plays", d.edits)
	d.add("from an edit to playing"+cpuSeconds, after-before)
	return err
}

// usedAt returns the CPU time of limpet dev in seconds, once its log has a text so many times.
func (d *developer) usedAt(ctx context.Context, text string, times int) (float64, error) {
	err := poll(ctx, 20*time.Millisecond, func() (bool, error) {
		log, err := os.ReadFile(filepath.Join(d.dir, "dev.log"))
		select {
		case <-d.dev.Done():
			return false, fmt.Errorf("limpet dev has ended:\n%s", log)
		default:
			return bytes.Count(log, []byte(text)) >= times, err
		}
	})
	all := &gameServer{Server: &cluster.Server{Processes: []*cluster.Process{d.dev}}}
	cpu, errCPU := all.cpuSinceStart()
	for try := 0; errCPU != nil && try < 100; try++ { // a child has ended meanwhile
		cpu, errCPU = all.cpuSinceStart()
	}
	return cpu.Seconds(), cmp.Or(err, errCPU)
}

func (d *developer) stop() (err error) {
	if d.dev != nil {
		err, d.dev = d.dev.Stop(), nil
	}
	return err
}

func (d *developer) build(ctx context.Context) error {
	if err := cmp.Or(d.stop(), d.run(ctx, "limpet build", d.game(), d.limpet(), "build")); err != nil {
		return err
	}
	var total float64
	for _, name := range []string{"limpet new", "its tests", "limpet dev", "limpet build"} {
		total += median(d.of(name + cpuSeconds).Limpet)
	}
	d.add("all four steps"+cpuSeconds, total)
	built, err := os.Stat(filepath.Join(d.game(), "mygame"))
	if err == nil {
		d.add("the executable, MB", float64(built.Size())/1e6)
	}
	return err
}
