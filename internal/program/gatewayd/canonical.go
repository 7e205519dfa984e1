package gatewayd

import (
	_ "embed"
	"encoding/json"
	"html"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// This file sends the visitors of www.NAME to NAME, or those of NAME to www.NAME.
//
// Browsers keep a guest per origin, so a plain redirect would strand the guests of the other name, the alias. Instead
// the alias responds with a page that takes its guest along; see move.html. Only navigations are redirected, so pages
// that are open on the alias keep working.

const (
	movePath   = "/limpet/guest/move"
	stayCookie = "limpet-stay" // the browser has a different guest under each name
)

//go:embed guest_move.html
var moveHTML string

// movePage returns that page. With html/template, the linker would keep every exported method of a game's executable.
func movePage(to url.URL, alias bool) string {
	move, _ := json.Marshal(map[string]any{ // it cannot fail, and escapes what could end the script
		"alias": alias, "host": to.Host, "domain": strings.TrimPrefix(to.Hostname(), "www."), "path": movePath, "stay": stayCookie,
	})
	return strings.NewReplacer("{{url}}", html.EscapeString(to.String()), "{{move}}", string(move)).Replace(moveHTML)
}

// otherName returns a name with "www." added or removed.
func otherName(name string) string {
	if bare, ok := strings.CutPrefix(name, "www."); ok {
		return bare
	}
	return "www." + name
}

// canonicalAmong returns the first of each pair of names that differ only in "www.".
func canonicalAmong(names []string) (first []string) {
	for i, name := range names {
		if slices.Contains(names[i+1:], otherName(name)) {
			first = append(first, name)
		}
	}
	return first
}

// toCanonicalHost redirects to the canonical hosts, which are in lower case, and passes other requests to next. A request's
// URL.Scheme must be the client's.
func toCanonicalHost(hosts []string, next http.Handler) http.Handler {
	if len(hosts) == 0 {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		at := url.URL{Host: strings.ToLower(r.Host)}
		name := at.Hostname()
		alias := slices.Contains(hosts, otherName(name))
		if r.Method != http.MethodGet && r.Method != http.MethodHead || !alias && (r.URL.Path != movePath || !slices.Contains(hosts, name)) {
			next.ServeHTTP(w, r)
			return
		}
		to := url.URL{Scheme: r.URL.Scheme, Host: otherName(name), Path: r.URL.Path, RawPath: r.URL.RawPath, RawQuery: r.URL.RawQuery}
		if port := at.Port(); port != "" {
			to.Host = net.JoinHostPort(to.Host, port)
		}
		_, noStay := r.Cookie(stayCookie)
		dest, page := r.Header.Get("Sec-Fetch-Dest"), strings.Contains(r.Header.Get("Accept"), "text/html")
		switch moves := noStay != nil && (dest == "" || dest == "document"); { // a frame may be denied the cookie that carries the guest
		case r.URL.Path == movePath || moves && page:
			w.Header().Set("Content-Type", "text/html; charset=utf-8")
			w.Header().Set("Cache-Control", "no-store")
			_, _ = io.WriteString(w, movePage(to, alias)) // fails if the client has gone
		case moves && r.URL.Path == "/": // not a browser
			w.Header().Set("Cache-Control", "no-store")
			http.Redirect(w, r, to.String(), http.StatusPermanentRedirect)
		default:
			next.ServeHTTP(w, r)
		}
	})
}
