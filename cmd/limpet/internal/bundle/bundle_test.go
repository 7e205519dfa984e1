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

func TestFilesAreCheckedWhereverTheyAreNamed(t *testing.T) {
	warns(t, built(t, tree{
		"index.html": `<img srcset="a.png, b.png 2x,c.png 3x, data:image/png;base64,AA== 4x"><p style="background: url(d.png)">` + "\n" +
			`<style>@import "e.css"; /* url(comment.png) */ p { background: url(a.png), url(f.png) }</style>` + "\n" +
			`<object data=g.svg></object><svg><use href="h.svg#crab"/><use href="#own"/></svg><script src=main.js></script>`,
		"main.js": "x.open('GET', 'i.json'); navigator.serviceWorker.register('j.js'); loadImage('k.png'); loadSprite('crab', 'l.png')\n" +
			"new Howl({ src: ['m.mp3'] }); loadImage('a.png'); download('screenshot.png')",
		"models/a.gltf": `{"buffers": [{"uri": "n.bin"}, {"uri": "a.bin"}], "name": "crab.001"}`, "models/a.bin": "", "a.png": "",
	}), `"b.png"`, `"c.png"`, `"d.png"`, `index.html:2: "e.css"`, `"f.png"`, `"g.svg"`, `"h.svg#crab"`, `"i.json"`, `"j.js"`, `"k.png"`,
		`"l.png"`, `"m.mp3"`, `"n.bin"`)
}

func TestAddressesThatWorkOnlyInDevelopmentAreNamed(t *testing.T) {
	warns(t, built(t, tree{
		"index.html": "<script src=http://cdn.example/a.js></script><img src=http://cdn.example/a.png><img src=http://localhost:3000/b.png>\n" +
			"<a href=http://example.com/></a><script type=module src=main.ts></script>",
		"main.ts": "import './aware'\nconst url = 'ws://localhost:8080/'; connect(url); connect('ws://play.example'); fetch('http://api.example/top')\n" +
			"f('http://www.w3.org/2000/svg', 'wss://play.example', new URL(a, 'http://localhost')) // 'ws://play'",
		"aware.ts": "connect(import.meta.env.DEV ? 'ws://127.0.0.1:8080' : '/')",
	}), `"http://cdn.example/a.js" is not encrypted`, `"http://localhost:3000/b.png" works only`, `main.ts:2: "ws://localhost:8080/" works only`,
		`"ws://play.example" is not encrypted`, `"http://api.example/top" is not encrypted`)
}

func TestSyntaxErrorsOutsideBundlesAreNamed(t *testing.T) {
	warns(t, built(t, tree{
		"index.html": "<script src=old.js></script><script src=sloppy.js></script>\n<script>\nf(</script><script type=text/glsl>void f(</script>",
		"old.js":     "f()\nlet a: number", "sloppy.js": "with (a) f(010)",
	}), "old.js:2: syntax error", "index.html:3: syntax error")
}

func TestWhatWouldFailInABrowserIsNamed(t *testing.T) {
	warns(t, built(t, tree{
		"index.html": "<script type=module src=main.ts></script><script type=module src=plain.js></script><script src=old.js></script>\n" +
			`<img src=gone.png><link rel=icon href=/Icon.svg><a href=Help.html></a><a href=/room/crabs></a><img src="art\a.png"><img src=art/A.png>`,
		"main.ts": "import './a.css'; import * as lib from './lib'; import './plain.js'; lib.gone(); new Worker('none.js'); fetch(`Art/${n}.png`)\n" +
			"f(import.meta.env.VITE_KEY, process.env.HOST, 'caf\u00e9.mp3'); load.image('k', 'absent.png'); new Audio('a.png')\n" +
			"// fetch('comment.png')\nf('frame1.png', cdn + '/far.png', `art/${n}.png`); load.image('k', 'A.png'); f('crab.png'); fetch('/scores')",
		"lib.ts": "export const a = 1", "plain.js": "import '/api/config.js'", "old.js": "import('pack')",
		"a.css": "@tailwind base; p { background: url(/nowhere.png) }", "map.json": `{"image": "art/TILES.png"}`,
		"public/crab.png": "", "postcss.config.js": "", "vite.config.ts": "export default { define: {} }",
		"icon.svg": "", "help.html": "", "cafe\u0301.mp3": "", "art/a.png": "", "art/A.png": "", "art/tiles.png": "",
	}), `index.html:2: "gone.png" is not part`, "named icon.svg", "named help.html", "named art/, and", "named art/tiles.png", "Unicode normalization",
		`main.ts:1: "none.js" is not part`, `"absent.png" is not part`, `main.ts:2: "a.png" is not part`, `"/api/config.js" is not part`,
		`"pack" cannot be imported`, `Import "gone" will always be undefined`, "import.meta.env.VITE_KEY is not defined", "process.env.HOST is not defined",
		`main.ts: "@tailwind base" needs`, `a.css: "@tailwind base" needs`, `"/nowhere.png" does not exist`, "their own copy of plain.js",
		"only Vite serves public/crab.png", "postcss.config.js has settings", "vite.config.ts has settings")

	write(t, tree{
		"index.html": `<script type=module src=/game/a.js></script><script type=module src=b.js></script><link rel=stylesheet href=a.css>`,
		"b.js":       "import './c.js'; import('./D.js'); import '/client/limpet.js'", "c.js": "import 'three'", "d.js": "",
		"a.css": "p { background: url(none.png), url(data:,a) }",
	})
	warns(t, build(t, Project{Bundler: None}), `"/game/a.js" is not part`, `c.js: "three" cannot be imported`, "named d.js", `"none.png" is not part`)
}
