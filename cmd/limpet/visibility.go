package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/limpet-games/limpet/cmd/limpet/internal/dev"
	"github.com/limpet-games/limpet/internal/base/state/schema"
	"github.com/limpet-games/limpet/internal/program/cli"
)

// checkTags returns an error if a field in the game's source is not shared as its type suggests.
func checkTags(ctx context.Context, game string, d *schema.Program, s cli.Streams) error {
	faults, err := dev.VisibilityFaults(ctx, game, d)
	if err != nil {
		return err
	}
	for _, fault := range faults {
		fmt.Fprintln(s.Err, fault)
	}
	if len(faults) > 0 {
		return errors.New("shared fields need a tag (see above)")
	}
	return nil
}

// checkVisibility is like checkTags. If the tags are right, it also prints the shared fields that look private.
func checkVisibility(ctx context.Context, game string, d *schema.Program, s cli.Streams) error {
	if err := checkTags(ctx, game, d, s); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(d.Data)) {
		if k := d.Data[name]; k != nil {
			for _, field := range k.Exposed {
				fmt.Fprintf(s.Err, "kind %s: a shared field looks private: %s\n", name, field)
			}
		}
	}
	return nil
}
