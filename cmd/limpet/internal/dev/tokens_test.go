package dev

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/gateway/auth"
	"github.com/limpet-games/limpet/internal/supervisor"
)

// TestTokensForTrying: gateways take them, beside those of the game's own keys.
func TestTokensForTrying(t *testing.T) {
	c := &Cluster{cfg: Config{Data: t.TempDir(), Auth: Auth{Issuer: "me", Audience: "mygame"}}}
	if err := supervisor.EnsureSecret(c.path(tokenKey)); err != nil {
		t.Fatal(err)
	}
	gateway, err := auth.New(auth.Config{Files: []auth.KeyFile{{Algorithm: auth.HS256, Path: c.path(tokenKey)}}, Issuer: "me", Audience: "mygame"})
	if err != nil {
		t.Fatal(err)
	}
	ask := func(query url.Values) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		c.serveToken(w, httptest.NewRequest(http.MethodGet, "/dev/token?"+query.Encode(), nil))
		return w
	}
	w := ask(url.Values{"user": {"änn&"}, "claims": {`{"skill": 7, "limpet": {"kinds": ["duel"]}}`}})
	who, err := gateway.Verify(t.Context(), w.Body.Bytes())
	if err != nil || who.User != "änn&" || !slices.Equal(who.Kinds, []string{"duel"}) || !strings.Contains(string(who.Claims), `"skill":7`) {
		t.Errorf("%+v, %v", who, err)
	}
	for _, bad := range []url.Values{{}, {"user": {"ann"}, "claims": {"3"}}, {"user": {"ann"}, "claims": {"null"}}} {
		if w := ask(bad); w.Code != http.StatusBadRequest {
			t.Errorf("%v: %d %s", bad, w.Code, w.Body)
		}
	}
	for _, a := range []struct {
		Auth
		guests bool
	}{{Auth{}, true}, {Auth{Issuer: "me"}, true}, {Auth{Keys: []string{"ES256:x.pem"}}, false}, {Auth{JWKS: "https://x.example"}, false}} {
		if flags := a.flags("f", false); slices.Contains(flags, "--guests") != a.guests || slices.Contains(flags, "--insecure-anonymous") || !slices.Contains(flags, "HS256:f") {
			t.Errorf("%+v: %q", a.Auth, flags)
		}
	}
}
