package cli

import (
	"context"
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

func runSetAside(ctx context.Context, args []string, std Streams) int {
	var o opsFlags
	reason := ""
	f := flags.New("limpet set-aside", "Archives the saved state of a room that is not live, so that the room can start from "+
		"scratch. Use put-back to restore the archive, close to delete it and replay to inspect it. Without a room, lists "+
		"the archives.")
	f.Operands("[KIND/ROOM]", 0, 1)
	o.register(f)
	f.String(&reason, "reason", "", "TEXT", "note to store with the archive")
	if status, ok := o.parse(f, args, std); !ok {
		return status
	}
	var err error
	if given := f.Args(); len(given) == 0 {
		err = o.listAsides(ctx, std.Out)
	} else if err = checkOperands("KIND/ROOM", given); err != nil {
		return f.Bad(err)
	} else {
		err = o.aside(ctx, std.Out, admin.SetAside, api.RoomOrder{Room: given[0], Reason: reason},
			"%[1]s can start from scratch; its saved state is archived as %[2]s\n")
	}
	return std.Status("set-aside", err)
}

func runPutBack(ctx context.Context, args []string, std Streams) int {
	return roomCommand(ctx, args, std, "put-back", "KIND/ROOM",
		"Unarchives a room under its original name. Pass the archive's name, as listed by set-aside.", nil,
		func(ctx context.Context, o *opsFlags, given []string) error {
			return o.aside(ctx, std.Out, admin.PutBack, api.RoomOrder{Room: given[0]},
				"%[1]s is restored from the archive\n")
		})
}

// aside archives or unarchives a room and prints the result.
func (o *opsFlags) aside(ctx context.Context, out io.Writer, route admin.Route[api.RoomOrder, api.Aside],
	order api.RoomOrder, done string) error {
	a, err := route.Call(ctx, &o.Client, order)
	if err != nil {
		return err
	}
	return o.say(out, a, func() error {
		_, err := fmt.Fprintf(out, done, a.Room, a.As)
		return err
	})
}

func (o *opsFlags) listAsides(ctx context.Context, out io.Writer) error {
	all, err := admin.ListAside.Call(ctx, &o.Client, admin.Nothing{})
	if err != nil {
		return err
	}
	return o.say(out, all, func() error {
		w := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
		fmt.Fprintln(w, "ARCHIVE\tROOM\tSINCE\tUNTIL\tBYTES\tREASON")
		for _, k := range all.Rooms.V {
			const minute = "2006-01-02 15:04"
			until := "-"
			if !k.Expires.IsZero() {
				until = k.Expires.Local().Format(minute)
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%d\t%s\n", k.As, k.Room, k.At.Local().Format(minute), until, k.Bytes,
				display.Printable(k.Why))
		}
		return w.Flush()
	})
}
