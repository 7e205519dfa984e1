package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/limpet-games/limpet/cmd/limpet/internal/starter"
	"github.com/limpet-games/limpet/cmd/limpet/internal/typescript"
	"github.com/limpet-games/limpet/internal/base/state/schema"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/program/cli"
	"github.com/limpet-games/limpet/rooms/host"
)

func runNew(ctx context.Context, args []string, s cli.Streams) int {
	g := starter.Game{Template: starter.Templates[0]}
	var checkout string
	f := flags.New("limpet new", "Creates a game project: a room in Go, its test, a web client and a bot.")
	f.Out, f.Err = s.Out, s.Err
	f.Operands("NAME", 1, 1)
	f.Choice(&g.Template, "template", g.Template, "NAME", "realtime, turns (turn-based), world (profiles, zones, trades and a ranked queue), "+
		"godot (real-time, with a Godot project), phaser (real-time, with Phaser) or "+
		"react (turn-based, with React); the last two need Node and npm",
		starter.Templates...)
	f.String(&checkout, "checkout", "", "DIR", "Limpet checkout to build against; defaults to this program's source")
	if status, ok := f.Parse(args); !ok {
		return status
	}
	dir := filepath.Clean(f.Args()[0])
	g.Name = filepath.Base(dir)
	err := starter.CheckName(g.Name)
	if err == nil && checkout != "" {
		g.From, err = starter.Checkout(checkout)
	} else if err == nil {
		g.From, err = starter.Own()
	}
	if err != nil {
		return f.Bad(err)
	}
	return s.Status("new", makeGame(ctx, g, dir, s))
}

func makeGame(ctx context.Context, g starter.Game, dir string, s cli.Streams) error {
	if err := g.Write(dir); err != nil {
		return err
	}
	if err := firstTypes(g, filepath.Join(dir, "web", typesFile)); err != nil {
		return err
	}
	if g.Template == "godot" {
		if err := firstTypes(g, defaultFile(dir, typescript.GDScript)); err != nil {
			return err
		}
	}
	get := exec.CommandContext(ctx, "go", "get", "-t", "./...")
	get.Dir = dir
	if report, err := get.CombinedOutput(); err != nil {
		return fmt.Errorf("%s was created, but its Go modules could not be downloaded; fix this and run \"go mod tidy\" there: %w\n%s", dir, err, report)
	}
	packages, windows := "", " in two windows"
	if g.HasOneWindowPerUser() {
		windows = ", where a link adds a player"
	}
	if g.Template == "godot" {
		windows = ", and run " + filepath.Join(dir, "godot", "project.godot") + " in Godot"
	}
	if g.NeedsPackages() {
		packages = "  npm install --prefix web\n"
	}
	fmt.Fprintf(s.Out, "Created %s. To play:\n\n  cd %s\n%s  limpet dev\n\nThen open http://127.0.0.1:8080/%s. See "+
		"%s for next steps.\n", g.Name, dir, packages, windows, filepath.Join(dir, "README.md"))
	return nil
}

// firstTypes writes the initial types. From then on they are generated from the game's own program.
func firstTypes(g starter.Game, file string) error {
	var out, errOut bytes.Buffer
	if status := host.Command([]string{"describe"}, &out, &errOut, g.Kinds()...); status != 0 {
		return errors.New(strings.TrimSpace(errOut.String()))
	}
	var d schema.Program
	if err := json.Unmarshal(out.Bytes(), &d); err != nil {
		return err
	}
	d.Path = g.Module()
	typescript.SetVersion(context.Background(), &d, "")
	for _, o := range typescript.Outputs(&d, file) {
		if err := os.WriteFile(o.Path, []byte(o.Text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

func runClient(_ context.Context, args []string, s cli.Streams) int {
	var lang string
	f := flags.New("limpet client", "Installs or updates a client library in DIR. The default is web/client for JavaScript, Limpet for C#, "+
		"and addons/limpet for Godot, below godot if that exists.")
	f.Out, f.Err = s.Out, s.Err
	f.Operands("[DIR]", 0, 1)
	f.Choice(&lang, "lang", "javascript", "NAME", "javascript, csharp or gdscript", "javascript", typescript.CSharp, typescript.GDScript)
	if status, ok := f.Parse(args); !ok {
		return status
	}
	dir, write := filepath.Join("web", "client"), starter.WriteClient
	switch lang {
	case typescript.CSharp:
		dir, write = "Limpet", starter.WriteCSharpClient
	case typescript.GDScript:
		dir, write = filepath.Join(filepath.Dir(defaultFile(".", lang)), "addons", "limpet"), starter.WriteGodotAddon
	}
	if len(f.Args()) > 0 {
		dir = f.Args()[0]
	}
	return s.Status("client", write(dir))
}
