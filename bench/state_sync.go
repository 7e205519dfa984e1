//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/bench/sharing"
	"github.com/limpet-games/limpet/bench/system"
)

// sharedRun compares state sync with @colyseus/schema on the same workload, and with rooms that encode by hand.
type sharedRun struct {
	*runner
	plan     plan // of the crowd
	round    int
	top, npm string // the repository, and the directory of the npm packages
	schema   string // name and version
}

func sharedCommand(r *runner, f *flags) action {
	only := f.only("parts", []string{"encode", "large", "decode", "servers"})
	return r.scenarioFlags(f, "crowd", nil, func(ctx context.Context, o scenarioOptions) (err error) {
		s := &sharedRun{runner: r, plan: o.plan, npm: filepath.Join(r.programs, "schema")}
		if s.top, err = system.Module(ctx); err != nil {
			return err
		}
		version, err := sharing.Install(ctx, s.top, s.npm)
		if err != nil {
			return err
		}
		s.schema = "schema " + version
		parts := map[string][]action{
			"encode": {s.encode}, "large": {s.large}, "decode": {s.decode, s.predict}, "servers": {s.scenarios, s.slowClient},
		}
		var steps []action
		for _, name := range only() {
			steps = append(steps, parts[name]...)
		}
		return r.eachRound(func(round int) error {
			s.round = round
			return inOrder(ctx, steps...)
		})
	})
}

// encode measures the host's encoder in this process.
func (s *sharedRun) encode(ctx context.Context) error {
	all, err1 := sharing.All(1000, 2000, true)
	schemaAll, err2 := sharing.Schema(ctx, s.npm, "moving", 1000, 0, 2000)
	near, err3 := sharing.Near(2000, 50, 150)
	schemaNear, err4 := sharing.Schema(ctx, s.npm, "near", 2000, 50, 150)
	rest, err5 := sharing.All(1000, 2000, false)
	move, err6 := sharing.Move()
	if err := errors.Join(err1, err2, err3, err4, err5, err6); err != nil {
		return err
	}
	s.add("host, 1,000 moving entities: us of CPU per tick", all.US).by(s.schema, schemaAll.US)
	s.add("- bytes per entity", all.Bytes/1000).by(s.schema, schemaAll.Bytes/1000)
	s.add("host, 2,000 moving entities, 50 areas of interest: us of CPU per tick", near.US).by(s.schema, schemaNear.US)
	s.add("host, 1,000 at rest: us", rest.US)
	s.add("- bytes and allocations", rest.Bytes+rest.Allocs)
	s.add("bytes of the frame for a move on the sample board", float64(move))
	return nil
}

// large measures the host's encoder with many rows, of which few change.
func (s *sharedRun) large(ctx context.Context) error {
	const rows, ticks = 5000, 500
	for _, c := range []struct {
		work, about string
		own         func() (sharing.Cost, error)
	}{
		{"farms", "10 of 5,000 rows with a list and a map change", func() (sharing.Cost, error) { return sharing.Farms(rows, ticks) }},
		{"lines", "10 of 5,000 plain rows change", func() (sharing.Cost, error) { return sharing.Lines(rows, ticks, false) }},
		{"scroll", "a list of 5,000 scrolls by 10", func() (sharing.Cost, error) { return sharing.Lines(rows, ticks, true) }},
	} {
		own, err := c.own()
		other, errOther := sharing.Schema(ctx, s.npm, c.work, rows, 0, ticks)
		if err := errors.Join(err, errOther); err != nil {
			return err
		}
		s.add("host, "+c.about+": us of CPU per tick", own.US).by(s.schema, other.US)
		s.add("host, "+c.about+": bytes", own.Bytes).by(s.schema, other.Bytes)
	}
	return nil
}

// decode measures the JavaScript client on Node.
func (s *sharedRun) decode(ctx context.Context) error {
	own, err := sharing.Page(ctx, s.top, s.npm, 5000, 150, 0)
	other, errOther := sharing.Schema(ctx, s.npm, "decode", 5000, 0, 150)
	if err := errors.Join(err, errOther); err != nil {
		return err
	}
	s.add("web client, 4 changed numbers in each of 5,000 rows: us", own.US).by(s.schema, other.US)
	return nil
}

// predict measures what prediction adds to a state, with the inputs of a usual and of a very long round trip.
func (s *sharedRun) predict(ctx context.Context) error {
	for _, c := range []struct{ rows, inputs, ticks int }{{50, 4, 10_000}, {50, 100, 10_000}, {5000, 100, 150}} {
		with, err := sharing.Page(ctx, s.top, s.npm, c.rows, c.ticks, c.inputs)
		without, errWithout := sharing.Page(ctx, s.top, s.npm, c.rows, c.ticks, 0)
		if err := errors.Join(err, errWithout); err != nil {
			return err
		}
		s.add(fmt.Sprintf("web client, a state of %d rows with %d predicted inputs: us", c.rows, c.inputs), with.US).by("no prediction", without.US)
	}
	return nil
}

// scenarios measures real servers. A scenario and its hand-packed form alternate in their order.
func (s *sharedRun) scenarios(ctx context.Context) (err error) {
	names := []string{"hands", "shooter", "packed-shooter", "crowd", "packed-crowd"}
	if s.round%2 == 1 {
		slices.Reverse(names)
	}
	runs := map[string]result{}
	for _, name := range names {
		p := planned(name)
		p.Duration, p.Pin, p.Store = s.plan.Duration, s.plan.Pin, s.plan.Store
		if strings.HasSuffix(name, "crowd") {
			p.Clients = s.plan.Clients
		}
		if runs[name], err = s.run(ctx, "limpet", p); err != nil {
			return err
		}
	}
	const byHand = "packed by hand"
	s.add("frames to clients, for a change that one of 1,000 sees", runs["hands"].Gates.StatesPerTick)
	s.add("shooter: bytes per second per player", runs["shooter"].Wire).by(byHand, runs["packed-shooter"].Wire)
	s.add("rooms of 50, all visible: us of CPU per delivery", runs["crowd"].CPU).by(byHand, runs["packed-crowd"].CPU)
	return nil
}

func (s *sharedRun) slowClient(ctx context.Context) error {
	age, cut, err := s.slow(ctx, s.plan, 8*time.Second)
	if err == nil {
		s.add("a client that reads 20% of its room's output: maximum staleness, ms", float64(age.Milliseconds()))
		s.add("- disconnections", float64(cut))
	}
	return err
}
