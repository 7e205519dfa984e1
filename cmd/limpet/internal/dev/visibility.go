package dev

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/cmd/limpet/internal/typescript"
	"github.com/limpet-games/limpet/cmd/limpet/internal/visibility"
	"github.com/limpet-games/limpet/internal/base/state/schema"
)

// VisibilityFaults reports the shared fields whose types are defined from rooms.Applied or Connected. It reports
// none if roomd is a binary instead of a package.
func VisibilityFaults(ctx context.Context, roomd string, d *schema.Program) ([]string, error) {
	var types []schema.Defined
	for _, name := range slices.Sorted(maps.Keys(d.Data)) {
		if k := d.Data[name]; k != nil {
			types = append(types, k.Defined...)
		}
	}
	if len(types) == 0 || isProgram(roomd) {
		return nil, nil
	}
	packages, err := List(goCommand(ctx, roomd, "list", "-deps", "-json="+visibility.ListFields))
	if err != nil {
		return nil, fmt.Errorf("list the packages of %s: %w", roomd, err)
	}
	return visibility.Check(packages, types)
}

func isProgram(roomd string) bool {
	return isFile(withExtension(roomd))
}

// checkVisibility shows the result of VisibilityFaults in the web clients until a build has no faults. The game still
// runs, as it would in production.
func (c *Cluster) checkVisibility(ctx context.Context, program []string) {
	if c.cfg.Roomd == "" || isProgram(c.cfg.Roomd) {
		return
	}
	d, err := typescript.Describe(ctx, program...)
	if err != nil {
		return // the hosts log why they cannot start
	}
	faults, err := VisibilityFaults(ctx, c.cfg.Roomd, d)
	if err != nil {
		c.out.Event("dev", "check shared fields: %v", err)
	}
	c.news.change(func(n *notice) { n.Leaks = strings.Join(faults, "\n") })
}

// printFindings prints what checkVisibility and vet have found.
func (c *Cluster) printFindings() {
	now, _ := c.news.read()
	for finding := range strings.Lines(now.Vet) {
		c.out.Event("vet", "%s", strings.TrimSpace(finding))
	}
	for fault := range strings.Lines(now.Leaks) {
		c.out.Event("dev", "error: %s", strings.TrimSpace(fault))
	}
}
