// Package guestcookie keeps a copy of a page's guest token in a cookie, which outlasts the clearing of the page's storage.
package guestcookie

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"net/url"
	"time"

	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/guest"
)

// Pattern is the route of [Handler]. Browsers hold cookies whose path is its directory, so it must not move.
const Pattern = "POST /auth/cookie"

// life is the longest that browsers allow. Each visit renews it.
const life = 400 * 24 * time.Hour

// New returns a cookie without a value, for a server that the browser knows as base. The request cannot tell that,
// because a proxy may end TLS or remove a prefix.
func New(base *url.URL, purpose string, life time.Duration) *http.Cookie {
	sum := sha256.Sum256([]byte(base.String() + " " + purpose))
	c := &http.Cookie{Name: "limpet-" + hex.EncodeToString(sum[:16]), Path: base.EscapedPath() + "auth/",
		MaxAge: int(life.Seconds()), HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: base.Scheme == "https"}
	if c.Secure && base.Path == "/" { // no other host of the domain can then set it
		c.Name, c.Path = "__Host-"+c.Name, "/"
	}
	return c
}

// Handler stores the token in a request's header Limpet-Guest, or responds with the stored one if there is no such header.
// The cookie authorizes no request. Each origin has its own, so it reaches exactly the pages that localStorage would.
// isValid reports whether a request's token names a player.
func Handler(isValid func(*http.Request) bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Cache-Control", "no-store")
		h.Set("Content-Type", "application/json")
		h.Set("Access-Control-Allow-Origin", r.Header.Get("Origin"))
		h.Set("Access-Control-Allow-Credentials", "true")
		var kept string
		switch cookies, token := cookiesOf(r), r.Header.Get("Limpet-Guest"); {
		case len(cookies) == 0:
		case token == "":
			kept = firstValue(r, cookies)
		case guest.Secret(token) != "" && isValid(r):
			cookies[0].Value = token
			http.SetCookie(w, cookies[0])
		}
		_ = json.NewEncoder(w).Encode(map[string]string{"guest": kept}) // the client may be gone
	})
}

// cookiesOf returns the cookies that may hold the guest of a request's page, beginning with the one to write.
func cookiesOf(r *http.Request) []*http.Cookie {
	query, origin := r.URL.Query(), r.Header.Get("Origin")
	base := httpURL(query.Get("base"))
	if base == nil || httpURL(origin) == nil { // such as null, which any site can have
		return nil
	}
	plain := New(base, origin, life)
	isEmbedded := query.Has("framed") || r.Header.Get("Sec-Fetch-Site") == "cross-site"
	acceptsSecure := plain.Secure || opshttp.HostIsLoopback(base.Host)
	if !isEmbedded || !acceptsSecure {
		return []*http.Cookie{plain}
	}
	// Below another site, browsers accept only a cookie that they keep apart for that site.
	partitioned := New(base, origin+" partitioned", life)
	partitioned.Partitioned, partitioned.Secure, partitioned.SameSite = true, true, http.SameSiteNoneMode
	return []*http.Cookie{partitioned, plain}
}

// firstValue returns the value of the first of the cookies that a request has, or "".
func firstValue(r *http.Request, cookies []*http.Cookie) string {
	for _, c := range cookies {
		if sent, err := r.Cookie(c.Name); err == nil {
			return sent.Value
		}
	}
	return ""
}

// httpURL returns nil unless s is an absolute HTTP URL.
func httpURL(s string) *url.URL {
	u, err := url.Parse(s)
	if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
		return nil
	}
	return u
}
