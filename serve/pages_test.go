//go:build linux

package serve

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/program/site/pages"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// put creates a build whose files all contain its ID.
func put(t *testing.T, bs builds, id string, pages ...string) build {
	files := fstest.MapFS{"bin/game": {}, "pages": {Mode: fs.ModeDir}}
	for _, name := range pages {
		files["pages/"+name] = &fstest.MapFile{Data: []byte(id)}
	}
	must(t, os.CopyFS(bs.dir.Path(buildsDir, id), files))
	return build{id: id}
}

// contents returns the files below a directory, by the names under which they are served.
func contents(t *testing.T, dir string) map[string]string {
	all := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		raw, err := os.ReadFile(filepath.Join(dir, name))
		all[strings.TrimPrefix(name, pages.EarlierDir+"/")] = string(raw)
		return err
	}))
	return all
}

func TestPagesKeepOnlyTheAssetsOfEarlierBuilds(t *testing.T) {
	bs := builds{dir: datadir.Dir(t.TempDir()), name: "game"}
	must(t, bs.publish(put(t, bs, "1", "index.html", "index.html.gz", "withdrawn.html", asset("1"), asset("1")+".br",
		"assets/ship.png", "assets/ship.png.gz", "assets/chunk-Ab3dE6gH.js", "assets/level/1.json",
		"490.a09a4ad108fa90a3fcad.js", "level.891f8ebc.js", "_app/immutable/chunks/Bx-k_2Qa.js", "7.js", "maps/reef.json",
		"robots.txt", ".well-known/assetlinks.json", "200.html")))
	must(t, bs.publish(put(t, bs, "2", "index.html", asset("2"), "assets/ship.png", "assets/level")))
	want := map[string]string{
		"index.html": "2", asset("2"): "2", "assets/ship.png": "2", "assets/level": "2",
		asset("1"): "1", asset("1") + ".br": "1", "assets/chunk-Ab3dE6gH.js": "1", "assets/level/1.json": "1",
		"490.a09a4ad108fa90a3fcad.js": "1", "level.891f8ebc.js": "1", "_app/immutable/chunks/Bx-k_2Qa.js": "1", "7.js": "1", "maps/reef.json": "1",
	}
	if got := contents(t, bs.dir.Path(pagesLink)); !maps.Equal(got, want) {
		t.Errorf("served %v, want %v", got, want)
	}
}

func TestOldBuildsArePruned(t *testing.T) {
	bs := builds{dir: datadir.Dir(t.TempDir()), name: "game"}
	gateways := put(t, bs, "0", asset("0"))
	must(t, bs.publish(gateways))
	const last = keepAssetsOf + 3
	for i := 1; i <= last; i++ {
		must(t, bs.publish(put(t, bs, fmt.Sprint(i), asset(fmt.Sprint(i))), gateways))
		replaced := time.Now().Add(time.Duration(i-last) * time.Hour)
		must(t, os.Chtimes(bs.dir.Path(buildsDir, fmt.Sprint(i-1), retiredFile), replaced, replaced))
	}
	served := contents(t, bs.dir.Path(pagesLink))
	programs, err := filepath.Glob(bs.dir.Path(buildsDir, "*", binDir, "game"))
	if len(served) != 1+keepAssetsOf || served[asset("2")] != "" || served[asset("3")] == "" || len(programs) != 3 || err != nil {
		t.Errorf("served %v; executables %v, %v", served, programs, err)
	}
	expired := time.Now().Add(-keepAssetsFor - time.Hour)
	must(t, os.Chtimes(bs.dir.Path(buildsDir, "5", retiredFile), expired, expired))
	must(t, bs.publish(build{id: fmt.Sprint(last)}))
	if served := contents(t, bs.dir.Path(pagesLink)); served[asset("5")] != "" || served[asset("4")] == "" {
		t.Errorf("served %v", served)
	}
	if !absent(bs.dir.Path(buildsDir, "5")) || !absent(bs.dir.Path(buildsDir, "0", binDir)) {
		t.Error("unused builds remain")
	}
}

func TestSafeName(t *testing.T) {
	for name, want := range map[string]string{
		"mygame": "mygame", "My Game.v2": "my-game-v2", "../x%i\n": "x-i", "遊び": "game", "": "game",
		"a-very-long-name-for-an-online-game": "a-very-long-name-for-an",
	} {
		if got := safeName(name); got != want {
			t.Errorf("safeName(%q) = %q, want %q", name, got, want)
		}
	}
}
