package pages

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/rs/zerolog"
)

// request serves "METHOD TARGET" with headers of the form "Name: value".
func request(h http.Handler, line string, headers ...string) *httptest.ResponseRecorder {
	method, target, _ := strings.Cut(line, " ")
	w, r := httptest.NewRecorder(), httptest.NewRequest(method, target, nil)
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Add(name, value)
	}
	h.ServeHTTP(w, r)
	return w
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// named returns files that contain their own names.
func named(names ...string) fstest.MapFS {
	files := fstest.MapFS{}
	for _, name := range names {
		files[name] = &fstest.MapFile{Data: []byte(name)}
	}
	return files
}

func TestResponses(t *testing.T) {
	const js = "main.0123456789abcdef.js"
	files := named("index.html", js, js+".br", js+".gz", "assets/player-standing.PNG", "levels/index.html", "art/é b#.glb",
		".env", ".git/config", "art/.secret", ".well-known/security.txt", ".well-known/.secret", "art/.well-known/x",
		"Build/game.wasm.br", "Build/game.data.gz", "level.json.gz", "game.pck")
	dir := t.TempDir()
	must(t, os.CopyFS(dir, files))
	for _, c := range []struct {
		line, send string
		status     int
		body, want string // headers are separated by "|"
	}{
		{"GET /", "", 200, "index.html", "Content-Type: text/html; charset=utf-8|Cache-Control: no-cache|Last-Modified: "},
		{"HEAD /index.html", "", 200, "", "Content-Length: 10|Accept-Ranges: bytes|X-Content-Type-Options: nosniff"},
		{"GET /" + js, "", 200, js, "Cache-Control: public, max-age=31536000, immutable|Content-Encoding: |Vary: Accept-Encoding"},
		{"GET /" + js, "Accept-Encoding: gzip, deflate, br", 200, js + ".br",
			"Content-Encoding: br|Content-Length: 27|Content-Type: text/javascript; charset=utf-8"},
		{"GET /" + js, "Accept-Encoding: GZIP;q=0.5, br; q=0", 200, js + ".gz", "Content-Encoding: gzip"},
		{"GET /" + js, "Accept-Encoding: br;q=0, *", 200, js + ".gz", "Content-Encoding: gzip"},
		{"GET /" + js, "Accept-Encoding: identity", 200, js, "Content-Encoding: "},
		{"GET /" + js, "Accept-Encoding: br|Range: bytes=-3", 206, ".br", "Content-Encoding: br|Content-Range: bytes 24-26/27"},
		{"GET /" + js, "Accept-Encoding: br|Range: bytes=99-", 416, "*", "Content-Encoding: |Cache-Control: "},
		{"GET /game.pck", "Range: bytes=1-3", 206, "ame", "Content-Type: application/octet-stream"},
		{"GET /game.pck", `Range: bytes=1-3|If-Range: "other"`, 200, "game.pck", ""},
		{"GET /game.pck", "Range: bytes=0-1,3-4", 200, "game.pck", ""},
		{"GET /game.pck", "If-Modified-Since: Fri, 01 Jan 2100 00:00:00 GMT", 200, "game.pck", ""},
		{"GET /assets/player-standing.PNG", "", 200, "*", "Content-Type: image/png|Cache-Control: no-cache"},
		{"GET /art/%C3%A9%20b%23.glb?v=1", "", 200, "art/é b#.glb", "Content-Type: model/gltf-binary"},
		{"GET /Build/game.wasm.br", "", 200, "*", "Content-Type: application/wasm|Content-Encoding: br"},
		{"GET /Build/game.data.gz", "", 200, "*", "Content-Type: application/octet-stream|Content-Encoding: gzip"},
		{"GET /level.json.gz", "Accept-Encoding: gzip", 200, "*", "Content-Type: application/gzip|Content-Encoding: "},
		{"GET /levels/", "", 200, "levels/index.html", ""},
		{"GET /levels?room=1", "", 301, "", "Location: ./levels/?room=1"},
		{"GET /.well-known/security.txt", "", 200, "*", ""},
		{"GET /favicon.ico", "", 204, "", ""},
		{"POST /", "", 405, "*", "Allow: GET, HEAD"},
		{"POST /login", "", 404, "*", ""},
		{"GET /gone.0123456789abcdef.js", "", 404, "*", "Cache-Control: no-cache"},
	} {
		for _, from := range []fs.FS{files, Dir(dir)} {
			w := request(New(from, zerolog.Nop()), c.line, strings.Split(c.send, "|")...)
			if w.Code != c.status || c.body != "*" && w.Body.String() != c.body {
				t.Errorf("%T: %s %s: %d %q", from, c.line, c.send, w.Code, w.Body)
			}
			for header := range strings.SplitSeq(c.want, "|") {
				if name, value, _ := strings.Cut(header, ": "); w.Header().Get(name) != value {
					t.Errorf("%T: %s %s: %s is %q, want %q", from, c.line, c.send, name, w.Header().Get(name), value)
				}
			}
		}
	}
	for _, path := range []string{"art/", "art", ".env", "%2eenv", ".git/config", "art/.secret", ".well-known/.secret", "art/.well-known/x",
		"art%5c.secret", "art/%2e%2e/.env", "../x", "/index.html", "game.pck/", "game.pck/x", "a%00", "%ff", strings.Repeat("x", 300)} {
		for _, from := range []fs.FS{files, Dir(dir)} {
			if w := request(New(from, zerolog.Nop()), "GET /"+path); w.Code != http.StatusNotFound {
				t.Errorf("%T: /%s: %d %q", from, path, w.Code, w.Body)
			}
		}
	}
}

func TestOwnPageForNotFound(t *testing.T) {
	if w := request(New(named("404.html"), zerolog.Nop()), "GET /x"); w.Code != http.StatusNotFound || w.Body.String() != "404.html" {
		t.Errorf("%d %q", w.Code, w.Body)
	}
}

func TestETagsFollowTheContent(t *testing.T) {
	top := t.TempDir()
	current := filepath.Join(top, "current")
	publish := func(build, text string) { // with the same size and time
		file := filepath.Join(top, build, "index.html")
		must(t, os.CopyFS(filepath.Dir(file), fstest.MapFS{"index.html": {Data: []byte(text)}, "index.html.gz": {Data: []byte("gz")}}))
		must(t, os.Chtimes(file, time.Time{}, time.Unix(1, 0)))
		must(t, os.Symlink(build, current+".new"))
		must(t, os.Rename(current+".new", current))
	}
	h := New(Dir(current), zerolog.Nop())
	publish("1", "one")
	cached := "If-None-Match: " + request(h, "GET /").Header().Get("ETag")
	if w := request(h, "GET /", cached, "Accept-Encoding: gzip"); w.Body.String() != "gz" {
		t.Errorf("another encoding: %d %q", w.Code, w.Body)
	}
	publish("2", "two")
	if w := request(h, "GET /", cached); w.Body.String() != "two" {
		t.Errorf("the next build: %d %q", w.Code, w.Body)
	}
	publish("3", "one")
	if w := request(h, "GET /", cached); w.Code != http.StatusNotModified || w.Header().Get("Vary") == "" {
		t.Errorf("the same content again: %d %v", w.Code, w.Header())
	}
	must(t, os.WriteFile(filepath.Join(current, "index.html"), []byte("new"), 0o600))
	must(t, os.Chtimes(filepath.Join(current, "index.html.gz"), time.Time{}, time.Unix(1, 0)))
	if w := request(h, "GET /", cached, "Accept-Encoding: gzip"); w.Body.String() != "new" {
		t.Errorf("a file that was edited without its sibling: %d %q", w.Code, w.Body)
	}
}

func TestLinksStayInside(t *testing.T) {
	top := t.TempDir()
	must(t, os.CopyFS(top, named("secret", "web/a.txt")))
	web := filepath.Join(top, "web")
	h := New(Dir(web), zerolog.Nop())
	for name, to := range map[string]string{"inside": "a.txt", "up": "../secret", "absolute": filepath.Join(top, "secret"), "parent": "..",
		"loop": "loop", "a.txt.br": "../secret"} {
		must(t, os.Symlink(to, filepath.Join(web, name)))
	}
	for path, want := range map[string]int{"inside": 200, "a.txt": 200, "up": 404, "absolute": 404, "parent/secret": 404, "loop": 404} {
		if w := request(h, "GET /"+path, "Accept-Encoding: br"); w.Code != want || w.Body.String() == "secret" {
			t.Errorf("/%s: %d %q", path, w.Code, w.Body)
		}
	}
}
