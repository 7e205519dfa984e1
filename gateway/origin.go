package gateway

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/limpet-games/limpet/gateway/internal/origin"
	"github.com/limpet-games/limpet/wire"
)

// CheckOrigin returns an error if s cannot be listed in Config.Origins.
func CheckOrigin(s string) error { return origin.Validate(s) }

const foreignHostText = "limpet dev serves only localhost, IP addresses and the hosts in --origins"

// originQuery is the query parameter with which a web client asks whether its origin is allowed. Browsers do not reveal
// why a handshake failed.
const originQuery = "limpet-origin"

// parseOriginQuery reports whether a request is an origin query, and returns the origin that it names.
func parseOriginQuery(r *http.Request) (named string, asks bool) {
	if !strings.Contains(r.URL.RawQuery, originQuery) {
		return "", false
	}
	q := r.URL.Query()
	return q.Get(originQuery), q.Has(originQuery)
}

// serveOriginQuery responds to an origin query. Any origin may read the response. Its depth is the number of segments in the
// request's path, from which a client learns the prefix that a proxy has removed.
func (g *Gateway) serveOriginQuery(w http.ResponseWriter, r *http.Request, named string) {
	if sent := r.Header.Get("Origin"); sent != "" { // browsers omit it if page and gateway have the same host
		named = sent
	}
	w.Header().Set("Access-Control-Allow-Origin", "*")
	allowed := named == "" || g.origins.Check(named, r.Host) == nil
	segments := strings.FieldsFunc(r.URL.EscapedPath(), func(c rune) bool { return c == '/' })
	writeJSON(w, http.StatusOK, fmt.Sprintf(`{"protocol":%q,"allowed":%t,"depth":%d}`, wire.Subprotocol, allowed, len(segments)))
}
