package build

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

const limpet = "github.com/limpet-games/limpet"

// tool runs the go command in a game's module.
type tool struct {
	dir string
	env []string
	mod string // the -mod flag

	GOROOT, GOFLAGS, GOMOD, GOWORK string
}

// newTool prepares the go command to build the module around dir together with package serve.
//
// A game's go.mod and go.sum list only what its room host needs. In a workspace the go command adds the rest without
// changing them, so this makes a temporary one, with everything that the game's own go.work has.
func newTool(ctx context.Context, c Config, dir, work string) (*tool, error) {
	t := &tool{dir: dir, mod: "-mod=readonly"}
	if err := t.decode(ctx, t, "env", "-json", "GOFLAGS", "GOMOD", "GOROOT", "GOWORK"); err != nil {
		return nil, err
	}
	if t.GOMOD == "" || t.GOMOD == os.DevNull {
		return nil, fmt.Errorf("%s is not in a Go module: run this in a game's directory, or create one with limpet new", dir)
	}
	t.dir = filepath.Dir(t.GOMOD)
	w, root, err := t.ownWorkspace()
	if err != nil {
		return nil, err
	}
	if vendor := filepath.Join(root, "vendor"); isFile(filepath.Join(vendor, "modules.txt")) {
		if isDir(filepath.Join(vendor, limpet, "serve")) {
			t.mod = "-mod=vendor"
			return t, nil
		}
		c.logf("warning: %s is not used, because it lacks %s/serve. To use it, import that package in a file with "+
			"\"//go:build tools\", and vendor again", vendor, limpet)
	}
	file := filepath.Join(work, "go.work")
	t.env = []string{"GOWORK=" + file}
	if err := w.write(file); err != nil {
		return nil, err
	}
	used, err := t.findLimpet(ctx)
	if err != nil {
		return nil, err
	}
	if err := w.raiseGo(filepath.Join(used.Dir, "go.mod")); err != nil {
		return nil, err
	}
	w.sums = append(w.sums, filepath.Join(used.Dir, "go.sum"), file+".sum")
	if err := w.write(file); err != nil {
		return nil, err
	}
	return t, t.decode(ctx, t, "env", "-json", "GOROOT") // the workspace may select another toolchain
}

// run returns a go command's output. Its error is the command's own report, which names files and lines.
func (t *tool) run(ctx context.Context, env []string, args ...string) ([]byte, error) {
	return t.runWith(ctx, env, &bytes.Buffer{}, args...)
}

// report collects what a go command writes to its standard error.
type report interface {
	io.Writer
	fmt.Stringer
}

func (t *tool) runWith(ctx context.Context, env []string, report report, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = t.dir
	cmd.Env = slices.Concat(cmd.Environ(), t.env, env)
	cmd.Stderr = report
	out, err := cmd.Output()
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.Is(err, exec.ErrNotFound):
		return nil, errors.New("the go command is not on the PATH")
	case err != nil:
		return nil, fmt.Errorf("go %s failed:\n%s", args[0], strings.TrimSpace(report.String()+string(out)))
	}
	return out, nil
}

// decode runs a go command that prints one JSON value.
func (t *tool) decode(ctx context.Context, v any, args ...string) error {
	out, err := t.run(ctx, nil, args...)
	if err != nil {
		return err
	}
	return json.Unmarshal(out, v)
}

type moduleVersion struct{ Path, Version string }

// module is what "go list -m" and "go mod download" print.
type module struct {
	Path, Version, Dir string
	Replace            *moduleVersion
}

// findLimpet returns the version of Limpet that the game selects.
func (t *tool) findLimpet(ctx context.Context) (m module, err error) {
	if err := t.decode(ctx, &m, "list", t.mod, "-m", "-e", "-json", limpet); err != nil {
		return m, err
	}
	switch {
	case isDir(m.Dir):
		return m, nil
	case m.Version == "":
		return m, fmt.Errorf("%s does not require %s: run this in a game's directory", t.GOMOD, limpet)
	case m.Replace != nil && m.Replace.Version == "":
		return m, fmt.Errorf("%s is replaced by %s, which does not exist", limpet, shown(m.Dir))
	case m.Replace != nil:
		return t.download(ctx, *m.Replace)
	}
	return t.download(ctx, moduleVersion{m.Path, m.Version})
}

// download returns a module with its directory.
func (t *tool) download(ctx context.Context, v moduleVersion) (m module, err error) {
	err = t.decode(ctx, &m, "mod", "download", "-json", v.Path+"@"+v.Version)
	return m, err
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}
