package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os/signal"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/query"
)

type queryFlags struct {
	opsFlags
	deadline, every time.Duration
	watch           bool
}

func (q *queryFlags) flags() *flags.Set {
	f := flags.New("limpet query", "Queries all live rooms, for example 'count, p99(lateness) by kind', and "+
		"reports the coverage. See docs/reference/queries.md."+aboutIncomplete)
	f.Operands("QUERY", 1, 1)
	q.register(f)
	f.Duration(&q.deadline, "deadline", admin.DefaultQueryTimeout, time.Millisecond, admin.MaxQueryTimeout,
		"timeout; slower hosts are omitted")
	f.Bool(&q.watch, "watch", "repeat until interrupted")
	f.Duration(&q.every, "every", 2*time.Second, 100*time.Millisecond, time.Hour,
		"interval for --watch")
	return f
}

func runQuery(ctx context.Context, args []string, std Streams) int {
	var q queryFlags
	f := q.flags()
	if status, ok := q.parse(f, args, std); !ok {
		return status
	}
	text := f.Args()[0]
	if _, err := query.Parse(text); err != nil {
		return f.Bad(err)
	}
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	complete, err := q.run(ctx, text, std.Out)
	if err == nil && !complete {
		return exitIncomplete
	}
	return std.Status("query", err)
}

// run reports whether all hosts responded.
func (q *queryFlags) run(ctx context.Context, text string, out io.Writer) (bool, error) {
	ask := api.QueryRequest{Query: text, Deadline: float64(q.deadline.Microseconds()) / 1000}
	for again := false; ; again = true {
		a, err := admin.Query.Call(ctx, &q.Client, ask)
		if err != nil {
			if again && ctx.Err() != nil {
				return true, nil
			}
			return false, err
		}
		if err := q.print(out, a, again); err != nil || !q.watch {
			return len(a.Hosts.Missing) == 0, err
		}
		if wait(ctx, q.every) != nil {
			return true, nil
		}
	}
}

func (q *queryFlags) print(out io.Writer, a api.QueryAnswer, again bool) error {
	switch {
	case q.json && q.watch: // one line per result, for streaming
		return json.NewEncoder(terminalJSON{out}).Encode(a)
	case q.json:
		return PrintJSON(out, a)
	case q.watch && isTerminal(out):
		_, _ = fmt.Fprint(unescaped(out), "\x1b[H\x1b[2J")
	case again:
		fmt.Fprintln(out)
	}
	return printAnswer(out, a)
}

func printAnswer(out io.Writer, a api.QueryAnswer) error {
	w := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
	fmt.Fprintln(w, strings.ToUpper(strings.Join(a.Columns, "\t")))
	for _, row := range a.Rows {
		for i, v := range row {
			if i > 0 {
				fmt.Fprint(w, "\t")
			}
			fmt.Fprint(w, shown(v))
		}
		fmt.Fprintln(w)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	h := a.Hosts
	fmt.Fprintf(out, "\n%d of %d rooms; %d of %d hosts responded, covering %.4g %% of the rooms, in %.1f ms\n",
		a.Matched, a.Rooms, h.Answered, h.Asked, 100*h.Share, a.Took)
	if a.LeftOff > 0 {
		fmt.Fprintf(out, "%d rooms omitted: too many groups\n", a.LeftOff)
	}
	if a.Error > 0 {
		fmt.Fprintf(out, "percentiles are accurate to %g %%\n", 100*a.Error)
	}
	for _, m := range h.Missing {
		fmt.Fprintf(out, "missing: %s with about %d rooms: %s\n", m.Host, m.Rooms, m.Why)
	}
	return nil
}

// shown formats a value with at most six decimal places.
func shown(v query.Value) string {
	if v.Kind != query.Num {
		return display.Printable(v.String())
	}
	s := fmt.Sprintf("%.6f", v.Number)
	return strings.TrimRight(strings.TrimRight(s, "0"), ".")
}
