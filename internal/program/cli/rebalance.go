package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/rollout"
)

type rebalanceFlags struct {
	opsFlags
	dryRun, watch, stop bool
	rate                int
}

func (r *rebalanceFlags) flags() *flags.Set {
	f := flags.New("limpet rebalance", "Migrates rooms from hosts above the mean load to hosts below it. Skips "+
		"rooms placed by hash or migrated in the last minute."+aboutIncomplete)
	r.register(f)
	f.Bool(&r.dryRun, "dry-run", "print the plan")
	f.Bool(&r.watch, "watch", "show progress until done")
	f.Bool(&r.stop, "stop", "stop rebalancing")
	f.Int(&r.rate, "rate", 10, 1, 100_000, "maximum rooms per second per host")
	return f
}

func runRebalance(ctx context.Context, args []string, std Streams) int {
	var r rebalanceFlags
	f := r.flags()
	if status, ok := r.parse(f, args, std); !ok {
		return status
	}
	if r.dryRun && (r.watch || r.stop) || r.watch && r.stop {
		return f.Bad(errors.New("--dry-run, --watch and --stop are mutually exclusive"))
	}
	a, err := r.run(ctx, std.Out)
	if err == nil && a.Answered < a.Asked {
		return exitIncomplete
	}
	return std.Status("rebalance", err)
}

func (r *rebalanceFlags) run(ctx context.Context, out io.Writer) (a api.BalanceAnswer, err error) {
	a, err = admin.Rebalance.Call(ctx, &r.Client, api.BalanceOrder{DryRun: r.dryRun, Stop: r.stop,
		Rate: float64(r.rate)})
	for err == nil && r.watch && balancing(a) {
		if !r.json {
			fmt.Fprintln(out, rollout.BalanceProgress(a))
		}
		if err = wait(ctx, time.Second); err == nil {
			a, err = admin.GetBalance.Call(ctx, &r.Client, admin.Nothing{})
		}
	}
	if err != nil {
		return a, err
	}
	return a, r.say(out, a, func() error { return printBalance(out, a) })
}

// balancing reports whether any host is still migrating rooms.
func balancing(a api.BalanceAnswer) bool {
	return slices.ContainsFunc(a.Hosts, func(h api.Relayed[api.BalanceStatus]) bool { return h.V.State == api.BalanceRunning })
}

func printBalance(out io.Writer, a api.BalanceAnswer) error {
	w := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
	fmt.Fprintln(w, "HOST\tLOAD\tMEAN\tAUTOMATIC\tSTATE\tMIGRATED\tPLANNED")
	for _, relayed := range a.Hosts {
		h := relayed.V
		by, state := "no", h.State
		if h.Policy {
			by = "yes"
		}
		if h.Ended != "" {
			state += ": " + h.Ended
		}
		fmt.Fprintf(w, "%s\t%d\t%d\t%s\t%s\t%d\t%s\n", nameOf(h.Host), h.Load, h.Mean, by, state, h.Moved, ways(h))
	}
	for _, m := range a.Missing {
		fmt.Fprintf(w, "%s\tdid not respond: %s\n", nameOf(m.Node), m.Why)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	_, err := fmt.Fprintf(out, "\n%d of %d hosts responded\n", a.Answered, a.Asked)
	return err
}

// ways summarizes the planned migrations by target host.
func ways(h api.BalanceStatus) string {
	to := map[string]int{}
	for _, m := range h.Moves {
		to[m.To]++
	}
	text := ""
	for _, name := range slices.Sorted(maps.Keys(to)) {
		text += fmt.Sprintf("%d to %s ", to[name], name)
	}
	if more := h.MovesAll - len(h.Moves); more > 0 {
		text += fmt.Sprintf("and %d more", more)
	}
	return cmp.Or(text, "-")
}
