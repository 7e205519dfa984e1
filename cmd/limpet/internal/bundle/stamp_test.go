package bundle

import (
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/clientversion"
)

func TestPagesGetTheirVersion(t *testing.T) {
	want := tree{ // @ is the tag
		"index.html": "<!doctype html><!-- <head> --><HEAD lang=en>@<title><script></title><script src=a.js></script>" + strings.Repeat("<p>", 200),
		"a/b.html":   "\uFEFF<!doctype html><header></header>@<script>f()</script>",
		"proof.html": "<head>site-verification",
	}
	p := &Page{Files: map[string][]byte{}}
	for name, text := range want {
		p.Files[name] = []byte(strings.Replace(text, "@", "", 1))
	}
	if err := p.Compress(t.Context()); err != nil {
		t.Fatal(err)
	}
	hash := p.hash()
	for _, c := range []struct{ current, minimum, build, version string }{
		{"", "1", "v1.2-3-g4f0c", "v1.2-3-g4f0c"}, {"7", "", "v1.2", "7"}, {"", "2", "v1.2", "2"},
		{"", "", "devel", "devel+" + hash}, {"", "", `a"b`, "devel+" + hash},
	} {
		got, err := p.Stamped(t.Context(), clientversion.Release{Current: c.current, Minimum: c.minimum}, c.build)
		if err != nil {
			t.Fatal(err)
		}
		for name, text := range want {
			if string(got.Files[name]) != strings.Replace(text, "@", `<meta name="limpet-version" content="`+c.version+`" data-page="`+hash+`">`, 1) {
				t.Errorf("%+v: %s is %s", c, name, got.Files[name])
			}
		}
		if !expandsTo(".br", got.Files["index.html.br"], got.Files["index.html"]) || !strings.Contains(string(got.Files[clientversion.PageFile]), hash) {
			t.Errorf("%+v: the compressed page or %s has another version", c, clientversion.PageFile)
		}
	}
	p.Files["a.js"] = nil
	if p.hash() == hash {
		t.Error("a page with another file has the same hash")
	}
}
