package routes

import (
	"fmt"
	"net/http"
	"strings"
)

const errorHTML = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>The server has not responded</title>
<body style="font: 1rem/1.5 system-ui, sans-serif; max-width: 26rem; margin: 18vh auto 0; padding: 0 1rem">
<h1 style="font-size: 1.4rem">The server has not responded</h1>
<p><a href="">Try again</a> in a moment, or go <a href="./%s">back to the game</a>.</p>
`

// hostFailed responds that no host has responded. A browser that has navigated here, as from a provider of sign-ins,
// gets a page that leads on.
func (f *Forwarder) hostFailed(w http.ResponseWriter, r *http.Request, result string, status int, text string) {
	isNavigation := r.Method == http.MethodGet && strings.HasPrefix(r.Header.Get("Accept"), "text/html")
	if !isNavigation {
		f.respond(w, result, status, text)
		return
	}
	f.results.WithLabelValues(result).Inc()
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Referrer-Policy", "no-referrer") // the query may have a provider's code
	w.Header().Set("Retry-After", "2")
	w.WriteHeader(status)
	// The link is relative, because a proxy may have removed a prefix.
	depth := strings.Count(strings.TrimPrefix(r.URL.EscapedPath(), "/"), "/")
	_, _ = fmt.Fprintf(w, errorHTML, strings.Repeat("../", depth)) // the browser may be gone
}
