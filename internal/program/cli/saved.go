package cli

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

const savedAbout = `Lists stored rooms, live or not, with totals per kind. KIND/ROOM inspects one
room; if it does not exist or ends in *, it is a name prefix.`

type savedFlags struct {
	opsFlags
	order               string
	state               bool
	most                int
	remove, dryRun, yes bool
	unused              time.Duration

	kind, name string // the selected rooms; name may be a prefix
	many       bool   // name is always a prefix
}

func runSaved(ctx context.Context, args []string, std Streams) int {
	var s savedFlags
	f := flags.New("limpet saved", savedAbout)
	f.Operands("[KIND[/ROOM]]", 0, 1)
	s.register(f)
	f.Choice(&s.order, "sort", api.BySize, "ORDER", "size (largest first) or age (longest unused first, omitting live rooms)",
		api.BySize, api.ByAge)
	f.Int(&s.most, "most", 20, 1, api.MaxSavedListed, "maximum rooms listed")
	f.Bool(&s.state, "state", "also show the room's full state, including private fields")
	f.Bool(&s.remove, "remove", "delete KIND/ROOM, or all matches of --unused; skips live rooms (use close)")
	unused := ""
	f.String(&unused, "unused", "", "AGE", "with --remove: select rooms unused for this long, such as 30d", func(v string) (err error) {
		s.unused, err = parseAge(v)
		return err
	})
	f.Bool(&s.dryRun, "dry-run", "with --remove: print what would be removed")
	f.Bool(&s.yes, "yes", "with --remove: skip the confirmation prompt")
	status, ok := s.parse(f, args, std)
	if !ok {
		return status
	}
	noteEnv(f, "remove", s.remove, "rooms are removed instead of listed")
	noteEnv(f, "yes", s.yes && !s.dryRun, "the confirmation prompt is skipped")
	if err := s.check(f.Args()); err != nil {
		return f.Bad(err)
	}
	var err error
	switch {
	case s.remove:
		err = s.removeRooms(ctx, std)
	case s.name != "" && !s.many:
		err = s.lookOrList(ctx, std.Out)
	default:
		err = s.list(ctx, std.Out)
	}
	return std.Status("saved", err)
}

// parseAge parses a positive duration that may be given in days.
func parseAge(v string) (time.Duration, error) {
	if d, err := flags.ParseDuration(v); err == nil && d > 0 {
		return d, nil
	}
	return 0, fmt.Errorf("%q: want an age like 30d or 12h", v)
}

// check parses the room argument and validates the combination of flags.
func (s *savedFlags) check(given []string) error {
	if len(given) > 0 {
		s.kind, s.name, _ = strings.Cut(given[0], "/")
		s.name, s.many = strings.CutSuffix(s.name, "*")
		if _, err := wire.ParseRoom(s.kind + "/" + cmp.Or(s.name, "x")); err != nil {
			return err
		}
	}
	one := s.name != "" && !s.many
	switch {
	case !s.remove && (s.dryRun || s.yes || s.unused > 0):
		return errors.New("--unused, --dry-run and --yes require --remove")
	case s.remove && s.kind == "":
		return errors.New("--remove requires KIND or KIND/ROOM")
	case s.remove && !one && s.unused == 0:
		return errors.New("--remove of several rooms requires --unused, such as --unused 30d")
	case s.remove && one && s.unused > 0:
		return fmt.Errorf("--unused selects several rooms, but %s/%s names one; use %[1]s/%[2]s* for a prefix", s.kind, s.name)
	}
	return nil
}

// list scans the whole store, page by page.
func (s *savedFlags) list(ctx context.Context, out io.Writer) error {
	all := api.SavedPage{Rooms: []api.SavedRoom{}}
	kinds := map[string]*api.SavedKind{}
	for q := (api.SavedQuery{Kind: s.kind, Name: s.name, Order: s.order, Limit: s.most}); ; {
		page, err := admin.ListSaved.Call(ctx, &s.Client, q)
		if err != nil {
			return err
		}
		for _, k := range page.Kinds {
			if kinds[k.Kind] == nil {
				kinds[k.Kind] = &api.SavedKind{Kind: k.Kind}
			}
			kinds[k.Kind].Rooms += k.Rooms
			kinds[k.Kind].Bytes += k.Bytes
		}
		all.Rooms = s.first(append(all.Rooms, page.Rooms...))
		if q.After = page.Next; q.After == "" {
			break
		}
	}
	for _, k := range kinds {
		all.Kinds = append(all.Kinds, *k)
	}
	slices.SortFunc(all.Kinds, func(a, b api.SavedKind) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Kind, b.Kind))
	})
	return s.say(out, all, func() error { return printSaved(out, &all) })
}

// first returns the first --most rooms in --sort order.
func (s *savedFlags) first(all []api.SavedRoom) []api.SavedRoom {
	slices.SortStableFunc(all, func(a, b api.SavedRoom) int {
		if s.order == api.ByAge {
			return a.Used.Compare(b.Used)
		}
		return cmp.Compare(b.Bytes, a.Bytes)
	})
	return all[:min(len(all), s.most)]
}

func printSaved(out io.Writer, all *api.SavedPage) error {
	if len(all.Kinds) == 0 {
		_, err := fmt.Fprintln(out, "no matching rooms in the store")
		return err
	}
	w := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
	fmt.Fprintln(w, "KIND\tROOMS\tSIZE")
	total := int64(0)
	for _, k := range all.Kinds {
		total += k.Rooms
		fmt.Fprintf(w, "%s\t%d\t%s\n", k.Kind, k.Rooms, display.Bytes(k.Bytes))
	}
	fmt.Fprintln(w, "\nROOM\tSIZE\tLAST USED\tHOST\tKEPT UNTIL")
	for _, r := range all.Rooms {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\n", r.Room, display.Bytes(r.Bytes), lastUsed(r), cmp.Or(r.Host, "-"), keptUntil(r))
	}
	if err := w.Flush(); err != nil {
		return err
	}
	_, err := fmt.Fprintf(out, "\n%d of %d rooms\n", len(all.Rooms), total)
	return err
}

const minutes = "2006-01-02 15:04"

func lastUsed(r api.SavedRoom) string {
	if r.Live {
		return "now"
	}
	return r.Used.Local().Format(minutes)
}

func keptUntil(r api.SavedRoom) string {
	switch {
	case r.Aside:
		return "unarchived or closed"
	case r.Ends.IsZero():
		return "-"
	}
	return r.Ends.Local().Format(minutes)
}

// lookOrList inspects one room or, if it does not exist, lists the rooms with that name prefix.
func (s *savedFlags) lookOrList(ctx context.Context, out io.Writer) error {
	d, err := admin.GetSaved.Call(ctx, &s.Client, api.RoomName{Room: s.kind + "/" + s.name})
	if err != nil {
		if admin.IsNotFound(err) {
			return s.list(ctx, out)
		}
		return err
	}
	if !s.state {
		d.State = nil
	}
	return s.say(out, d, func() error {
		tooLarge := d.Error == reason.TextTooLargeToShow
		if tooLarge { // which does not make the room unreadable
			d.Error = ""
		}
		d.Kept, d.Error = s.program.reword(d.Kept), s.program.reword(d.Error)
		err := printSavedRoom(out, &d)
		if err == nil && tooLarge && s.state {
			_, err = fmt.Fprintf(out, "\n%s\n", s.program.reword(reason.TextTooLargeToShow))
		}
		return err
	})
}

func printSavedRoom(out io.Writer, d *api.SavedDetail) error {
	w := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
	fmt.Fprintf(w, "%s\t%s, state version %d, incarnation %d, epoch %d\n", d.Room, display.Bytes(d.Bytes), d.StateVersion, d.Incarnation, d.Epoch)
	fmt.Fprintf(w, "retention\t%s\n", d.Kept)
	if !d.Saved.IsZero() {
		fmt.Fprintf(w, "saved\t%s\n", d.Saved.Local().Format("2006-01-02 15:04:05"))
	}
	fmt.Fprintf(w, "last used\t%s\n", lastUsed(d.SavedRoom))
	fmt.Fprintf(w, "journal\t%d entries, %s\n", d.Journal.Entries, display.Bytes(d.Journal.Bytes))
	fmt.Fprintf(w, "tasks\t%d pending\n", d.Tasks)
	if d.Outbox > 0 {
		fmt.Fprintf(w, "outbox\t%d messages\n", d.Outbox)
	}
	printAlarm(w, d.Alarm)
	if d.Error != "" {
		fmt.Fprintf(w, "unreadable\t%s\n", d.Error)
	}
	for i, m := range d.Members {
		if i == 0 {
			fmt.Fprintln(w, "\nMEMBER\tUSER")
		}
		fmt.Fprintf(w, "%d\t%s\n", m.ID, m.User)
	}
	if err := w.Flush(); err != nil || d.State == nil {
		return err
	}
	var state bytes.Buffer
	state.WriteByte('\n')
	if err := json.Indent(&state, d.State, "", "  "); err != nil {
		return fmt.Errorf("state of %s: %w", d.Room, err)
	}
	state.WriteByte('\n')
	_, err := terminalJSON{out}.Write(state.Bytes())
	return err
}

// removeRooms counts the matching rooms, asks for confirmation, and removes them.
func (s *savedFlags) removeRooms(ctx context.Context, std Streams) error {
	o := api.SavedRemoval{Kind: s.kind, Name: s.name, Unused: s.unused.Seconds()}
	if s.unused == 0 {
		o = api.SavedRemoval{Room: s.kind + "/" + s.name}
	}
	if !s.yes || s.dryRun {
		o.DryRun = true
		would, err := s.removeAll(ctx, o)
		if err != nil {
			return err
		}
		if s.dryRun {
			return s.sayRemoved(std.Out, would, "would be removed")
		}
		if would.Rooms == 0 {
			return s.sayRemoved(std.Out, would, "removed")
		}
		fmt.Fprintf(std.Err, "Permanently remove %d rooms (%s)? [y/N] ", would.Rooms, display.Bytes(would.Bytes))
		answer, _ := bufio.NewReader(std.In).ReadString('\n')
		if a := strings.ToLower(strings.TrimSpace(answer)); a != "y" && a != "yes" {
			return errors.New("nothing was removed; use --yes to skip the prompt")
		}
		o.DryRun = false
	}
	done, err := s.removeAll(ctx, o)
	if err != nil {
		if done.Rooms > 0 {
			err = fmt.Errorf("%w; %d rooms were already removed", err, done.Rooms)
		}
		return err
	}
	return s.sayRemoved(std.Out, done, "removed")
}

// removeAll repeats a removal request until the whole store has been scanned.
func (s *savedFlags) removeAll(ctx context.Context, o api.SavedRemoval) (all api.SavedRemoved, err error) {
	all.Kept = map[string]int64{}
	for {
		a, err := admin.RemoveSaved.Call(ctx, &s.Client, o)
		if err != nil {
			return all, err
		}
		all.Rooms += a.Rooms
		all.Bytes += a.Bytes
		for why, n := range a.Kept {
			all.Kept[why] += n
		}
		if o.After = a.Next; o.After == "" {
			return all, nil
		}
	}
}

func (s *savedFlags) sayRemoved(out io.Writer, a api.SavedRemoved, what string) error {
	return s.say(out, a, func() error {
		fmt.Fprintf(out, "%d rooms %s, %s\n", a.Rooms, what, display.Bytes(a.Bytes))
		for _, why := range slices.Sorted(maps.Keys(a.Kept)) {
			fmt.Fprintf(out, "%d skipped: %s\n", a.Kept[why], why)
		}
		return nil
	})
}
