package dev

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/gateway/auth"
	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/internal/node/supervisor"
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
}

func TestALoginKeepsGuestsOutOfAGameWithoutAccounts(t *testing.T) {
	keys, jwks := Auth{Keys: []string{"ES256:x.pem"}}, Auth{JWKS: "https://x.example"}
	for _, c := range []struct {
		auth   Auth
		kind   string
		guests bool
	}{
		{Auth{}, "tug", true}, {Auth{Issuer: "me"}, "tug", true}, {keys, "tug", false}, {jwks, "tug", false},
		{keys, userroom.AccountKind, true}, {jwks, userroom.AccountKind, true},
	} {
		game := []string{"sh", "-c", `echo '{"build":"v1","kinds":[{"kind":"` + c.kind + `"}],"data":{}}'`}
		cluster := &Cluster{cfg: Config{Roomd: "game", Auth: c.auth}, out: NewTerminal(io.Discard)}
		flags := append(c.auth.flags("f"), cluster.guestFlags(t.Context(), game)...)
		if slices.Contains(flags, "--guests") != c.guests || slices.Contains(flags, "--insecure-anonymous") || !slices.Contains(flags, "HS256:f") {
			t.Errorf("%+v: %q", c, flags)
		}
	}
}
