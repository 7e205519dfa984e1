package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

func runBan(ctx context.Context, args []string, std Streams) int {
	var o opsFlags
	var length, reason string
	f := flags.New("limpet ban", "Bans a user (the token's subject, a guest ID, or an address hash from limpet player) and "+
		"kicks them from all rooms. An earlier ban that lasts longer stays. Returns once durable; unresponsive nodes catch up later."+aboutIncomplete)
	f.Operands("USER", 1, 1)
	o.register(f)
	f.String(&length, "for", "24h", "TIME", "duration, up to 3650d", func(s string) error {
		_, err := days(s)
		return err
	})
	f.String(&reason, "reason", "", "TEXT", fmt.Sprintf("message for the player, up to %d bytes", access.MaxReason))
	if status, ok := o.parse(f, args, std); !ok {
		return status
	}
	d, _ := days(length)
	a, err := admin.SetBan.Call(ctx, &o.Client, api.BanOrder{User: f.Args()[0], For: d.Seconds(), Reason: reason})
	if err == nil {
		err = o.say(std.Out, a, func() error {
			fmt.Fprintf(std.Out, "%s is banned until %s\n", display.Printable(a.Ban.User), localTime(a.Ban.Until))
			if len(a.Rooms)+a.Connections == 0 {
				return printMissing(std.Out, a.Reached)
			}
			return printExpelled(std.Out, a.Ban.User, a.Expelled)
		})
	}
	if a.Unknown {
		_, _ = fmt.Fprintf(std.Err, "warning: no player has the ID %q, so the ban affects nobody so far%s\n", a.Ban.User, userHint(a.Ban.User))
	}
	if err == nil && a.Answered < a.Asked {
		return exitIncomplete
	}
	return std.Status("ban", err)
}

// days parses a duration that may be given in days.
func days(s string) (d time.Duration, err error) {
	if n, ok := strings.CutSuffix(s, "d"); ok {
		var all float64
		all, err = strconv.ParseFloat(n, 64)
		d = time.Duration(min(all, 1e5) * float64(24*time.Hour))
	} else {
		d, err = time.ParseDuration(s)
	}
	if err != nil || d < time.Second || d > access.MaxDuration {
		return 0, errors.New("want a duration from 1s to 3650d, such as 90m, 2h or 30d")
	}
	return d, nil
}

func localTime(t time.Time) string { return display.Time(t) }

func runUnban(ctx context.Context, args []string, std Streams) int {
	return roomCommand(ctx, args, std, "unban", "USER", "Lifts a ban. Returns once durable.", nil,
		func(ctx context.Context, o *opsFlags, given []string) error {
			a, err := admin.Unban.Call(ctx, &o.Client, api.UnbanOrder{User: given[0]})
			if err != nil {
				return err
			}
			return o.say(std.Out, a, func() error {
				fmt.Fprintf(std.Out, "%s is no longer banned\n", display.Printable(given[0]))
				return printMissing(std.Out, a)
			})
		})
}

func runBans(ctx context.Context, args []string, std Streams) int {
	return roomCommand(ctx, args, std, "bans", "", "Lists banned users.", nil,
		func(ctx context.Context, o *opsFlags, _ []string) error {
			a, err := admin.GetBans.Call(ctx, &o.Client, admin.Nothing{})
			if err != nil {
				return err
			}
			return o.say(std.Out, a, func() error { return printBans(std.Out, a.Bans) })
		})
}

func printBans(out io.Writer, bans []access.Ban) error {
	if len(bans) == 0 {
		_, err := fmt.Fprintln(out, "no users are banned")
		return err
	}
	w := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
	fmt.Fprintln(w, "USER\tUNTIL\tSINCE\tBY\tREASON")
	for _, b := range bans {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", display.Printable(b.User), localTime(b.Until), localTime(b.Since), display.Printable(b.By), display.Printable(b.Reason))
	}
	return w.Flush()
}
