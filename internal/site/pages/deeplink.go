package pages

import (
	"bytes"
	"io"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

// FilesOnly returns a request that gets index.html only if it names that file.
func FilesOnly(r *http.Request) *http.Request {
	if IsDeepLink(r) {
		r = r.Clone(r.Context())
		r.Header.Del("Accept")
	}
	return r
}

// IsDeepLink reports whether a browser opens an address that a single-page game may have made, such as /room/crabs.
func IsDeepLink(r *http.Request) bool {
	_, isFile := types[strings.ToLower(path.Ext(r.URL.Path))]
	return (r.Method == http.MethodGet || r.Method == http.MethodHead) && strings.Contains(r.Header.Get("Accept"), "text/html") &&
		!isFile && !strings.Contains(r.URL.Path, "/.")
}

// serveDeepLink responds with index.html, and reports whether there is one.
func (h *Handler) serveDeepLink(w http.ResponseWriter, r *http.Request) bool {
	index, err := h.open("index.html")
	if err != nil {
		return false
	}
	defer index.close()
	text, err := io.ReadAll(index)
	if err != nil {
		h.fail(w, index.name, err)
		return true
	}
	w.Header().Set("Content-Type", types[".html"])
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(withBase(text, strings.Count(r.URL.EscapedPath(), "/")-1)))
	return true
}

var (
	baseTag     = regexp.MustCompile(`(?i)<base\s[^>]*href`)
	relativeURL = regexp.MustCompile(`(?i)(\s(src|href)\s*=\s*["']?[^\s"'/#?:>][^\s"':>]*[\s"'>])|["']\./`)
	prologue    = regexp.MustCompile(`(?is)^\x{FEFF}?(\s|<!--.*?-->|<!doctype[^>]*>|<html[^>]*>|<head(\s[^>]*)?>)*`)
)

// withBase keeps the relative URLs of a page working when it is served depth directories below its own. The base is
// relative, in case a proxy has removed a prefix.
func withBase(page []byte, depth int) []byte {
	if depth <= 0 || baseTag.Match(page) || !relativeURL.Match(page) {
		return page
	}
	at := len(prologue.Find(page))
	return slices.Concat(page[:at], []byte(`<base href="`+strings.Repeat("../", depth)+`">`), page[at:])
}
