//go:build e2e

package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/cmd/limpet/internal/starter"
	"github.com/limpet-games/limpet/cmd/limpet/internal/typescript"
)

func TestNewWritesAGame(t *testing.T) {
	top, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	for _, template := range starter.Templates {
		dir := "my-" + template
		if status, out, errOut := say("new", dir, "--template", template, "--checkout", top); status != 0 || !strings.Contains(out, "cd "+dir) {
			t.Fatalf("status %d, %s%s", status, out, errOut)
		}
		page := map[string]string{"react": "web/main.tsx"}[template]
		if page == "" {
			page = "web/main.ts"
		}
		kind, key, readme := dir, "'"+dir+"'", "limpet dev"
		if template == "world" {
			kind, key, readme = "profile", "profile", "takes over from the first"
		}
		for file, has := range map[string]string{
			"go.mod":                "module example.com/" + dir + "\n",
			"main.go":               `"example.com/` + dir + `/game"`,
			".gitignore":            "/web/node_modules/\n",
			"README.md":             readme,
			"AGENTS.md":             "limpet vet",
			page:                    "('" + kind + "'",
			"web/limpet-kinds.d.ts": key + ": {",
			"web/client/limpet.js":  "export function connect",
		} {
			if text, err := os.ReadFile(filepath.Join(dir, file)); err != nil || !strings.Contains(string(text), has) || strings.Contains(string(text), "mygame") {
				t.Errorf("%s of %s lacks %q: %v\n%s", file, dir, has, err, text)
			}
		}
		t.Chdir(dir)
		if roomd, pages := ownGame(); roomd != "." || pages != "web" {
			t.Errorf("limpet dev takes %q and %q for the game in this folder", roomd, pages)
		}
		if status, _, errOut := say("client"); status != 0 {
			t.Errorf("the client is not written over itself: %s", errOut)
		}
		if template == "godot" {
			checkGodotProject(t, dir)
		}
		t.Chdir("..")
	}
	if roomd, _ := ownGame(); roomd != "" {
		t.Errorf("limpet dev takes %q for a game", roomd)
	}
}

// checkGodotProject checks the Godot project in the current directory. make test-godot runs one.
func checkGodotProject(t *testing.T, name string) {
	if text, err := os.ReadFile("godot/main.gd"); err != nil || !strings.Contains(string(text), `join("`+name+`"`) {
		t.Errorf("main.gd does not join %s: %v", name, err)
	}
	found, err := typescript.Find(".")
	if files := found.Of("example.com/" + name); err != nil || !slices.Contains(files, filepath.Join("godot", "limpet_kinds.gd")) {
		t.Errorf("limpet dev would keep only %v current: %v", files, err)
	}
	if err := os.Remove("godot/addons/limpet/room.gd"); err != nil {
		t.Fatal(err)
	}
	for lang, file := range map[string]string{"gdscript": "godot/addons/limpet/room.gd", "csharp": "Limpet/Runtime/Room.cs"} {
		status, _, errOut := say("client", "--lang", lang)
		if _, err := os.Stat(file); status != 0 || err != nil {
			t.Errorf("%s: %v, %s", lang, err, errOut)
		}
		if status, _, _ := say("client", "--lang", lang, "game"); status == 0 {
			t.Errorf("%s is written over other files", lang)
		}
	}
	if status, _, errOut := say("types", "--lang", "csharp", "-o", "kinds.gd"); status == 0 || !strings.Contains(errOut, "LimpetKinds.cs") {
		t.Errorf("a file of another language: %s", errOut)
	}
}
