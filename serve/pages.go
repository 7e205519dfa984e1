package serve

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/program/site/pages"
)

// The gateway serves the directory that pagesLink points to. It holds hard links to the current build's pages, and in
// pages.EarlierDir to those files of earlier builds that open pages may still load.
const (
	pagesLink    = "pages"
	currentLink  = "current"  // to the directory of the build whose pages are served
	previousLink = "previous" // to the directory of the build before, to which rollout --undo returns
	retiredFile  = "replaced" // in a build's directory; modified when its pages were last served
)

// Limits of the earlier builds whose assets are kept.
const (
	keepAssetsFor = 7 * 24 * time.Hour
	keepAssetsOf  = 10
)

// publish makes the gateway serve the pages of b, and prunes the builds other than b and those in use. The current build
// becomes the previous one, unless it has just been rolled back.
func (bs builds) publish(b build, inUse ...build) error {
	if err := os.WriteFile(bs.dir.Path(currentLink, retiredFile), []byte("\n"), 0o600); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	// Two directories take turns, so that requests in flight still find their files.
	site := "site-a"
	if served, _ := os.Readlink(bs.dir.Path(pagesLink)); served == site {
		site = "site-b"
	}
	if err := os.RemoveAll(bs.dir.Path(site)); err != nil {
		return err
	}
	if err := bs.linkPages(b.id, site, func(string) bool { return true }); err != nil {
		return err
	}
	isDropped := func(name string) bool { return pages.OutlivesBuild(name) && !isFile(bs.dir.Path(site, name)) }
	for _, id := range bs.retired(b.id) {
		if err := bs.linkPages(id, filepath.Join(site, pages.EarlierDir), isDropped); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if err := replaceLink(site, bs.dir.Path(pagesLink)); err != nil {
		return err
	}
	if was := bs.linked(currentLink); was != "" && was != b.id && was != bs.linked(rejectedLink) {
		if err := replaceLink(filepath.Join(buildsDir, was), bs.dir.Path(previousLink)); err != nil {
			return err
		}
	}
	if err := replaceLink(filepath.Join(buildsDir, b.id), bs.dir.Path(currentLink)); err != nil {
		return err
	}
	for _, link := range []string{previousLink, rejectedLink, acceptedLink, displacedLink} {
		if bs.linked(link) != b.id {
			continue
		}
		if err := os.Remove(bs.dir.Path(link)); err != nil {
			return err
		}
	}
	return bs.prune(b, inUse...)
}

// linked returns the ID of the build that a link points to, or "".
func (bs builds) linked(link string) string {
	target, err := os.Readlink(bs.dir.Path(link))
	if err != nil {
		return ""
	}
	return filepath.Base(target)
}

func isFile(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.Mode().IsRegular()
}

// linkPages adds those pages of a build to a site that are wanted, and that the site does not have yet. Compressed
// variants come only from the same build as their file.
func (bs builds) linkPages(id, site string, wanted func(name string) bool) error {
	from := bs.dir.Path(buildsDir, id, "pages")
	if err := os.MkdirAll(bs.dir.Path(site), 0o700); err != nil {
		return err
	}
	var names []string
	err := fs.WalkDir(os.DirFS(from), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		plain := strings.TrimSuffix(strings.TrimSuffix(name, ".br"), ".gz")
		if wanted(plain) && absent(bs.dir.Path(site, plain)) && absent(bs.dir.Path(site, name)) {
			names = append(names, name)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for _, name := range names {
		to := bs.dir.Path(site, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(to), 0o700), os.Link(filepath.Join(from, name), to)); err != nil {
			return err
		}
	}
	return nil
}

// absent reports whether a file could be created at path.
func absent(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// retired returns the builds, other than current, whose assets are kept, starting with the most recent.
func (bs builds) retired(current string) (ids []string) {
	entries, _ := os.ReadDir(bs.dir.Path(buildsDir)) // without it, there are none
	until := map[string]time.Time{}
	for _, e := range entries {
		info, err := os.Stat(bs.dir.Path(buildsDir, e.Name(), retiredFile))
		if err == nil && e.Name() != current && time.Since(info.ModTime()) < keepAssetsFor {
			ids, until[e.Name()] = append(ids, e.Name()), info.ModTime()
		}
	}
	slices.SortFunc(ids, func(a, b string) int { return until[b].Compare(until[a]) })
	return ids[:min(len(ids), keepAssetsOf)]
}

// prune removes the executables that are not in use, except for the previous one, and the pages that are no longer
// served.
func (bs builds) prune(current build, inUse ...build) error {
	entries, err := os.ReadDir(bs.dir.Path(buildsDir))
	retired, previous := bs.retired(current.id), bs.linked(previousLink)
	for _, e := range entries {
		switch id := e.Name(); {
		case id == current.id || id == previous || slices.ContainsFunc(inUse, func(b build) bool { return b.id == id }):
		case slices.Contains(retired, id):
			err = errors.Join(err, os.RemoveAll(bs.dir.Path(buildsDir, id, binDir)))
		default:
			err = errors.Join(err, retire(bs.dir.Path(buildsDir, id)))
		}
	}
	return err
}

// retire removes a build's directory, starting with the mark that makes its pages count.
func retire(dir string) error {
	return errors.Join(os.RemoveAll(filepath.Join(dir, retiredFile)), os.RemoveAll(dir))
}
