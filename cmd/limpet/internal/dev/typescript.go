package dev

import (
	"context"

	"github.com/limpet-games/limpet/cmd/limpet/internal/typescript"
)

// writeTypes writes the game's types to the configured file, or updates the existing generated files.
// If there are none, it creates Config.FirstTypes. Without any of these, it does not run the program.
func (c *Cluster) writeTypes(ctx context.Context, program []string) {
	var there typescript.Files
	if c.cfg.Types == "" && c.cfg.Roomd != "" {
		there, _ = typescript.Find(".")
	}
	if c.cfg.Types == "" && c.cfg.FirstTypes == "" && len(there) == 0 {
		return
	}
	d, err := typescript.Describe(ctx, program...)
	if err != nil {
		c.out.Event("dev", "write types: %v", err)
		return
	}
	typescript.SetVersion(ctx, d, c.cfg.Roomd)
	files := []string{c.cfg.Types}
	if c.cfg.Types == "" {
		files = there.Of(d.Path)
	}
	if len(files) == 0 && len(there) == 0 {
		files = []string{c.cfg.FirstTypes}
	}
	for _, file := range files {
		for _, o := range typescript.Outputs(d, file) {
			switch written, err := typescript.Update(o.Path, o.Text); {
			case err != nil:
				c.out.Event("dev", "write types: %v", err)
			case written:
				c.out.Event("dev", "wrote the game's types to %s", o.Path)
			}
		}
	}
}
