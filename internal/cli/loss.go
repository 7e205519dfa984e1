package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
)

func runAcceptLoss(ctx context.Context, args []string, std Streams) int {
	var o opsFlags
	f := flags.New("limpet accept-loss", "Gives up the rooms that the store has lost, so that their players start anew. Use it "+
		"only if you will not restore a backup, which would undo what they play from now on.")
	o.register(f)
	if status, ok := o.parse(f, args, std); !ok {
		return status
	}
	return std.Status("accept-loss", o.acceptLoss(ctx, std.Out))
}

func (o *opsFlags) acceptLoss(ctx context.Context, out io.Writer) error {
	a, err := admin.AcceptLoss.Call(ctx, &o.Client, admin.Nothing{})
	if err != nil {
		return err
	}
	return o.say(out, a, func() error {
		text := "no room waits for a restore, so nothing has changed"
		if a.Accepted {
			text = "the loss is accepted: rooms that the store has lost can be created anew"
		}
		_, err := fmt.Fprintln(out, text)
		return err
	})
}
