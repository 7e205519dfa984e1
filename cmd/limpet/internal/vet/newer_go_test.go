package vet

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestAGameForALaterGo(t *testing.T) {
	imports, err := exec.Command("go", "list", "-deps", "-json="+ListFields, "./testdata/right").Output()
	if err != nil {
		t.Fatal(err)
	}
	all, err := decode(imports)
	if err != nil {
		t.Fatal(err)
	}
	game := all[len(all)-1]
	game.Dir, game.GoFiles, game.Module.GoVersion = t.TempDir(), []string{"game.go"}, "1.999"
	var listing []byte
	for _, p := range all {
		raw, err := json.Marshal(p)
		if err != nil {
			t.Fatal(err)
		}
		listing = append(listing, raw...)
	}
	source := "package " + game.Name + "\nimport \"" + roomsPath + "\"\ntype game struct{ rooms.Base }\n" +
		"var Kind = rooms.Kind{Name: \"game\", New: func() rooms.Handler { return &game{} }}\n"
	for i := range 20 {
		source += fmt.Sprintf("func (g *game) pick%d[T any](all []T) T { return g.pick0[T](all) }\n", i)
	}
	for last, want := range map[string]string{
		"func (g *game) Left(r rooms.Room, m rooms.Member, why rooms.Reason) {}": "Left is never called",
		"enum color { red }": "go install",
	} {
		if err := os.WriteFile(filepath.Join(game.Dir, "game.go"), []byte(source+last), 0o600); err != nil {
			t.Fatal(err)
		}
		if lines, err := Lines(listing); len(lines) > 1 || !strings.Contains(fmt.Sprint(lines, err), want) {
			t.Errorf("%q, %v; want %q", lines, err, want)
		}
	}
}
