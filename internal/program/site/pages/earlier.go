package pages

import (
	"context"
	"io/fs"
	"net/http"
	"path"
	"strings"
)

// EarlierDir is the directory for the files of earlier builds, which pages that are still open may ask for. They are
// served as if they were in the root, where that has no file of their name.
const EarlierDir = ".earlier"

// OutlivesBuild reports whether a file belongs in EarlierDir once its build is replaced. Bundlers name their output in
// too many ways to recognize it, so only what visitors and crawlers ask for on their own ends with its build.
func OutlivesBuild(name string) bool {
	if Immutable(name) || strings.HasPrefix(name, "assets/") {
		return true
	}
	isDocument := strings.HasPrefix(strings.ToLower(path.Ext(name)), ".htm")
	forCrawlers := name == "robots.txt" || name == "sitemap.xml" || strings.HasPrefix(name, ".well-known/")
	return !isDocument && !forCrawlers
}

type currentOnlyKey struct{}

// CurrentOnly returns a request that gets no file of an earlier build.
func CurrentOnly(r *http.Request) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), currentOnlyKey{}, true))
}

// openEarlier is like open, in EarlierDir.
func (h *Handler) openEarlier(r *http.Request, name string) (*file, error) {
	if r.Context().Value(currentOnlyKey{}) != nil || IsDeepLink(r) {
		return nil, fs.ErrNotExist
	}
	return h.openIn(EarlierDir, name)
}
