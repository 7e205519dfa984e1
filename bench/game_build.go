//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/limpet-games/limpet/bench/system"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

// gameRun measures the world template and its bots, as limpet build ships it. The server has CPU 0, and the bots CPU 1.
type gameRun struct {
	*runner
	game, baseline, bots string // executables
	release, without     string // what the baseline is built from
	from                 int
	duration             time.Duration
	admitsAll            bool // servers that run side by side shed no load
}

// templateFlags defines the flags that select two builds of the template.
func (g *gameRun) templateFlags(f *flags) {
	f.StringVar(&g.release, "release", "", "version or commit to compare with (default: the last release)")
	f.StringVar(&g.without, "without", "", "compare with the last commit without this optimization, as named in bench/without")
	f.StringVar(&g.game, "game", "", "executable of the template, in place of building the working tree")
	f.StringVar(&g.baseline, "baseline", "", "executable of the template, in place of building the one to compare with")
}

// build creates the template and builds it, as a user would.
func (g *gameRun) build(ctx context.Context) (err error) {
	if err := os.MkdirAll(g.programs, 0o755); err != nil {
		return err
	}
	if g.bots, err = cluster.Program(ctx, g.programs, "cmd/limpet/internal/starter/world/bots"); err != nil || g.game != "" {
		return err
	}
	g.progress.line("building the template")
	g.game, err = g.buildTemplate(ctx, ".", "world")
	return err
}

// buildTemplate builds a template of a checkout of Limpet, and returns the executable.
func (g *gameRun) buildTemplate(ctx context.Context, checkout, template string) (string, error) {
	dir, err := os.MkdirTemp(g.dir, "template-")
	if err != nil {
		return "", err
	}
	limpet, source := filepath.Join(dir, "limpet"), filepath.Join(dir, "mygame")
	if _, err := cluster.Output(ctx, checkout, "go", "build", "-buildvcs=false", "-o", limpet, "./cmd/limpet"); err != nil {
		return "", err
	}
	if _, err := cluster.Output(ctx, checkout, limpet, "new", "--template", template, "--checkout", ".", source); err != nil {
		return "", err
	}
	_, err = cluster.Output(ctx, source, limpet, "build", "--pages", "none")
	return filepath.Join(source, "mygame"), err
}

// buildBaseline builds the template of a release with that release's own tools, and returns the release's name.
func (g *gameRun) buildBaseline(ctx context.Context) (name string, err error) {
	if g.baseline != "" {
		return "baseline", nil
	}
	if g.without != "" {
		g.baseline, err = g.buildWithout(ctx, g.without)
		return "without " + g.without, err
	}
	name, checkout, err := g.checkOutRelease(ctx, g.release)
	if err == nil {
		err = closeDuels(checkout)
	}
	if err == nil {
		g.baseline, err = g.buildTemplate(ctx, checkout, "world")
	}
	return name, err
}

// checkOutRelease returns the name of a release, as for findRelease, and a directory with its sources.
func (r *runner) checkOutRelease(ctx context.Context, version string) (name, checkout string, err error) {
	name, commit, err := lookUpRelease(version)
	if err != nil {
		return "", "", err
	}
	r.progress.line("checking out %s", name)
	checkout, err = system.Checkout(ctx, r.programs, commit)
	return name, checkout, err
}

// lookUpRelease calls findRelease with the repository's list.
func lookUpRelease(version string) (name, commit string, err error) {
	list, err := os.ReadFile("test/releases.txt")
	if err != nil {
		return "", "", fmt.Errorf("run this in the repository's root: %w", err)
	}
	name, commit = findRelease(string(list), version)
	return name, commit, nil
}

// findRelease looks a version up in the list of releases. The empty one and lastRelease are the last, and any other is taken as a commit.
func findRelease(list, version string) (name, commit string) {
	name, commit = version, version
	wantsLast := version == "" || version == lastRelease
	for line := range strings.Lines(list) {
		fields := strings.Fields(line)
		isRelease := len(fields) == 2 && !strings.HasPrefix(line, "#")
		if isRelease && (wantsLast || version == fields[0]) {
			name, commit = fields[0], fields[1]
		}
	}
	return name, commit
}

// buildWithout builds the template of the last commit, with patches that each turn something off.
func (g *gameRun) buildWithout(ctx context.Context, names ...string) (string, error) {
	checkout, err := system.Checkout(ctx, g.programs, "HEAD")
	if err != nil {
		return "", err
	}
	for _, name := range names {
		if _, err := cluster.Output(ctx, checkout, "patch", "-f", "-p1", "-i", "bench/without/"+name+".patch"); err != nil {
			return "", err
		}
	}
	return g.buildTemplate(ctx, checkout, "world")
}

// closeDuels makes the template of a release close its finished duels as today's does, so that both do the same work.
func closeDuels(checkout string) error {
	const file, method = "cmd/limpet/internal/starter/world/game/duel.go", "\nfunc (d *duel) TransferDone("
	today, errToday := os.ReadFile(file)
	then, errThen := os.ReadFile(filepath.Join(checkout, file))
	if err := errors.Join(errToday, errThen); err != nil || bytes.Contains(then, []byte(method)) {
		return err
	}
	_, rest, found := bytes.Cut(today, []byte(method))
	if !found {
		return fmt.Errorf("%s has no TransferDone", file)
	}
	body, _, _ := bytes.Cut(rest, []byte("\n}\n"))
	return os.WriteFile(filepath.Join(checkout, file), fmt.Appendf(then, "%s%s\n}\n", method, body), 0o644)
}
