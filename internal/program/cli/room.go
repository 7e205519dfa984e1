package cli

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// roomCommand parses the flags of a command with operands, and runs it.
func roomCommand(ctx context.Context, args []string, std Streams, name, usage, about string, more func(*flags.Set),
	run func(context.Context, *opsFlags, []string) error) int {
	var o opsFlags
	f := flags.New("limpet "+name, about)
	want := len(strings.Fields(usage))
	f.Operands(usage, want, want)
	o.register(f)
	if more != nil {
		more(f)
	}
	if status, ok := o.parse(f, args, std); !ok {
		return status
	}
	if err := checkOperands(usage, f.Args()); err != nil {
		return f.Bad(err)
	}
	return std.Status(name, run(ctx, &o, f.Args()))
}

// checkOperands rejects malformed operands before any node is contacted.
func checkOperands(usage string, given []string) error {
	for i, what := range strings.Fields(usage) {
		switch what {
		case "KIND/ROOM":
			if _, err := wire.ParseRoom(given[i]); err != nil {
				return err
			}
		case "MEMBER":
			if err := checkMember(given[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

func checkMember(s string) error {
	if n, err := strconv.ParseUint(s, 10, 64); err != nil || n == 0 {
		return fmt.Errorf("MEMBER %q: want a member ID, as listed by limpet room", s)
	}
	return nil
}

func runRoom(ctx context.Context, args []string, std Streams) int {
	var state bool
	var member string
	return roomCommand(ctx, args, std, "room", "KIND/ROOM", "Shows where a room is and why, and its members, statistics and previous hosts.",
		func(f *flags.Set) {
			f.Bool(&state, "state", "show the shared state and its traffic by field")
			f.String(&member, "member", "", "MEMBER", "show this member's view of the state; needs the drain role", checkMember)
		},
		func(ctx context.Context, o *opsFlags, given []string) error {
			if state || member != "" {
				return o.showState(ctx, std.Out, given[0], member)
			}
			a, err := admin.GetRoom.Call(ctx, &o.Client, api.RoomName{Room: given[0]})
			if err != nil {
				return err
			}
			return o.say(std.Out, a, func() error { return o.printRoom(std.Out, given[0], a) })
		})
}

func runClose(ctx context.Context, args []string, std Streams) int {
	reason := "closed by the operators"
	return roomCommand(ctx, args, std, "close", "KIND/ROOM", "Ends a room, live or not. Returns once durable. limpet data undo brings it back for 7 days.", registerReason(&reason),
		func(ctx context.Context, o *opsFlags, given []string) error {
			return o.act(ctx, std.Out, admin.Close, api.RoomOrder{Room: given[0], Reason: reason},
				given[0]+" is closed")
		})
}

func runStop(ctx context.Context, args []string, std Streams) int {
	return roomCommand(ctx, args, std, "stop", "KIND/ROOM", "Stops a room that runs without members. It keeps its state, and runs again when a player joins.",
		func(*flags.Set) {},
		func(ctx context.Context, o *opsFlags, given []string) error {
			return o.act(ctx, std.Out, admin.Stop, api.RoomOrder{Room: given[0]}, given[0]+" is stopped")
		})
}

func registerReason(reason *string) func(*flags.Set) {
	return func(f *flags.Set) { f.String(reason, "reason", *reason, "TEXT", "message for the players") }
}

// act sends a room command and prints the result.
func (o *opsFlags) act(ctx context.Context, out io.Writer, route admin.Route[api.RoomOrder, api.RoomOrder],
	order api.RoomOrder, done string) error {
	answer, err := route.Call(ctx, &o.Client, order)
	if err != nil {
		return err
	}
	if answer.Change != "" {
		done += o.program.reword("; to take it back: limpet data undo ") + answer.Change
	}
	return o.say(out, answer, func() error {
		_, err := fmt.Fprintln(out, done)
		return err
	})
}

// printAlarm shows a room's earliest alarm, if it has one.
func printAlarm(w io.Writer, at time.Time) {
	if !at.IsZero() {
		fmt.Fprintf(w, "next alarm\t%s\n", at.Local().Format(time.DateTime))
	}
}

// printMessages shows what a room is waiting for from other rooms.
func printMessages(w io.Writer, r *api.RoomDetail) {
	if r.Outbox+r.Deferred > 0 {
		fmt.Fprintf(w, "outbox, deferred\t%d messages, %d responses\n", r.Outbox, r.Deferred)
	}
	if len(r.Backlogs) > 0 {
		fmt.Fprintln(w, "\nWAITING FOR\tPENDING\tDEFERRED\tSTALLED\tWHY")
	}
	for _, b := range r.Backlogs {
		fmt.Fprintf(w, "%s\t%d\t%d\t%.0f s\t%s\n", b.Room, b.Pending, b.Deferred, b.Stalled, display.Printable(b.Why))
	}
}

func (o *opsFlags) printRoom(out io.Writer, name string, d api.RoomAnswer) error {
	w := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
	if d.Room != nil {
		r := d.Room.V
		fmt.Fprintf(w, "%s\ton %s, epoch %d, incarnation %d\n", name, r.Host.Name(), r.Epoch, r.Incarnation)
		fmt.Fprintf(w, "members\t%d of %d, %d connected, open %t\n", r.Members, r.Max, r.Connected, r.Open)
		fmt.Fprintf(w, "inputs, ticks\t%d, %d (%d skipped)\n", r.Inputs, r.Ticks, r.Skipped)
		fmt.Fprintf(w, "tick lag, unsaved\t%.1f ms, %.1f s\n", r.Lateness, r.Unsaved)
		for _, k := range slices.Sorted(maps.Keys(r.Labels)) {
			fmt.Fprintf(w, "label.%s\t%s\n", display.Printable(k), display.Printable(r.Labels[k]))
		}
		for _, k := range slices.Sorted(maps.Keys(r.Numbers)) {
			fmt.Fprintf(w, "num.%s\t%g\n", display.Printable(k), r.Numbers[k])
		}
		printCost(w, r.Cost)
		if r.Lasting {
			fmt.Fprintln(w, "lasting\truns without members, also after a crash")
		}
		printAlarm(w, r.Alarm)
		if len(r.Failed) > 0 {
			fmt.Fprintf(w, "failed calls\tsince %s; see %s\n", r.Failed[0].Since.Local().Format(time.DateTime), o.program.reword("limpet failed"))
		}
		printMessages(w, &r)
		fmt.Fprintln(w, "\nMEMBER\tUSER\tAPPLIED\tDURABLE\tDISCONNECTED")
		for _, m := range r.Roll {
			away := "-"
			if !m.Connected {
				away = fmt.Sprintf("%.0f s", m.Away)
			}
			fmt.Fprintf(w, "%d\t%s\t%d\t%d\t%s\n", m.ID, display.Printable(m.User), m.Applied, m.Durable, away)
		}
	} else {
		fmt.Fprintf(w, "%s\tnot running on any host\n", name)
	}
	if d.Why != "" {
		fmt.Fprintf(w, "why\t%s\n", display.Printable(d.Why))
	}
	if b := d.Broken; b != nil {
		fmt.Fprintf(w, "broken\t%s, since %s on %s: %s\n", b.Why, b.Since.Local().Format("15:04:05"), b.Host, display.Printable(b.Cause))
		fmt.Fprintf(w, "\t%s %s archives its state so that it can start from scratch; %s %s ends it\n",
			o.program.reword("limpet set-aside"), name, o.program.reword("limpet close"), name)
	}
	fmt.Fprintln(w, "\nHOST\tEPOCH\tSTARTED\tHOW\tENDED\tREASON")
	for _, t := range d.Activations {
		ended := "-"
		if !t.Ended.IsZero() {
			ended = t.Ended.Local().Format("15:04:05")
		}
		fmt.Fprintf(w, "%s\t%d\t%s\t%s\t%s\t%s\n", t.Host, t.Epoch, t.Began.Local().Format("15:04:05"), t.How, ended,
			display.Printable(t.Why))
	}
	fmt.Fprintf(w, "\n%d of %d hosts responded\n", d.Hosts.Answered, d.Hosts.Asked)
	return w.Flush()
}
