package starter

import (
	"errors"
	"os"
	"path/filepath"
	"runtime/debug"
	"testing"
)

func TestSourceOfAProgram(t *testing.T) {
	checkout := t.TempDir()
	if err := os.WriteFile(filepath.Join(checkout, "go.mod"), []byte("module "+limpet+"\n\ngo 1.27\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(checkout, "bin", "limpet")
	for name, c := range map[string]struct {
		info  debug.BuildInfo
		files []string
		want  Source
		err   error
	}{
		"installed": {debug.BuildInfo{Main: debug.Module{Path: limpet, Version: "v1.2.3", Sum: "h1:x"}}, []string{binary}, Source{Version: "v1.2.3"}, nil},
		"a game's tool": {debug.BuildInfo{Main: debug.Module{Path: "example.com/a"}, Deps: []*debug.Module{{Path: limpet, Version: "v1.2.3", Sum: "h1:x"}}},
			nil, Source{Version: "v1.2.3"}, nil},
		"a game's tool, from a checkout": {debug.BuildInfo{Main: debug.Module{Path: "example.com/a"}, Deps: []*debug.Module{
			{Path: limpet, Version: "v0.0.0", Replace: &debug.Module{Path: checkout}}}}, nil, Source{Checkout: checkout}, nil},
		"built in the checkout": {debug.BuildInfo{Main: debug.Module{Path: limpet, Version: "v1.2.4-0.2026+dirty"}}, []string{limpet + "/source.go", binary},
			Source{Checkout: checkout}, nil},
		"a release's download": {debug.BuildInfo{Main: debug.Module{Path: limpet, Version: "v1.2.3"}}, nil, Source{Version: "v1.2.3"}, nil},
		"a changed release":    {debug.BuildInfo{Main: debug.Module{Path: limpet, Version: "v1.2.3+dirty"}}, nil, Source{}, ErrNoCheckout},
		"copied away": {debug.BuildInfo{Main: debug.Module{Path: limpet, Version: "(devel)"}}, []string{limpet + "/source.go", filepath.Join(t.TempDir(), "limpet")},
			Source{}, ErrNoCheckout},
	} {
		if got, err := sourceOf(&c.info, c.files...); got != c.want || !errors.Is(err, c.err) {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}
