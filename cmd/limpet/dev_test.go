package main

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/limpet-games/limpet/internal/base/sys/process"
)

func TestCommandAsPeopleTypeIt(t *testing.T) {
	const cached = "/root/.cache/go-build/ab/limpet"
	for _, tt := range []struct{ executable, module, want string }{
		{"/usr/bin/limpet", "", "limpet"},
		{cached, "", "go run github.com/limpet-games/limpet/cmd/limpet"},
		{cached, "tool github.com/limpet-games/limpet/cmd/limpet\n", "go tool limpet"},
	} {
		t.Chdir(t.TempDir())
		if err := os.WriteFile("go.mod", []byte("module tug\n"+tt.module), 0o644); err != nil {
			t.Fatal(err)
		}
		if got := typed(tt.executable); got != tt.want {
			t.Errorf("%s in a module with %q: %s, want %s", tt.executable, tt.module, got, tt.want)
		}
	}
}

func TestHintsNameTheProgramThatTheDemoHasBuilt(t *testing.T) {
	t.Chdir(t.TempDir())
	built := filepath.Join("bin", process.Exe("limpet"))
	if err := errors.Join(os.Mkdir("bin", 0o755), os.WriteFile(built, nil, 0o755)); err != nil {
		t.Fatal(err)
	}
	if got, want := typed(built), filepath.Join("bin", "limpet"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestOwnGame: in the folder of another program limpet dev runs the samples.
func TestOwnGame(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, tt := range []struct{ imports, want string }{{"client", ""}, {"rooms/host", "."}} {
		program := "package main\n\nimport _ \"github.com/limpet-games/limpet/" + tt.imports + "\"\n"
		for name, text := range map[string]string{"go.mod": "require github.com/limpet-games/limpet v1.0.0\n", "main.go": program} {
			if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if roomd, _ := ownGame(); roomd != tt.want {
			t.Errorf("a program with package %s: %q, want %q", tt.imports, roomd, tt.want)
		}
	}
}
