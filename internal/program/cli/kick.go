package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

func runKick(ctx context.Context, args []string, std Streams) int {
	var o opsFlags
	var user string
	reason := "removed by the operators"
	f := flags.New("limpet kick", "Removes a member, by ID, from a room. The player can rejoin unless banned. "+
		"Returns once durable."+aboutIncomplete)
	f.Operands("KIND/ROOM MEMBER", 0, 2)
	o.register(f)
	f.String(&user, "user", "", "USER", "instead, remove this user from all rooms and disconnect them")
	registerReason(&reason)(f)
	if status, ok := o.parse(f, args, std); !ok {
		return status
	}
	given := f.Args()
	if user != "" {
		if len(given) > 0 {
			return f.Bad(errors.New("--user applies to all rooms: omit KIND/ROOM MEMBER"))
		}
		return o.kickUser(ctx, std, api.PlayerOrder{User: user, Reason: reason})
	}
	if len(given) != 2 {
		return f.Bad(errors.New("want KIND/ROOM MEMBER, or --user USER"))
	}
	if err := checkOperands("KIND/ROOM MEMBER", given); err != nil {
		return f.Bad(err)
	}
	member, err := strconv.ParseUint(given[1], 10, 64)
	if err == nil {
		err = o.act(ctx, std.Out, admin.Kick, api.RoomOrder{Room: given[0], Member: member, Reason: reason},
			given[1]+" was removed from "+given[0])
	}
	return std.Status("kick", err)
}

func (o *opsFlags) kickUser(ctx context.Context, std Streams, order api.PlayerOrder) int {
	a, err := admin.KickPlayer.Call(ctx, &o.Client, order)
	if err == nil {
		err = o.say(std.Out, a, func() error { return printExpelled(std.Out, order.User, a) })
	}
	if err == nil && a.Answered < a.Asked {
		return exitIncomplete
	}
	if err == nil && len(a.Rooms)+a.Connections == 0 {
		return 1
	}
	return std.Status("kick", err)
}

func printExpelled(out io.Writer, user string, a api.Expelled) error {
	who := display.Printable(user)
	if len(a.Rooms)+a.Connections == 0 {
		fmt.Fprintf(out, "%s is not in any room and has no connection\n", who)
	} else {
		rooms := "no room"
		if len(a.Rooms) > 0 {
			rooms = strings.Join(a.Rooms, ", ")
		}
		fmt.Fprintf(out, "%s was removed from %s; %s closed\n", who, rooms, counted(a.Connections, "connection"))
	}
	return printMissing(out, a.Reached)
}

// printMissing lists the nodes that did not execute a command.
func printMissing(out io.Writer, r api.Reached) error {
	for _, m := range r.Missing {
		if _, err := fmt.Fprintf(out, "%s did not confirm: %s\n", nameOf(m.Node), m.Why); err != nil {
			return err
		}
	}
	return nil
}

func counted(n int, what string) string { return display.Counted(n, what) }
