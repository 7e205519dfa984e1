package notices

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTextHasEachLicenseOnce(t *testing.T) {
	t.Chdir(t.TempDir())
	mpl := strings.Repeat("Mozilla Public License\r\n", 20)
	for name, text := range map[string]string{
		"go/LICENSE": "Go's", "game/LICENSE": "unwanted", "vendor/LICENSE": "unwanted",
		"vendor/a/LICENSE.md": mpl, "vendor/a/NOTICE": "a's notice", "vendor/a/license.go": "unwanted", "vendor/a/x/COPYING": "x's own",
		"vendor/a/x/y/y.go": "", "vendor/a/unused/LICENSE": "unwanted", "fork/LICENSE": mpl, "bare/b.go": "",
		"npm/package.json": `{"name": "@s/p", "version": "1.0.0", "license": "ISC"}`,
	} {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	var list []byte
	for _, p := range []struct {
		ImportPath, Dir string
		Module          *module
	}{
		{"fmt", "go", nil},
		{"game", "game", &module{Path: "game", Main: true}},
		{"a.example/a/x/y", "vendor/a/x/y", &module{Path: "a.example/a", Version: "v1.0.0"}},
		{"a.example/a", "vendor/a", &module{Path: "a.example/a", Version: "v1.0.0"}},
		{"b.example", "fork", &module{Path: "b.example", Version: "v1.0.0", Replace: &module{Path: "fork.example", Version: "v1.1.0"}}},
		{"c.example", "bare", &module{Path: "c.example", Replace: &module{Path: "../unwanted"}}},
	} {
		p.Dir = filepath.FromSlash(p.Dir)
		text, err := json.Marshal(p)
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, text...)
	}
	components, err := ForPackages(list, "go")
	if err != nil {
		t.Fatal(err)
	}
	npm, err := ForNPM("npm")
	if err != nil {
		t.Fatal(err)
	}
	text := Text(append(components, npm))
	for want, times := range map[string]int{
		"Go's": 1, "a's notice": 1, "x/COPYING:\n\nx's own": 1, "Mozilla Public License\n": 20, "unwanted": 0,
		"go mod download a.example/a@v1.0.0": 1, "go mod download fork.example@v1.1.0": 1, "the same as LICENSE.md of a.example/a v1.0.0": 1,
		"It has no license file": 1, "@s/p 1.0.0": 1, "ISC": 1, "certdata.txt": 1,
	} {
		if got := strings.Count(text, want); got != times {
			t.Errorf("%q appears %d times, want %d, in\n%s", want, got, times, text)
		}
	}
}
