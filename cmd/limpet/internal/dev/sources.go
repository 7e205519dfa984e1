package dev

import (
	"context"
	"encoding/binary"
	"hash/fnv"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// sources are the files that the room host's program is made of.
type sources struct {
	roomd string   // a package, or the program itself
	paths []string // modules' folders, and single files
	seen  uint64   // sum of the files that were built last
}

const (
	lookEvery = 100 * time.Millisecond
	restFor   = 30 * time.Millisecond // since the last change of a file, before all are taken as saved
	// localFiles lists what may change of a package: the whole module if it is worked on here, the package's own Go files
	// if another module on this machine replaces a released one, and the files that it embeds.
	localFiles = `{{with .Module}}{{if .Main}}{{.Dir}}{{else if and .Replace (not .Replace.Version)}}` +
		`{{range $.GoFiles}}{{$.Dir}}/{{.}}{{"\n"}}{{end}}{{end}}{{end}}` +
		`{{range .EmbedFiles}}{{"\n"}}{{$.Dir}}/{{.}}{{end}}`
)

// find finds out which files there are to look at. While the go command can't tell, they stay what they were.
func (s *sources) find(ctx context.Context) {
	if isFile(s.roomd) {
		s.lookAt([]string{s.roomd})
		return
	}
	cmd := goCommand(ctx, s.roomd, "list", "-e", "-deps", "-f", localFiles)
	list, err := cmd.Output()
	if err != nil {
		return
	}
	known := map[string]bool{"": true}
	var paths []string
	for path := range strings.Lines(string(list)) {
		if path = strings.TrimSpace(path); !known[path] {
			known[path] = true
			paths = append(paths, path)
		}
	}
	if len(paths) > 0 {
		s.lookAt(paths)
	}
}

// lookAt changes which files there are to look at, which is no change of a file.
func (s *sources) lookAt(paths []string) {
	next := sumOf(paths, isSource) // first: a file that is saved between the two sums must not count as built
	if s.paths == nil || s.sum() == s.seen {
		s.seen = next
	}
	s.paths = paths
}

// sum changes with each change of a file.
func (s *sources) sum() uint64 { return sumOf(s.paths, isSource) }

// sumOf changes with each change of the given files, and of those below the given folders that count.
func sumOf(paths []string, counts func(name string) bool) uint64 {
	sum := fnv.New64a()
	for _, top := range paths {
		filepath.WalkDir(top, func(path string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil: // a file that has just gone
				return nil
			case entry.IsDir() && path != top && noSource(entry.Name()):
				return filepath.SkipDir
			case entry.IsDir() || path != top && !counts(entry.Name()):
				return nil
			}
			if info, err := entry.Info(); err == nil {
				sum.Write([]byte(path))
				binary.Write(sum, binary.LittleEndian, [2]int64{info.Size(), info.ModTime().UnixNano()})
			}
			return nil
		})
	}
	return sum.Sum64()
}

// isSource reports whether the go command may build a file: editors' own copies have other names.
func isSource(name string) bool {
	return name == "go.mod" || name == "go.sum" ||
		strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") && name[0] != '.' && name[0] != '_'
}

func noSource(folder string) bool {
	return folder[0] == '.' || folder[0] == '_' || folder == "node_modules" || folder == "testdata"
}

// changed waits until files are others than those built last, and have come to rest; false: ctx was done first.
func (s *sources) changed(ctx context.Context) bool {
	for last, pause := s.seen, lookEvery; ; {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(pause):
		}
		now := s.sum()
		switch {
		case now == s.seen:
			pause = lookEvery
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
