// Package starter creates a game project: a room with its test, a web client and a bot.
//
// The directories realtime, turns, phaser and world are complete games, built and tested with the rest of the module. react
// is another web client for turns, and godot a further client for realtime. project holds the files common to all templates, and hud those for pages without
// React.
package starter

import (
	"embed"
	"errors"
	"fmt"
	"go/format"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	phaser "github.com/limpet-games/limpet/cmd/limpet/internal/starter/phaser/game"
	realtime "github.com/limpet-games/limpet/cmd/limpet/internal/starter/realtime/game"
	turns "github.com/limpet-games/limpet/cmd/limpet/internal/starter/turns/game"
	world "github.com/limpet-games/limpet/cmd/limpet/internal/starter/world/game"
	"github.com/limpet-games/limpet/rooms"
)

//go:embed realtime turns phaser react world hud all:godot all:project
var files embed.FS

const (
	limpet = "github.com/limpet-games/limpet"
	sample = "mygame" // what the game is called in the templates
)

// Templates are the names of the project templates.
var Templates = []string{"realtime", "turns", "phaser", "react", "world", "godot"}

// Game describes a project to create.
type Game struct {
	Name     string // also names the module and, except in world, its only kind
	Template string
	From     Source
}

var nameForm = regexp.MustCompile(`^[a-z0-9][a-z0-9_-]{0,31}$`)

// CheckName returns an error if name is not a valid game name.
func CheckName(name string) error {
	if !nameForm.MatchString(name) {
		return fmt.Errorf("%q: a game name must be 1 to 32 characters of a-z, 0-9, '-' and '_', starting with a letter or digit", name)
	}
	return nil
}

// Module returns the game's module path. The domain is reserved, so it cannot collide with a real module.
func (g Game) Module() string { return "example.com/" + g.Name }

// Kinds returns the game's kinds of rooms.
func (g Game) Kinds() []rooms.Kind {
	if g.Template == "world" {
		return world.Kinds()
	}
	k := map[string]func() rooms.Kind{"realtime": realtime.Kind, "turns": turns.Kind, "phaser": phaser.Kind}[g.room()]()
	k.Name = g.Name
	return []rooms.Kind{k}
}

// room returns the folder that the game's code comes from.
func (g Game) room() string {
	if g.Template == "react" {
		return "turns"
	}
	if g.Template == "godot" {
		return "realtime"
	}
	return g.Template
}

// NeedsPackages reports whether the game's web client uses npm packages.
func (g Game) NeedsPackages() bool { return g.Template == "phaser" || g.Template == "react" }

// Write writes the game into a folder, which must be new or empty.
func (g Game) Write(dir string) error {
	there, err := os.ReadDir(dir)
	if len(there) > 0 {
		return fmt.Errorf("%s already exists: choose another name, or remove it", dir)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	page, client := "hud", []string{g.Template + "/web"}
	if g.Template == "godot" {
		client = []string{"realtime/web", "godot/godot"}
		if err := WriteGodotAddon(filepath.Join(dir, "godot", "addons", "limpet")); err != nil {
			return err
		}
	}
	if g.Template == "react" {
		page = "turns/web/board.css"
	}
	for _, from := range append([]string{"project", page, g.room() + "/main.go", g.room() + "/game", g.room() + "/bots"}, client...) {
		if err := g.copy(from, dir); err != nil {
			return err
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "go.mod"), g.From.goMod(g.Module()), 0o644); err != nil {
		return err
	}
	return WriteClient(filepath.Join(dir, "web", "client"))
}

// copy writes a file or a folder of templates, over what is there.
func (g Game) copy(from, dir string) error {
	return fs.WalkDir(files, from, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := files.ReadFile(name)
		if err == nil {
			text, err = g.fill(name, text)
		}
		if err != nil {
			return err
		}
		_, to, _ := strings.Cut(name, "/")
		to = strings.TrimSuffix(to, ".txt") // it keeps tools from taking the file for Limpet's own
		return write(filepath.Join(dir, filepath.FromSlash(to)), text)
	})
}

// fill puts the game's name and module into a file.
func (g Game) fill(name string, text []byte) ([]byte, error) {
	fits := []string{limpet + "/cmd/limpet/internal/starter/" + g.room(), g.Module(), sample, g.Name}
	if g.NeedsPackages() {
		fits = append(fits, "**Play**: `", "**Play**: `npm install --prefix web` once, then `")
	}
	if g.Name == "game" || g.Name == "web" || g.Name == "bots" || g.Name == "godot" && g.Template == "godot" { // limpet build avoids the name of a directory
		fits = append(fits, "scp "+sample, "scp "+g.Name+"-server", "./"+sample+" serve", "./"+g.Name+"-server serve")
	}
	if g.Template == "react" {
		fits = append(fits, "`web/main.ts`", "`web/main.tsx`")
	}
	if g.Template == "world" && name == "project/README.md.txt" {
		more, err := files.ReadFile("world/README.md.txt")
		if err != nil {
			return nil, err
		}
		text = append(text, more...)
		fits = append(fits, "rules** in `game/game.go`", "rules** in `game/`", "in `game/game.go`, ", "")
	}
	if g.HasOneWindowPerUser() {
		fits = append(fits, " in two windows.", ". A link there adds a player.",
			"Two windows of one browser\nare two members of the room with one user name.", "A second window of one browser\ntakes over from the first.")
	}
	if g.Template == "godot" && name == "project/README.md.txt" {
		more, err := files.ReadFile("godot/README.md.txt")
		if err != nil {
			return nil, err
		}
		text = append(text, more...)
	}
	text = []byte(strings.NewReplacer(fits...).Replace(string(text)))
	if path.Ext(name) != ".go" {
		return text, nil
	}
	return format.Source(text) // the module's name changes the order of imports
}

// HasOneWindowPerUser reports whether a second window of a browser replaces the first.
func (g Game) HasOneWindowPerUser() bool { return g.Template == "world" || g.Template == "turns" }

// write writes a file and makes its folder.
func write(file string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o644)
}
