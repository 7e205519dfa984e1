package bundle

import (
	"strings"
	"testing"
)

// inDevelopment looks for want's lines in the module that limpet dev serves.
func inDevelopment(t *testing.T, name, want string) {
	t.Helper()
	p := build(t, Project{Development: true})
	js := hash.ReplaceAllString(string(p.Files[p.Bundles[name]]), ".#.")
	for part := range strings.SplitSeq(want, "\n") {
		if !strings.Contains(js, part) {
			t.Errorf("in development, %s lacks %s:\n%.600s", name, part, js)
		}
	}
}

func TestNamesOfAnImportMapStayImports(t *testing.T) {
	p := built(t, tree{
		"game/index.html": `<script type="importmap">{"imports": {
			"three": "https://cdn.example/three.js", "three/addons/": "https://cdn.example/addons/", "both": "https://cdn.example/both.js",
			"lib/": "../lib/", "rules": "./rules.ts", "pack": "\/node_modules\/pack\/pack.js", "gone": "./gone.js"},
			"scopes": {"/game/": {"scoped": "https://cdn.example/scoped.js"}}}</script><script type=module src=main.ts></script>`,
		"game/main.ts": "import 'three'; import 'three/addons/a.js'; import 'both'; import 'lib/typed.ts'; import 'rules'; import 'pack';\n" +
			"import '../lib/plain.js'; import 'threefold'; import('scoped'); new Worker(new URL('./worker.ts', import.meta.url))",
		"game/rules.ts": "import 'both'; rules()", "game/worker.ts": "import 'both'",
		"lib/typed.ts": "import 'three'; typed(1 as number)", "lib/plain.js": "plain()", "lib/unused.ts": "SECRET",
		"node_modules/both/index.js": "installed()", "node_modules/threefold/index.js": "threefold()", "node_modules/pack/pack.js": "pack()",
	})
	holds(t, p, tree{
		"game/index.html": `"rules": "./rules.#.js"`,
		"game/main.#.js":  `import"three";import"three/addons/a.js";import"both";import"lib/typed.#.js";import"rules";import"pack"` + "\nthreefold()\nimport(\"scoped\")",
		"game/rules.#.js": `import"both"`, "game/worker.#.js": "installed()",
		"lib/typed.#.js": `import"three"`, "lib/plain.js": "plain()", "node_modules/pack/pack.js": "pack()",
	})
	if len(p.Warnings) != 1 || !strings.Contains(p.Warnings[0], "game/gone.js, which its import map names") {
		t.Errorf("warnings %q", p.Warnings)
	}
	inDevelopment(t, "game/main.ts", `import "three"`+"\n"+`import "both"`+"\n"+`import "lib/typed.#.js"`+"\nthreefold()")
	inDevelopment(t, "game/worker.ts", "installed()")

	// A page without the map needs the package.
	holds(t, built(t, tree{
		"a.html": `<script type=importmap>{"imports": {"both": "https://cdn.example/both.js"}}</script><script type=module src=main.ts></script>`,
		"b.html": "<script type=module src=main.ts></script>", "main.ts": "import 'both'", "node_modules/both/index.js": "installed()",
	}), tree{"a.html": "", "b.html": "", "main.#.js": "installed()"})
}

func TestURLsStayRelativeToTheirSourceFile(t *testing.T) {
	p := built(t, tree{
		"index.html":  "<script type=module src=src/main.ts></script>",
		"src/main.ts": "import '../my lib/load'; import 'pack'; import '../.hidden/a'; new Worker(new URL('./w.js', import.meta.url))",
		"src/w.ts":    "work()", "src/beside.png": "",
		"my lib/load.ts": "const n: number = name; f(new URL('./m.wasm?v=1', import.meta.url), new URL(`art/${n}.png`, import.meta.url),\n" +
			"new URL('art/x' + n, import.meta.url), new URL('./beside.png', import.meta.url), new URL('https://a.example/', import.meta.url))",
		"my lib/m.wasm": "m", "my lib/art/1.png": "",
		"node_modules/pack/index.js": "f(new URL('p.wasm', import.meta.url), new URL('./', import.meta.url))",
		"node_modules/pack/p.wasm":   "p", "node_modules/pack/other.js": "SECRET",
		".hidden/a.ts": "f(new URL('b.bin', import.meta.url))", ".hidden/b.bin": "SECRET",
	})
	const urls = `"./../my%20lib/m.wasm?v=1"` + "\n`./../my%20lib/art/${\n" + `"./../my%20lib/art/x"` + "\n" + `"./beside.png"` + "\n" +
		`"https://a.example/"` + "\n" + `"./../node_modules/pack/p.wasm"`
	holds(t, p, tree{
		"index.html": "", "src/main.#.js": urls + "\n./w.#.js", "src/w.#.js": "work()", "src/beside.png": "",
		"my lib/m.wasm": "m", "my lib/art/1.png": "", "node_modules/pack/p.wasm": "p",
	})
	warns(t, p, "b.bin, which is hidden")
	inDevelopment(t, "src/main.ts", urls+"\n./w.#.js")
}

func TestComputedAndSuffixedImports(t *testing.T) {
	holds(t, built(t, tree{
		"index.html": "<script type=module src=main.ts></script>",
		"main.ts":    "import a from './a.glsl?raw'; import b from './b.wasm?url'; import c from './c.svg?raw'; f(a, b, c, import(`./levels/${name}.ts`))",
		"a.glsl":     "shader", "b.wasm": "code", "c.svg": "picture", "levels/1.ts": "first()",
	}), tree{
		"index.html": "", "main.#.js": `"./levels/1.ts":` + "\nfirst()\n\"shader\"\n/assets/b.#.wasm\n\"picture\"",
		"a.glsl": "", "b.wasm": "", "c.svg": "", "assets/b.#.wasm": "code",
	})
	inDevelopment(t, "main.ts", "\"shader\"\n/assets/b.#.wasm\n\"picture\"")
}

func TestTilesetsAreNotTypeScript(t *testing.T) {
	const tileset = `<?xml version="1.0"?><tileset/>`
	holds(t, built(t, tree{"index.html": "<script src=main.ts></script>", "main.ts": "fetch('a.tsx')", "a.tsx": tileset, "b.tsx": "\uFEFF" + tileset}),
		tree{"index.html": "", "main.#.js": `"a.tsx"`, "a.tsx": tileset, "b.tsx": tileset})
}

func TestBundlesThatShareAFileAreReported(t *testing.T) {
	p := built(t, tree{
		"index.html": "<script type=module src=a.ts></script><script type=module src=b.ts></script>",
		"a.ts":       "import './net'", "b.ts": "import './net'", "net.ts": "connect()",
	})
	if len(p.Warnings) != 1 || !strings.Contains(p.Warnings[0], "a.ts and b.ts each have their own copy of net.ts") {
		t.Errorf("warnings %q", p.Warnings)
	}
}

func TestFilesOfPackagesOutsideThePageAreShipped(t *testing.T) {
	holds(t, built(t, tree{
		"index.html": "<script type=module src=main.js></script>", "main.js": "import 'pack'",
		"../node_modules/pack/index.js": "f(new URL('p.wasm', import.meta.url))", "../node_modules/pack/p.wasm": "p",
	}), tree{"index.html": "", "main.#.js": "/assets/p.#.wasm", "assets/p.#.wasm": "p"})
}
