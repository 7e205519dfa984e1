package pages

import (
	"net/http"
	"testing"
	"testing/fstest"

	"github.com/rs/zerolog"
)

const opens = "Accept: text/html,*/*;q=0.8"

func TestDeepLinksOpenTheIndex(t *testing.T) {
	files := named("index.html", "levels/index.html", "docs/help.html")
	h := New(files, zerolog.Nop())
	for _, c := range []struct {
		line, accept string
		status       int
	}{
		{"GET /room/crabs", opens, 200}, {"GET /room/crabs/", opens, 200}, {"GET /user/ada.l?a=1", opens, 200},
		{"GET /room/crabs", "Accept: */*", 404}, {"POST /room/crabs", opens, 404}, {"GET /gone.png", opens, 404},
		{"GET /gone.html", opens, 404}, {"GET /.env", opens, 404}, {"GET /.well-known/a", opens, 404}, {"GET /levels", opens, 301},
	} {
		if w := request(h, c.line, c.accept); w.Code != c.status || (w.Body.String() == "index.html") != (c.status == 200) {
			t.Errorf("%s, %s: %d %q", c.line, c.accept, w.Code, w.Body)
		}
	}
	if w := request(h, "GET /docs/help", opens); w.Code != 200 || w.Body.String() != "docs/help.html" {
		t.Errorf("a page without its extension: %d %q", w.Code, w.Body)
	}
	only := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { h.ServeHTTP(w, FilesOnly(r)) })
	if w := request(only, "GET /room/crabs", opens); w.Code != 404 {
		t.Errorf("files only: %d", w.Code)
	}
	files["404.html"] = &fstest.MapFile{Data: []byte("lost")}
	if w := request(h, "GET /room/crabs", opens); w.Code != 404 || w.Body.String() != "lost" {
		t.Errorf("with 404.html: %d %q", w.Code, w.Body)
	}
}

func TestDeepLinksKeepRelativeURLsWorking(t *testing.T) {
	for _, c := range []struct{ path, page, want string }{
		{"/a/b/c", "<!-- a --><!DOCTYPE html>\n<html lang=en><head><script src=a.js>", `<!-- a --><!DOCTYPE html>` + "\n" +
			`<html lang=en><head><base href="../../">` + keepFragments + `<script src=a.js>`},
		{"/a/b%2Fc", `<header><img src="./a.png">`, `<base href="../">` + keepFragments + `<header><img src="./a.png">`},
		{"/a/b", `<meta http-equiv=Content-Security-Policy><img src=a.png>`, `<base href="../"><meta http-equiv=Content-Security-Policy><img src=a.png>`},
		{"/a", "<script src=a.js>", ""},
		{"/a/b", `<script src="/a.js"></script><a href="#top"><link href="https://a.example/a.css"><link href="data:,">`, ""},
		{"/a/b", `<base href="/"><script src=a.js>`, ""},
	} {
		if c.want == "" {
			c.want = c.page
		}
		h := New(fstest.MapFS{"index.html": {Data: []byte(c.page)}}, zerolog.Nop())
		if got := request(h, "GET "+c.path, opens).Body.String(); got != c.want {
			t.Errorf("%s: %s, want %s", c.path, got, c.want)
		}
	}
}

func TestDeepLinksPreferTheFallbackPage(t *testing.T) {
	h := New(named("index.html", "help.html", "200.html", "404.html"), zerolog.Nop())
	for path, want := range map[string]string{"/": "index.html", "/help": "help.html", "/room/crabs": "200.html", "/gone.png": "404.html"} {
		if w := request(h, "GET "+path, opens); w.Body.String() != want || (w.Code == http.StatusOK) == (want == "404.html") {
			t.Errorf("%s: %d %q, want %s", path, w.Code, w.Body, want)
		}
	}
	if w := request(New(named("200.html"), zerolog.Nop()), "GET /", opens); w.Body.String() != "200.html" {
		t.Errorf("without an index: %d %q", w.Code, w.Body)
	}
}
