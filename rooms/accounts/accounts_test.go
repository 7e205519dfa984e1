package accounts

// The routes are tested on a cluster: in internal/program/site/routes, test/sim and web/test/accounts.mjs.

import (
	"crypto/ed25519"
	"encoding/base64"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/golang-jwt/jwt/v5"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/ops/signin"
)

func TestOnlyGamesWithAccountsLinkTheLibraries(t *testing.T) {
	for packages, want := range map[string]bool{".": true, "../host ../leaderboard ../matchmaking ../../serve ../../cmd/limpet": false} {
		out, err := exec.Command("go", strings.Fields("list -deps "+packages)...).Output()
		if err != nil {
			t.Fatal(err)
		}
		for _, library := range []string{"golang.org/x/oauth2", "github.com/coreos/go-oidc"} {
			if got := strings.Contains(string(out), library); got != want {
				t.Errorf("%s links %s: %v, want %v", packages, library, got, want)
			}
		}
	}
}

func TestInvalidConfigs(t *testing.T) {
	for name, cfg := range map[string]Config{
		"no secret":  {Providers: []Provider{Discord("id", "")}},
		"same name":  {Providers: []Provider{Google("a", "b"), Google("c", "d")}},
		"pretend":    {Providers: []Provider{{Name: "pretend", URL: "https://id.example", ClientID: "a", ClientSecret: "b"}}},
		"plain HTTP": {Providers: []Provider{{Name: "own", URL: "http://id.example", ClientID: "a", ClientSecret: "b"}}},
		"no scheme":  {Pages: []string{"game.example/play"}},
	} {
		if (&handler{providers: map[string]provider{}}).configure(cfg) == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestIDTokensAreVerified(t *testing.T) {
	public, key, _ := ed25519.GenerateKey(nil)
	_, otherKey, _ := ed25519.GenerateKey(nil)
	var up atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if issuer := "http://" + r.Host; up.Load() { // one response for all endpoints; the code is the ID token
			writeJSON(w, map[string]any{
				"issuer": issuer, "token_endpoint": issuer, "jwks_uri": issuer, "id_token_signing_alg_values_supported": []string{"EdDSA"},
				"keys":         []any{map[string]string{"kty": "OKP", "crv": "Ed25519", "x": base64.RawURLEncoding.EncodeToString(public)}},
				"access_token": "a", "id_token": r.FormValue("code"),
				"userinfo_endpoint": issuer, "sub": "7", "name": "Ann of UserInfo",
			})
		}
	}))
	defer server.Close()
	p := Provider{Name: "own", URL: server.URL, ClientID: "game", ClientSecret: "s"}.open()
	ctx := signin.WithHost(t.Context(), &signin.Host{Log: zerolog.Nop()})
	identify := func(key ed25519.PrivateKey, issuer string, changes jwt.MapClaims) (Login, error) {
		claims := jwt.MapClaims{"iss": server.URL, "aud": "game", "sub": "7", "name": "Ann", "nonce": "n", "exp": time.Now().Add(time.Hour).Unix()}
		maps.Copy(claims, changes)
		token, err := jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims).SignedString(key)
		if err != nil {
			t.Fatal(err)
		}
		return p.identify(ctx, &flow{Nonce: "n"}, url.Values{"code": {token}, "iss": {issuer}})
	}
	accepts := func(key ed25519.PrivateKey, issuer string, changes jwt.MapClaims) bool {
		login, err := identify(key, issuer, changes)
		return err == nil && login == Login{"own", "7", "Ann"}
	}
	if accepts(key, server.URL, nil) {
		t.Error("a provider that is down has signed a player in")
	}
	up.Store(true)
	if !accepts(key, server.URL, nil) {
		t.Error("a valid token was rejected")
	}
	if accepts(otherKey, server.URL, nil) || accepts(key, "https://other.example", nil) {
		t.Error("another key or issuer was accepted")
	}
	for _, changes := range []jwt.MapClaims{{"aud": "other"}, {"iss": "https://other.example"}, {"nonce": ""}, {"exp": 1}} {
		if accepts(key, server.URL, changes) {
			t.Errorf("a token with %v was accepted", changes)
		}
	}
	for _, want := range []Login{{"own", "7", "Ann of UserInfo"}, {"own", "8", ""}} {
		if got, err := identify(key, server.URL, jwt.MapClaims{"sub": want.Subject, "name": nil}); err != nil || got != want {
			t.Errorf("a token without a name: %v, %v; want %v", got, err, want)
		}
	}
}

func TestAnIssuerOfManyTenants(t *testing.T) {
	public, key, _ := ed25519.GenerateKey(nil)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		base := "http://" + r.Host
		writeJSON(w, map[string]any{
			"issuer": base + "/{tenantid}/v2.0", "token_endpoint": base, "jwks_uri": base, "id_token_signing_alg_values_supported": []string{"EdDSA"},
			"keys":         []any{map[string]string{"kty": "OKP", "crv": "Ed25519", "x": base64.RawURLEncoding.EncodeToString(public)}},
			"access_token": "a", "id_token": r.FormValue("code"),
		})
	}))
	defer server.Close()
	for _, c := range []struct{ path, issuer, want string }{
		{"/common/v2.0", server.URL + "/school/v2.0", "school/7"},
		{"/common/v2.0", server.URL + "/office/v2.0", ""},
		{"/common/v2.0", "https://other.example/school/v2.0", ""},
		{"/common/v1.0", server.URL + "/school/v2.0", ""},
	} {
		claims := jwt.MapClaims{"iss": c.issuer, "tid": "school", "aud": "game", "sub": "7", "exp": time.Now().Add(time.Hour).Unix()}
		token, err := jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims).SignedString(key)
		if err != nil {
			t.Fatal(err)
		}
		p := Provider{Name: "own", URL: server.URL + c.path, ClientID: "game", ClientSecret: "s"}.open()
		if got, err := p.identify(t.Context(), &flow{}, url.Values{"code": {token}}); got.Subject != c.want {
			t.Errorf("%v: got %v, %v", c, got, err)
		}
	}
}

func TestPlayersChooseALoginWhereThatIsOffered(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		prompt := strings.Split(r.URL.Path, "/")[1]
		writeJSON(w, map[string]any{"issuer": "http://" + r.Host + "/" + prompt, "prompt_values_supported": []string{prompt}})
	}))
	defer server.Close()
	google := &openID{Provider: Google("id", "secret")}
	google.discovered.Store(new(oidc.Provider)) // so that it makes no request
	offering := func(prompt string) *openID { return &openID{Provider: Provider{URL: server.URL + "/" + prompt}} }
	for p, want := range map[*openID]bool{google: true, offering("select_account"): true, offering("login"): false} {
		if to, err := p.authorize(t.Context(), &flow{}, ""); err != nil || strings.Contains(to, "prompt=select_account") != want {
			t.Errorf("%s: %s, %v", p.URL, to, err)
		}
	}
}

func TestSpaceAroundCredentialsIsIgnored(t *testing.T) {
	h := &handler{providers: map[string]provider{}}
	err := h.configure(Config{Providers: []Provider{Discord(" id", "secret\r\n"), Google("\n", "\n")}})
	if err != nil || len(h.providers) != 1 || h.providers["discord"] != Discord("id", "secret").open() {
		t.Errorf("%v, %v", h.providers, err)
	}
}
