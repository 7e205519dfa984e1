package dev

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"html"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/cmd/limpet/internal/bundle"
	"github.com/limpet-games/limpet/internal/base/sys/fallback"
	sitepages "github.com/limpet-games/limpet/internal/program/site/pages"
	"github.com/limpet-games/limpet/web"
)

// pageScript is injected into each of the game's HTML files.
//
//go:embed page.js
var pageScript []byte

// pageScriptTag loads pageScript. It names the page's build, because the next may end before the script has connected.
func pageScriptTag(sum uint64) string {
	return fmt.Sprintf(`<script type="module" async src="/dev/page.js" data-pages="%d"></script>`+"\n", sum)
}

// pages serves the page that limpet build would embed, with the handler of production gateways.
type pages struct {
	dir     string
	root    pageFS
	builder *pageBuilder
	files   http.Handler
	out     *Terminal

	mu   sync.Mutex
	told map[string]string // last error by file; guarded by mu
}

// pageFS is a directory that symbolic links cannot escape. It is reopened for each file, because builds and Git
// delete and recreate directories.
type pageFS string

var (
	errSpecialFile = errors.New("not a regular file or directory")
	errDotfile     = errors.New("names that start with a dot are private")
)

// Open implements fs.FS.
func (dir pageFS) Open(name string) (fs.File, error) {
	if name != "." && name != ".well-known" && sitepages.Hidden(strings.ReplaceAll(name, `\`, "/")) {
		return nil, errDotfile
	}
	root, err := os.OpenRoot(string(dir))
	if err != nil {
		return nil, err
	}
	defer func() { _ = root.Close() }()
	if info, err := root.Stat(name); err == nil && !info.IsDir() && !info.Mode().IsRegular() { // opening a pipe would block
		return nil, errSpecialFile
	}
	return root.FS().Open(name)
}

// openPages builds the game's web directory, if it has one. A page that does not build shows its error.
func (c *Cluster) openPages(ctx context.Context) error {
	if c.cfg.Pages == "" {
		return nil
	}
	if _, err := os.ReadDir(c.cfg.Pages); err != nil {
		return setup("open web client directory: %v", err)
	}
	b := newPageBuilder(bundle.Project{Dir: c.cfg.Pages, Bundler: c.cfg.Bundler}, c.out, &c.news)
	c.pages = &pages{dir: c.cfg.Pages, root: pageFS(c.cfg.Pages), builder: b, files: sitepages.New(b, zerolog.Nop()), out: c.out, told: map[string]string{}}
	c.pages.warnOfHidden()
	b.update(ctx)
	return ctx.Err()
}

// site serves everything at the game's address except the demo.
func (c *Cluster) site() http.Handler {
	mux, client := http.NewServeMux(), web.Serve(web.Demo())
	mux.Handle("/playground/", http.StripPrefix("/playground", web.Serve(web.Playground())))
	if c.pages == nil {
		mux.Handle("/client/", client)
		mux.Handle("/{$}", http.RedirectHandler("/playground/", http.StatusFound))
		return mux
	}
	mux.Handle("/", c.pages)
	mux.HandleFunc("/client/", func(w http.ResponseWriter, r *http.Request) {
		if !fallback.Try(c.pages.files, w, r, http.StatusNotFound) { // as in production
			client.ServeHTTP(w, r)
		}
	})
	return mux
}

// maxBuildWait is how long a request waits for a build. Gateways wait 15 s for a response.
const maxBuildWait = 10 * time.Second

// ServeHTTP implements http.Handler.
func (p *pages) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, "/")
	if name == "" || strings.HasSuffix(name, "/") {
		name += "index.html"
	}
	opened := path.Ext(name) == ".html" || sitepages.IsDeepLink(r)
	ctx, cancel := context.WithTimeout(r.Context(), maxBuildWait)
	defer cancel()
	w.Header().Set("Cache-Control", "no-cache")
	if (opened || p.isOutdated(name)) && !p.builder.await(ctx) {
		w.Header().Set("Refresh", "1")
		http.Error(w, "The page is still being built.", http.StatusServiceUnavailable)
		return
	}
	built := p.builder.last.Load()
	if _, err := fs.Stat(p.root, name); built.err != nil && opened && (err == nil || name == "index.html" || sitepages.IsDeepLink(r)) {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		_, _ = fmt.Fprintf(w, errorPage, html.EscapeString(built.err.Error()), pageScriptTag(built.sum)) // the browser may have left
		return
	}
	r = r.Clone(r.Context())
	r.Header.Del("Accept-Encoding") // limpet build checks compressed siblings
	if hashed := built.page.Bundles[name]; hashed != "" && built.page.Files[name] == nil {
		p.tell(name, "is served, but limpet build ships it only as "+hashed)
		w.Header().Set("Content-Type", "text/javascript; charset=utf-8")
		_, _ = w.Write(built.page.Files[hashed]) // the browser may have left
		return
	}
	if !fallback.Try(p.files, w, r, http.StatusNotFound) {
		p.refuse(w, r, name, built)
	}
}

const errorPage = `<!doctype html><title>The page does not build</title><body style="color:#fff;background:#300">` +
	`<pre id="limpet-dev" style="padding:1em;font:14px/1.5 ui-monospace,monospace;white-space:pre-wrap">%s</pre>%s`

// isOutdated reports whether a request for a file needs a new build. It looks at no other file.
func (p *pages) isOutdated(name string) bool {
	info, err := fs.Stat(p.root, name)
	built := p.builder.last.Load()
	content, ok := built.page.Files[name]
	return err == nil && info.Mode().IsRegular() && (!ok || content != nil && !info.ModTime().Before(built.began))
}

// tell prints something about a file, unless that was the last thing said about it.
func (p *pages) tell(name, text string) {
	if p.isNews(name, text) {
		p.out.Event("dev", "%s %s", filepath.Join(p.dir, filepath.FromSlash(name)), text)
	}
}

// maxTold is the maximum number of files whose last error is remembered.
const maxTold = 1024

// isNews records a file's error and reports whether it has changed.
func (p *pages) isNews(name, wrong string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if wrong == p.told[name] {
		return false
	}
	if len(p.told) >= maxTold {
		clear(p.told)
	}
	p.told[name] = wrong
	return true
}
