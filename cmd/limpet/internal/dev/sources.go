package dev

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// sources are the files that the room host's program is made of.
type sources struct {
	roomd  string // a package, or the program itself
	places []place
	seen   uint64 // sum of the files that were built last
}

const (
	lookEvery = 100 * time.Millisecond
	restFor   = 30 * time.Millisecond // quiet period after the last change, before a build starts

	// Many files are looked at less often, so that it takes only one part in idleShare of the time.
	idleShare    = 100
	maxLookEvery = 500 * time.Millisecond
)

// listedPackage is the output of go list for one package.
type listedPackage struct {
	ImportPath, Dir string
	Standard        bool
	EmbedPatterns   []string
	Module          *struct {
		Path, Dir, GoMod string
		Main             bool
	}
}

// goEnv is the output of go env.
type goEnv struct{ GOMOD, GOWORK, GOMODCACHE, GOENV string }

// find determines which files to watch. If the go command fails, the previous set is kept.
func (s *sources) find(ctx context.Context) {
	if isFile(s.roomd) {
		s.lookAt([]place{{path: s.roomd}})
		return
	}
	list := goCommand(ctx, s.roomd, "list", "-e", "-deps", "-json=ImportPath,Dir,Standard,EmbedPatterns,Module")
	ask := exec.CommandContext(ctx, "go", "env", "-json", "GOMOD", "GOWORK", "GOMODCACHE", "GOENV")
	ask.Dir = list.Dir
	var env goEnv
	if text, err := ask.Output(); err != nil || json.Unmarshal(text, &env) != nil {
		env = goEnv{}
	}
	text, err := list.Output()
	var packages []listedPackage
	for d := json.NewDecoder(bytes.NewReader(text)); err == nil && d.More(); {
		var p listedPackage
		err = d.Decode(&p)
		packages = append(packages, p)
	}
	places := append(env.places(), sourcePlaces(packages, env.GOMODCACHE)...)
	if err != nil { // go.mod may be broken, say
		places = slices.Concat(places, s.places, []place{{path: cmp.Or(list.Dir, "."), kind: folder}})
	}
	slices.SortFunc(places, func(a, b place) int {
		return cmp.Or(cmp.Compare(a.path, b.path), cmp.Compare(a.pattern, b.pattern), cmp.Compare(a.kind, b.kind))
	})
	s.lookAt(slices.Compact(places))
}

// places returns the files that configure a build.
func (e goEnv) places() (all []place) {
	for _, file := range []string{e.GOMOD, e.GOWORK, e.GOENV} {
		if filepath.IsAbs(file) {
			all = append(all, place{path: file})
		}
	}
	if filepath.IsAbs(e.GOWORK) {
		all = append(all, place{path: e.GOWORK + ".sum"}, place{path: filepath.Join(filepath.Dir(e.GOWORK), "vendor", "modules.txt")})
	}
	return all
}

// sourcePlaces returns the sources outside the module cache: the main modules in full, and the imported packages of
// other modules.
func sourcePlaces(packages []listedPackage, cache string) (all []place) {
	modules := map[string]string{} // folders by path
	for _, p := range packages {
		if p.Standard || p.Dir == "" || cache != "" && strings.HasPrefix(p.Dir, filepath.Clean(cache)+string(filepath.Separator)) {
			continue
		}
		all = append(all, place{path: p.Dir, kind: folder}) // a module's tree may leave it out: behind a link, say
		for _, pattern := range p.EmbedPatterns {
			all = append(all, place{path: p.Dir, kind: embedded, pattern: pattern})
		}
		if m := p.Module; m != nil && m.Dir != "" {
			modules[m.Path] = m.Dir
			all = append(all, place{path: m.GoMod})
			if m.Main {
				all = append(all, place{path: m.Dir, kind: moduleTree})
			}
		}
	}
	for _, p := range packages { // imported packages that do not exist yet
		for path, dir := range modules {
			if rest, in := strings.CutPrefix(p.ImportPath, path+"/"); in && p.Dir == "" {
				all = append(all, place{path: filepath.Join(dir, filepath.FromSlash(rest)), kind: folder})
			}
		}
	}
	return all
}

// lookAt replaces the set of watched files, without counting that as a change.
func (s *sources) lookAt(places []place) {
	next := sumOf(places...) // first: a file that is saved between the two sums must not count as built
	if s.places == nil || s.sum() == s.seen {
		s.seen = next
	}
	s.places = places
}

// sum changes with each change of a file.
func (s *sources) sum() uint64 { return sumOf(s.places...) }

// changed waits until the files differ from the last build and have stopped changing. It returns false if ctx is done
// first.
func (s *sources) changed(ctx context.Context) bool {
	for last, pause := s.seen, lookEvery; ; {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(pause):
		}
		began := time.Now()
		now := s.sum()
		switch {
		case now == s.seen:
			pause = min(max(lookEvery, idleShare*time.Since(began)), maxLookEvery)
		case now == last:
			s.seen = now
			return true
		default:
			pause = restFor
		}
		last = now
	}
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}
