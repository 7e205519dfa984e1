package dev

import (
	"fmt"
	"hash/fnv"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// place is a set of files that are watched. Its path may be, or lead through, a symbolic link, and so may each file.
// Links to folders are not followed below it.
type place struct {
	path    string
	kind    placeKind
	pattern string // of a go:embed directive
}

type placeKind uint8

const (
	oneFile    placeKind = iota
	folder               // the sources in a package's folder
	moduleTree           // the sources in and below a module's folder
	embedded             // what the pattern matches in a package's folder
	pageTree             // the files of pages in and below a folder
	scriptTree           // those, and what else a build script may read
)

// sumOf returns a checksum that changes whenever a file in the places is modified, added or removed.
func sumOf(places ...place) uint64 {
	sum := fnv.New64a()
	for _, p := range places {
		switch p.kind {
		case oneFile:
			stamp(sum, p.path)
		case folder:
			stampAll(sum, p.path, isSource, func(string) bool { return false })
		case moduleTree:
			stampAll(sum, p.path, isSource, hasSources)
		case pageTree:
			stampAll(sum, p.path, isPage, hasPages)
		case scriptTree:
			stampAll(sum, p.path, isScriptInput, hasPages)
		case embedded:
			pattern, all := strings.CutPrefix(p.pattern, "all:")
			counts := func(name string) bool { return name != ".git" && (all || !ignoredByGo(name)) }
			matches, _ := fs.Glob(os.DirFS(p.path), pattern) // the build reports a bad pattern
			for _, match := range matches {
				match = filepath.Join(p.path, filepath.FromSlash(match))
				stamp(sum, match)
				stampAll(sum, match, counts, counts)
			}
		}
	}
	return sum.Sum64()
}

// stamp writes a regular file's identity to sum. Size and time are not enough: Nix and archives give all files the
// same time, and a link or rename can replace one file with another.
func stamp(sum io.Writer, path string) {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() {
		return
	}
	_, _ = fmt.Fprintln(sum, path, inode(info), info.Size(), info.ModTime().UnixNano(), uint32(info.Mode())) // a hash takes all
}

// stampAll stamps the files in dir that counts accepts, and recurses into the directories that enter accepts.
func stampAll(sum io.Writer, dir string, counts, enter func(name string) bool) {
	entries, _ := os.ReadDir(dir) // it may have just gone
	for _, e := range entries {
		switch {
		case e.IsDir() && enter(e.Name()):
			stampAll(sum, filepath.Join(dir, e.Name()), counts, enter)
		case !e.IsDir() && counts(e.Name()):
			stamp(sum, filepath.Join(dir, e.Name()))
		}
	}
}

var (
	buildFiles = strings.Fields("go.mod go.sum go.work go.work.sum modules.txt default.pgo")
	// sourceExtensions are those of "go help filetype".
	sourceExtensions = strings.Fields(".go .c .h .cc .cpp .cxx .hh .hpp .hxx .m .f .F .for .f90 .s .S .sx .swig .swigcxx .syso")
)

// isSource reports whether the go command may read a file during a build. Editors' temporary files do not match.
func isSource(name string) bool {
	return slices.Contains(buildFiles, name) ||
		slices.Contains(sourceExtensions, filepath.Ext(name)) && !strings.HasSuffix(name, "_test.go") && !ignoredByGo(name)
}

func hasSources(folder string) bool {
	return !ignoredByGo(folder) && folder != "node_modules" && folder != "testdata"
}

func ignoredByGo(name string) bool { return name[0] == '.' || name[0] == '_' }

// isPage reports whether a file may be part of the web client. Editors' temporary files and TypeScript declarations
// are not.
func isPage(name string) bool {
	editors := name[0] == '.' || name[0] == '#' || strings.HasSuffix(name, "~") || strings.Contains(name, "___jb_")
	return !editors && !strings.HasSuffix(name, ".d.ts")
}

func hasPages(folder string) bool {
	return (folder[0] != '.' || folder == ".well-known") && folder != "node_modules"
}

func isScriptInput(name string) bool {
	return isPage(name) || strings.HasSuffix(name, ".d.ts") || strings.HasPrefix(name, ".env") && !strings.HasSuffix(name, ".swp")
}

// imports are the files that scripts were bundled from, which may be outside of the pages' folder. The zero value is
// ready, and safe for concurrent use.
type imports struct {
	mu      sync.Mutex
	sums    map[string]uint64 // by file; guarded by mu, as changes
	changes uint64
}

// maxImports is the maximum number of imported files that are watched.
const maxImports = 4096

// add starts watching a file, without counting that as a change.
func (i *imports) add(file string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.sums == nil {
		i.sums = map[string]uint64{}
	}
	installed := strings.Contains(filepath.ToSlash(file), "/node_modules/")
	if _, known := i.sums[file]; !known && !installed && len(i.sums) < maxImports {
		i.sums[file] = sumOf(place{path: file})
	}
}

// version returns a counter that increases whenever a watched file changes.
func (i *imports) version() uint64 {
	i.mu.Lock()
	defer i.mu.Unlock()
	for file, was := range i.sums {
		if now := sumOf(place{path: file}); now != was {
			i.sums[file] = now
			i.changes++
		}
	}
	return i.changes
}
