package pages

import (
	"net/http"
	"strconv"
	"strings"
	"time"
)

// encodings lists the precompressed siblings of a file, best first.
var encodings = []struct{ name, suffix string }{{"br", ".br"}, {"gzip", ".gz"}}

// maxSiblingAge is how much older than its file a sibling may be. Beyond that, the file was edited and the sibling was
// not.
const maxSiblingAge = time.Minute

// precompressed opens the best sibling of f that the client accepts, or returns nil.
func (h *Handler) precompressed(f *file, request http.Header) (sibling *file, encoding string) {
	accepted := strings.Join(request.Values("Accept-Encoding"), ",")
	for _, e := range encodings {
		if !accepts(accepted, e.name) {
			continue
		}
		sibling, err := h.openIn(f.dir, f.name+e.suffix)
		if err != nil {
			continue
		}
		if f.info.ModTime().Sub(sibling.info.ModTime()) <= maxSiblingAge {
			return sibling, e.name
		}
		sibling.close()
	}
	return nil, ""
}

// accepts reports whether the value of an Accept-Encoding header allows an encoding (RFC 9110, section 12.5.3).
func accepts(header, encoding string) bool {
	wildcard := false
	for element := range strings.SplitSeq(strings.ToLower(header), ",") {
		name, weight, weighted := strings.Cut(element, ";")
		q, _ := strconv.ParseFloat(strings.TrimPrefix(strings.TrimSpace(weight), "q="), 64) // 0 if invalid
		switch allowed := !weighted || q > 0; strings.TrimSpace(name) {
		case encoding:
			return allowed
		case "*":
			wildcard = allowed
		}
	}
	return wildcard
}

// encodedWriter sets Content-Encoding at the last moment. If it were set earlier, http.ServeContent would omit
// Content-Length, which progress bars need.
type encodedWriter struct {
	http.ResponseWriter
	encoding string
}

// WriteHeader implements http.ResponseWriter.
func (w encodedWriter) WriteHeader(status int) {
	if w.encoding != "" && (status == http.StatusOK || status == http.StatusPartialContent) {
		w.Header().Set("Content-Encoding", w.encoding)
	}
	w.ResponseWriter.WriteHeader(status)
}
