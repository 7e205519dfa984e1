package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

func runNotice(ctx context.Context, args []string, std Streams) int {
	var o opsFlags
	var n api.Notice
	f := flags.New("limpet notice", fmt.Sprintf("Broadcasts up to %d bytes of plain text to connected players.",
		wire.MaxNoticeLen)+aboutIncomplete)
	f.Operands("TEXT", 1, 1)
	o.register(f)
	f.String(&n.Room, "room", "", "KIND/ROOM", "only this room's members", func(s string) error {
		_, err := wire.ParseRoom(s)
		return err
	})
	f.String(&n.Kind, "kind", "", "KIND", "only this kind's members", wire.CheckKind)
	if status, ok := o.parse(f, args, std); !ok {
		return status
	}
	if n.Room != "" && n.Kind != "" {
		return f.Bad(errors.New("--room and --kind are mutually exclusive"))
	}
	n.Text = f.Args()[0]
	a, err := admin.Notify.Call(ctx, &o.Client, n)
	if err == nil {
		err = o.say(std.Out, a, func() error {
			fmt.Fprintf(std.Out, "sent to %s\n", counted(a.Heard, "connection"))
			return printMissing(std.Out, a.Reached)
		})
	}
	if err == nil && a.Answered < a.Asked {
		return exitIncomplete
	}
	return std.Status("notice", err)
}
