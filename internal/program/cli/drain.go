package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/base/sys/process"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

type drainFlags struct {
	opsFlags
	dryRun, watch, cancel bool
	deadline, patience    time.Duration
	pause                 time.Duration
	rate, atOnce          int
}

func (d *drainFlags) flags() *flags.Set {
	f := flags.New("limpet drain", "Migrates all rooms off a host, which accepts no new rooms until it is stopped or the drain "+
		"is canceled.")
	f.Operands("HOST", 1, 1)
	d.register(f)
	f.Bool(&d.dryRun, "dry-run", "print the plan and whether the rooms fit")
	f.Bool(&d.watch, "watch", "show progress; exit status 0 means all rooms migrated")
	f.Bool(&d.cancel, "cancel", "return the host to service")
	f.Duration(&d.deadline, "deadline", 5*time.Minute, time.Second, 24*time.Hour,
		"timeout; remaining rooms stay and the drain fails")
	f.Duration(&d.patience, "round-limit", 30*time.Second, 0, 24*time.Hour,
		"maximum wait for a room's round to end")
	f.Int(&d.rate, "rate", 200, 1, 100_000, "maximum rooms per second")
	f.Int(&d.atOnce, "at-once", 8, 1, 64, "maximum concurrent migrations")
	f.Duration(&d.pause, "pause", 25*time.Millisecond, time.Millisecond, time.Minute,
		"target pause per room; longer pauses reduce concurrency, deadline permitting")
	return f
}

func runDrain(ctx context.Context, args []string, std Streams) int {
	var d drainFlags
	f := d.flags()
	if status, ok := d.parse(f, args, std); !ok {
		return status
	}
	if d.cancel && (d.dryRun || d.watch) {
		return f.Bad(errors.New("--cancel cannot be combined with --dry-run or --watch"))
	}
	done, err := d.run(ctx, f.Args()[0], std.Out)
	if err == nil && !done {
		return 1
	}
	return std.Status("drain", err)
}

// run reports whether the drain, dry run or cancellation succeeded.
func (d *drainFlags) run(ctx context.Context, name string, out io.Writer) (bool, error) {
	if d.cancel {
		s, err := admin.CancelDrain.Call(ctx, &d.Client, api.HostName{Host: name})
		if err != nil {
			return false, err
		}
		return true, d.say(out, s, func() error {
			_, err := fmt.Fprintf(out, "%s is back in service; %d rooms migrated, %d stayed\n", name, s.Moved, s.Left)
			return err
		})
	}
	if d.watch && d.draining(ctx, name) {
		return d.follow(ctx, name, out)
	}
	a, err := admin.Drain.Call(ctx, &d.Client, api.DrainRequest{Host: name, DrainOrder: api.DrainOrder{
		DryRun: d.dryRun, Deadline: d.deadline.Seconds(),
		Patience: max(d.patience.Seconds(), 0.001), // 0 would be the default
		Rate:     float64(d.rate), AtOnce: d.atOnce, Pause: d.pause.Seconds(),
	}})
	if err != nil {
		return false, err
	}
	if d.dryRun {
		return a.Plan.Fits, d.say(out, a, func() error { return printPlan(out, a.Plan) })
	}
	if !d.watch {
		return true, d.say(out, a, func() error {
			if err := printPlan(out, a.Plan); err != nil {
				return err
			}
			_, err := fmt.Fprintf(out, "%s is draining; follow with %s %s --watch, or stop with --cancel\n", name,
				d.program.reword("limpet drain"), name)
			return err
		})
	}
	if !d.json {
		if err := printPlan(out, a.Plan); err != nil {
			return false, err
		}
	}
	return d.follow(ctx, name, out)
}

// draining reports whether the host is already draining.
func (d *drainFlags) draining(ctx context.Context, name string) bool {
	s, err := admin.GetDrain.Call(ctx, &d.Client, api.HostName{Host: name})
	return err == nil && s.State == api.DrainRunning
}

const (
	watchEvery          = 200 * time.Millisecond
	unresponsiveTimeout = 5 * time.Second // how long --watch tolerates an unresponsive host, which may be busy or restarting
)

// follow shows the drain's progress until it ends.
func (d *drainFlags) follow(ctx context.Context, name string, out io.Writer) (bool, error) {
	bar := progress{out: out, redraw: isTerminal(out) && !d.json, quiet: d.json}
	heard := time.Now()
	for {
		s, err := admin.GetDrain.Call(ctx, &d.Client, api.HostName{Host: name})
		switch {
		case err == nil:
			heard = time.Now()
			bar.show(s)
		case time.Since(heard) > unresponsiveTimeout || ctx.Err() != nil:
			bar.end()
			return false, err
		}
		if err == nil && s.State != api.DrainRunning {
			bar.end()
			return s.State == api.DrainDone, d.say(out, s, func() error { return printDrain(out, s) })
		}
		if err := wait(ctx, watchEvery); err != nil {
			return false, err
		}
	}
}

func isTerminal(w io.Writer) bool {
	file, ok := unescaped(w).(*os.File)
	return ok && term.IsTerminal(int(file.Fd())) && process.EnableANSI(file)
}

// progress is a status line that is redrawn on a terminal, and printed once per second elsewhere.
type progress struct {
	out           io.Writer
	redraw, quiet bool
	last          time.Time
}

func (p *progress) show(s api.DrainStatus) {
	if p.quiet || !p.redraw && time.Since(p.last) < time.Second {
		return
	}
	p.last = time.Now()
	const width = 30
	full := width
	if s.Total > 0 {
		full = width * (s.Total - min(s.Left, s.Total)) / s.Total
	}
	eta := "-"
	if s.ETA >= 0 {
		eta = (time.Duration(s.ETA*10) * 100 * time.Millisecond).String()
	}
	line := fmt.Sprintf("[%s%s] %d of %d rooms left, %.0f/s, ETA %s", strings.Repeat("#", full),
		strings.Repeat(".", width-full), s.Left, s.Total, s.Rate, eta)
	switch {
	case s.Waits != "":
		line += ", " + s.Waits
	case len(s.Blockers) > 0:
		line += fmt.Sprintf(", waiting for %s", s.Blockers[0].Room)
	}
	if p.redraw {
		_, _ = fmt.Fprintf(unescaped(p.out), "\r\x1b[K%s", display.Printable(line))
	} else {
		fmt.Fprintln(p.out, line)
	}
}

func (p *progress) end() {
	if p.redraw {
		fmt.Fprintln(p.out)
	}
}

func printPlan(out io.Writer, p api.Plan) error {
	_, err := fmt.Fprintf(out, "%s with %s\n", counted(p.Rooms, "room"), counted(p.Members, "member"))
	for _, t := range p.Targets {
		fmt.Fprintf(out, "  %d to %s, which has capacity for %d\n", len(t.Rooms), t.Host, t.Free)
	}
	if !p.Fits {
		fmt.Fprintf(out, "not enough capacity: %d rooms do not fit, such as %s\n", len(p.Unplaced), p.Unplaced[0])
	}
	return err
}

func printDrain(out io.Writer, s api.DrainStatus) error {
	_, err := fmt.Fprintf(out, "%s: %d rooms migrated in %.1f s, %d left; pause %.1f ms p50, %.1f ms p99, %.1f ms max\n",
		s.State, s.Moved, s.Elapsed, s.Left, s.Pause.P50, s.Pause.P99, s.Pause.Max)
	if s.Error != "" {
		fmt.Fprintf(out, "%s\n", s.Error)
	}
	for _, b := range s.Blockers {
		fmt.Fprintf(out, "  %s: %s (%d attempts)\n", b.Room, display.Printable(strings.ReplaceAll(b.Error, "\n", "; ")), b.Tries)
	}
	return err
}
