package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"text/tabwriter"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

func runFailed(ctx context.Context, args []string, std Streams) int {
	var retry, force, discard string
	return roomCommand(ctx, args, std, "failed", "KIND/ROOM",
		"Lists a room's timers, replies, results and messages that have failed and wait for a retry. Starts the room if necessary.",
		func(f *flags.Set) {
			f.String(&retry, "retry", "", "ID", "retry this call now, or all; needs the drain role", checkCall)
			f.String(&force, "force", "", "ID", "run this call, or all, without the fields that the build lacks; needs the destroy role", checkCall)
			f.String(&discard, "discard", "", "ID", "drop this call permanently, or all; needs the destroy role", checkCall)
		},
		func(ctx context.Context, o *opsFlags, given []string) error {
			route, done := admin.GetFailedCalls, ""
			switch {
			case retry != "" && discard != "":
				return errors.New("use either --retry or --discard")
			case force != "" && retry+discard != "":
				return errors.New("--force cannot be combined with --retry or --discard")
			case force != "":
				route, done = admin.ForceCalls, "forcing"
			case retry != "":
				route, done = admin.RetryCalls, "retrying"
			case discard != "":
				route, done = admin.DiscardCalls, "discarded"
			}
			id, _ := strconv.ParseUint(retry+force+discard, 10, 64) // 0 stands for all
			a, err := route.Call(ctx, &o.Client, api.CallsOrder{Room: given[0], Call: id})
			if err != nil {
				return err
			}
			return o.say(std.Out, a, func() error { return printFailed(std.Out, given[0], done, a.Calls) })
		})
}

func checkCall(s string) error {
	if n, err := strconv.ParseUint(s, 10, 64); s != "all" && (err != nil || n == 0) {
		return fmt.Errorf("%q: want all, or an ID as listed by limpet failed", s)
	}
	return nil
}

func printFailed(out io.Writer, room, done string, calls []api.FailedCall) error {
	w := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
	switch {
	case len(calls) == 0:
		fmt.Fprintln(w, room, "has no failed calls")
	case done != "":
		fmt.Fprintln(w, done, counted(len(calls), "call"), "of", room)
	default:
		fmt.Fprintln(w, "ID\tMETHOD\tFOR\tSINCE\tFAILURES\tNEXT RETRY")
		for _, c := range calls {
			next := c.Retry.Local().Format(time.TimeOnly)
			if c.Retry.IsZero() {
				next = "with --retry"
			}
			fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%d\t%s\n", c.ID, c.Method, display.Printable(c.Name), c.Since.Local().Format(time.DateTime), c.Failures, next)
		}
		for _, c := range calls {
			if c.Outcome != "" {
				fmt.Fprintf(w, "%d is a message that has %s\n", c.ID, display.Printable(c.Outcome))
			}
			if c.Unreadable != "" {
				fmt.Fprintf(w, "%d waits for a build that can read it: %s\n", c.ID, display.Printable(c.Unreadable))
				fmt.Fprintf(w, "  to run it without those fields, add --force %d\n", c.ID)
			}
		}
	}
	return w.Flush()
}
