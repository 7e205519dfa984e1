package gatewayd

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/gateway/auth"
	"github.com/limpet-games/limpet/internal/node/daemon"
)

func TestGuestsFlag(t *testing.T) {
	if a := (authFlags{guests: true}); a.check("0.0.0.0:443") != nil {
		t.Error("a public gateway with --guests does not start")
	}
	if a := (authFlags{guests: true, anonymous: true}); a.check("0.0.0.0:443") == nil {
		t.Error("--guests and --insecure-anonymous are accepted together")
	}
}

// TestAnonymous: only limpet dev lets players in without a token beside those who have one, which must be good.
func TestAnonymous(t *testing.T) {
	a := authFlags{anonymous: true, keys: []string{"HS256:secret"}}
	if err := a.check("127.0.0.1:0"); err == nil {
		t.Error("keys and --insecure-anonymous are taken together")
	}
	if a.dev = true; a.check("127.0.0.1:0") != nil {
		t.Error("limpet dev's gateway does not start")
	}
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(strings.Repeat("s", 32)), 0o600); err != nil {
		t.Fatal(err)
	}
	v, err := auth.New(auth.Config{Files: []auth.KeyFile{{Algorithm: auth.HS256, Path: secret}}})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		anonymous bool
		token     string
		ok        bool
	}{{true, "", true}, {true, "forged", false}, {false, "", false}} {
		a.anonymous = c.anonymous
		if _, err := a.verify(v)(t.Context(), []byte(c.token)); (err == nil) != c.ok {
			t.Errorf("%+v: %v", c, err)
		}
	}
	if a.verify(nil) != nil {
		t.Error("a gateway without keys asks for tokens")
	}
}

// A page written for limpet dev sends whatever /dev/token returns as its token.
func TestDevTokenIsEmptyForGuests(t *testing.T) {
	s := settings{auth: authFlags{guests: true}}
	site, err := s.site(&daemon.Wiring{})
	if err != nil {
		t.Fatal(err)
	}
	w := httptest.NewRecorder()
	site.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/dev/token?user=ann", nil))
	if w.Code != http.StatusOK || w.Body.Len() > 0 {
		t.Errorf("%d %q", w.Code, w.Body)
	}
}
