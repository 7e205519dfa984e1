package dev

import (
	"cmp"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"syscall"
)

// refuse responds with the page's 404.html, or with the reason why a file cannot be served. The reason is also printed
// to the terminal, unless the file simply does not exist.
func (p *pages) refuse(w http.ResponseWriter, r *http.Request, name string, built *builtPage) {
	status, why := http.StatusNotFound, ""
	switch file, err := p.root.Open(name); {
	case err != nil:
		status, why = p.whyNot(name, err)
	case file.Close() != nil || built.err != nil:
		why = "the page does not build"
	default:
		why = cmp.Or(p.otherCase(name), "it is not part of the built page") // Windows and macOS ignore case
	}
	if why != "" {
		p.tell(name, "is not served: "+why)
	}
	switch _, own := built.page.Files["404.html"]; {
	case own:
		p.files.ServeHTTP(w, r)
	case why == "":
		http.Error(w, name+" not found in your game's web directory", status)
	default:
		http.Error(w, name+" is not served: "+why, status)
	}
}

func (p *pages) whyNot(name string, err error) (status int, why string) {
	if !fs.ValidPath(name) {
		return http.StatusNotFound, ""
	}
	_, followed := os.Stat(filepath.Join(p.dir, filepath.FromSlash(name)))
	link := p.linkIn(name)
	missing := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
	switch {
	case errors.Is(err, errDotfile) && followed != nil:
		return http.StatusNotFound, ""
	case errors.Is(err, errDotfile):
		return http.StatusNotFound, err.Error()
	case errors.Is(err, fs.ErrPermission):
		return http.StatusForbidden, "limpet dev has no permission to read it"
	case errors.Is(err, errSpecialFile):
		return http.StatusForbidden, err.Error()
	case link != "" && !missing && followed == nil:
		return http.StatusForbidden, link + " is a symbolic link that is absolute or points outside the web directory: copy the " +
			"files there, or import them from TypeScript"
	case link == name:
		return http.StatusNotFound, "broken symbolic link"
	case missing || link != "":
		return http.StatusNotFound, p.otherCase(name)
	}
	return http.StatusInternalServerError, cause(err).Error()
}

// linkIn returns the first part of a path that is a symbolic link, or "".
func (p *pages) linkIn(name string) (part string) {
	for element := range strings.SplitSeq(name, "/") {
		part = path.Join(part, element)
		if info, err := os.Lstat(filepath.Join(p.dir, filepath.FromSlash(part))); err == nil && info.Mode()&fs.ModeSymlink != 0 {
			return part
		}
	}
	return ""
}

// otherCase explains that a file exists only with a name in another case, or returns "".
func (p *pages) otherCase(name string) string {
	found := "."
	for element := range strings.SplitSeq(name, "/") {
		entries, _ := fs.ReadDir(p.root, found)
		match := ""
		for _, e := range entries {
			if e.Name() == element || match == "" && strings.EqualFold(e.Name(), element) {
				match = e.Name()
			}
		}
		if match == "" {
			return ""
		}
		found = path.Join(found, match)
	}
	if found == name {
		return ""
	}
	return "the file is named " + found + ", and case matters"
}

// warnOfHidden warns about directories that are shadowed by limpet dev's own URL paths.
func (p *pages) warnOfHidden() {
	for _, own := range []string{"dev", "playground"} {
		if entries, _ := fs.ReadDir(p.root, own); len(entries) > 0 {
			p.out.Event("dev", "%s is not served: /%s/ is reserved by limpet dev; rename the directory", filepath.Join(p.dir, own), own)
		}
	}
}
