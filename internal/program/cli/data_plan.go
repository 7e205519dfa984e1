package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/limpet-games/limpet/internal/ops/restore"
)

// reader returns the cluster as package restore reads it.
func (d *dataCommand) reader() restore.Reader {
	return restore.Reader{Cluster: d.Data(), Note: func(line string) { d.notef("%s", line) }}
}

// request returns what the flags ask for.
func (d *dataCommand) request(target string) restore.Request {
	return restore.Request{Action: d.name, Target: target, Where: d.where, Field: d.field, Before: d.before, Only: d.only,
		KeepGains: d.keepGains, Force: d.force, From: d.from, Open: d.openSource}
}

// takeBack runs restore and undo.
func (d *dataCommand) takeBack(ctx context.Context, operands []string) error {
	plan, err := restore.NewPlan(ctx, d.reader(), d.request(operands[0]))
	if err != nil {
		return err
	}
	return d.apply(ctx, plan)
}

// apply shows a plan, asks for confirmation, executes it, and reports the result.
func (d *dataCommand) apply(ctx context.Context, plan *restore.Plan) error {
	shown := &shownPlan{d, plan, plan.Report()}
	return plan.Verdict(shown.run(ctx))
}

// shownPlan is a plan on a terminal.
type shownPlan struct {
	*dataCommand
	plan   *restore.Plan
	report *restore.Report
}

func (p *shownPlan) run(ctx context.Context) error {
	if ctx.Err() != nil {
		return errors.New("interrupted; nothing was changed")
	}
	r := p.report
	reported, applied := p.preview(), 0
	if len(r.Rooms) > 0 && !p.dryRun {
		err := p.confirm(ctx, "Change "+counted(len(r.Rooms), "room")+"?")
		if err == nil {
			applied, err = p.plan.Apply(ctx)
		}
		if err != nil {
			return err
		}
	}
	noOthers := len(r.Rooms) <= 1 && applied+r.Unchanged+r.Missing+reported == 0
	if !p.json && noOthers && len(r.Failed) == 1 {
		return fmt.Errorf("%s: %s", r.Failed[0].Room, r.Failed[0].Error)
	}
	p.noteFailed(reported)
	err := p.say(p.std.Out, r, func() error {
		_, err := fmt.Fprintln(p.std.Out, p.std.program.reword(p.result(applied)))
		return err
	})
	switch deleted := r.Skipped[restore.SkipDeleted]; {
	case ctx.Err() != nil:
		return errors.New("interrupted; repeat the command for the other rooms")
	case len(r.Failed) > 0:
		return fmt.Errorf("%s failed", counted(len(r.Failed), "room"))
	case noOthers && len(r.Rooms) == 0 && len(deleted) == 1:
		return fmt.Errorf("%s: %s", deleted[0], restore.SkipDeleted.Text())
	}
	return err
}

// preview shows the plan, and returns the number of failures that it has shown.
func (p *shownPlan) preview() (reported int) {
	r := p.report
	if !p.json {
		printPreview(p.std.Out, r)
	} else if !p.yes && !p.dryRun {
		printPreview(p.std.Err, r)
	}
	for _, why := range slices.Sorted(maps.Keys(r.Skipped)) {
		p.notef("skipping %s: %s", someOf(r.Skipped[why]), why.Text())
	}
	if len(r.Rooms) == 0 {
		return 0
	}
	reported = p.noteFailed(0)
	if len(r.Overwritten) > 0 {
		p.notef("This overwrites later changes in %s. --keep-gains keeps only those of numbers in a --field.", someOf(r.Overwritten))
	}
	for _, warning := range p.plan.Warnings(r.Fields) {
		p.notef("%s", warning)
	}
	return reported
}

// result returns the line that accounts for all rooms.
func (p *shownPlan) result(applied int) string {
	r := p.report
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
	add(r.CountSkipped(), "skipped")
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
func (p *shownPlan) noteFailed(from int) int {
	for _, f := range p.report.Failed[from:] {
		p.notef("%s: %s", f.Room, f.Error)
	}
	return len(p.report.Failed)
}
