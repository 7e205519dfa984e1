package dev

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/cmd/limpet/internal/bundle"
	sitepages "github.com/limpet-games/limpet/internal/program/site/pages"
)

// pageBuilder builds the game's web client again when its files have changed. It is the file system of the last build.
type pageBuilder struct {
	project bundle.Project
	out     *Terminal
	news    *news
	imports imports
	wanted  chan chan struct{} // each is closed once the page is up to date
	last    atomic.Pointer[builtPage]

	// Owned by run, and before that by its creator.
	bundler, why string
	seen         uint64 // sum of the files that were built last
	watching     bool
}

// builtPage is the result of a build.
type builtPage struct {
	page     *bundle.Page // after an error, the last one that was built, or an empty one
	previous *bundle.Page // browsers that have loaded it may still request its bundles
	err      error
	began    time.Time
	sum      uint64 // of its sources
}

func newPageBuilder(project bundle.Project, out *Terminal, n *news) *pageBuilder {
	b := &pageBuilder{project: project, out: out, news: n, wanted: make(chan chan struct{})}
	b.project.Development, b.project.Reads = true, b.imports.add
	b.last.Store(&builtPage{page: &bundle.Page{}, previous: &bundle.Page{}})
	return b
}

// Open implements fs.FS.
func (b *pageBuilder) Open(name string) (fs.File, error) {
	built := b.last.Load()
	file, err := built.page.Open(name)
	if errors.Is(err, fs.ErrNotExist) && sitepages.Immutable(name) {
		return built.previous.Open(name)
	}
	return file, err
}

// await waits until the page is up to date. It returns false if ctx is done first.
func (b *pageBuilder) await(ctx context.Context) bool {
	done := make(chan struct{})
	select {
	case b.wanted <- done:
	case <-ctx.Done():
		return false
	}
	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}

// run builds for await until ctx is done. With watch, it also builds when the files have changed, and open web clients
// then reload.
func (b *pageBuilder) run(ctx context.Context, watch bool) error {
	b.watching = watch
	b.announce()
	for last, pause := b.seen, lookEvery; ; {
		var look <-chan time.Time
		if watch {
			look = time.After(pause)
		}
		select {
		case <-ctx.Done():
			return nil
		case done := <-b.wanted:
			b.update(ctx)
			close(done)
		case <-look:
			began := time.Now()
			switch now := b.sum(); now {
			case b.seen:
				pause = min(max(lookEvery, idleShare*time.Since(began)), maxLookEvery)
			case last: // the files have stopped changing
				b.update(ctx)
			default:
				last, pause = now, restFor
			}
		}
	}
}

func (b *pageBuilder) announce() {
	if b.watching {
		b.news.change(func(n *notice) { n.Pages = b.seen })
	}
}

// sum changes with each change of the project's files, and when packages are installed.
func (b *pageBuilder) sum() uint64 {
	tree := place{path: b.project.Dir, kind: pageTree}
	if b.bundler == bundle.NPM {
		tree.kind = scriptTree
	}
	sum := sumOf(tree) + b.imports.version()
	for _, installed := range []string{"node_modules", bundle.PlugAndPlay} {
		if info, err := os.Stat(filepath.Join(b.project.Dir, installed)); err == nil {
			sum += uint64(info.ModTime().UnixNano())
		}
	}
	return sum
}

// update builds the page, unless its files are unchanged.
func (b *pageBuilder) update(ctx context.Context) {
	bundler, why, _ := b.project.Choose() // Build returns the error
	if why != b.why && bundler == bundle.NPM {
		b.out.Event("dev", "%s", why)
	}
	b.bundler, b.why = bundler, why
	was, sum := b.last.Load(), b.sum()
	if sum == b.seen {
		return
	}
	next := &builtPage{page: was.page, previous: was.previous, began: time.Now()}
	page, err := b.project.Build(ctx)
	if bundler == bundle.NPM {
		sum = b.sum() // with the script's output
	}
	switch next.err, next.sum = err, sum; {
	case ctx.Err() != nil:
		return
	case err == nil:
		next.page, next.previous = page, was.page
		b.finish(page, sum, was.page.Warnings)
		if bundler == bundle.NPM {
			b.out.Event("dev", "the build script took %.1f s", time.Since(next.began).Seconds())
		}
	case was.err == nil || was.err.Error() != err.Error():
		b.out.Event("dev", "%s does not build:", b.project.Dir)
		b.out.Print(err.Error() + "\n")
	}
	b.last.Store(next)
	b.seen = sum
	b.announce()
}

// finish adds pageScript to a page, and prints its new warnings.
func (b *pageBuilder) finish(page *bundle.Page, sum uint64, told []string) {
	for name, content := range page.Files {
		if path.Ext(name) == ".html" {
			page.Files[name] = append(slices.Clip(content), pageScriptTag(sum)...)
		}
	}
	for _, w := range page.Warnings {
		if !slices.Contains(told, w) {
			b.out.Event("dev", "warning: %s", w)
		}
	}
}
