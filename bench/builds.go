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
	"time"

	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

// developer takes a new user's steps with one checkout of Limpet, and an empty build cache.
type developer struct {
	checkout, dir string
	figures
}

func buildsCommand(r *runner, f *flags) action {
	release := f.String("release", "", "version or commit to compare with (default: the last release)")
	parts := map[string]func(*developer, context.Context) error{"game": (*developer).makeGame, "demo": (*developer).buildDemo}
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
				for _, d := range []*developer{ours, theirs} {
					r.progress.line("%s in %s", part, d.checkout)
					if d.dir, err = os.MkdirTemp(r.dir, "developer-"); err != nil {
						return err
					}
					if err := errors.Join(parts[part](d, ctx), os.RemoveAll(d.dir)); err != nil {
						return err
					}
				}
				for _, f := range ours.figures {
					r.add(f.Name, median(f.Limpet)).by(name, median(theirs.of(f.Name).Limpet))
				}
			}
			return nil
		})
	}
}

// command returns the words that run a program with Go's default settings, and the developer's own cache.
func (d *developer) command(argv ...string) []string {
	env := []string{"env", "-u", "CGO_ENABLED", "-u", "GOFLAGS", "-u", "GOGC", "-u", "GOMEMLIMIT", "GOCACHE=" + filepath.Join(d.dir, "cache")}
	return append(env, argv...)
}

// run returns the CPU time of a command in seconds, with that of its children.
func (d *developer) run(ctx context.Context, dir string, argv ...string) (float64, error) {
	words := d.command(argv...)
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("%v: %w\n%s", argv, err, out)
	}
	return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(), nil
}

// buildDemo compiles what the README's first command does.
func (d *developer) buildDemo(ctx context.Context) error {
	cpu, err := d.run(ctx, d.checkout, "go", "run", "./cmd/limpet", "version")
	d.add("the README's first command, CPU s", cpu)
	return err
}

// makeGame creates the default template, and then tests, plays, edits and builds it. The limpet command is installed already.
func (d *developer) makeGame(ctx context.Context) error {
	limpet, game := filepath.Join(d.dir, "limpet"), filepath.Join(d.dir, "mygame")
	if _, err := cluster.Output(ctx, d.checkout, "go", "build", "-buildvcs=false", "-o", limpet, "./cmd/limpet"); err != nil {
		return err
	}
	test := []string{limpet, "test"}
	if _, err := cluster.Output(ctx, d.dir, limpet, "test", "-h"); err != nil { // 0.14.0 has no such command
		test = []string{"go", "test", "./..."}
	}
	var total float64
	for _, step := range []struct {
		name string
		run  func() (float64, error)
	}{
		{"limpet new", func() (float64, error) { return d.run(ctx, d.checkout, limpet, "new", "--checkout", ".", game) }},
		{"its tests", func() (float64, error) { return d.run(ctx, game, test...) }},
		{"limpet dev", func() (float64, error) { return d.play(ctx, limpet, game) }},
		{"limpet build", func() (float64, error) { return d.run(ctx, game, limpet, "build") }},
	} {
		cpu, err := step.run()
		if err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
		d.add(step.name+", CPU s", cpu)
		total += cpu
	}
	d.add("all four steps, CPU s", total)
	built, err := os.Stat(filepath.Join(game, "mygame"))
	if err == nil {
		d.add("the executable, MB", float64(built.Size())/1e6)
	}
	return err
}

// play returns the CPU time in seconds until limpet dev serves the game. It then measures some edits.
func (d *developer) play(ctx context.Context, limpet, game string) (_ float64, err error) {
	addr, err := new(supervisor.Ports).Free()
	if err != nil {
		return 0, err
	}
	_, port, _ := net.SplitHostPort(addr)
	dev, err := cluster.Launch(cluster.Command{
		Name: "dev", Dir: d.dir, WorkDir: game, Argv: d.command(limpet, "dev", "--watch", "--port", port, "--data", filepath.Join(d.dir, "data")),
	})
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, dev.Stop()) }()
	// usedAt returns the CPU time so far, once the log has a text so many times.
	usedAt := func(text string, times int) (float64, error) {
		err := poll(ctx, 20*time.Millisecond, func() (bool, error) {
			log, err := os.ReadFile(filepath.Join(d.dir, "dev.log"))
			select {
			case <-dev.Done():
				return false, fmt.Errorf("it has ended:\n%s", log)
			default:
				return bytes.Count(log, []byte(text)) >= times, err
			}
		})
		cpu, errCPU := (&gameServer{Server: &cluster.Server{Processes: []*cluster.Process{dev}}}).cpuSinceStart()
		return cpu.Seconds(), cmp.Or(err, errCPU)
	}
	ready, err := usedAt("http://"+addr, 1)
	for edit := 1; edit <= 5 && err == nil; edit++ {
		errRest := cluster.Sleep(ctx, 5*time.Second) // for the checks that follow a build
		before, errBefore := usedAt("", 0)
		source := fmt.Appendf(nil, "package game\n\nvar Edit int\n\nfunc init() { Edit += %d }\n", edit)
		if err := cmp.Or(errRest, errBefore, os.WriteFile(filepath.Join(game, "game", "edit.go"), source, 0o644)); err != nil {
			return 0, err
		}
		var after float64
		after, err = usedAt("the new build plays", edit)
		d.add("from an edit to playing, CPU s", after-before)
	}
	return ready, err
}
