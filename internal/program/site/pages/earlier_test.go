package pages

import (
	"net/http"
	"testing"

	"github.com/rs/zerolog"
)

func TestFilesOfEarlierBuildsComeLast(t *testing.T) {
	h := New(named("index.html", "a.js", ".earlier/a.js", ".earlier/a.js.gz", ".earlier/b.js", ".earlier/b.js.gz", ".earlier/help", ".earlier/.env"), zerolog.Nop())
	const gzip, missing = "Accept-Encoding: gzip", "404 page not found\n"
	for _, c := range []struct{ path, header, want string }{
		{"/a.js", gzip, "a.js"}, {"/b.js", "Accept: */*", ".earlier/b.js"}, {"/b.js", gzip, ".earlier/b.js.gz"},
		{"/help", opens, "index.html"}, {"/.earlier/a.js", gzip, missing}, {"/.env", gzip, missing},
	} {
		if got := request(h, "GET "+c.path, c.header).Body.String(); got != c.want {
			t.Errorf("%s, %s: got %q, want %q", c.path, c.header, got, c.want)
		}
	}
	current := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { h.ServeHTTP(w, CurrentOnly(r)) })
	if w := request(current, "GET /b.js"); w.Code != http.StatusNotFound {
		t.Errorf("with current files only: %d", w.Code)
	}
}
