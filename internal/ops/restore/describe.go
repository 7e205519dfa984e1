package restore

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// Describe says in one line what a change was.
func Describe(c api.Change) string {
	var commit string
	if c.Commit != "" {
		commit = " (" + c.Commit + ")"
	}
	text := c.Action + " " + cmp.Or(c.Build, c.Rooms) + commit
	switch {
	case c.Action == api.ActionRollback:
		text = fmt.Sprintf("rollback from %s to %s", c.Previous, c.Build) + commit
	case c.IsDeploy() && c.Previous == c.Build:
		text += ", with another executable or other settings"
	case c.Previous != "":
		text += ", after " + c.Previous
	}
	if c.Field != "" {
		text += ", field " + c.Field
	}
	if c.Before != "" {
		text += ", to before " + c.Before
	}
	if c.Count > 1 {
		text += " (" + display.Counted(c.Count, "room") + ")"
	}
	for _, kind := range slices.Sorted(maps.Keys(c.Lost)) {
		text += fmt.Sprintf("; %s lost %s", kind, strings.Join(c.Lost[kind], ", "))
	}
	switch {
	case c.Expired:
		text += "; its copies expire or have expired"
	case c.Refused && c.Count == 1:
		text += "; the room has refused it"
	case c.Incomplete:
		text += "; some of its copies are missing"
	}
	return text
}
