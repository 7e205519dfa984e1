// Package fallback tries an HTTP handler, and discards its response if another handler should respond instead.
package fallback

import (
	"maps"
	"net/http"
	"slices"
)

// Try calls h and reports whether it has responded. If h's status is one of misses, nothing is written to w.
func Try(h http.Handler, w http.ResponseWriter, r *http.Request, misses ...int) bool {
	f := &filter{w: w, header: http.Header{}, misses: misses}
	h.ServeHTTP(f, r)
	f.WriteHeader(http.StatusOK)
	return !f.missed
}

// filter passes a response on unless it is a miss. It drops informational responses.
type filter struct {
	w      http.ResponseWriter
	header http.Header
	misses []int

	decided, missed bool
}

// Header implements http.ResponseWriter.
func (f *filter) Header() http.Header { return f.header }

// WriteHeader implements http.ResponseWriter.
func (f *filter) WriteHeader(status int) {
	if f.decided || status < http.StatusOK {
		return
	}
	if f.decided, f.missed = true, slices.Contains(f.misses, status); !f.missed {
		maps.Copy(f.w.Header(), f.header)
		f.w.WriteHeader(status)
	}
}

// Write implements http.ResponseWriter.
func (f *filter) Write(p []byte) (int, error) {
	if f.WriteHeader(http.StatusOK); f.missed {
		return len(p), nil
	}
	return f.w.Write(p)
}

// FlushError supports http.ResponseController.
func (f *filter) FlushError() error {
	if f.WriteHeader(http.StatusOK); f.missed {
		return nil
	}
	return http.NewResponseController(f.w).Flush()
}

// Unwrap supports http.ResponseController.
func (f *filter) Unwrap() http.ResponseWriter { return f.w }
