package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/state/document"
	"github.com/limpet-games/limpet/internal/sys/display"
)

const (
	importsAtOnce = 8
	maxPreviews   = 20 // rooms whose changes are printed as text

	restoreWarning = "Other rooms stay as they are: what this gives back may have been spent or traded since, and then exists twice."
)

// importPlan collects the imports that would change something. Its methods are safe for concurrent use.
type importPlan struct {
	*dataCommand
	mu     sync.Mutex
	orders map[string]api.ImportOrder
	report importReport
}

// importReport is the output with --json.
type importReport struct {
	Rooms     []api.Imported   `json:"rooms"` // those that differ
	Failed    []api.FailedRoom `json:"failed"`
	Unchanged int              `json:"unchanged"`
	Missing   int              `json:"missing"` // rooms that the source does not have
}

func (d *dataCommand) newPlan() *importPlan {
	return &importPlan{dataCommand: d, orders: map[string]api.ImportOrder{}, report: importReport{Rooms: []api.Imported{}, Failed: []api.FailedRoom{}}}
}

func (d *dataCommand) undo(ctx context.Context, operands []string) error {
	return d.restoreFrom(ctx, operands[0], d.clusterSource(api.FromImport, ""))
}

func (d *dataCommand) restore(ctx context.Context, operands []string) error {
	kind, room, err := d.selection(operands[0])
	switch {
	case err != nil:
		return err
	case d.from == "":
		return errors.New("restore requires --from")
	case room == "" && strings.HasPrefix(d.from, kind+"/") && strings.Contains(d.from, "~"):
		return errors.New("an archived room can replace only one room: name it")
	}
	from, err := d.openSource(ctx, kind)
	if err != nil {
		return err
	}
	defer from.close()
	return d.restoreFrom(ctx, operands[0], from)
}

func (d *dataCommand) restoreFrom(ctx context.Context, operand string, from source) error {
	kind, room, err := d.selection(operand)
	if err != nil {
		return err
	}
	p := d.newPlan()
	check := func(now api.Exported) {
		switch s, err := from.get(ctx, now.Room); {
		case room == "" && errors.Is(err, errNotInSource):
			p.count(&p.report.Missing)
		case err != nil:
			p.fail(now.Room, err)
		case bytes.Equal(now.State, s.State) && !d.mayRun(ctx, now.Room): // which saves starting the room
			p.count(&p.report.Unchanged)
		default:
			if room != "" && !s.Saved.IsZero() {
				d.notef("restoring the state of %s", s.Saved.Local().Format(time.DateTime))
			}
			d.noteLost(s)
			p.check(ctx, api.ImportOrder{Room: now.Room, Field: s.Field, Version: &s.Version, State: s.State})
		}
	}
	if room != "" {
		check(api.Exported{Room: room})
		return p.apply(ctx, restoreWarning)
	}
	field, _ := document.ParsePath(d.field) // checked with the flag
	err = d.scan(ctx, api.ScanOrder{Kind: kind, Where: d.where, States: true}, func(rooms []api.Exported) error {
		each(ctx, d, rooms, "", func(now api.Exported) {
			doc, _ := document.Parse(now.State)
			if part, err := field.Get(doc); err == nil { // a room may have lost the field
				now.State = document.Encode(part)
			}
			check(now)
		})
		return nil
	})
	if err != nil && !errors.As(err, new(*skippedError)) {
		return err
	}
	return errors.Join(p.apply(ctx, restoreWarning), err)
}

// mayRun reports whether a room may be live, and so differ from what it has saved.
func (d *dataCommand) mayRun(ctx context.Context, room string) bool {
	a, err := admin.GetRoom.Call(ctx, &d.Client, api.RoomName{Room: room})
	return a.Room != nil || err != nil && !admin.IsNotFound(err)
}

// each calls do for several items at a time, until ctx is done. If verb is set, it shows the progress.
func each[T any](ctx context.Context, d *dataCommand, all []T, verb string, do func(T)) {
	var g errgroup.Group
	g.SetLimit(importsAtOnce)
	told := time.Now()
	for i := 0; i < len(all) && ctx.Err() == nil; i++ {
		g.Go(func() error { do(all[i]); return nil })
		if verb != "" && time.Since(told) >= progressInterval {
			told = time.Now()
			d.notef("%d of %s %s", i, counted(len(all), "room"), verb)
		}
	}
	_ = g.Wait() // do returns no errors
}

func (p *importPlan) count(n *int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	*n++
}

func (p *importPlan) fail(room string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.report.Failed = append(p.report.Failed, api.FailedRoom{Room: room, Error: err.Error()})
}

// check has the room's host check an import, and adds it to the plan if it changes something.
func (p *importPlan) check(ctx context.Context, o api.ImportOrder) {
	o.DryRun, o.Force = true, p.force
	would, err := admin.ImportState.Call(ctx, &p.Client, o)
	switch {
	case err != nil:
		p.fail(o.Room, err)
	case would.Count == 0:
		p.count(&p.report.Unchanged)
	default:
		o.DryRun, o.Revision = false, would.Revision
		p.mu.Lock()
		defer p.mu.Unlock()
		p.orders[o.Room], p.report.Rooms = o, append(p.report.Rooms, would)
	}
}

// apply shows the plan, asks for confirmation, executes it, and reports the result.
func (p *importPlan) apply(ctx context.Context, warning string) error {
	if ctx.Err() != nil {
		return errors.New("interrupted; nothing was changed")
	}
	r := &p.report
	slices.SortFunc(r.Rooms, func(a, b api.Imported) int { return cmp.Compare(a.Room, b.Room) })
	if !p.json {
		printChanges(p.std.Out, r.Rooms)
	} else if !p.yes && !p.dryRun {
		printChanges(p.std.Err, r.Rooms)
	}
	reported, applied := 0, 0
	if len(r.Rooms) > 0 {
		reported = p.noteFailed(0)
		if warning != "" {
			p.notef("%s", warning)
		}
	}
	if len(r.Rooms) > 0 && !p.dryRun {
		if err := p.confirm(ctx, "Change "+counted(len(r.Rooms), "room")+"?"); err != nil {
			return err
		}
		rooms := make([]*api.Imported, len(r.Rooms))
		for i := range rooms {
			rooms[i] = &r.Rooms[i]
		}
		each(ctx, p.dataCommand, rooms, "changed", func(room *api.Imported) {
			done, err := admin.ImportState.Call(context.WithoutCancel(ctx), &p.Client, p.orders[room.Room]) // to learn the outcome
			if err != nil {
				p.fail(room.Room, err)
			} else if *room = done; done.Applied {
				p.count(&applied)
			}
		})
	}
	if !p.json && len(r.Failed) == 1 && len(r.Rooms) <= 1 && applied+r.Unchanged+r.Missing+reported == 0 {
		return fmt.Errorf("%s: %s", r.Failed[0].Room, r.Failed[0].Error)
	}
	p.noteFailed(reported)
	err := p.say(p.std.Out, r, func() error {
		text := counted(applied, "room") + " changed"
		if p.dryRun {
			text = counted(len(r.Rooms), "room") + " would change"
		}
		if r.Unchanged > 0 {
			text += fmt.Sprintf(", %d without a difference", r.Unchanged)
		}
		if r.Missing > 0 {
			text += fmt.Sprintf(", %d without an earlier state", r.Missing)
		}
		if applied == 1 && len(r.Rooms) == 1 {
			text += "; to take it back: limpet data undo " + r.Rooms[0].Room
		}
		_, err := fmt.Fprintln(p.std.Out, text)
		return err
	})
	switch {
	case ctx.Err() != nil:
		return errors.New("interrupted; repeat the command for the other rooms")
	case len(r.Failed) > 0:
		return fmt.Errorf("%s failed", counted(len(r.Failed), "room"))
	}
	return err
}

// noteFailed prints the failures from an index on, and returns their total number.
func (p *importPlan) noteFailed(from int) int {
	for _, f := range p.report.Failed[from:] {
		p.notef("%s: %s", f.Room, f.Error)
	}
	return len(p.report.Failed)
}

func printChanges(out io.Writer, rooms []api.Imported) {
	var text strings.Builder
	for _, r := range rooms[:min(len(rooms), maxPreviews)] {
		text.WriteString(r.Room + "\n")
		for _, c := range r.Changes {
			text.WriteString(display.Printable(fmt.Sprintf("  %s: %s -> %s", cmp.Or(c.Field, "state"), cmp.Or(c.Old, "(none)"), cmp.Or(c.New, "(none)"))) + "\n")
		}
		if more := r.Count - len(r.Changes); more > 0 {
			text.WriteString("  and " + counted(more, "more change") + "\n")
		}
	}
	if more := len(rooms) - maxPreviews; more > 0 {
		text.WriteString("and " + counted(more, "more room") + "; --dry-run --json lists all\n")
	}
	_, _ = io.WriteString(out, text.String())
}
