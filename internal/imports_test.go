package internal_test

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/limpet-games/limpet"

// In the tables below, "x/..." matches x and every package below it.

// tiers lists the module's folders from the top down. A package may import its own tier and the tiers below. Tests
// may import any tier. The longest matching pattern decides.
var tiers = [][]string{
	{"cmd/...", "serve/...", "internal/program/ship/...", "bench/...", "test/..."},
	{"internal/program/...", "rooms/host", "rooms/accounts", "rooms/roomtest", "rooms/matchmaking", "rooms/leaderboard", "games/...", "client/..."},
	{"gateway/...", "rooms/internal/manage/..."},
	{"internal/ops/..."},
	{"internal/node/..."},
	{"rooms/internal/engine/...", "rooms/internal/save/...", "rooms/internal/mail/courier"},
	{"directory", "snapshot/...", "test/support/..."},
	{"rooms/internal/actor/...", "rooms/internal/mail", "rooms/internal/save/codec", "rooms/internal/save/commit", "rooms/internal/save/result"},
	{"internal/base/...", "rooms", "rooms/internal/kind/...", "wire", "web", "engines", "docs", "."},
}

// otherModules stands for every third-party package in only.
const otherModules = "other modules"

// only restricts some packages further than their tier does: besides the standard library, they import only what is
// listed. They are compiled into every game's tests or every client, or they show what a game can do with the public API.
var only = map[string][]string{
	"wire":                          {},
	"web":                           {},
	"engines":                       {},
	"docs":                          {},
	"rooms":                         {"rooms/internal/kind/gametable", "rooms/internal/kind/redact", "rooms/internal/kind/route", "internal/base/userroom", "internal/base/roomcode"},
	"rooms/internal/kind/route":     {"rooms/internal/kind/gamedata", "internal/base/state/schema", "internal/base/state/gotype"},
	"rooms/internal/kind/gamedata":  {},
	"rooms/internal/kind/redact":    {},
	"rooms/internal/kind/gametable": {"internal/base/state/document"},
	"internal/base/userroom":        {},
	"internal/base/roomcode":        {},
	"internal/base/clientversion":   {"wire"},
	"internal/base/state/schema":    {"internal/base/clientversion", "internal/base/state/gotype"},
	"internal/base/state/gotype":    {},
	"internal/base/matching":        {},
	"rooms/matchmaking":             {"rooms", "rooms/internal/kind/route", "internal/base/matching"},
	"rooms/leaderboard":             {"rooms", "rooms/internal/kind/route"},
	"rooms/roomtest": {
		"rooms", "rooms/internal/actor/...", "rooms/internal/kind/...", "rooms/internal/mail", "rooms/internal/save/codec", "internal/base/...", "snapshot", "wire",
	},
	"games/...":            {"rooms", "games/..."},
	"client/...":           {"client/...", "rooms", "wire", "internal/base/...", otherModules},
	"gateway/internal/...": {"gateway/internal/...", "directory", "wire", "internal/base/...", otherModules},
	"cmd/limpet/internal/starter/...": {
		"cmd/limpet/internal/starter/...", "rooms", "rooms/host", "rooms/matchmaking", "rooms/leaderboard", "rooms/accounts", "client/bot", "web", "engines",
	},
}

// apart lists pairs of packages that never import each other, not even in tests, with the reason.
var apart = map[[2]string]string{
	{"gateway/...", "rooms/..."}:                    "gateways and hosts meet only on a link; what both need belongs in internal/base/peer",
	{"rooms/...", "internal/ops/backup/bucket/..."}: "a game's own builds and tests would compile the libraries of remote backups",
	{"rooms/...", "internal/ops/backup/remote"}:     "a game's own builds and tests would compile the libraries of remote backups",
	{"internal/program/cli", "games/..."}:           "every built game contains the operators' commands",
	{"games/...", "rooms/host"}:                     "a game is tested with rooms/roomtest, as its author would test it",
	{"snapshot/...", "directory"}:                   "the store decides and the directory gives hints, so neither may depend on the other",
}

// soleImporter maps a third-party module to the one package that may import it, and the reason.
var soleImporter = map[string][2]string{
	"golang.org/x/oauth2":              {"rooms/accounts", "only games with sign-in need it"},
	"github.com/coreos/go-oidc":        {"rooms/accounts", "only games with sign-in need it"},
	"github.com/caddyserver/certmagic": {"internal/program/site/autotls", "only gateways need it"},
	"github.com/minio/minio-go":        {"internal/ops/backup/bucket/s3", "only backups need it"},
	"filippo.io/age":                   {"internal/ops/backup/remote", "only backups need it"},
	"github.com/evanw/esbuild":         {"cmd/limpet/internal/bundle", "every game's build would compile it"},
}

func matches(pattern, pkg string) bool {
	if base, ok := strings.CutSuffix(pattern, "/..."); ok {
		return pkg == base || strings.HasPrefix(pkg, base+"/")
	}
	return pattern == pkg
}

// tierOf returns the index of pkg in tiers, or -1.
func tierOf(pkg string) int {
	found, longest := -1, ""
	for i, tier := range tiers {
		for _, pattern := range tier {
			if matches(pattern, pkg) && len(pattern) > len(longest) {
				found, longest = i, pattern
			}
		}
	}
	return found
}

// wrong returns the rule that an import breaks, or "".
func wrong(pkg, imported string, inTest bool) string {
	imported, own := strings.CutPrefix(imported, module+"/")
	for pair, reason := range apart {
		if own && (matches(pair[0], pkg) && matches(pair[1], imported) || matches(pair[1], pkg) && matches(pair[0], imported)) {
			return reason
		}
	}
	for dependency, by := range soleImporter {
		if matches(dependency+"/...", imported) && pkg != by[0] {
			return by[1]
		}
	}
	first, _, _ := strings.Cut(imported, "/")
	switch {
	case inTest:
		return ""
	case tierOf(pkg) < 0:
		return "the package is in no tier: add it to this test and to docs/design/architecture.md"
	case !own && !strings.Contains(first, "."): // the standard library
		return ""
	case !own:
		imported = otherModules
	case tierOf(imported) < tierOf(pkg):
		return "it is in a higher tier"
	case matches("test/support/...", imported) && tierOf(pkg) > 0 && !matches("test/support/...", pkg) && pkg != "snapshot/storetest":
		return "only tests use test doubles"
	}
	for pattern, allowed := range only {
		if _, own := only[pkg]; own && pattern != pkg {
			continue // a package's own entry replaces a pattern's
		}
		if matches(pattern, pkg) && !slices.ContainsFunc(allowed, func(p string) bool { return matches(p, imported) }) {
			return "the package may import only " + strings.Join(append([]string{"the standard library"}, allowed...), ", ")
		}
	}
	return ""
}

func TestRulesCatchWhatTheyForbid(t *testing.T) {
	for _, c := range []struct {
		pkg, imported string
		test, bad     bool
	}{
		{"gateway", module + "/rooms/host", true, true},
		{"rooms/host", module + "/gateway", false, true},
		{"rooms", module + "/wire", false, true},
		{"rooms", "github.com/fxamacker/cbor/v2", false, true},
		{"rooms", "math/rand/v2", false, false},
		{"games/arena", module + "/rooms", false, false},
		{"games/arena", module + "/wire", false, true},
		{"games/arena", module + "/rooms/roomtest", true, false},
		{"wire", module + "/internal/base/cluster/link", false, true},
		{"gateway/internal/ws", module + "/snapshot", false, true},
		{"rooms/internal/engine", module + "/internal/ops/api", false, true},
		{"rooms/internal/engine/drain", module + "/internal/node/overload", false, true},
		{"rooms/internal/engine", module + "/rooms/internal/manage/copies", false, true},
		{"rooms/internal/actor/task", module + "/directory", false, true},
		{"gateway/internal/lobby", module + "/directory", false, false},
		{"gateway/internal/lobby", module + "/gateway", false, true},
		{"elsewhere", "fmt", false, true},
		{"internal/base/sys/metric", module + "/directory", false, true},
		{"internal/node/daemon", module + "/internal/ops/admin", false, true},
		{"internal/ops/admin", module + "/internal/node/daemon", false, false},
		{"internal/node/daemon", module + "/internal/ops/admin", true, false},
		{"rooms/host", module + "/test/support/memstore", false, true},
		{"cmd/limpet/internal/dev", module + "/internal/node/daemon", false, false},
		{"cmd/limpet/internal/bundle", "github.com/evanw/esbuild/pkg/api", false, false},
		{"internal/program/gatewayd", "github.com/evanw/esbuild/pkg/api", false, true},
		{"internal/program/cli", "github.com/evanw/esbuild/pkg/api", false, true},
		{"internal/program/cli", module + "/cmd/limpet/internal/dev", false, true},
		{"internal/program/cli", module + "/cmd/limpet/internal/starter", false, true},
		{"internal/program/cli", module + "/games/chat", false, true},
	} {
		if got := wrong(c.pkg, c.imported, c.test); (got != "") != c.bad {
			t.Errorf("%s imports %s: %q", c.pkg, c.imported, got)
		}
	}
}

// file is one Go file of the module.
type file struct {
	pkg, name string // package's folder, file's name
	doc       bool
	main      bool
	imports   []string
}

func root(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "go.mod")); err != nil {
		t.Fatal(err)
	}
	return dir
}

func goFiles(t *testing.T) []file {
	t.Helper()
	top := root(t)
	var files []file
	err := filepath.WalkDir(top, func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			if n := d.Name(); p != top && (strings.HasPrefix(n, ".") || n == "node_modules" || n == "testdata") {
				return filepath.SkipDir
			}
			if _, err := os.Stat(filepath.Join(p, "go.mod")); p != top && err == nil {
				return filepath.SkipDir // another module
			}
			return nil
		}
		if !strings.HasSuffix(p, ".go") {
			return nil
		}
		f, err := parser.ParseFile(token.NewFileSet(), p, nil, parser.ImportsOnly|parser.ParseComments)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(top, p)
		if err != nil {
			return err
		}
		out := file{
			pkg: path.Dir(filepath.ToSlash(rel)), name: d.Name(),
			doc: f.Doc != nil, main: f.Name.Name == "main",
		}
		for _, i := range f.Imports {
			imported, err := strconv.Unquote(i.Path.Value)
			if err != nil {
				return err
			}
			out.imports = append(out.imports, imported)
		}
		files = append(files, out)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(files) < 20 {
		t.Fatalf("found only %d Go files below %s", len(files), top)
	}
	return files
}

func TestImportsFollowTheTiers(t *testing.T) {
	for _, f := range goFiles(t) {
		for _, imported := range f.imports {
			if why := wrong(f.pkg, imported, strings.HasSuffix(f.name, "_test.go")); why != "" {
				t.Errorf("%s/%s imports %s: %s", f.pkg, f.name, imported, why)
			}
		}
	}
}

func TestEveryPackageHasADoc(t *testing.T) {
	docs := map[string]bool{}
	for _, f := range goFiles(t) {
		if !strings.HasSuffix(f.name, "_test.go") {
			docs[f.pkg] = docs[f.pkg] || f.doc
		}
	}
	for pkg, has := range docs {
		if !has {
			t.Errorf("package %s has no package comment", pkg)
		}
	}
}

// emptyNames are file and package names that do not describe their contents.
var emptyNames = []string{"util", "utils", "common", "helper", "helpers", "misc", "manager", "shared", "base", "types", "stuff"}

func TestNamesSayWhatIsInside(t *testing.T) {
	for _, f := range goFiles(t) {
		stem := strings.TrimSuffix(strings.TrimSuffix(f.name, ".go"), "_test")
		if slices.Contains(emptyNames, stem) || slices.Contains(emptyNames, path.Base(f.pkg)) {
			t.Errorf("%s/%s: the name says nothing", f.pkg, f.name)
		}
	}
}
