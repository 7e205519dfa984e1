package build

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/cmd/internal/gobuild"
	"github.com/limpet-games/limpet/cmd/limpet/internal/bundle"
	"github.com/limpet-games/limpet/cmd/limpet/internal/vet"
	"github.com/limpet-games/limpet/internal/program/ship/notices"
)

// game is a room host's main package.
type game struct {
	goPackage
	name, version string
	commit        string // see serve.Game
	codeHash      []byte
	tool          *tool
	work          string // temporary directory
}

// goPackage is what go list prints.
type goPackage struct {
	ImportPath, Name, Dir string
	Deps                  []string
	Error                 *struct{ Pos, Err string }
}

var majorVersion = regexp.MustCompile(`/v[1-9]\d*$`)

func openGame(ctx context.Context, c Config, work, platform string) (*game, error) {
	named := cmp.Or(c.Package, ".")
	if !isDir(named) {
		return nil, fmt.Errorf("%s is not a directory: want that of the game's main package", named)
	}
	dir, err := filepath.Abs(named)
	if err != nil {
		return nil, err
	}
	t, err := newTool(ctx, c, dir, work)
	if err != nil {
		return nil, err
	}
	g := &game{tool: t, work: work}
	if g.goPackage, err = t.findHost(ctx, dir, platform); err != nil {
		return nil, err
	}
	g.name = path.Base(majorVersion.ReplaceAllString(g.ImportPath, ""))
	if g.codeHash, err = g.hashCode(ctx); err != nil {
		return nil, err
	}
	if !gobuild.WithCgo() {
		// Some of these, such as SQLite drivers, compile without cgo and then fail when they are used.
		out, err := t.run(ctx, append(target(platform), "CGO_ENABLED=1"), "list", t.mod, "-e", "-deps", "-f",
			`{{if and .CgoFiles (not .Standard) (ne .Module.Path "github.com/prometheus/client_golang")}}{{.ImportPath}}{{end}}`, g.ImportPath)
		if err != nil {
			return nil, err
		}
		for pkg := range strings.FieldsSeq(string(out)) {
			c.logf("warning: %s uses cgo, which is off. If it needs cgo, set CGO_ENABLED=1, and CC to a C compiler for %s", pkg, platform)
		}
	}
	return g, nil
}

// target returns the go command's environment for a platform.
func target(platform string) []string {
	system, arch, _ := strings.Cut(platform, "/")
	return append(gobuild.Env(), "GOOS="+system, "GOARCH="+arch)
}

// findHost returns the room host in dir or, if there is none, the only one below it.
func (t *tool) findHost(ctx context.Context, dir, platform string) (goPackage, error) {
	rel, err := filepath.Rel(t.dir, dir)
	if err != nil {
		return goPackage{}, err
	}
	var broken error
	for _, pattern := range []string{"./" + filepath.ToSlash(rel), "./" + path.Join(filepath.ToSlash(rel), "...")} {
		out, err := t.run(ctx, target(platform), "list", t.mod, "-e", "-json=ImportPath,Name,Dir,Deps,Error", pattern)
		if err != nil {
			return goPackage{}, err
		}
		var hosts []goPackage
		var dirs []string
		for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
			var p goPackage
			if err := d.Decode(&p); err != nil {
				return p, err
			}
			if p.Name == "main" && slices.Contains(p.Deps, limpet+"/rooms/host") {
				hosts, dirs = append(hosts, p), append(dirs, shown(p.Dir))
			} else if p.Error != nil && broken == nil && !strings.HasPrefix(p.Error.Err, "no Go files") {
				broken = fmt.Errorf("%s", strings.TrimPrefix(p.Error.Pos+": "+p.Error.Err, ": "))
				if strings.HasPrefix(p.Error.Err, "build constraints exclude") && !gobuild.WithCgo() {
					broken = fmt.Errorf("%w; if they use cgo, set CGO_ENABLED=1", broken)
				}
			}
		}
		if len(hosts) == 1 {
			return hosts[0], nil
		} else if len(hosts) > 1 {
			return goPackage{}, fmt.Errorf("there are several room hosts: name one of %s", strings.Join(dirs, ", "))
		}
	}
	return goPackage{}, cmp.Or(broken, fmt.Errorf("%s has no room host: want a main package that calls host.Main", dir))
}

// shown returns an absolute path relative to the working directory, if possible.
func shown(file string) string {
	here, _ := os.Getwd() // Rel fails without it
	if rel, err := filepath.Rel(here, file); err == nil {
		return rel
	}
	return file
}

// compile writes the executable for a platform, and returns its notices.
func (g *game) compile(ctx context.Context, platform string, page *bundle.Page, program string, logf func(string, ...any)) (string, error) {
	t, env := g.tool, target(platform)
	if strings.Contains(t.GOFLAGS, gobuild.Dev) {
		return "", errors.New("remove the tag limpetdev from GOFLAGS: it adds a provider with which anyone can sign in")
	}
	list, err := t.run(ctx, env, "list", t.mod, "-deps", notices.ListFlag, g.ImportPath, limpet+"/serve")
	if err != nil {
		return "", err
	}
	components, err := notices.ForPackages(list, t.GOROOT)
	if err != nil {
		return "", err
	}
	for i := 0; page != nil && i < len(page.Packages); i++ {
		c, err := notices.ForNPM(page.Packages[i])
		if err != nil {
			return "", err
		}
		components = append(components, c)
	}
	text := notices.Text(components)
	overlay, err := g.generate(page, text)
	if err != nil {
		return "", err
	}
	args := append([]string{"build", "-v", t.mod, "-buildvcs=false", "-overlay", overlay, "-o", program}, buildFlags(t.GOFLAGS, platform, gobuild.WithCgo())...)
	progress := gobuild.NewProgress(func(step string) { logf("%s", step) })
	progress.Packages = bytes.Count(list, []byte(`"ImportPath"`)) + 1 // with the generated one
	_, err = t.runWith(ctx, env, progress, append(args, g.ImportPath)...)
	return text, err
}

// buildFlags returns the flags for a small, static and reproducible executable, except those that the user has set.
func buildFlags(goflags, platform string, cgo bool) (flags []string) {
	if !cgo || !strings.HasPrefix(platform, "linux/") {
		return gobuild.Flags(goflags)
	}
	if !gobuild.IsSet(goflags, "tags") { // a static glibc cannot look up hosts or users
		flags = append(flags, "-tags=netgo,osusergo")
	}
	return append(flags, gobuild.Flags(goflags, "-linkmode=external", "-extldflags=-static")...)
}

// vet prints the findings in the game's source. They do not fail the build.
func (c Config) vet(ctx context.Context, g *game, platform string) {
	var findings []string
	packages, err := g.tool.run(ctx, target(platform), "list", g.tool.mod, "-deps", "-json="+vet.ListFields, g.ImportPath)
	if err == nil {
		findings, err = vet.Lines(packages)
	}
	if err != nil {
		c.logf("warning: the game's source was not checked: %v", err)
	}
	for _, line := range findings {
		c.logf("warning: %s", line)
	}
}
