package gateway

import (
	"net/http"
	"strings"
)

// serveCORS serves a plain request, and lets pages of the allowed origins read the response. It answers their preflight
// requests itself, because a route without a method would run for them.
func (g *Gateway) serveCORS(w http.ResponseWriter, r *http.Request) {
	from := r.Header.Get("Origin")
	if from == "" && len(g.cfg.Origins) == 0 || g.cfg.LocalPages && strings.HasPrefix(r.URL.Path, "/dev/") {
		g.servePlain(w, r)
		return
	}
	cors := &corsWriter{ResponseWriter: w}
	if from != "" && g.origins.Check(from, r.Host) == nil {
		cors.allowed = from
	}
	method := r.Header.Get("Access-Control-Request-Method")
	if cors.allowed == "" || r.Method != http.MethodOptions || method == "" {
		g.servePlain(cors, r)
		cors.addHeaders() // if the handler has written nothing
		return
	}
	h := w.Header()
	h.Set("Access-Control-Allow-Methods", method)
	h["Access-Control-Allow-Headers"] = r.Header["Access-Control-Request-Headers"]
	h.Set("Access-Control-Max-Age", "7200") // the most that Chromium accepts
	// A route that uses cookies can then set this header on its response. Any site can have the origin null.
	if from != "null" {
		h.Set("Access-Control-Allow-Credentials", "true")
	}
	cors.WriteHeader(http.StatusNoContent)
}

// corsWriter adds the CORS headers last, so that a handler's own take precedence. Browsers reject duplicates.
type corsWriter struct {
	http.ResponseWriter
	allowed string // the request's origin, or "" if it is not allowed
	added   bool
}

func (c *corsWriter) addHeaders() {
	if c.added {
		return
	}
	c.added = true
	h := c.Header()
	h.Add("Vary", "Origin") // also without one, or a cache would give this response to a page that has one
	if c.allowed != "" && h.Get("Access-Control-Allow-Origin") == "" {
		h.Set("Access-Control-Allow-Origin", c.allowed)
		h.Add("Access-Control-Expose-Headers", "*")
	}
}

// WriteHeader implements http.ResponseWriter.
func (c *corsWriter) WriteHeader(status int) {
	if status >= http.StatusOK {
		c.addHeaders()
	}
	c.ResponseWriter.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (c *corsWriter) Write(p []byte) (int, error) {
	c.addHeaders()
	return c.ResponseWriter.Write(p)
}

// FlushError supports http.ResponseController.
func (c *corsWriter) FlushError() error {
	c.addHeaders()
	return http.NewResponseController(c.ResponseWriter).Flush()
}

// Unwrap supports http.ResponseController.
func (c *corsWriter) Unwrap() http.ResponseWriter { return c.ResponseWriter }
