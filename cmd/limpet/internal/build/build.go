// Package build makes one executable, or a container image, of a game's rooms and web client and Limpet's gateway.
//
// The game's files are only read. The go command gets the additions through an overlay and a temporary workspace.
package build

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/cmd/limpet/internal/bundle"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/program/ship/image"
)

// Config describes a build. Empty fields have defaults, and paths are relative to the working directory.
type Config struct {
	Package   string   // directory of the main package, or one with a single room host below it
	Pages     string   // web directory, or "none"
	Bundler   string   // one of bundle.Bundlers
	Output    string   // file to write
	Version   string   // see CheckVersion
	Platforms []string // OS/ARCH; only an image can have several
	Image     bool

	Log io.Writer // receives progress and warnings
}

// Result describes what was built.
type Result struct {
	File, Version string
	Name          string // of the game
	Image         string // NAME:TAG, or ""
	Platforms     []string
	Bytes         int64
}

var (
	versionForm  = regexp.MustCompile(`^\w[\w.+-]{0,47}$`)
	platformForm = regexp.MustCompile(`^[a-z0-9]+/[a-z0-9]+$`)
)

// CheckVersion returns an error unless v can be a build's version and an image's tag.
func CheckVersion(v string) error {
	if v != "" && !versionForm.MatchString(v) {
		return fmt.Errorf("%q: want up to 48 letters, digits, '.', '_', '+' and '-', such as v1.2.0", v)
	}
	return nil
}

// CheckPlatform returns an error unless p has the form OS/ARCH.
func CheckPlatform(p string) error {
	if !platformForm.MatchString(p) {
		return fmt.Errorf("%q: want OS/ARCH, such as linux/arm64", p)
	}
	return nil
}

// Check returns an error if the settings contradict each other.
func (c Config) Check() error {
	if !c.Image && len(c.Platforms) > 1 {
		return errors.New("an executable has one platform: only --image takes several")
	}
	if i := slices.IndexFunc(c.Platforms, func(p string) bool { return !strings.HasPrefix(p, "linux/") }); c.Image && i >= 0 {
		return fmt.Errorf("--platform %s: an image is for Linux", c.Platforms[i])
	}
	return nil
}

func (c Config) platforms() []string {
	switch {
	case len(c.Platforms) > 0:
		return slices.Compact(slices.Sorted(slices.Values(c.Platforms)))
	case c.Image:
		return []string{"linux/amd64", "linux/arm64"}
	}
	arch := "amd64" // most servers, whatever the laptop is
	if runtime.GOOS == "linux" {
		arch = runtime.GOARCH
	}
	return []string{cmp.Or(os.Getenv("GOOS"), "linux") + "/" + cmp.Or(os.Getenv("GOARCH"), arch)}
}

func (c Config) logf(format string, args ...any) {
	_, _ = fmt.Fprintf(c.Log, format+"\n", args...) // progress is not worth a failed build
}

// Run builds a game. The output file is replaced atomically, and only on success.
func Run(ctx context.Context, c Config) (r Result, err error) {
	work, err := os.MkdirTemp("", "limpet-build-")
	if err != nil {
		return r, err
	}
	defer func() {
		if err := os.RemoveAll(work); err != nil { // on Windows, a virus scanner may hold a file
			c.logf("warning: %v", err)
		}
	}()
	r.Platforms = c.platforms()
	g, err := openGame(ctx, c, work, r.Platforms[0])
	if err != nil {
		return r, err
	}
	r.Name = g.name
	if r.File, err = c.output(g.name, r.Platforms[0]); err != nil {
		return r, err
	}
	commit := describe(ctx, g.tool.dir, append(outputNames(g.name), r.File))
	g.version = cmp.Or(c.Version, commit.version)
	if c.Version == "" {
		g.commit = commit.summary()
	}
	c.vet(ctx, g, r.Platforms[0])
	var page *bundle.Page
	web := c.webDir(g)
	if web != "" {
		if page, err = c.page(ctx, web, r.File); err != nil {
			return r, err
		}
	}
	built := map[string]image.Platform{}
	for _, platform := range r.Platforms {
		c.logf("compiling for %s; the first time takes a few minutes", platform)
		system, arch, _ := strings.Cut(platform, "/")
		program := filepath.Join(work, system+"-"+arch+".exe") // the extension stops the go command from adding one
		var notices string
		if web != "" && len(built) == 0 {
			page, notices, err = c.compileWithPage(ctx, g, web, page, platform, program)
		} else {
			notices, err = g.compile(ctx, platform, page, program, c.logf)
		}
		if err == nil && web == "" && len(built) == 0 {
			err = c.checkKinds(ctx, g, platform, program)
		}
		if err != nil {
			return r, err
		}
		built[arch] = image.Platform{Programs: map[string]string{g.name: program}, Notices: notices}
		if r.Version == "" {
			r.Version = version.Of(program, g.version)
		}
		if !c.Image {
			r.Bytes, err = replace(r.File, 0o755, func(w io.Writer) error { return copyFile(w, program) })
			return r, err
		}
	}
	i := g.image(r.Version, commit, built)
	r.Image = i.Name + ":" + i.Tag
	r.Bytes, err = replace(r.File, 0o644, i.Write)
	return r, err
}

var (
	notInImageName = regexp.MustCompile(`[^a-z0-9]+`)
	notInImageTag  = regexp.MustCompile(`^[^\w]|[^\w.-]`)
)

func (g *game) image(version string, c commit, platforms map[string]image.Platform) image.Image {
	i := image.Image{
		Name: cmp.Or(strings.Trim(notInImageName.ReplaceAllString(strings.ToLower(g.name), "-"), "-"), "game"),
		Tag:  notInImageTag.ReplaceAllString(version, "_"), Time: c.time,
		Labels:     map[string]string{"org.opencontainers.image.title": g.name, "org.opencontainers.image.version": version},
		Entrypoint: g.name, Command: []string{"serve", "--insecure-no-tls"}, Volume: true, GOROOT: g.tool.GOROOT, Platforms: platforms,
		// The chart, the Compose file and the manual use the paths in Limpet's own image.
		Links: map[string]string{"roomd": g.name, "gatewayd": g.name, "limpet": g.name},
	}
	delete(i.Links, g.name)
	if c.revision != "" {
		i.Labels["org.opencontainers.image.revision"] = c.revision
	}
	return i
}
