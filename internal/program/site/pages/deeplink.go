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

// serveHTML responds with a file that is depth directories above the request's, and reports whether it exists.
func (h *Handler) serveHTML(w http.ResponseWriter, r *http.Request, name string, depth int) bool {
	index, err := h.open(name)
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
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(withBase(text, depth)))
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
	added := `<base href="` + strings.Repeat("../", depth) + `">`
	if !bytes.Contains(bytes.ToLower(page), []byte("content-security-policy")) { // which would report the script
		added += keepFragments
	}
	return slices.Concat(page[:at], []byte(added), page[at:])
}

// keepFragments makes a link such as #help stay on the page. With a base, it would lead to the root.
const keepFragments = `<script>addEventListener("click",e=>{` +
	`const a=e.composedPath().find(n=>n.matches?.('a[href^="#"]:not([target])'));` +
	`if(a&&!e.defaultPrevented){e.preventDefault();location.assign(location.href.split("#")[0]+a.getAttribute("href"))}})</script>`
