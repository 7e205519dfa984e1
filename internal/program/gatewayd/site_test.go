package gatewayd

import (
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/rs/zerolog"
)

func TestSiteSettingsAreChecked(t *testing.T) {
	dir := t.TempDir()
	for _, c := range [][]string{
		{"--pages: open", "--pages", filepath.Join(dir, "none")},
		{"mutually exclusive", "--pages", dir, "--demo"},
		{"want a domain name", "--domain", "https://play.test"},
		{"--listen :443 is reachable", "--domain", "play.test"},
		{"needs --acme-data", "--domain", "play.test", "--guests"},
		{"--domain excludes", "--domain", "play.test", "--guests", "--insecure-no-tls"},
		{"only one IP address", "--domain", "192.0.2.1,2001:db8::1", "--guests", "--acme-data", dir},
		{"or off", "--canonical-host", "https://play.test"},
		{"want an address", "--acme-email", "ops"},
		{"needs --domain or --tls-cert", "--listen-http", ":80"},
	} {
		var said strings.Builder
		if status := Command(append([]string{"describe"}, c[1:]...), io.Discard, &said); status != 2 || !strings.Contains(said.String(), c[0]) {
			t.Errorf("%v: status %d: %s", c[1:], status, &said)
		}
	}
}

func TestEmbeddedPages(t *testing.T) {
	p := pageFlags{isolated: true, embedded: fstest.MapFS{"index.html": {Data: []byte("mine")}, "client/own.js": {Data: []byte("own")}}}
	h := p.handler(zerolog.Nop())
	for path, want := range map[string]string{"/": "mine", "/client/own.js": "own", "/client/limpet.js": "export ", "/main.js": "404"} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		if !strings.Contains(w.Body.String(), want) || w.Header().Get("Cross-Origin-Embedder-Policy") != "require-corp" {
			t.Errorf("%s: %v %.100q", path, w.Header(), w.Body)
		}
	}
}
