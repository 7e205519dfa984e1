package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/wire"
)

const roomsAbout = `Lists a kind's open rooms through a gateway, as a lobby does, and reports the
coverage. For all rooms, use query or ps.` + aboutIncomplete

// browseBackoff spaces the retries of a rate-limited request. A longer delay from the gateway takes precedence.
var browseBackoff = retry.Backoff{Initial: 100 * time.Millisecond, Max: 400 * time.Millisecond}

type roomsFlags struct {
	gateways    []string
	filter      Filter
	after, file string
	most        int
	json, watch bool
	wait        time.Duration

	kind string
}

func (s *roomsFlags) flags() *flags.Set {
	f := flags.New("limpet rooms", roomsAbout)
	f.Operands("KIND", 1, 1)
	f.List(&s.gateways, "gateway", "URL", "gateway, as ws://HOST:PORT; defaults to limpet dev's, then ws://127.0.0.1:8080", CheckGateway)
	s.filter.Register(f)
	f.String(&s.after, "after", "", "NAME", "start after this name")
	f.Int(&s.most, "most", 0, 0, 200, "page size; 0 lists all, or 50 with --watch")
	f.String(&s.file, "token", "", "FILE", "player token, reread for each connection")
	f.Bool(&s.json, "json", "print JSON; with --watch, one line per change")
	f.Bool(&s.watch, "watch", "reprint on every change")
	f.Duration(&s.wait, "wait", 10*time.Second, 0, time.Hour, "timeout for connecting and for each page")
	return f
}

// runRooms is limpet rooms.
func runRooms(ctx context.Context, args []string, std Streams) int {
	var s roomsFlags
	f := s.flags()
	if status, ok := std.Parse(f, args); !ok {
		return status
	}
	if err := s.check(f.Args()[0]); err != nil {
		return f.Bad(err)
	}
	if len(s.gateways) == 0 {
		s.gateways = std.LocalGateways()
	}
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	complete, err := s.run(ctx, std.Out)
	switch {
	case err != nil:
		return std.Status("rooms", err)
	case !complete:
		return exitIncomplete
	}
	return 0
}

func (s *roomsFlags) check(kind string) (err error) {
	s.kind = kind
	if err := wire.CheckKind(s.kind); err != nil {
		return err
	}
	if err := s.filter.Check(); err != nil {
		return err
	}
	if len(s.after) > wire.MaxRoomNameLen {
		return fmt.Errorf("--after of %d bytes: want at most %d", len(s.after), wire.MaxRoomNameLen)
	}
	if s.file != "" {
		_, err = flags.ReadSecret(s.file)
	}
	return err
}

func (s *roomsFlags) run(ctx context.Context, out io.Writer) (complete bool, err error) {
	dialing, cancel := context.WithTimeout(ctx, s.wait)
	defer cancel()
	c, err := client.Dial(dialing, client.Config{URLs: s.gateways, NetDial: dialGateway, NewToken: tokenOf(s.file),
		Version: clientversion.Tool, Agent: "limpet-rooms/" + version.Program()})
	if err != nil {
		return false, err
	}
	defer c.Close()
	q := client.Query{Filter: s.filter.Asks, After: s.after, Most: uint16(s.most)}
	if s.watch {
		return true, s.follow(ctx, c, q, out)
	}
	l, err := s.pages(ctx, c, q)
	if err != nil {
		return false, err
	}
	return l.Answered == l.Asked, s.print(out, l, false)
}

// pages fetches one page, or all pages if --most is 0.
func (s *roomsFlags) pages(ctx context.Context, c *client.Client, q client.Query) (all roomList, err error) {
	if s.most == 0 {
		q.Most = 200
	}
	for {
		p, err := s.page(ctx, c, q)
		if err != nil {
			return all, err
		}
		all.add(p)
		if q.After = p.Next; s.most > 0 || q.After == "" {
			return all, nil
		}
	}
}

// page fetches one page, and retries if the request is rate-limited.
func (s *roomsFlags) page(ctx context.Context, c *client.Client, q client.Query) (client.Page, error) {
	ctx, cancel := context.WithTimeout(ctx, s.wait)
	defer cancel()
	var limited error // the last rejection, which explains a timeout
	for attempt := 0; ; attempt++ {
		p, err := c.Browse(ctx, s.kind, q)
		if errors.Is(err, context.DeadlineExceeded) {
			return p, errors.Join(limited, err)
		}
		var e *wire.Error
		if !errors.As(err, &e) || e.Code != wire.CodeRateLimited {
			return p, err
		}
		limited = err
		if !retry.Sleep(ctx, max(browseBackoff.Delay(attempt), time.Duration(e.RetryMS)*time.Millisecond)) {
			return p, errors.Join(err, ctx.Err())
		}
	}
}

func (s *roomsFlags) follow(ctx context.Context, c *client.Client, q client.Query, out io.Writer) error {
	again := false
	var failed error
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	err := c.Watch(ctx, s.kind, q, func(p client.Page) {
		var l roomList
		l.add(p)
		if failed = s.print(out, l, again); failed != nil {
			cancel()
		}
		again = true
	})
	if failed != nil || errors.Is(err, context.Canceled) {
		return failed
	}
	return err
}

// roomList is the command's output, and its JSON form.
type roomList struct {
	Rooms    []client.RoomInfo `json:"rooms"`
	Asked    int               `json:"asked"`
	Answered int               `json:"answered"`
	Covered  float64           `json:"covered"`
	Next     string            `json:"next,omitempty"`
}

// add appends a page. The list's coverage is that of its worst page.
func (l *roomList) add(p client.Page) {
	if l.Asked == 0 || p.Covered < l.Covered || p.Asked-p.Answered > l.Asked-l.Answered {
		l.Asked, l.Answered, l.Covered = p.Asked, p.Answered, p.Covered
	}
	if l.Rooms == nil {
		l.Rooms = []client.RoomInfo{}
	}
	l.Rooms, l.Next = append(l.Rooms, p.Rooms...), p.Next
}

func (s *roomsFlags) print(out io.Writer, l roomList, again bool) error {
	switch {
	case s.json && s.watch:
		return json.NewEncoder(terminalJSON{out}).Encode(l)
	case s.json:
		return PrintJSON(out, l)
	case s.watch && isTerminal(out):
		_, _ = fmt.Fprint(unescaped(out), "\x1b[H\x1b[2J")
	case again:
		fmt.Fprintln(out)
	}
	return l.print(out)
}

func (l *roomList) print(out io.Writer) error {
	w := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
	fmt.Fprintln(w, "ROOM\tMEMBERS\tMAX\tRESERVED\tLABELS")
	for _, r := range l.Rooms {
		labels := make([]string, 0, len(r.Labels))
		for _, k := range slices.Sorted(maps.Keys(r.Labels)) {
			labels = append(labels, display.Printable(k+"="+r.Labels[k]))
		}
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%s\n", r.Room, r.Members, r.Max, r.Reserved, strings.Join(labels, " "))
	}
	if err := w.Flush(); err != nil {
		return err
	}
	fmt.Fprintf(out, "\n%d open rooms; %d of %d hosts responded, covering %.4g %% of their rooms\n", len(l.Rooms),
		l.Answered, l.Asked, 100*l.Covered)
	if l.Next != "" {
		fmt.Fprintf(out, "more: --after %s\n", l.Next)
	}
	return nil
}
