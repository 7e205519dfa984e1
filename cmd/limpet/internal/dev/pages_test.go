package dev

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/test/support/wait"
)

// newSite serves the pages of a game.
func newSite(t *testing.T, files map[string]string) (*Cluster, *text) {
	t.Helper()
	dir, out := t.TempDir(), &text{}
	for name, text := range files {
		game{t, dir}.write(name, text)
	}
	c := &Cluster{out: NewTerminal(out), cfg: Config{Pages: dir}}
	if err := c.openPages(t.Context()); err != nil {
		t.Fatal(err)
	}
	b, ended := c.pages.builder, make(chan error)
	go func() { ended <- b.run(t.Context(), false) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return c, out
}

// open requests a path as a browser's address bar does.
func open(c *Cluster, path string) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, path, nil)
	r.Header.Set("Accept", "text/html")
	c.site().ServeHTTP(w, r)
	return w
}

func TestPagesFollowTheirSources(t *testing.T) {
	c, out := newSite(t, map[string]string{"index.html": "<script type=module src=/main.ts></script>", "main.ts": "first()"})
	script := func(path string) string {
		return regexp.MustCompile(`/main\.\w+\.js`).FindString(open(c, path).Body.String())
	}
	g, first := game{t, c.cfg.Pages}, script("/room/crabs")
	g.write("main.ts", "let a <b>")
	for range 2 {
		if got := open(c, "/").Body.String(); !strings.Contains(got, "let a &lt;b&gt;") || !strings.Contains(got, pageScriptTag(c.pages.builder.last.Load().sum)) {
			t.Errorf("a page that does not build: %s", got)
		}
	}
	g.write("main.ts", "second(process.env.HOST)")
	for path, want := range map[string]string{script("/"): "second(", first: "first()"} {
		if got := open(c, path).Body.String(); !strings.Contains(got, want) {
			t.Errorf("%q lacks %s: %s", path, want, got)
		}
	}
	if s := out.String(); strings.Count(s, "let a <b>") != 1 || !strings.Contains(s, "process.env.HOST is not defined") {
		t.Errorf("the terminal says %q", s)
	}
	g.write("404.html", "lost")
	if w := open(c, "/room/crabs"); w.Code != http.StatusNotFound || !strings.HasPrefix(w.Body.String(), "lost") {
		t.Errorf("with 404.html: %d %s", w.Code, w.Body)
	}
}

func TestPagesOfTheGame(t *testing.T) {
	c, out := newSite(t, map[string]string{"index.html": "<p>mine</p>", "b.html": "<script src=main.ts></script>", "main.ts": "ran(1 as number)",
		"a.txt": "a", "tiles.tsx": "<?xml?>", "tls.key": "secret"})
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("secret"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(secret, filepath.Join(c.cfg.Pages, "link")); err != nil {
		t.Fatal(err)
	}
	site := c.site()
	for range 2 {
		for path, want := range map[string]struct {
			status int
			begins string
			kind   string
		}{
			"/":                 {http.StatusOK, "<p>mine</p><script type=\"module\" async src=\"/dev/page.js\"", "text/html"},
			"/a.txt":            {http.StatusOK, "a", "text/plain"},
			"/client/limpet.js": {http.StatusOK, "export ", "text/javascript"},
			"/main.ts":          {http.StatusOK, "// main.ts\nran(1)", "text/javascript"},
			"/tls.key":          {http.StatusNotFound, "tls.key is not served: it is not part of the built page", ""},
			"/A.txt":            {http.StatusNotFound, "A.txt is not served: the file is named a.txt", ""},
			"/tiles.tsx":        {http.StatusOK, "<?xml?>", ""},
			"/main.js":          {http.StatusNotFound, "", ""}, // of the demo
			"/link":             {http.StatusForbidden, "link is not served: link is a symbolic link", ""},
		} {
			w := httptest.NewRecorder()
			site.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
			if w.Code != want.status || !strings.HasPrefix(w.Body.String(), want.begins) || strings.Contains(w.Body.String(), "secret") ||
				!strings.HasPrefix(w.Header().Get("Content-Type"), want.kind) {
				t.Errorf("%s: %d %v %q", path, w.Code, w.Header(), w.Body)
			}
		}
	}
	if s := out.String(); strings.Count(s, "tls.key is not served") != 1 {
		t.Errorf("the terminal says %q", s)
	}
	c.cfg.Pages = filepath.Join(c.cfg.Pages, "none")
	if err := c.openPages(t.Context()); err == nil || !strings.Contains(err.Error(), "none") {
		t.Errorf("a folder that is not there: %v", err)
	}
}

// TestPagesHearNews: an open page is told what it shows, and of each change.
func TestPagesHearNews(t *testing.T) {
	var n news
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { n.serve(t.Context(), w, r) }))
	defer server.Close()
	socket, _, err := websocket.DefaultDialer.Dial(strings.Replace(server.URL, "http", "ws", 1), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	for _, want := range []notice{{}, {Build: "undefined: x"}, {Pages: 1 << 63}} {
		n.change(func(now *notice) { *now = want })
		var got notice
		for got != want {
			if err := socket.ReadJSON(&got); err != nil {
				t.Fatalf("%v while waiting for %+v", err, want)
			}
		}
	}
	socket.Close()
	wait.For(t, "the page is forgotten", func() error {
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.readers != 0 {
			return errors.New("it is not")
		}
		return nil
	})
}

func TestPagesAreWatchedWithWhatTheyImport(t *testing.T) {
	c, _ := newSite(t, map[string]string{"main.ts": "import '../shared'", "../shared.ts": "", "a.html": "<script src=main.ts></script>"})
	g, links := game{t, c.cfg.Pages}, game{t, t.TempDir()}
	links.link("web", g.dir)
	for file, counts := range map[string]bool{"index.html": true, "_parts/a.css": true, "#index.html#": false, "types.d.ts": false} {
		linked := place{path: filepath.Join(links.dir, "web"), kind: pageTree}
		before := sumOf(linked)
		if g.write(file, "x"); (sumOf(linked) != before) != counts {
			t.Errorf("%s counts: %t", file, !counts)
		}
	}
	open(c, "/a.html")
	if g.write("../shared.ts", "changed()"); !strings.Contains(open(c, "/main.ts").Body.String(), "changed()") {
		t.Error("a change outside the web directory is not noticed")
	}
}

func TestPagesAreServedFromAFolderThatWasMadeAgain(t *testing.T) {
	c, _ := newSite(t, map[string]string{"a.txt": "old"})
	if err := os.RemoveAll(c.cfg.Pages); err != nil {
		t.Fatal(err)
	}
	game{t, c.cfg.Pages}.write("a.txt", "new")
	w := httptest.NewRecorder()
	if c.site().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/a.txt", nil)); w.Body.String() != "new" {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}
