package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/restore"
)

// changes lists all changes or those of a room, or the rooms that one change has touched.
func (d *dataCommand) changes(ctx context.Context, operands []string) error {
	var o api.ChangesOrder
	if len(operands) > 0 {
		if !strings.Contains(operands[0], "/") {
			return d.listTouched(ctx, operands[0])
		}
		o.Room = restore.UserRoom(operands[0])
	}
	list, err := d.Data().Changes(ctx, o)
	if err != nil {
		return err
	}
	return d.say(d.std.Out, list, func() error {
		w := tabwriter.NewWriter(d.std.Out, 0, 4, 2, ' ', 0)
		_, _ = fmt.Fprintln(w, "ID\tTIME\tCHANGE") // Flush reports errors
		for _, c := range list.Changes {
			_, _ = fmt.Fprintf(w, "%s\t%s\t%s\n", c.ID, localTime(c.Time), display.Printable(restore.Describe(c)))
		}
		return w.Flush()
	})
}

// listTouched prints the rooms that have a copy from before a change.
func (d *dataCommand) listTouched(ctx context.Context, id string) error {
	touched := []api.RoomCopies{}
	err := d.reader().EachCopies(ctx, api.CopiesOrder{Change: id}, func(page api.CopiesPage) {
		touched = append(touched, page.Rooms...)
	})
	if err != nil {
		return err
	}
	slices.SortFunc(touched, func(a, b api.RoomCopies) int { return cmp.Compare(a.Room, b.Room) })
	return d.say(d.std.Out, map[string]any{"rooms": touched}, func() error {
		var text strings.Builder
		for _, r := range touched {
			if r.Ended != "" {
				r.Room += "  ended"
			}
			text.WriteString(r.Room + "\n")
		}
		_, err := fmt.Fprintf(d.std.Out, "%s%s touched\n", &text, counted(len(touched), "room"))
		return err
	})
}
