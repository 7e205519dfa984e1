package bundle

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/andybalholm/brotli"
)

type tree = map[string]string

// write creates a web directory in a new working directory.
func write(t *testing.T, files tree) {
	t.Helper()
	t.Chdir(t.TempDir())
	for name, text := range files {
		file := filepath.Join("my web", name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func built(t *testing.T, files tree) *Page {
	t.Helper()
	write(t, files)
	return build(t, Project{})
}

func build(t *testing.T, project Project) *Page {
	t.Helper()
	project.Dir = "my web"
	p, err := project.Build(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return p
}

var hash = regexp.MustCompile(`\.[0-9a-f]{16}\.`)

// masked returns a page's files with # in place of each hash. It checks that each hash in a file names a file.
func masked(t *testing.T, p *Page) tree {
	t.Helper()
	names := strings.Join(slices.Collect(maps.Keys(p.Files)), " ")
	files := tree{}
	for name, content := range p.Files {
		for _, h := range hash.FindAllString(string(content), -1) {
			if !strings.Contains(names, h) {
				t.Errorf("%s refers to %s, which is not among %s", name, h, names)
			}
		}
		files[hash.ReplaceAllString(name, ".#.")] = hash.ReplaceAllString(string(content), ".#.")
	}
	return files
}

// holds compares the names of a page's files with those in want, and looks for want's lines in them.
func holds(t *testing.T, p *Page, want tree) {
	t.Helper()
	files := masked(t, p)
	if got, want := slices.Sorted(maps.Keys(files)), slices.Sorted(maps.Keys(want)); !slices.Equal(got, want) {
		t.Errorf("files %q, want %q", got, want)
	}
	for name, parts := range want {
		for part := range strings.SplitSeq(parts, "\n") {
			if !strings.Contains(files[name], part) {
				t.Errorf("%s lacks %s:\n%.1000s", name, part, files[name])
			}
		}
	}
	for name, text := range files {
		if strings.Contains(text, "SECRET") {
			t.Errorf("%s has what should not be public: %.200s", name, text)
		}
	}
}

func TestBuildBundlesWhatPagesLoad(t *testing.T) {
	p := built(t, tree{
		"index.html": "\uFEFF<!DOCTYPE html>\r\n<LINK REL=stylesheet href='css/site.css?v=1'><!-- <script src=gone.ts></script> -->" +
			`<script type=module src=./main.ts></script><script src="/old.js" defer></script><p>Edit "main.ts" &amp; save<img src="a.png">`,
		"lobby/index.html": `<script type="module" src="../app.tsx"></script><script type="module">import '/app.tsx'</script>`,
		"main.ts": "// SECRET\nimport { connect } from './client/limpet.js';\nimport pack from 'pack';\nimport ship from './ship é.png';\n" +
			"import './look.css';\nimport './plain.js';\nclass Hero { side: string = 'left' }\nconsole.log(connect, pack, ship, Hero, process.env.NODE_ENV);",
		"app.tsx":       "/** @jsx h */\nconst h = console.log;\nh(<b>hello</b>);",
		"plain.js":      "console.log('plain')",
		"old.js":        "// SECRET\nvar longName = 1;",
		"look.css":      "p { background: url(/a.png) }",
		"css/site.css":  "@import 'base.css'; a { background: url('../ship%20%C3%A9.png#x'), url(data:,x), url(https://cdn.example/b.png) }",
		"css/base.css":  "/* SECRET */ body { margin: 0px }",
		"ship é.png":    "ship",
		"a.png":         "a",
		"don't go.mp3":  "sound",
		"levels/1.json": "{}", "game.config.js": "var lives = 3", ".well-known/security.txt": "contact",
		"node_modules/pack/index.js": "module.exports = 'packed'", "node_modules/pack/other.js": "SECRET",

		".env": "SECRET", "prod.env": "SECRET", "sky.env": "\x86\x16", ".git/config": "SECRET", "levels/.DS_Store": "SECRET", "unused.ts": "SECRET", "kinds.d.ts": "SECRET",
		"package.json": `{"name": "SECRET"}`, "package-lock.json": "SECRET", "tsconfig.json": "{}", "vite.config.js": "SECRET",
		"old.js.map": "SECRET", "old.test.js": "SECRET", "old.js~": "SECRET", "embed.go": "SECRET", "tls.key": "SECRET", "dist/index.html": "SECRET",
	})
	holds(t, p, tree{
		"index.html": "\uFEFF<!DOCTYPE html>\r\n" + `href='css/site.css?v=1'` + "\n" + `src="./main.#.js"` + "\n" + `src="/old.js" defer` + "\n" +
			`<p>Edit "main.ts" &amp; save<img src="a.png">`,
		"lobby/index.html": `src="../app.#.js"` + "\nimport '/app.#.js'",
		"main.#.js":        "limpet.v1\npacked\n/assets/ship%20%C3%A9.#.png\nurl(/assets/a.#.png)\n\"plain\"\nHero=class\n\"production\"",
		"app.#.js":         `"b",null,"hello"`,
		"old.js":           "var longName=1", "look.css": "/assets/a.#.png", "css/base.css": "body{margin:0px}",
		"css/site.css": "body{margin:0px}\n/assets/ship%20%C3%A9.#.png#x\ndata:,x\nhttps://cdn.example/b.png",
		"ship é.png":   "ship", "assets/ship é.#.png": "ship", "a.png": "a", "assets/a.#.png": "a", "don't go.mp3": "sound",
		"levels/1.json": "{}", "game.config.js": "lives=3", "sky.env": "", ".well-known/security.txt": "contact",
	})
	if len(p.Packages) != 1 || filepath.Base(p.Packages[0]) != "pack" || len(p.Warnings) > 0 {
		t.Errorf("packages %q, warnings %q", p.Packages, p.Warnings)
	}
}

func TestWorkersAreCompiledAndChangeTheirParentsName(t *testing.T) {
	files := tree{
		"index.html":    `<script type="module" src="src/main.ts"></script>`,
		"src/main.ts":   "new Worker(new URL('./worker.ts', import.meta.url))",
		"src/worker.ts": "new Worker('worker.ts?nested' as string); postMessage(1)",
	}
	first := built(t, files)
	holds(t, first, tree{"index.html": "src/main.#.js", "src/main.#.js": `"./worker.#.js",import.meta.url`, "src/worker.#.js": "worker.#.js?nested"})
	if again := built(t, files); !maps.EqualFunc(first.Files, again.Files, bytes.Equal) {
		t.Error("the same files in another directory give another page")
	}
	files["src/worker.ts"] += "; postMessage(2)"
	for name := range built(t, files).Files {
		if name != "index.html" && first.Files[name] != nil {
			t.Errorf("%s has new content under its old name", name)
		}
	}
}

func TestWhatBrowsersCanRunIsCopied(t *testing.T) {
	const script = `<script type="module" src="main.js"></script>`
	holds(t, built(t, tree{
		"index.html": script, "lib.js": "export const a = 'lib'",
		"main.js": "import '/client/version.js'; import { a } from '/lib.js'; import '/api/config.js'; f(a)",
	}), tree{"index.html": script, "main.js": `"/lib.js"`, "lib.js": `"lib"`, "client/version.js": "VERSION"})

	holds(t, built(t, tree{
		"index.html": `<script type="importmap">{"imports": {"three": "./node_modules/three/build/three.js", "addons/": "./node_modules/three/addons/"}}</script>` + script,
		"main.js":    "import 'three'; import '/client/version.js'",

		"node_modules/three/build/three.js": "import './core.js'", "node_modules/three/build/core.js": "core()", "node_modules/three/addons/a.js": "a()",
		"node_modules/three/addons/a.d.ts": "SECRET", "node_modules/three/src/b.js": "SECRET",
	}), tree{
		"index.html": script, "main.js": `"three"`, "client/version.js": "VERSION",
		"node_modules/three/build/three.js": "core.js", "node_modules/three/build/core.js": "core()", "node_modules/three/addons/a.js": "a()",
	})

	// A bundled file stays if something else loads it, and a file with a checksum does not change.
	holds(t, built(t, tree{
		"index.html": `<script type=module src=main.ts></script><script src="lib.js" integrity="sha256-x"></script>`, "lib.js": "a  =  1",
		"main.ts": "import './rules.js'; new Worker('worker.js')", "worker.js": "import './rules.js'", "rules.js": "rules()",
	}), tree{"index.html": `src="lib.js"`, "lib.js": "a  =  1", "main.#.js": "rules()", "worker.js": "rules.js", "rules.js": "rules()"})
}

func TestModulesThatShareAFileWithABundleAreNamed(t *testing.T) {
	files := tree{
		"index.html": "<script type=module src=main.ts></script>", "state.js": "export const s = {}",
		"main.ts":  "import { s } from './state.js'; f(s); new Worker('./level.js')",
		"level.js": "import './state.js'",
	}
	warns(t, built(t, files))
	files["index.html"] += "<script>import('./level.js')</script>"
	warns(t, built(t, files), "level.js and main.ts each have their own copy of state.js")
}

func TestDataIsShippedOrNamed(t *testing.T) {
	p := built(t, tree{
		"index.html": "<script src=old.js></script>", "old.js": "f('caf\xe9')",
		"list.json": `["gold.key", "video.ts"]`, "gold.key": "SECRET", "video.ts": "G@\x00\x10",
	})
	holds(t, p, tree{"index.html": "", "old.js": "", "list.json": "", "video.ts": "G@"})
	warns(t, p, "old.js is not UTF-8")
	if !slices.Equal(p.LeftOut, []string{"gold.key"}) {
		t.Errorf("left out: %q", p.LeftOut)
	}
}

func TestImportsThatWouldYieldSomethingElseFail(t *testing.T) {
	for specifier, want := range map[string]string{"./a.css?inline": "?inline needs Vite", "./a.ts?url": "write new URL('./a.ts', import.meta.url)"} {
		write(t, tree{"index.html": "<script type=module src=main.js></script>", "main.js": "import a from '" + specifier + "'; f(a)", "a.css": "", "a.ts": ""})
		if _, err := (Project{Dir: "my web"}).Build(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", specifier, err, want)
		}
	}
}

func TestErrorsAndWarningsNameTheirPlace(t *testing.T) {
	for want, files := range map[string]tree{
		"my web/lib.ts:2:6":         {"index.html": "<script src=main.ts></script>", "main.ts": "import './lib'", "lib.ts": "\nlet a b"},
		"my web/main.js:1:7":        {"index.html": "<script type=module src=main.js></script>", "main.js": "import './none.js'"},
		"?worker needs Vite":        {"index.html": "<script src=main.ts></script>", "main.ts": "import W from './w.ts?worker'; new W()", "w.ts": ""},
		"my web/main.ts needs Vite": {"index.html": "<script src=main.ts></script>", "main.ts": "f(import.meta.glob('./*.png'))"},
		"my web/index.html:3:":      {"index.html": "<p>\n\n<script src=none.ts></script>"},
	} {
		write(t, files)
		if _, err := (Project{Dir: "my web"}).Build(t.Context()); err == nil || !strings.Contains(filepath.ToSlash(err.Error()), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
	p := built(t, tree{
		"index.html": "<script src=main.ts></script>\n<script src=/api/a.js></script><link rel=stylesheet href=a.css>",
		"main.ts":    "", "a.css": "p { background: url(none.png) }", "unused.js": "not JavaScript",
	})
	warnings := strings.Join(p.Warnings, "\n")
	for _, want := range []string{`index.html:2: "/api/a.js" is not part`, `a.css: "none.png" does not exist`} {
		if !strings.Contains(warnings, want) {
			t.Errorf("no %s in\n%s", want, warnings)
		}
	}
}

func TestSymbolicLinksStayInsideThePage(t *testing.T) {
	write(t, tree{"index.html": "", "art/a.png": "a", "../outside.txt": "SECRET"})
	for link, to := range map[string]string{"same": "art", "art/up": "..", "out.txt": "../outside.txt"} {
		if err := os.Symlink(to, filepath.Join("my web", link)); err != nil {
			t.Fatal(err)
		}
	}
	p := build(t, Project{})
	holds(t, p, tree{"index.html": "", "art/a.png": "a", "same/a.png": "a"})
	if len(p.Warnings) != 1 || !strings.Contains(p.Warnings[0], "out.txt is left out") {
		t.Errorf("warnings %q", p.Warnings)
	}
}

func TestCopyAndCompress(t *testing.T) {
	code := strings.Repeat("console.log( 1 );\n", 100)
	var quick bytes.Buffer
	w := brotli.NewWriterLevel(&quick, brotli.BestSpeed)
	_, err := io.WriteString(w, code)
	stale, err2 := compress("a.js", ".gz", []byte("yesterday"))
	if err := errors.Join(err, err2, w.Close()); err != nil {
		t.Fatal(err)
	}
	own := quick.String()
	write(t, tree{"index.html": "<p>", "a.js": code, "a.png": code, "b.wasm": code, "b.wasm.br": own, "a.js.br": own[:len(own)-1], "a.js.gz": string(stale),
		"assets/node_modules/a/b.ttf": "font", "node_modules/a/b.js": "SECRET", "Build/c.wasm.br": "alone", "a.js.map": "SECRET", ".vite/manifest.json": "SECRET"})
	p := build(t, Project{Bundler: None})
	if err := p.Compress(t.Context()); err != nil {
		t.Fatal(err)
	}
	holds(t, p, tree{"index.html": "<p>", "a.js": code, "a.js.gz": "", "a.js.br": "", "a.png": "", "b.wasm": "", "b.wasm.gz": "", "b.wasm.br": "", "Build/c.wasm.br": "alone",
		"assets/node_modules/a/b.ttf": "font"})
	if string(p.Files["b.wasm.br"]) != own {
		t.Error("a correct sibling was replaced")
	}
	warns(t, p, "a.js.br is not used", "a.js.gz is not used")
	unzipped, err := gzip.NewReader(bytes.NewReader(p.Files["a.js.gz"]))
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range []io.Reader{unzipped, brotli.NewReader(bytes.NewReader(p.Files["a.js.br"]))} {
		if text, err := io.ReadAll(r); err != nil || string(text) != code {
			t.Errorf("decompressed: %.40q, %v", text, err)
		}
	}
}
