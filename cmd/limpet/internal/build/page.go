package build

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/limpet-games/limpet/cmd/limpet/internal/bundle"
	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/internal/base/sys/display"
)

// webDir returns the game's web directory, or "" if it has none.
func (c Config) webDir(g *game) string {
	if c.Pages == "none" {
		return ""
	} else if c.Pages != "" {
		return c.Pages
	}
	for _, parent := range []string{g.Dir, g.tool.dir} {
		dir := shown(filepath.Join(parent, "web"))
		if bundle.IsProject(dir) {
			return dir
		}
	}
	c.logf("the game has no web/index.html, so the build has no page; see --pages")
	return ""
}

// page bundles and compresses the web client in dir.
func (c Config) page(ctx context.Context, dir, output string) (p *bundle.Page, err error) {
	if !isDir(dir) {
		return nil, fmt.Errorf("--pages %s: not a directory", dir)
	}
	if within(output, dir) { // the next build would publish it
		return nil, fmt.Errorf("%s would be inside the web directory %s: choose another file with -o", output, dir)
	}
	project := bundle.Project{Dir: dir, Bundler: c.Bundler, Log: c.Log}
	if _, why, _ := project.Choose(); why != "" { // Build returns the error
		c.logf("page: %s", why)
	}
	if p, err = project.Build(ctx); err != nil {
		return nil, err
	}
	size := 0
	for _, content := range p.Files {
		size += len(content)
	}
	c.logf("page: %d files from %s, %s", len(p.Files), p.Dir, display.Bytes(int64(size)))
	if len(p.LeftOut) > 0 {
		c.logf("page: private by their names, and left out: %s", bundle.Some(p.LeftOut))
	}
	_, hasIndex := p.Files["index.html"]
	if _, hasFallback := p.Files["200.html"]; !hasIndex && !hasFallback {
		c.logf("warning: %s has no index.html", p.Dir)
	}
	err = p.Compress(ctx)
	for _, w := range p.Warnings {
		c.logf("warning: %s", w)
	}
	return p, err
}

// compileWithPage compiles the game with the page in dir, which gets the game's version. Only the compiled game can tell
// the versions that it declares, so one that does is linked twice.
func (c Config) compileWithPage(ctx context.Context, g *game, dir string, page *bundle.Page, platform, program string) (stamped *bundle.Page, notices string, err error) {
	compile := func(declared clientversion.Release) error {
		if stamped, err = page.Stamped(ctx, declared, g.version); err == nil {
			notices, err = g.compile(ctx, platform, stamped, program, c.logf)
		}
		return err
	}
	if err := compile(clientversion.Release{}); err != nil {
		return nil, "", err
	}
	d, err := g.kinds(ctx, platform, program)
	if isInvalid(err) {
		return nil, "", err
	}
	if err != nil { // a game may run only on its servers
		c.logf("warning: cannot check that the page's constants are up to date, or apply host.SetClientVersions: %v", err)
		return stamped, notices, ctx.Err()
	}
	d.Path = g.ImportPath
	if err := checkConstants(d, dir); err != nil {
		return nil, "", err
	}
	if d.Clients.OfBuild(g.version) != (clientversion.Release{}).OfBuild(g.version) {
		err = compile(d.Clients)
	}
	return stamped, notices, err
}

// within reports whether file, which need not exist, is in or below dir.
func within(file, dir string) bool {
	for file, _ = filepath.Abs(file); file != filepath.Dir(file); {
		if file = filepath.Dir(file); sameFile(file, dir) {
			return true
		}
	}
	return false
}
