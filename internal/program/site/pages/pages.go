// Package pages serves a game's static files.
//
// Files with a hash in their name may be cached for a year. Browsers revalidate all others by an ETag of their content,
// which is the same on every gateway. A file NAME may have precompressed siblings, NAME.br and NAME.gz.
// A browser that opens an address without a file gets the first of 200.html, 404.html and index.html that exists.
//
// Requests from scripts, and names with a known extension such as .png, get 404 instead. /levels/ serves
// levels/index.html, and a browser that opens /help gets help.html. There are no listings, and symbolic links are not
// served if they are absolute or leave the directory. Range requests work, and a download may take any time while it
// makes progress.
//
// A page that is served under another path gets a base element, if it has relative URLs and none of its own. Unless it
// has a content security policy, it also gets a script that keeps links such as #help working.
//
// The files of earlier builds are served too, except HTML pages, robots.txt, sitemap.xml and /.well-known/. To withdraw
// one, ship an empty file of its name. An HTTP route replaces it too, unless the route's path begins with a wildcard.
//
// Gateways serve files only over HTTP/1.1, because TLS chooses the version before they know whether a connection is a
// WebSocket.
package pages

import (
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/quiet"
)

var hashed = regexp.MustCompile(`\.[0-9a-f]{16}\.[^./]+$`)

// Immutable reports whether a file's name has the form BASE.HASH.EXT, with 16 hexadecimal digits. Shorter hashes cannot be
// distinguished from words and dates.
func Immutable(name string) bool { return hashed.MatchString(name) }

// Handler serves the files of a file system. It is safe for concurrent use.
type Handler struct {
	files fs.FS
	etags *etags
	log   zerolog.Logger
}

// New returns a handler for files, which must implement io.Seeker when opened.
func New(files fs.FS, log zerolog.Logger) *Handler {
	return &Handler{files: files, etags: newETags(), log: quiet.Log(log, 5, time.Minute)}
}

// ServeHTTP implements http.Handler.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, "/")
	if name == "" || strings.HasSuffix(name, "/") {
		name += "index.html"
	}
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-cache")
	f, err := h.open(name)
	if errors.Is(err, fs.ErrNotExist) {
		f, err = h.openEarlier(r, name)
	}
	if err != nil {
		h.serveMissing(w, r, name, err)
		return
	}
	defer f.close()
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		w.Header().Set("Allow", "GET, HEAD")
		http.Error(w, "405 method not allowed", http.StatusMethodNotAllowed)
		return
	}
	contentType, encoding := Type(name)
	w.Header().Set("Vary", "Accept-Encoding")
	if smaller, coding := h.precompressed(f, r.Header); smaller != nil {
		defer smaller.close()
		f, encoding = smaller, coding
	}
	etag, err := h.etags.of(f)
	if err != nil {
		h.fail(w, name, err)
		return
	}
	w.Header().Set("ETag", etag)
	w.Header().Set("Content-Type", contentType)
	if Immutable(name) {
		w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
	}
	if strings.Contains(r.Header.Get("Range"), ",") { // a multipart response cannot have the file's encoding
		r = r.Clone(r.Context())
		r.Header.Del("Range")
	}
	// Without a modification time, because a rollback serves an older file that browsers must still fetch.
	http.ServeContent(encodedWriter{w, encoding}, r, "", time.Time{}, f)
}

// serveMissing responds to a request for a file that cannot be opened.
func (h *Handler) serveMissing(w http.ResponseWriter, r *http.Request, name string, err error) {
	if !errors.Is(err, fs.ErrNotExist) {
		h.fail(w, name, err)
		return
	}
	if index, err := h.open(name + "/index.html"); err == nil { // its relative URLs need the slash
		index.close()
		to := url.URL{Path: "./" + path.Base(name) + "/", RawQuery: r.URL.RawQuery}
		w.Header().Set("Location", to.String()) // relative, in case a proxy has removed a prefix
		w.WriteHeader(http.StatusMovedPermanently)
		return
	}
	if name == "favicon.ico" { // browsers request it on their own, and would log an error
		w.WriteHeader(http.StatusNoContent)
		return
	}
	w.Header().Add("Vary", "Accept")
	depth := strings.Count(r.URL.EscapedPath(), "/") - 1
	if IsDeepLink(r) && (h.serveHTML(w, r, name+".html", 0) || h.serveHTML(w, r, "200.html", depth)) {
		return
	}
	page, err := h.open("404.html")
	if err != nil {
		if !IsDeepLink(r) || !h.serveHTML(w, r, "index.html", depth) {
			http.Error(w, "404 page not found", http.StatusNotFound)
		}
		return
	}
	defer page.close()
	w.Header().Set("Content-Type", types[".html"])
	w.WriteHeader(http.StatusNotFound)
	_, _ = io.Copy(w, page) // the status has been sent
}

func (h *Handler) fail(w http.ResponseWriter, name string, err error) {
	h.log.Warn().Err(err).Str("file", name).Msg("cannot serve a page")
	http.Error(w, "500 cannot read the file", http.StatusInternalServerError)
}

// Hidden reports whether a slash-separated path has an element that starts with a dot, other than a leading .well-known.
// Such files often hold secrets.
func Hidden(name string) bool {
	return strings.Contains("/"+strings.TrimPrefix(name, ".well-known/"), "/.")
}

// file is an open regular file.
type file struct {
	io.ReadSeekCloser
	dir  string // empty, or EarlierDir
	name string // within dir
	info fs.FileInfo
}

func (f *file) close() { _ = f.Close() } // it was only read

// open opens a regular file. It returns fs.ErrNotExist for anything else, and for names that are not served.
func (h *Handler) open(name string) (*file, error) { return h.openIn("", name) }

func (h *Handler) openIn(dir, name string) (*file, error) {
	// On Windows, a backslash separates elements.
	if !fs.ValidPath(name) || Hidden(name) || strings.ContainsAny(name, "\\\x00") {
		return nil, fs.ErrNotExist
	}
	f, err := h.files.Open(path.Join(dir, name))
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	content, seeks := f.(io.ReadSeekCloser)
	switch {
	case err != nil:
	case !info.Mode().IsRegular():
		err = fs.ErrNotExist
	case !seeks:
		err = errors.New("file does not implement io.Seeker")
	default:
		return &file{content, dir, name, info}, nil
	}
	return nil, errors.Join(err, f.Close())
}
