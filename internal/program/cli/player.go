package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/guest"
)

func runPlayer(ctx context.Context, args []string, std Streams) int {
	var o opsFlags
	var times rangeFlags
	f := flags.New("limpet player", "Shows a user's connections, rooms and events, with round-trip times, lag and its cause, and "+
		"the reason for each disconnect; or who is at an address hash. If no player has the ID, it searches IDs, display names and the names of logins."+aboutIncomplete)
	f.Operands("USER", 1, 1)
	o.register(f)
	times.register(f)
	if status, ok := o.parse(f, args, std); !ok {
		return status
	}
	if err := times.resolve(time.Now()); err != nil {
		return f.Bad(err)
	}
	p, err := admin.GetPlayer.Call(ctx, &o.Client, api.PlayerQuery{User: f.Args()[0], Period: times.period})
	if err == nil {
		err = o.say(std.Out, p, func() error { return times.printPlayer(std.Out, p) })
	}
	played := slices.ContainsFunc(p.Events, func(e api.Event) bool { return e.What != history.Order })
	noTrace := len(p.Connections)+len(p.Places) == 0 && !played && !guest.IsAddress(p.User)
	if err == nil && noTrace && !o.json {
		o.suggestPlayers(ctx, std, p.User)
	}
	if err == nil && len(p.Missing) > 0 {
		return exitIncomplete
	}
	return std.Status("player", err)
}

func (r *rangeFlags) printPlayer(out io.Writer, p api.Player) error {
	w := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
	user := display.Printable(p.User)
	switch {
	case len(p.Connections)+len(p.Places) > 0:
	case len(p.Similar) > 0:
		fmt.Fprintf(w, "%s is not online. Similar names: %s\n", user, display.Printable(strings.Join(p.Similar, ", ")))
	default:
		fmt.Fprintf(w, "%s is not online\n", user)
	}
	if len(p.Connections) > 0 {
		fmt.Fprintln(w, "GATEWAY\tSINCE\tRTT\tADDRESS\tADDRESS HASH\tCLIENT\tCONN\tUSER")
		for _, c := range p.Connections {
			rtt := "-"
			if c.RTTMS > 0 {
				rtt = history.FormatMS(c.RTTMS)
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", c.Gateway, r.clock(c.Since), rtt, cmp.Or(c.Address, "-"), cmp.Or(c.AddressHash, "-"),
				display.Printable(c.Client), c.Conn, display.Printable(c.User))
		}
		fmt.Fprintln(w)
	}
	if len(p.Places) > 0 {
		fmt.Fprintln(w, "ROOM\tHOST\tMEMBER\tSTATE\tCONN")
		for _, m := range p.Places {
			state := "connected"
			if !m.Connected {
				state = fmt.Sprintf("disconnected for %.0f s", m.Away)
			}
			fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\n", m.Room, m.Host, m.Member, state, m.Conn)
		}
	}
	if err := w.Flush(); err != nil {
		return err
	}
	if len(p.Events) > 0 {
		fmt.Fprintln(out)
	}
	return r.printHistory(out, api.Events{Events: p.Events, Coverage: p.Coverage, Asked: p.Asked, Answered: p.Answered, Missing: p.Missing})
}
