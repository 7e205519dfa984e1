//go:build integration && linux

package build

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/state/schema"
)

// Most tests build against a small stand-in for Limpet, which links in a fraction of a second. Its serve.Main prints
// what it was given.
var (
	hostStandIn = tree{
		"go.mod": "module " + limpet + "\n\ngo 1.27\n", "LICENSE": "Limpet's license",
		"rooms/host/host.go": "package host\n\nfunc Main() {}\n",
	}
	serveStandIn = tree{"serve/serve.go": `package serve

import ("fmt"; "io/fs"; "os")

type Game struct { Name, Version, Commit, Notices string; Pages fs.FS }

func Main(g Game) {
	if os.Args[len(os.Args)-1] == "describe" {
		return
	}
	fmt.Println("name", g.Name, "version", g.Version, "page", g.Pages != nil, g.Notices, g.Commit)
	if g.Pages != nil {
		fs.WalkDir(g.Pages, ".", func(name string, _ fs.DirEntry, _ error) error {
			text, _ := fs.ReadFile(g.Pages, name)
			fmt.Printf("%s=%s;\n", name, text)
			return nil
		})
	}
}
`}
)

const (
	gameMod  = "module example.com/tug/v2\n\ngo 1.27\n\nrequire " + limpet + " v0.0.0\n\nreplace " + limpet + " => ../limpet\n"
	gameMain = "package main\n\nimport \"" + limpet + "/rooms/host\"\n\nvar _ = func() int { println(\"main's variables\"); return 0 }()\n\nfunc main() { host.Main() }\n"
)

// project creates a game next to the stand-in "limpet", and enters its directory.
func project(t *testing.T, files tree) Config {
	t.Helper()
	if flags := os.Getenv("GOFLAGS"); !strings.Contains(flags, "-trimpath") { // as this test was compiled
		t.Setenv("GOFLAGS", flags+" -trimpath=false")
	}
	t.Setenv("GOPROXY", "off")
	t.Setenv("GOWORK", "")
	t.Setenv("CGO_ENABLED", "0")
	top := filepath.Join(t.TempDir(), "my gämes")
	write(t, filepath.Join(top, "limpet"), hostStandIn)
	write(t, filepath.Join(top, "limpet"), serveStandIn)
	write(t, filepath.Join(top, "game"), tree{"go.mod": gameMod})
	write(t, filepath.Join(top, "game"), files)
	t.Chdir(filepath.Join(top, "game"))
	return Config{Log: &bytes.Buffer{}}
}

func output(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return string(out)
}

// snapshot returns the files around the game.
func snapshot(t *testing.T) tree {
	t.Helper()
	files := tree{}
	if err := filepath.WalkDir("..", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(name)
		files[name] = string(text)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return files
}

// run builds a game, checks that only the output is new, and looks for texts in the log and the program's output.
func run(t *testing.T, c Config, args []string, want ...string) (r Result, printed string) {
	t.Helper()
	before := snapshot(t)
	r, err := Run(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	after := snapshot(t)
	delete(before, filepath.Join("../game", r.File))
	delete(after, filepath.Join("../game", r.File))
	if !maps.Equal(before, after) {
		t.Error("the build changed the game's files")
	}
	printed = c.Log.(*bytes.Buffer).String()
	if !c.Image {
		printed += output(t, "./"+r.File, args...)
	}
	for _, w := range want {
		if !strings.Contains(printed, w) {
			t.Errorf("no %q in\n%.3000s", w, printed)
		}
	}
	return r, printed
}

func TestBuildIsReproducibleAndStamped(t *testing.T) {
	c := project(t, tree{"main.go": gameMain, "web/index.html": "<p>", "web/don't: é.mp3": "same", "web/b/c.mp3": "same", "web/empty": ""})
	git := func(args ...string) {
		output(t, "git", append([]string{"-c", "user.name=a", "-c", "user.email=a@example.com", "-c", "commit.gpgSign=false"}, args...)...)
	}
	t.Setenv("GIT_COMMITTER_DATE", "2027-01-02T15:04:00+01:00")
	git("init")
	git("add", ".")
	git("commit", "-m", "First")
	git("tag", "v1.2.0")
	r, printed := run(t, c, nil, "name tug version v1.2.0 page true", "Limpet's license", "index.html=<p>;", "don't: é.mp3=same;", "b/c.mp3=same;", "empty=;",
		`"First" of 2027-01-02 14:04 UTC`)
	if strings.Index(printed, "main's variables") < strings.Index(printed, "name tug") {
		t.Error("serve.Main runs after main's variables are initialized")
	}
	first := snapshot(t)["../game/tug"]
	if again, _ := run(t, c, nil); again.Version != r.Version || snapshot(t)["../game/tug"] != first {
		t.Errorf("a second build differs; its version is %s", again.Version)
	}
	write(t, ".", tree{"web/new.txt": ""})
	if got := describe(t.Context(), ".", nil).version; got != "v1.2.0+dirty" {
		t.Errorf("version with a new file: %s", got)
	}

	write(t, ".", tree{"broken.go": "package main\n\nvar a int = \"\"\n"})
	if _, err := Run(t.Context(), c); err == nil || !strings.Contains(err.Error(), "broken.go:3:") || snapshot(t)["../game/tug"] != first {
		t.Errorf("a broken build: %v", err)
	}
}

func TestBuildUsesTheGamesWorkspace(t *testing.T) {
	c := project(t, tree{
		"go.mod":             gameMod + "\nrequire example.com/patched v1.0.0\n",
		"cmd/server/main.go": gameMain, "cmd/server/more.go": "package main\n\nimport (_ \"example.com/rules\"; _ \"example.com/patched\")\n",
		"bots/main.go":    "package main\n\nfunc main() {}\n",
		"../go.work":      "go 1.27\n\nuse (\n./game\n./rules\n)\n\nreplace example.com/patched => ./patched\n",
		"../rules/go.mod": "module example.com/rules\n\ngo 1.27\n", "../rules/a.go": "package rules\n",
		"../patched/go.mod": "module example.com/patched\n\ngo 1.27\n", "../patched/a.go": "package patched\n", "../patched/NOTICE": "patched's notice",
		"../patched/c.go": "package patched\n\nimport \"C\"\n",
	})
	run(t, c, nil, "name server version devel page false", "patched's notice", "example.com/patched uses cgo")
}

func TestBuildDownloadsTheGamesLimpet(t *testing.T) {
	c := project(t, tree{"go.mod": "module example.com/tug\n\ngo 1.27\n\nrequire " + limpet + " v0.9.0\n", "main.go": gameMain})
	var packed bytes.Buffer
	w := zip.NewWriter(&packed)
	for _, files := range []tree{hostStandIn, serveStandIn} {
		for name, text := range files {
			f, err := w.Create(limpet + "@v0.9.0/" + name)
			if err == nil {
				_, err = io.WriteString(f, text)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	proxy := t.TempDir()
	write(t, filepath.Join(proxy, limpet, "@v"), tree{
		"v0.9.0.zip": packed.String(), "v0.9.0.mod": hostStandIn["go.mod"], "v0.9.0.info": `{"Version": "v0.9.0"}`,
	})
	t.Setenv("GOPROXY", "file://"+proxy)
	t.Setenv("GOSUMDB", "off")
	t.Setenv("GOMODCACHE", t.TempDir())
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -modcacherw")
	run(t, c, nil, "go mod download "+limpet+"@v0.9.0")
}

func TestBuildUsesVendorIfItCan(t *testing.T) {
	c := project(t, tree{"main.go": gameMain})
	output(t, "go", "mod", "vendor")
	run(t, c, nil, "vendor is not used", "name tug")

	write(t, ".", tree{"tools.go": "//go:build tools\n\npackage main\n\nimport _ \"" + limpet + "/serve\"\n"})
	output(t, "go", "mod", "vendor")
	if err := os.RemoveAll("../limpet"); err != nil {
		t.Fatal(err)
	}
	run(t, c, nil, "name tug", "Limpet's license")
}

func TestBuildRunsTheGamesBundler(t *testing.T) {
	c := project(t, tree{
		"main.go": gameMain, "web/package.json": `{"scripts": {"build": "cp -r src/. www"}, "dependencies": {"pack": "1"}}`,
		"web/src/index.html": "<script>fetch('boom.mp3')</script>", "web/index.html": "",
		"web/dist/index.html": "yesterday", "web/www/old.js": "", "web/.npmrc": "update-notifier=false",
		"web/node_modules/pack/package.json": `{"dependencies": {"inner": "1"}}`, "web/node_modules/inner/LICENSE": "inner's license",
	})
	r, err := Run(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	printed := c.Log.(*bytes.Buffer).String() + output(t, "./"+r.File)
	for _, want := range []string{`index.html=<meta name="limpet-version"`, "><script>fetch",
		"has not written old.js in web/www", "inner's license"} {
		if !strings.Contains(printed, want) {
			t.Errorf("no %q in\n%.3000s", want, printed)
		}
	}
}

func TestBuildExplainsWhatItCannotBuild(t *testing.T) {
	for want, files := range map[string]tree{
		"has no room host":        {"main.go": "package main\n\nfunc main() {}\n"},
		"name one of a, b":        {"a/main.go": gameMain, "b/main.go": gameMain},
		"main.go:1:":              {"main.go": "packag main\n"},
		"set CGO_ENABLED=1":       {"main.go": "package main\n\nimport \"C\"\n"},
		"does not require":        {"go.mod": "module a\n\ngo 1.27\n"},
		"../gone, which does not": {"go.mod": strings.Replace(gameMod, "../limpet", "../gone", 1), "main.go": gameMain},
		"run \"npm install\" in web": {
			"main.go": gameMain, "web/index.html": "<script src=a.ts></script>", "web/a.ts": "import 'phaser'",
			"web/package.json": `{"dependencies": {"phaser": "4"}}`,
		},
	} {
		if _, err := Run(t.Context(), project(t, files)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func TestInvalidKindsAreNotShipped(t *testing.T) {
	failing := func(stdout string) string {
		return "package main\n\nimport \"os\"\n\nvar _ = func() int {\nif len(os.Args) > 1 {\nos.Stdout.WriteString(`" + stdout +
			"`)\nprintln(`kind tug: no New`)\nos.Exit(2)\n}\nreturn 0\n}()\n"
	}
	for _, page := range []tree{{}, {"web/index.html": "<p>"}} {
		c := project(t, tree{"main.go": gameMain, "kinds.go": failing(schema.Invalid)})
		write(t, ".", page)
		if _, err := Run(t.Context(), c); err == nil || !strings.Contains(err.Error(), "kind tug: no New") || isFile("tug") {
			t.Errorf("with the page %v: %v", page, err)
		}
		write(t, ".", tree{"kinds.go": failing("")}) // as if it needed its database
		run(t, c, nil, "warning: cannot check")
	}
}

func TestOutdatedConstantsAreNotShipped(t *testing.T) {
	const header = "// Code generated by limpet types from example.com/tug/v2. DO NOT EDIT.\n"
	game := func(description string) tree {
		return tree{
			"main.go": gameMain, "web/index.html": "<p>", "web/k.d.ts": header,
			"web/k.js": header + "\nexport const constants = {\n  tug: {\n    size: 600,\n  },\n};\n",
			"kinds.go": "package main\n\nimport \"os\"\n\nvar _ = func() int {\nif len(os.Args) > 1 {\nos.Stdout.WriteString(`" +
				description + "`)\nos.Exit(0)\n}\nreturn 0\n}()\n",
		}
	}
	c := project(t, game(`{"data": {"tug": {"constants": {"size": 800}}}}`))
	if _, err := Run(t.Context(), c); err == nil || !strings.Contains(err.Error(), "web/k.js differs") || isFile("tug") {
		t.Errorf("with other constants: %v", err)
	}
	g, err := openGame(t.Context(), c, t.TempDir(), "windows/arm64")
	if err != nil {
		t.Fatal(err)
	}
	d, err := g.kinds(t.Context(), "windows/arm64", "cannot-run-here.exe")
	if err == nil {
		d.Path = g.ImportPath
		err = checkConstants(d, "web")
	}
	if err == nil || !strings.Contains(err.Error(), "web/k.js differs") {
		t.Errorf("with other constants, for another platform: %v", err)
	}
	write(t, ".", game(`{"data": {"tug": {"constants": {"size": 600}}}, "clients": {"minimum": "7"}}`))
	if _, printed := run(t, c, nil, `.limpet-version={"current":"7","minimum":"7",`); strings.Contains(printed, "warning") {
		t.Error(printed)
	}
	write(t, ".", game("no database"))
	run(t, c, nil, "warning: cannot check that the page's constants")
}

// The game's go.mod has none of the dependencies of package serve, and it has no go.sum.
func TestGameBuildsWithTheRealLimpet(t *testing.T) {
	checkout, err := filepath.Abs("../../../..")
	if err != nil {
		t.Fatal(err)
	}
	// The build is offline, and a workspace needs more go.mod files than compiling this module has downloaded.
	output(t, "go", "mod", "graph")
	c := project(t, tree{"go.mod": strings.Replace(gameMod, "../limpet", strconv.Quote(checkout), 1), "main.go": gameMain})
	c.Version = "v3"
	run(t, c, []string{"licenses"}, "go mod download github.com/hashicorp/memberlist@", "Mozilla Public License", "The Prometheus Authors")
	if got := output(t, "./tug", "roomd", "--version"); !strings.Contains(got, "build v3\n") {
		t.Errorf("version: %s", got)
	}
}

type entry struct {
	*tar.Header
	content []byte
}

func untar(t *testing.T, r io.Reader, into map[string]entry) map[string]entry {
	t.Helper()
	for archive := tar.NewReader(r); ; {
		h, err := archive.Next()
		if err == io.EOF {
			return into
		} else if err != nil {
			t.Fatal(err)
		}
		content, err := io.ReadAll(archive)
		if err != nil {
			t.Fatal(err)
		}
		into[h.Name] = entry{h, content}
	}
}

// imageFiles returns the files of each image in an archive, in the order in which Docker loads them.
func imageFiles(t *testing.T, file, tag string) (images []map[string]entry) {
	t.Helper()
	blobs := untar(t, strings.NewReader(snapshot(t)["../game/"+file]), map[string]entry{})
	var loads []struct{ RepoTags, Layers []string }
	if err := json.Unmarshal(blobs["manifest.json"].content, &loads); err != nil {
		t.Fatal(err)
	}
	for _, load := range loads {
		if load.RepoTags[0] != tag {
			t.Errorf("tags %q, want %s", load.RepoTags, tag)
		}
		files := map[string]entry{}
		for _, layer := range load.Layers {
			r, err := gzip.NewReader(bytes.NewReader(blobs[layer].content))
			if err != nil {
				t.Fatal(err)
			}
			untar(t, r, files)
		}
		images = append(images, files)
	}
	return images
}

func TestImageHasWhatAContainerNeeds(t *testing.T) {
	c := project(t, tree{"main.go": gameMain})
	c.Image, c.Version, c.Platforms = true, "v1+a", []string{"linux/" + runtime.GOARCH}
	r, _ := run(t, c, nil)
	files := imageFiles(t, r.File, "tug:v1_a")[0]
	for name, ok := range map[string]func(entry) bool{
		"usr/local/bin/tug":                 func(e entry) bool { return e.Mode == 0o755 && bytes.HasPrefix(e.content, []byte("\x7fELF")) },
		"usr/local/bin/gatewayd":            func(e entry) bool { return e.Linkname == "tug" },
		"tmp/":                              func(e entry) bool { return e.Mode == 0o1777 },
		"var/lib/limpet/":                   func(e entry) bool { return e.Uid == 65532 },
		"usr/share/zoneinfo/Asia/Tokyo":     func(e entry) bool { return bytes.HasPrefix(e.content, []byte("TZif")) },
		"usr/share/doc/tug/NOTICES.txt":     func(e entry) bool { return bytes.Contains(e.content, []byte("Limpet's license")) },
		"etc/ssl/certs/ca-certificates.crt": func(e entry) bool { return e.Size > 0 },
	} {
		if e := files[name]; e.Header == nil || !ok(e) {
			t.Errorf("%s is %+v", name, e.Header)
		}
	}
}
