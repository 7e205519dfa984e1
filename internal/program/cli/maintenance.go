package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

type maintenanceFlags struct {
	opsFlags
	order  api.MaintenanceOrder
	length string
	watch  bool
}

func runMaintenance(ctx context.Context, args []string, std Streams) int {
	var m maintenanceFlags
	f := newWithSubcommands("maintenance", "Shows or sets maintenance mode, which rejects new rooms and joins. Current players can "+
		"continue, reconnect and transfer. The mode survives restarts.", 0, 1, args)
	m.register(f)
	f.String(&m.order.Message, "message", "", "TEXT", fmt.Sprintf("message for rejected players, up to %d bytes",
		access.MaxMessage))
	f.String(&m.length, "for", "", "TIME", "duration announced to players; maintenance does not end automatically",
		func(s string) error {
			if s == "" {
				return nil
			}
			_, err := days(s)
			return err
		})
	f.String(&m.order.Kind, "kind", "", "KIND", "affect only this kind", func(s string) error {
		if s == "" {
			return nil
		}
		return wire.CheckKind(s)
	})
	f.Bool(&m.watch, "watch", "wait until no players remain")
	if status, ok := m.parse(f, args, std); !ok {
		return status
	}
	do := ""
	if given := f.Args(); len(given) > 0 {
		do = given[0]
	}
	if err := subcommandsOf["maintenance"].check(do); do != "" && err != nil {
		return f.Bad(err)
	}
	switch {
	case do != "on" && (m.order.Message != "" || m.length != ""):
		return f.Bad(errors.New("--message and --for require on"))
	case do == "off" && m.watch:
		return f.Bad(errors.New("--watch cannot be combined with off"))
	}
	m.order.On = do == "on"
	if m.length != "" {
		d, _ := days(m.length)
		m.order.For = d.Seconds()
	}
	return std.Status("maintenance", m.run(ctx, std.Out, do != ""))
}

func (m *maintenanceFlags) run(ctx context.Context, out io.Writer, change bool) (err error) {
	var a admin.MaintenanceState
	if change {
		a, err = admin.SetMaintenance.Call(ctx, &m.Client, m.order)
	} else {
		a, err = admin.GetMaintenance.Call(ctx, &m.Client, admin.Nothing{})
	}
	for last := ""; err == nil && m.watch && (a.Players > 0 || a.Hosts.Answered < a.Hosts.Asked); {
		if now := stillPlay(a); !m.json && now != last {
			fmt.Fprintln(out, now)
			last = now
		}
		if err = wait(ctx, time.Second); err == nil {
			a, err = admin.GetMaintenance.Call(ctx, &m.Client, admin.Nothing{})
		}
	}
	if err != nil {
		return err
	}
	return m.say(out, a, func() error { return printMaintenance(out, a) })
}

func stillPlay(a admin.MaintenanceState) string {
	text := fmt.Sprintf("%s in %s", counted(a.Players, "member"), counted(a.Rooms, "room"))
	if a.Hosts.Answered < a.Hosts.Asked {
		text += fmt.Sprintf(" (%d of %d hosts responded)", a.Hosts.Answered, a.Hosts.Asked)
	}
	return text
}

func printMaintenance(out io.Writer, a admin.MaintenanceState) error {
	if len(a.Maintenance) == 0 {
		fmt.Fprintln(out, "no maintenance: players can join")
	}
	for _, m := range a.Maintenance {
		what := "the game"
		if m.Kind != "" {
			what = m.Kind
		}
		fmt.Fprintf(out, "%s is closed to new players since %s: %s\n", what, localTime(m.Since), display.Printable(m.Message))
		if !m.Until.IsZero() {
			fmt.Fprintf(out, "  announced end: %s\n", localTime(m.Until))
		}
	}
	_, err := fmt.Fprintf(out, "%s\n", stillPlay(a))
	return err
}
