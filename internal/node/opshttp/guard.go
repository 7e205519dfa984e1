package opshttp

import (
	"crypto/sha256"
	"crypto/subtle"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/node/flags"
)

// guard authenticates and authorizes requests before next sees them. It rejects cross-origin requests, unknown host
// names, missing or insufficient tokens, and short tokens from addresses that send too many invalid ones.
//
// Health and readiness probes need no token. They and /metrics accept any host name, except under limpet dev, which
// shares its machine with a browser. No CORS headers are sent, so other origins cannot read responses.
func (o *Server) guard(next http.Handler) http.Handler {
	crossOrigin := http.NewCrossOriginProtection()
	crossOrigin.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		o.reject(w, r, "origin", http.StatusForbidden, "cross-origin browser requests are not allowed")
	}))
	checked := crossOrigin.Handler(next)
	dev := os.Getenv(flags.DevNodeVariable) != ""
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		anyName := !dev && (isProbe(r) || isScrape(r))
		if !anyName && !o.hostAllowed(r.Host) {
			o.reject(w, r, "host", http.StatusMisdirectedRequest, "host name is not listed in --ops-hosts")
			return
		}
		need := o.need(r)
		who, ok := o.admit(w, r, need)
		if !ok {
			return
		}
		if who.Role == RoleModerate {
			r = asModerator(r)
		}
		switch need {
		case RoleNone, RoleRead:
			checked.ServeHTTP(w, r)
		case RoleBackend: // its handlers have their own limits
			o.auditedBackend(w, r, who, checked)
		default:
			o.audited(w, r, who, checked)
		}
	})
}

// admit authorizes a request. If it returns false, it has written the response.
func (o *Server) admit(w http.ResponseWriter, r *http.Request, need Role) (who Token, ok bool) {
	if need == RoleNone {
		return who, true
	}
	if isProfile(r) && (!arrivedOnLoopback(r) || isCrossOrigin(r)) {
		o.reject(w, r, "profile", http.StatusForbidden, "profiles are served only on loopback")
		return who, false
	}
	if o.tokens == nil {
		return Token{Role: RoleDestroy, Name: "loopback"}, true
	}
	who, ok = o.tokens.find(r)
	// The limit protects short tokens, so it must hide whether one is right. Anyone behind the same proxy can use it up.
	from, hasToken := remoteOf(r), r.Header.Get("Authorization") != ""
	unguessable := ok && !who.short
	if wait := o.failures.wait(from, time.Now()); wait > 0 && hasToken && !unguessable {
		w.Header().Set("Retry-After", strconv.Itoa(1+int(wait.Seconds())))
		o.reject(w, r, "rate", http.StatusTooManyRequests,
			"too many invalid tokens from this address: only a valid one of at least "+strconv.Itoa(longToken)+" characters works now")
		return Token{}, false
	}
	_, pattern := o.mux.Handler(r)
	switch {
	case !ok:
		if hasToken { // a guess
			o.failures.failed(from, time.Now())
		}
		w.Header().Set("WWW-Authenticate", `Bearer realm="limpet operations"`)
		o.reject(w, r, "token", http.StatusUnauthorized, "a token is required (Authorization: Bearer)")
	case !o.permits(who.Role, pattern, need):
		o.reject(w, r, "role", http.StatusForbidden,
			"the token has the role "+who.Role.String()+": this request needs "+need.String())
	default:
		return who, true
	}
	return who, false
}

// reject counts and logs a rejected request, and writes the error response.
func (o *Server) reject(w http.ResponseWriter, r *http.Request, why string, status int, text string) {
	o.refused.WithLabelValues(why).Inc()
	o.noise.Warn().Str("why", why).Stringer("from", remoteOf(r)).Str("method", r.Method).
		Str("path", short(r.URL.Path)).Msg("operations request rejected")
	if strings.HasPrefix(r.URL.Path, BackendPath) {
		WriteProblem(w, Problem{Status: status, Code: problemCodes[why], Detail: text})
		return
	}
	WriteError(w, status, text)
}

// problemCodes maps the reason for a rejection to the error code of the backend API.
var problemCodes = map[string]string{"host": "misdirected", "rate": "rate_limited", "token": "no_token", "role": "forbidden",
	"origin": "forbidden"}

// need returns the role that a request requires.
func (o *Server) need(r *http.Request) Role {
	if isProbe(r) {
		return RoleNone
	}
	if isProfile(r) {
		return RoleDestroy
	}
	_, pattern := o.mux.Handler(r)
	switch role, ok := o.roles[pattern]; {
	case ok:
		return role
	case r.Method == http.MethodGet || r.Method == http.MethodHead:
		return RoleRead
	}
	return RoleDestroy
}

// isProbe reports whether r is a health or readiness probe.
func isProbe(r *http.Request) bool {
	return r.URL.Path == "/healthz" || r.URL.Path == "/readyz" || r.URL.Path == "/" && r.Method == http.MethodOptions
}

// isScrape reports whether r asks for metrics.
func isScrape(r *http.Request) bool { return r.URL.Path == "/metrics" || r.URL.Path == "/metrics/all" }

func isProfile(r *http.Request) bool { return strings.HasPrefix(r.URL.Path, "/debug/") }

// isCrossOrigin reports whether a browser sent r on behalf of another origin. Such a page cannot read the response to a
// GET, but it could still trigger an expensive profile.
func isCrossOrigin(r *http.Request) bool {
	act := *r
	act.Method = http.MethodPost
	return http.NewCrossOriginProtection().Check(&act) != nil
}

// arrivedOnLoopback reports whether both ends of the request's connection are loopback addresses.
func arrivedOnLoopback(r *http.Request) bool {
	at, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return ok && flags.Loopback(at.String()) && remoteOf(r).IsLoopback()
}

func remoteOf(r *http.Request) netip.Addr {
	at, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return netip.Addr{}
	}
	return at.Addr().Unmap().WithZone("")
}

// hostAllowed guards against DNS rebinding: a name in the Host header must be listed in --ops-hosts. An IP address is
// safe, and so is a missing header, because browsers always send one.
func (o *Server) hostAllowed(hostport string) bool {
	return hostport == "" || HostIsAddress(hostport) || slices.ContainsFunc(o.cfg.Hosts, func(h string) bool {
		return strings.EqualFold(flags.HostOnly(h), flags.HostOnly(hostport))
	})
}

// HostIsAddress reports whether a Host header is an IP address or localhost,
// with any port.
func HostIsAddress(hostport string) bool {
	host := flags.HostOnly(hostport)
	if _, err := netip.ParseAddr(host); err == nil {
		return true
	}
	return strings.EqualFold(host, "localhost")
}

// HostIsLoopback reports whether a Host header is a loopback address or name.
func HostIsLoopback(hostport string) bool { return flags.IsLoopbackHost(flags.HostOnly(hostport)) }

// bearerOf returns a request's bearer token. The scheme's name is case-insensitive (RFC 9110, section 11.1).
func bearerOf(r *http.Request) (token string, ok bool) {
	scheme, token, ok := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.TrimLeft(token, " "), ok && strings.EqualFold(scheme, "Bearer")
}

// BearerIs reports whether the request's bearer token equals token. It compares in constant time.
func BearerIs(r *http.Request, token []byte) bool {
	given, ok := bearerOf(r)
	if !ok {
		return false
	}
	a, b := sha256.Sum256([]byte(given)), sha256.Sum256(token)
	return subtle.ConstantTimeCompare(a[:], b[:]) == 1
}
