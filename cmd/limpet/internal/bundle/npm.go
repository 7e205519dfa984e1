package bundle

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// snapshot holds the files in and below a directory, except packages and hidden directories.
type snapshot map[string]fs.FileInfo

func takeSnapshot(dir string) snapshot {
	files := snapshot{}
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error { // what cannot be read is no output
		switch {
		case err != nil || name == ".":
		case d.IsDir() && isNeverPublic(name):
			return fs.SkipDir
		case !d.IsDir() && !isNeverPublic(name) && !hasExt(name, ".tsbuildinfo"):
			if info, err := d.Info(); err == nil {
				files[name] = info
			}
		}
		return nil
	})
	return files
}

// since returns the files that have been written since an earlier snapshot, sorted.
func (s snapshot) since(before snapshot) (written []string) {
	for name, now := range s {
		if was := before[name]; was == nil || !os.SameFile(was, now) || !was.ModTime().Equal(now.ModTime()) || was.Size() != now.Size() {
			written = append(written, name)
		}
	}
	slices.Sort(written)
	return written
}

// pageOf returns the nearest directory above a file that has an index.html, or "." for the sources.
func (s snapshot) pageOf(name string) string {
	dir := path.Dir(name)
	for dir != "." && s[dir+"/index.html"] == nil {
		dir = path.Dir(dir)
	}
	return dir
}

func isBelow(name, dir string) bool { return strings.HasPrefix(name, dir+"/") }

// runScript runs the project's build script, and returns the page that it has written.
func (p Project) runScript(ctx context.Context) (*Page, error) {
	m, err := readManifest(p.Dir)
	if err != nil {
		return nil, err
	}
	before := takeSnapshot(p.Dir)
	err = p.runManager(ctx)
	after := takeSnapshot(p.Dir)
	if p.Development && slices.ContainsFunc(after.since(before), func(name string) bool { return after.pageOf(name) == "." }) {
		err = p.runManager(ctx) // a source was saved meanwhile
		after = takeSnapshot(p.Dir)
	}
	if err != nil {
		return nil, err
	}
	written := after.since(before)
	out := filepath.ToSlash(filepath.Clean(m.Limpet.Output))
	if m.Limpet.Output == "" {
		if out, err = after.output(written); err != nil {
			return nil, fmt.Errorf(`"%s run build" in %s %w: name the page's directory in package.json, as in "limpet": {"output": "dist"}, `+
				`or set "limpet": {"bundler": "limpet"}`, p.manager(), p.Dir, err)
		}
	}
	src, err := p.open(filepath.Join(p.Dir, filepath.FromSlash(out)))
	if err != nil {
		return nil, err
	}
	defer src.close()
	page, err := src.copy()
	if err != nil {
		return nil, err
	}
	if old := after.leftOver(out, written); len(old) > 0 && m.Limpet.Output == "" {
		src.warn(`"%s run build" has not written %s in %s. They are part of the page: delete them if they are stale, `+
			`or accept them with "limpet": {"output": %q} in package.json`, p.manager(), Some(old), src.dir, out)
	}
	if !p.Development && len(m.Dependencies) > 0 && usesPlugAndPlay(p.Dir) {
		src.warn("the licenses of the page's packages are not included, because Yarn keeps them in archives: set nodeLinker: node-modules in .yarnrc.yml")
	}
	page.Packages, page.Warnings = dependencies(p.Dir), src.warnings
	return page, nil
}

func (p Project) runManager(ctx context.Context) error {
	var said bytes.Buffer
	manager := p.manager()
	cmd := exec.CommandContext(ctx, manager, "run", "build")
	cmd.Dir, cmd.Stdout, cmd.WaitDelay = p.Dir, p.Log, time.Second
	if p.Log == nil {
		cmd.Stdout, cmd.Env = &said, append(cmd.Environ(), "NO_COLOR=1")
	}
	cmd.Stderr = cmd.Stdout
	switch err := cmd.Run(); {
	case errors.Is(err, exec.ErrNotFound):
		return fmt.Errorf("the page has its own bundler, but %s is not on the PATH: install it, or use --bundler limpet", manager)
	case err != nil && !p.isInstalled("."):
		return fmt.Errorf("%s%s run build: %w: first run \"%s install\" in %s", &said, manager, err, manager, p.Dir)
	case err != nil:
		return fmt.Errorf("%s%s run build: %w", &said, manager, err)
	}
	return nil
}

// output returns the directory into which a build has written the page.
func (s snapshot) output(written []string) (string, error) {
	var dirs []string
	for _, name := range written {
		isEntry := path.Base(name) == "index.html" || path.Base(name) == "200.html"
		if isEntry && path.Dir(name) != "." {
			dirs = append(dirs, path.Dir(name))
		}
	}
	if len(dirs) == 0 { // index.html is written by hand, or has not changed
		for _, name := range written {
			dirs = append(dirs, s.pageOf(name))
		}
		dirs = slices.DeleteFunc(dirs, func(dir string) bool { return dir == "." })
	}
	if len(written) == 0 { // webpack does not write a file that it would not change
		dirs = slices.DeleteFunc([]string{"build", "dist", "out"}, func(dir string) bool { return s[dir+"/index.html"] == nil || !s.isNewest(dir) })
	}
	all := slices.Compact(slices.Sorted(slices.Values(dirs)))
	dirs = slices.DeleteFunc(slices.Clone(all), func(dir string) bool {
		return slices.ContainsFunc(all, func(above string) bool { return isBelow(dir, above) })
	})
	switch len(dirs) {
	case 0:
		return "", errors.New("has not written to a subdirectory with an index.html")
	case 1:
		return dirs[0], nil
	}
	return "", fmt.Errorf("has written several pages (%s)", Some(dirs))
}

// isNewest reports whether no file is newer than the newest in dir.
func (s snapshot) isNewest(dir string) bool {
	newest := map[bool]time.Time{}
	for name, info := range s {
		if in := isBelow(name, dir); info.ModTime().After(newest[in]) {
			newest[in] = info.ModTime()
		}
	}
	return !newest[false].After(newest[true])
}

// leftOver returns the files in dir that a build has not written. Copies of sources do not count, because copying may
// keep a file's time.
func (s snapshot) leftOver(dir string, written []string) (old []string) {
	type identity struct {
		base       string
		size, time int64
	}
	of := func(info fs.FileInfo) identity { return identity{info.Name(), info.Size(), info.ModTime().UnixNano()} }
	sources := map[identity]bool{}
	for name, info := range s {
		if !isBelow(name, dir) {
			sources[of(info)] = true
		}
	}
	for name, info := range s {
		if _, fresh := slices.BinarySearch(written, name); isBelow(name, dir) && !fresh && !sources[of(info)] {
			old = append(old, strings.TrimPrefix(name, dir+"/"))
		}
	}
	slices.Sort(old)
	return old
}

// Some lists the first few names.
func Some(names []string) string {
	const most = 5
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}

// findPackage returns the directory of the npm package that code in dir would import, or "".
func findPackage(dir, name string) string {
	for _, dir := range ancestors(dir) {
		if found, err := filepath.EvalSymlinks(filepath.Join(dir, "node_modules", name)); err == nil {
			return found
		}
	}
	return ""
}

// dependencies returns the directories of a project's direct and indirect dependencies, sorted.
func dependencies(dir string) []string {
	all := []string{dir}
	for i := 0; i < len(all); i++ {
		m, _ := readManifest(all[i]) // npm has accepted it
		for name := range m.Dependencies {
			if found := findPackage(all[i], name); found != "" && !slices.Contains(all, found) {
				all = append(all, found)
			}
		}
	}
	return slices.Sorted(slices.Values(all[1:]))
}
