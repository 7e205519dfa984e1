package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/reason"
	"github.com/limpet-games/limpet/internal/state/document"
	"github.com/limpet-games/limpet/wire"
)

const importsAtOnce = 8

// importPlan collects what a command would change, and accounts for every other room that it has looked at. Its methods
// are safe for concurrent use, except apply.
type importPlan struct {
	*dataCommand
	change api.Change // which apply completes and records

	mu     sync.Mutex
	steps  map[string]planStep
	report importReport
}

// planStep changes one room. It has one or both orders.
type planStep struct {
	back  *api.BringBackOrder
	state *api.ImportOrder
	// refresh, if set, returns the edit that replaces that of state just before it is made.
	refresh func(context.Context) (*document.Edit, error)
}

// importReport is the output with --json.
type importReport struct {
	Change    string           `json:"change,omitempty"` // its ID, once it is recorded
	Rooms     []api.Imported   `json:"rooms"`            // those that differ
	Gone      []string         `json:"gone,omitempty"`   // those of Rooms that are brought back
	Fields    []*fieldSum      `json:"fields,omitempty"`
	Failed    []api.FailedRoom `json:"failed"`
	Unchanged int              `json:"unchanged"`
	Missing   int              `json:"missing"` // rooms that the source does not have
	// Overwritten lists the rooms that lose changes from after the deploy that is taken back.
	Overwritten []string                `json:"overwritten,omitempty"`
	Skipped     map[skipReason][]string `json:"skipped,omitempty"`
}

// skipReason says why a room is deliberately left as it is.
type skipReason string

const (
	skipDeleted    skipReason = "user_deleted"
	skipEndedSince skipReason = "ended_since"
	skipRestored   skipReason = "restored"
	skipUnsure     skipReason = "maybe_restored"
	skipEnded      skipReason = "ended"
	skipGone       skipReason = "gone"
)

var skipTexts = map[skipReason]string{
	skipDeleted:    "the user was deleted",
	skipEndedSince: "closed or expired after that change",
	skipRestored:   "restored or set by an operator already, and no other field differs",
	skipUnsure:     "restored already, but as before that again; if that restore has failed, name the room and add --force",
	skipEnded:      "closed or expired under that change; --only gone brings back whole rooms",
	skipGone:       "gone, so --where does not apply",
}

func (d *dataCommand) newPlan() *importPlan {
	return &importPlan{dataCommand: d, change: api.Change{Action: d.name, Field: d.field}, steps: map[string]planStep{},
		report: importReport{Rooms: []api.Imported{}, Failed: []api.FailedRoom{}, Skipped: map[skipReason][]string{}}}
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

func (p *importPlan) skip(room string, why skipReason) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.report.Skipped[why] = append(p.report.Skipped[why], room)
}

func (p *importPlan) fail(room string, err error) {
	if reason.Of(err) == reason.UserDeleted {
		p.skip(room, skipDeleted)
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.report.Failed = append(p.report.Failed, api.FailedRoom{Room: room, Error: err.Error()})
}

func (p *importPlan) add(would api.Imported, step planStep) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.steps[would.Room], p.report.Rooms = step, append(p.report.Rooms, would)
	if step.back != nil {
		p.report.Gone = append(p.report.Gone, would.Room)
	}
}

// check has the room's host check an import, and adds it to the plan if it changes something.
func (p *importPlan) check(ctx context.Context, o api.ImportOrder) {
	if err := p.try(ctx, o); err != nil {
		p.fail(o.Room, err)
	}
}

// try is like check, but leaves an error to the caller.
func (p *importPlan) try(ctx context.Context, o api.ImportOrder) error {
	o.DryRun, o.Force = true, p.force
	would, err := admin.ImportState.Call(ctx, &p.Client, o)
	if reason.Of(err) == reason.UnknownField && o.Edit == nil { // 0.10.0, which has no record of deleted users
		o.AsOf, o.Source = time.Time{}, ""
		would, err = admin.ImportState.Call(ctx, &p.Client, o)
	}
	switch {
	case err != nil:
		return err
	case would.Count == 0:
		p.count(&p.report.Unchanged)
	default:
		o.DryRun, o.Revision = false, would.Revision
		p.add(would, planStep{state: &o})
	}
	return nil
}

// tryBringBack adds the return of a room that is gone, and then an import, which may be nil.
func (p *importPlan) tryBringBack(ctx context.Context, back api.BringBackOrder, then *api.ImportOrder) error {
	would := api.Imported{Room: back.Room, Difference: document.Compare(nil, nil, nil)}
	if then != nil && then.Edit != nil {
		before, after, err := then.Edit.Parse()
		if err != nil {
			return err
		}
		would.Difference = document.Compare(nil, before, after)
		if would.Count == 0 {
			then = nil
		}
	}
	trial := back
	trial.DryRun = true
	if _, err := admin.BringBack.Call(ctx, &p.Client, trial); err != nil {
		return explainNoRecord(err)
	}
	p.add(would, planStep{back: &back, state: then})
	return nil
}

// apply shows the plan, asks for confirmation, executes it, and reports the result.
func (p *importPlan) apply(ctx context.Context, warning string) error {
	if ctx.Err() != nil {
		return errors.New("interrupted; nothing was changed")
	}
	r := &p.report
	reported, applied := p.preview(warning), 0
	if len(r.Rooms) > 0 && !p.dryRun {
		err := p.confirm(ctx, "Change "+counted(len(r.Rooms), "room")+"?")
		if err == nil {
			err = p.record(ctx)
		}
		if err != nil {
			return err
		}
		applied = p.execute(ctx)
	}
	noOthers := len(r.Rooms) <= 1 && applied+r.Unchanged+r.Missing+reported == 0
	if !p.json && noOthers && len(r.Failed) == 1 {
		return fmt.Errorf("%s: %s", r.Failed[0].Room, r.Failed[0].Error)
	}
	p.noteFailed(reported)
	err := p.say(p.std.Out, r, func() error {
		_, err := fmt.Fprintln(p.std.Out, p.result(applied))
		return err
	})
	switch deleted := r.Skipped[skipDeleted]; {
	case ctx.Err() != nil:
		return errors.New("interrupted; repeat the command for the other rooms")
	case len(r.Failed) > 0:
		return fmt.Errorf("%s failed", counted(len(r.Failed), "room"))
	case noOthers && len(r.Rooms) == 0 && len(deleted) == 1:
		return fmt.Errorf("%s: %s", deleted[0], skipTexts[skipDeleted])
	}
	return err
}

// preview shows the plan, and returns the number of failures that it has shown.
func (p *importPlan) preview(warning string) (reported int) {
	r := &p.report
	slices.SortFunc(r.Rooms, func(a, b api.Imported) int { return cmp.Compare(a.Room, b.Room) })
	slices.Sort(r.Gone)
	r.Fields = sumUp(r.Rooms)
	if !p.json {
		printPreview(p.std.Out, r)
	} else if !p.yes && !p.dryRun {
		printPreview(p.std.Err, r)
	}
	for _, why := range slices.Sorted(maps.Keys(r.Skipped)) {
		p.notef("skipping %s: %s", someOf(r.Skipped[why]), skipTexts[why])
	}
	if len(r.Rooms) == 0 {
		return 0
	}
	reported = p.noteFailed(0)
	if len(r.Overwritten) > 0 {
		p.notef("This overwrites later changes in %s. --keep-gains keeps only those of numbers in a --field.", someOf(r.Overwritten))
	}
	if warning != "" {
		p.notef("%s", warning)
	}
	return reported
}

// record records the plan as one change.
func (p *importPlan) record(ctx context.Context) error {
	c, rooms := p.change, p.report.Rooms
	c.Count, c.Rooms = len(rooms), rooms[0].Room
	if len(rooms) > 1 {
		kinds := map[string]bool{}
		for _, r := range rooms {
			kinds[wire.RoomID(r.Room).Kind()] = true
		}
		c.Rooms = strings.Join(slices.Sorted(maps.Keys(kinds)), " ")
	} else if o := p.steps[c.Rooms].state; o != nil {
		c.Field = cmp.Or(c.Field, o.Field)
	}
	c, err := admin.RecordChange.Call(ctx, &p.Client, c)
	if err != nil && !admin.KeepsNoRecord(err) {
		return fmt.Errorf("nothing was changed, because the change cannot be recorded: %w", err)
	}
	p.report.Change = c.ID
	return nil
}

// execute changes the rooms, and returns how many it has changed.
func (p *importPlan) execute(ctx context.Context) (applied int) {
	rooms := make([]*api.Imported, len(p.report.Rooms))
	for i := range rooms {
		rooms[i] = &p.report.Rooms[i]
	}
	each(ctx, p.dataCommand, rooms, "changed", func(room *api.Imported) {
		if err := p.executeStep(context.WithoutCancel(ctx), room); err != nil { // to learn the outcome
			p.fail(room.Room, err)
		} else if room.Applied {
			p.count(&applied)
		}
	})
	return applied
}

func (p *importPlan) executeStep(ctx context.Context, room *api.Imported) error {
	step := p.steps[room.Room]
	if step.back != nil {
		step.back.Change = p.report.Change
		if _, err := admin.BringBack.Call(ctx, &p.Client, *step.back); err != nil {
			return err
		}
		room.Applied = true
	}
	if step.state == nil {
		return nil
	}
	if step.refresh != nil {
		edit, err := step.refresh(ctx)
		if err != nil {
			return err
		}
		step.state.Edit = edit
	}
	step.state.Change = p.report.Change
	done, err := admin.ImportState.Call(ctx, &p.Client, *step.state)
	switch {
	case err == nil:
		done.Applied = done.Applied || room.Applied
		*room = done
	case step.back != nil:
		err = fmt.Errorf("it is back, but its state is not restored yet: repeat the command: %w", err)
	}
	return err
}

// result returns the line that accounts for all rooms.
func (p *importPlan) result(applied int) string {
	r := &p.report
	text := counted(applied, "room") + " changed"
	if p.dryRun {
		text = counted(len(r.Rooms), "room") + " would change"
	}
	add := func(n int, what string) {
		if n > 0 {
			text += fmt.Sprintf(", %d %s", n, what)
		}
	}
	add(r.Unchanged, "without a difference")
	add(r.Missing, "without an earlier state")
	add(len(slices.Concat(slices.Collect(maps.Values(r.Skipped))...)), "skipped")
	add(len(r.Failed), "failed")
	switch {
	case applied == 0 || len(r.Gone) == len(r.Rooms):
	case len(r.Rooms) == 1:
		text += "; to take it back: limpet data undo " + r.Rooms[0].Room
	case r.Change != "":
		text += "; to take it back: limpet data undo " + r.Change
	}
	return text
}

// noteFailed prints the failures from an index on, and returns their total number.
func (p *importPlan) noteFailed(from int) int {
	for _, f := range p.report.Failed[from:] {
		p.notef("%s: %s", f.Room, f.Error)
	}
	return len(p.report.Failed)
}
