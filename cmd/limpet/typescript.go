package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/limpet-games/limpet/cmd/internal/gobuild"
	"github.com/limpet-games/limpet/cmd/limpet/internal/dev"
	"github.com/limpet-games/limpet/cmd/limpet/internal/typescript"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/program/cli"
)

// typesFile is the default output file.
const typesFile = "limpet-kinds" + typescript.Suffix

func runTypes(ctx context.Context, args []string, s cli.Streams) int {
	var file, lang, shipped string
	var check bool
	f := flags.New("limpet types", "Generates TypeScript, C# or GDScript types for a game's shared state, inputs and messages. "+
		"The game defaults to the current package.")
	f.Out, f.Err = s.Out, s.Err
	f.Operands("[PACKAGE-OR-BINARY]", 0, 1)
	f.Choice(&lang, "lang", "", "NAME", "typescript, csharp or gdscript; defaults to the languages of the output files, then typescript",
		typescript.TypeScript, typescript.CSharp, typescript.GDScript)
	f.String(&file, "o", "", "FILE", "output file; defaults to existing generated files below this directory, then "+typesFile+
		" in web, LimpetKinds.cs in Assets or limpet_kinds.gd in godot, or else here", declarationFile)
	f.Bool(&check, "check", "only check; exit status 1 if missing or outdated")
	f.String(&shipped, "against", "", "SHIPPED", "only list the changes that break the clients of an earlier version, with exit status 1 "+
		"if there are any; SHIPPED is its executable, its package, or a .json file from its describe command")
	if status, ok := f.Parse(args); !ok {
		return status
	}
	game := "."
	if len(f.Args()) > 0 {
		game = f.Args()[0]
	}
	if shipped != "" {
		if check || file+lang != "" {
			return f.Bad(errors.New("--against cannot be combined with --check, --lang or -o"))
		}
		return s.Status("types", compareTypes(ctx, game, shipped, s))
	}
	if file != "" && lang != "" && typescript.LanguageOf(file) != lang {
		return f.Bad(fmt.Errorf("%s: want a name like %s for --lang %s", file, defaultFiles[lang][1], lang))
	}
	return s.Status("types", writeTypes(ctx, game, file, lang, check, s))
}

// defaultFiles has each language's output file, and the directory that it goes into if that exists.
var defaultFiles = map[string][2]string{
	typescript.TypeScript: {"web", typesFile},
	typescript.CSharp:     {"Assets", "LimpetKinds.cs"},
	typescript.GDScript:   {"godot", "limpet_kinds.gd"},
}

// defaultFile returns a language's output file in a project.
func defaultFile(project, lang string) string {
	dir, name := filepath.Join(project, defaultFiles[lang][0]), defaultFiles[lang][1]
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		dir = project
	}
	return filepath.Join(dir, name)
}

func declarationFile(path string) error {
	if typescript.LanguageOf(path) == "" {
		return fmt.Errorf("%s: want a name that ends with %s, .cs or .gd", path, typescript.Suffix)
	}
	return nil
}

// writeTypes writes a game's types or, with check, verifies the existing files.
func writeTypes(ctx context.Context, game, file, lang string, check bool, s cli.Streams) error {
	dir, err := os.MkdirTemp("", "limpet-types-")
	if err != nil {
		return fmt.Errorf("create build directory: %w", err)
	}
	defer os.RemoveAll(dir)
	program, err := dev.Program(ctx, game, dir, dev.NewTerminal(s.Err), gobuild.NoRedis)
	if err != nil {
		return err
	}
	d, err := typescript.Describe(ctx, program)
	if err != nil {
		return fmt.Errorf("%s: %w", game, err)
	}
	typescript.SetVersion(ctx, d, game)
	files := []string{file}
	if file == "" {
		there, err := typescript.Find(".")
		if err != nil {
			return err
		}
		files = slices.DeleteFunc(there.Of(d.Path), func(file string) bool { return lang != "" && typescript.LanguageOf(file) != lang })
		if len(files) == 0 {
			files = []string{defaultFile(".", cmp.Or(lang, typescript.TypeScript))}
		}
	}
	var outputs []typescript.Output
	for _, file := range files {
		outputs = append(outputs, typescript.Outputs(d, file)...)
	}
	err = checkVisibility(ctx, game, d, s)
	for _, o := range outputs {
		file, text := o.Path, o.Text
		if check {
			err = errors.Join(err, checkTypes(s.Out, file, text), typescript.CheckMinimum(d, file))
			continue
		}
		written, wrong := typescript.Update(file, text)
		if err = errors.Join(err, wrong); wrong == nil {
			fmt.Fprintf(s.Out, "%s %s\n", file, map[bool]string{true: "written", false: "is up to date"}[written])
		}
	}
	return err
}

func checkTypes(out io.Writer, file, text string) error {
	current, err := typescript.Current(file, text)
	if err == nil && !current {
		err = fmt.Errorf("%s is missing or outdated: run limpet types", file)
	}
	if err == nil {
		fmt.Fprintf(out, "%s is up to date\n", file)
	}
	return err
}
