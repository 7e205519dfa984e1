package build

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/limpet-games/limpet/cmd/limpet/internal/bundle"
	"github.com/limpet-games/limpet/internal/sys/display"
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
	if _, ok := p.Files["index.html"]; !ok {
		c.logf("warning: %s has no index.html", p.Dir)
	}
	err = p.Compress(ctx)
	for _, w := range p.Warnings {
		c.logf("warning: %s", w)
	}
	return p, err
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
