package cli

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

func runAcceptLoss(ctx context.Context, args []string, std Streams) int {
	var o opsFlags
	var yes bool
	f := flags.New("limpet accept-loss", "Gives up what the store has lost, so that the rooms which wait for a restore go on from the "+
		"state that they have, or start anew. It first says what that is, and which backups exist. Use it only if none of them helps.")
	o.register(f)
	f.Bool(&yes, "yes", "skip the confirmation prompt")
	if status, ok := o.parse(f, args, std); !ok {
		return status
	}
	noteEnv(f, "yes", yes, "the confirmation prompt is skipped")
	return std.Status("accept-loss", o.acceptLoss(ctx, std, yes))
}

func (o *opsFlags) acceptLoss(ctx context.Context, std Streams, yes bool) error {
	loss, err := admin.GetLoss.Call(ctx, &o.Client, admin.Nothing{})
	if err != nil {
		return err
	}
	var a api.LossAccepted
	if len(loss.Waiting) > 0 || len(loss.Unreached) > 0 {
		_, _ = io.WriteString(std.Err, describeLoss(loss))
		if !yes {
			if err := confirm(ctx, std, "Give that up?"); err != nil {
				return err
			}
		}
		if a, err = admin.AcceptLoss.Call(ctx, &o.Client, admin.Nothing{}); err != nil {
			return err
		}
	}
	return o.say(std.Out, a, func() error {
		text := "no room waits for a restore, so nothing has changed"
		if a.Accepted {
			text = "the loss is accepted: all rooms can start"
		}
		_, err := fmt.Fprintln(std.Out, text)
		return err
	})
}

func describeLoss(l api.Loss) string {
	var b strings.Builder
	b.WriteString("This gives up confirmed play. Rooms go on from the state that the store has, and those that it lacks start anew:\n")
	for _, what := range l.Waiting {
		fmt.Fprintf(&b, "  %s\n", display.Printable(what))
	}
	for _, n := range l.Unreached {
		fmt.Fprintf(&b, "  %s does not say what it knows: %s\n", display.Printable(n.Node), display.Printable(n.Why))
	}
	switch kept := l.Backups; {
	case kept != nil:
		fmt.Fprintf(&b, "%s has %s, from %s to %s. To bring the rooms back from the newest, run limpet restore instead.\n",
			display.Printable(kept.In), display.Counted(kept.Count, "backup"), display.Time(kept.Oldest), display.Time(kept.Newest))
	case l.BackupsError != "":
		fmt.Fprintf(&b, "There may be backups, but the hosts cannot read them: %s\n", display.Printable(l.BackupsError))
	default:
		b.WriteString("The hosts know of no backups. If you have one, run limpet restore with it instead.\n")
	}
	return b.String()
}
