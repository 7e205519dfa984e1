package build

import (
	"context"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/limpet-games/limpet/cmd/limpet/internal/typescript"
	"github.com/limpet-games/limpet/internal/base/state/schema"
)

// checkConstants returns an error if the page in dir has other constants than the game. Page and rooms would disagree
// without any sign.
func checkConstants(d *schema.Program, dir string) error {
	there, err := typescript.Find(dir)
	if err != nil {
		return err
	}
	files := slices.DeleteFunc(there.Of(d.Path), func(file string) bool { return !isFile(typescript.ModuleOf(file)) })
	for _, file := range files {
		for _, module := range typescript.Outputs(d, file)[1:] {
			if current, err := typescript.Current(module.Path, module.Text); err != nil {
				return err
			} else if !current {
				return fmt.Errorf("%s differs from the game's Kind.Constants: run limpet types", module.Path)
			}
		}
	}
	return nil
}

// kinds describes the game. If program is for another platform, it builds one as limpet dev does, and so from the cache.
func (g *game) kinds(ctx context.Context, platform, program string) (*schema.Program, error) {
	if platform == runtime.GOOS+"/"+runtime.GOARCH {
		return typescript.Describe(ctx, program, "roomd")
	}
	program = filepath.Join(g.work, "native.exe")
	native := []string{"GOOS=" + runtime.GOOS, "GOARCH=" + runtime.GOARCH}
	if _, err := g.tool.run(ctx, native, "build", g.tool.mod, "-buildvcs=false", "-o", program, g.ImportPath); err != nil {
		return nil, err
	}
	return typescript.Describe(ctx, program)
}
