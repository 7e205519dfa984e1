package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

type historyFlags struct {
	opsFlags
	times          rangeFlags
	order          api.EventsOrder
	players, watch bool
}

func (h *historyFlags) flags() *flags.Set {
	f := flags.New("limpet history", "Shows cluster events of up to the last 24 hours: admin commands, crashes, migrations "+
		"and rejections. --user, --room and --conn imply --players."+aboutIncomplete)
	h.register(f)
	h.times.register(f)
	f.String(&h.order.Node, "node", "", "NAME", "filter by node")
	f.String(&h.order.Room, "room", "", "KIND/ROOM", "filter by room", func(s string) error {
		if s == "" {
			return nil
		}
		_, err := wire.ParseRoom(s)
		return err
	})
	f.String(&h.order.User, "user", "", "USER", "filter by user")
	f.String(&h.order.Conn, "conn", "", "ID", "filter by connection ID")
	f.Bool(&h.players, "players", "include player events, lag and round trips")
	f.Bool(&h.watch, "watch", "stream new events")
	return f
}

const (
	followEvery = 2 * time.Second
	followBack  = 30 * time.Second // covers events that nodes report late
)

func runHistory(ctx context.Context, args []string, std Streams) int {
	var h historyFlags
	f := h.flags()
	if status, ok := h.parse(f, args, std); !ok {
		return status
	}
	if err := h.times.resolve(time.Now()); err != nil {
		return f.Bad(err)
	}
	if h.watch && h.times.until != "" {
		return f.Bad(errors.New("--watch and --until are mutually exclusive"))
	}
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	h.order.Period, h.order.Players = h.times.period, h.players
	a, err := admin.GetHistory.Call(ctx, &h.Client, h.order)
	if err == nil && h.watch {
		err = h.follow(ctx, std.Out, a.Events)
		return std.Status("history", err)
	}
	if err == nil {
		err = h.say(std.Out, a, func() error { return h.times.printHistory(std.Out, a) })
	}
	if err == nil && len(a.Missing) > 0 {
		return exitIncomplete
	}
	return std.Status("history", err)
}

// follow prints events, then polls for new ones until ctx is done.
func (h *historyFlags) follow(ctx context.Context, out io.Writer, events []api.Event) error {
	shown := shownEvents{}
	for {
		if err := h.printFresh(out, shown.fresh(events, time.Now())); err != nil {
			return err
		}
		if wait(ctx, followEvery) != nil {
			return nil
		}
		h.order.Period = api.Period{Within: min(followBack, time.Since(h.times.from)).Seconds()}
		a, err := admin.GetHistory.Call(ctx, &h.Client, h.order)
		if err != nil {
			if ctx.Err() != nil {
				return nil
			}
			return err
		}
		events = a.Events
	}
}

// shownEvents records the printed events, which later responses may repeat. The key omits the time, because it varies
// between responses as nodes adjust their clocks.
type shownEvents map[history.Event][]shownEvent

type shownEvent struct {
	at    time.Time // by the cluster's clock
	heard time.Time // when a response last contained it, by the local clock
}

// fresh returns the events that no earlier response contained. A lag episode counts once it is over.
func (s shownEvents) fresh(events []api.Event, now time.Time) (fresh []api.Event) {
	for _, e := range events {
		if e.Ongoing {
			continue
		}
		key := timeless(e.Event)
		same, nearest := -1, api.MergeWindow
		for i, old := range s[key] {
			if apart := old.at.Sub(e.Time).Abs(); apart < nearest && old.heard.Before(now) {
				same, nearest = i, apart
			}
		}
		if same >= 0 {
			s[key][same].heard = now
			continue
		}
		s[key] = append(s[key], shownEvent{e.Time, now})
		fresh = append(fresh, e)
	}
	for key, all := range s {
		s[key] = slices.DeleteFunc(all, func(e shownEvent) bool { return now.Sub(e.heard) > 2*followBack })
		if len(s[key]) == 0 {
			delete(s, key)
		}
	}
	return fresh
}

// timeless clears the fields of an event that vary between responses.
func timeless(e history.Event) history.Event {
	e.Time = time.Time{}
	switch e.What {
	case history.NodeJoined, history.NodeLost, history.Restart: // reported by several nodes, with different texts
		e.Text = ""
	}
	return e
}

func (h *historyFlags) printFresh(out io.Writer, fresh []api.Event) error {
	if !h.json {
		return h.times.printEvents(out, fresh)
	}
	for _, e := range fresh { // one line per event, for streaming
		if err := json.NewEncoder(terminalJSON{out}).Encode(e); err != nil {
			return err
		}
	}
	return nil
}

func (r *rangeFlags) printHistory(out io.Writer, a api.Events) error {
	if err := r.printEvents(out, a.Events); err != nil {
		return err
	}
	_, err := fmt.Fprintf(out, "\n%s %s; %d of %d nodes responded\n%s", counted(len(a.Events), "event"), r, a.Answered, a.Asked,
		r.describeCoverage(a.Coverage))
	return errors.Join(err, printUnanswered(out, a.Missing))
}

// maxStartsShown is the number of nodes whose start is named.
const maxStartsShown = 5

// describeCoverage returns lines that say what a response lacks.
func (r *rangeFlags) describeCoverage(c api.Coverage) (lines string) {
	if e := c.LastRoundTrip; e != nil {
		lines += fmt.Sprintf("last round-trip time before that: %s at %s\n", history.FormatMS(e.RTTMS), r.clock(e.Time))
	}
	if c.LeftOff > 0 {
		lines += fmt.Sprintf("%d older events omitted: narrow the time range or the filters\n", c.LeftOff)
	}
	if !c.KeptFrom.IsZero() {
		lines += fmt.Sprintf("history before %s is no longer kept: nodes with --log-history have logged it\n", r.clock(c.KeptFrom))
	}
	if !c.From.IsZero() {
		lines += fmt.Sprintf("history before %s is incomplete: the event buffer overflowed\n", r.clock(c.From))
	}
	if len(c.Started) == 0 {
		return lines
	}
	slices.SortFunc(c.Started, func(a, b api.NodeStart) int { return b.Time.Compare(a.Time) })
	var starts []string
	for _, n := range c.Started[:min(len(c.Started), maxStartsShown)] {
		starts = append(starts, display.Printable(n.Node)+" at "+r.clock(n.Time))
	}
	if more := len(c.Started) - len(starts); more > 0 {
		starts = append(starts, fmt.Sprintf("%d more", more))
	}
	return lines + "history is not kept from before a node's start: " + strings.Join(starts, ", ") + "\n"
}

// printUnanswered lists the nodes that did not respond.
func printUnanswered(out io.Writer, missing []api.Unreached) error {
	for _, m := range missing {
		if _, err := fmt.Fprintf(out, "missing: %s: %s\n", m.Node, m.Why); err != nil {
			return err
		}
	}
	return nil
}

// printEvents prints one line per event. Player events start with the user's name.
func (r *rangeFlags) printEvents(out io.Writer, all []api.Event) error {
	w := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
	for _, e := range all {
		text := e.Text
		if e.User != "" && e.What != history.Order {
			text = e.User + " " + text
		}
		if e.Conn != "" {
			text += " (conn " + e.Conn + ")"
		}
		fmt.Fprintf(w, "%s\t%s\t%s%s\n", r.clock(e.Time), display.Printable(e.Node), display.Printable(text), seenBy(e.SeenBy))
	}
	return w.Flush()
}

func seenBy(nodes []string) string {
	if len(nodes) == 0 {
		return ""
	}
	return " (reported by " + strings.Join(nodes, ", ") + ")"
}
