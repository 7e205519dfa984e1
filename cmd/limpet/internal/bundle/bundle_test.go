package bundle

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// warns checks that a page has exactly one warning with each text, and no others.
func warns(t *testing.T, p *Page, want ...string) {
	t.Helper()
	left := slices.Clone(p.Warnings)
	for _, text := range want {
		if i := slices.IndexFunc(left, func(w string) bool { return strings.Contains(filepath.ToSlash(w), text) }); i >= 0 {
			left = slices.Delete(left, i, i+1)
		} else {
			t.Errorf("no warning with %s", text)
		}
	}
	if len(left) > 0 {
		t.Errorf("other warnings:\n%s", strings.Join(left, "\n"))
	}
}

func TestABuildScriptSelectsTheBundler(t *testing.T) {
	const vite = `{"scripts": {"build": "tsc && vite build"}}`
	for _, c := range []struct {
		files      tree
		flag, want string
	}{
		{tree{"vite.config.js": ""}, Auto, BuiltIn},
		{tree{"package.json": `{"scripts": {"build": "tsc --noEmit"}}`}, Auto, BuiltIn},
		{tree{"package.json": vite}, Auto, NPM},
		{tree{"package.json": "\uFEFF" + `{"scripts": {"build": "webpack"}}`}, "", NPM},
		{tree{"package.json": vite}, None, None},
		{tree{"package.json": `{"scripts": {"build": "vite build"}, "limpet": {"bundler": "limpet"}}`}, Auto, BuiltIn},
		{tree{"package.json": `{"limpet": {"bundler": "vite"}}`}, Auto, ""},
		{tree{"package.json": `{"scripts"`}, Auto, ""},
	} {
		write(t, c.files)
		if got, _, err := (Project{Dir: "my web", Bundler: c.flag}).Choose(); got != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%v, %q: %q, %v; want %q", c.files, c.flag, got, err, c.want)
		}
	}
}

func TestNewGamesNeedNoNode(t *testing.T) {
	for _, template := range []string{"project", "react", "phaser"} {
		if got, _, err := (Project{Dir: "../starter/" + template + "/web"}).Choose(); got != BuiltIn {
			t.Errorf("%s: %q, %v", template, got, err)
		}
	}
}

func TestOutputIsWhereTheScriptHasWritten(t *testing.T) {
	const files = "index.html src/index.html src/main.js dist/index.html dist/main.js src/www/index.html src/www/a/index.html src/www/a.js"
	for _, c := range []struct{ written, newest, want, leftOver string }{
		{"src/www/a/index.html src/www/index.html src/main.js", "", "src/www", "a.js"},
		{"dist/main.js", "", "dist", "index.html"},
		{"", "dist/main.js", "dist", "index.html main.js"},
		{"", "src/main.js", "", ""},
		{"index.html", "", "", ""},
		{"dist/index.html src/www/index.html", "", "", ""},
	} {
		all := tree{}
		for name := range strings.FieldsSeq(files) {
			all[name] = name
		}
		write(t, all)
		before := takeSnapshot("my web")
		for name := range strings.FieldsSeq(c.written + " " + c.newest) {
			touch(t, filepath.Join("my web", name), time.Now().Add(time.Hour))
		}
		after := takeSnapshot("my web")
		if c.written == "" {
			before = after
		}
		written := after.since(before)
		got, err := after.output(written)
		if got != c.want || (err != nil) != (c.want == "") || err == nil && strings.Join(after.leftOver(got, written), " ") != c.leftOver {
			t.Errorf("%+v: %q, %v, left over: %q", c, got, err, after.leftOver(got, written))
		}
	}
}

func touch(t *testing.T, file string, to time.Time) {
	t.Helper()
	if err := os.Chtimes(file, to, to); err != nil {
		t.Fatal(err)
	}
}

func TestJavaScriptThatNeedsABundlerGetsOne(t *testing.T) {
	p := built(t, tree{
		"index.html": "<script type=module src=main.js></script><script type=module src=plain.js></script>\n" +
			"<script type=module>import 'inline'; f('</' + 'script>')</script>",
		"main.js": "import './game.js'; import('./level.js'); new Worker(new URL('./w.js', import.meta.url)); import('node:fs')",
		"game.js": "import 'pack'", "level.js": "level()", "w.js": "import './rules'", "rules.js": "rules()",
		"plain.js": "import './lib.js'", "lib.js": "lib()", "unused.js": "import 'pack'",
		"env.html": "<script type=module src=env.js></script>", "env.js": "f(import.meta.env.MODE, import.meta.url)",
		"node_modules/pack/index.js": "module.exports = pack(import.meta.url)", "node_modules/inline/index.js": "inline()",
	})
	holds(t, p, tree{
		"index.html": "main.#.js\nsrc=plain.js\ninline()\n<\\/script>", "main.#.js": "pack(\nlevel()\n./w.#.js", "w.#.js": "rules()",
		"plain.js": "./lib.js", "lib.js": "lib()", "env.html": "env.#.js", "env.#.js": `f("production"`,
	})
	warns(t, p, "unused.js is left out")
}

func TestDevelopmentHasTheSameFilesAndCode(t *testing.T) {
	production := masked(t, built(t, tree{
		"index.html": "<script type=module src=main.js></script><link rel=stylesheet href=a.css>", "a.css": "p { background: url(a.png) }",
		"main.js": "import './hero'; import a from './a.png'; f(a, process.env.NODE_ENV, import.meta.env.DEV)", "a.png": "a", "tls.key": "SECRET",
		"hero.ts": "class Hero {}\nfunction work() { const cost = function named() { return !0 + 1 }; cost() }\nf(Hero, `${work}`)",
	}))
	p := build(t, Project{Development: true})
	development := masked(t, p)
	if development["assets/source.#.js.map"] == "" || p.Files["a.png"] != nil {
		t.Error("development lacks a source map, or has read an image")
	}
	delete(development, "assets/source.#.js.map")
	if got, want := slices.Sorted(maps.Keys(development)), slices.Sorted(maps.Keys(production)); !slices.Equal(got, want) {
		t.Errorf("files %q in development, and %q in production", got, want)
	}
	layout := regexp.MustCompile(`//.*|[\s;]`)
	want := strings.Replace(layout.ReplaceAllString(production["main.#.js"], ""), `"production",false`, `"development",true`, 1)
	if got := layout.ReplaceAllString(development["main.#.js"], ""); got != want {
		t.Errorf("in development:\n%s\nin production:\n%s", got, want)
	}
}

func TestSyntaxErrorsOutsideBundlesAreNamed(t *testing.T) {
	warns(t, built(t, tree{
		"index.html": "<script src=old.js></script><script src=sloppy.js></script>\n<script>\nf(</script><script type=text/glsl>void f(</script>",
		"old.js":     "f()\nlet a: number", "sloppy.js": "with (a) f(010)",
	}), "old.js:2: syntax error", "index.html:3: syntax error")
}

func TestWhatWouldFailInABrowserIsNamed(t *testing.T) {
	warns(t, built(t, tree{
		"index.html": "<script type=module src=main.ts></script><script type=module src=plain.js></script>\n" +
			`<img src=gone.png><link rel=icon href=/Icon.svg><a href=/room/crabs></a><img src="art\a.png"><img src=https://cdn.example/a.png>`,
		"main.ts": "import './a.css'; import * as lib from './lib'; import './plain.js'; lib.gone(); f(import.meta.env.VITE_KEY, process.env.HOST)",
		"lib.ts":  "export const a = 1", "plain.js": "import '/api/config.js'",
		"a.css": "@tailwind base; p { background: url(/nowhere.png) }", "icon.svg": "", "art/a.png": "",
	}), `index.html:2: "gone.png" is not part`, `"/Icon.svg" is not part`, `Import "gone" will always be undefined`,
		"import.meta.env.VITE_KEY is not defined", "process.env.HOST is not defined",
		`main.ts: "@tailwind base" needs`, `a.css: "@tailwind base" needs`, `"/nowhere.png" does not exist`, "their own copy of plain.js")

	write(t, tree{"index.html": `<script type=module src=/game/a.js></script><script type=module src=/client/limpet.js></script>`})
	warns(t, build(t, Project{Bundler: None}), `"/game/a.js" is not part`)
}
