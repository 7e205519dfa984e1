package load

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/botproto"
	"github.com/limpet-games/limpet/internal/base/sys/display"
)

// row is one of the table's times.
type row struct {
	Name  string
	Times botproto.Times
}

// Rows returns the times that were measured.
func (r *Run) Rows() (rows []row) {
	for _, row := range []row{
		{"latency: input to state", r.Total.Latency}, {"request", r.Total.Requests}, {"transfer", r.Total.Transfers},
		{"unasked transfer", r.Total.UnaskedTransfers}, {"state lag", r.Total.Lateness},
		{"state interval", r.Total.Gaps}, {"join", r.Total.Joins}, {"silence", r.Total.Silence},
	} {
		if row.Times.Count > 0 {
			rows = append(rows, row)
		}
	}
	return rows
}

// Cells returns a row's times as text.
func (r row) Cells() []string {
	return []string{ms(r.Times.P50), ms(r.Times.P95), ms(r.Times.P99), ms(r.Times.Max)}
}

// State describes the run's progress.
func (r *Run) State() string {
	s := fmt.Sprintf("%d of %d bots playing", r.Playing, r.Players)
	switch {
	case r.Done && r.Total.Joins.Count == 0:
		return fmt.Sprintf("No bot joined a room within %.0f s", r.At)
	case r.Done && len(r.KeptOut) > 0:
		s = fmt.Sprintf("%d of %d bots played", r.Players-total(r.KeptOut), r.Players)
	case r.Done:
		s = fmt.Sprintf("%d bots played", r.Players)
	case r.Waiting > 0:
		s += fmt.Sprintf(" (%d awaiting a response)", r.Waiting)
	}
	if !r.Settled {
		return s + fmt.Sprintf(", %.0f s since ramp-up started", r.At)
	}
	s += fmt.Sprintf(" for %.0f s", r.Total.Seconds)
	if r.For > 0 && !r.Done {
		s += fmt.Sprintf(" of %.0f", r.For.Seconds())
	}
	return s
}

// Each returns the average traffic per player, and the failure counts.
func (r *Run) Each() []string {
	t := &r.Total
	each := max(t.Played, 1)
	return []string{
		fmt.Sprintf("Per player per second: %s down, %s up, %.1f states, %.1f messages, %.1f inputs", display.Bytes(float64(t.Down)/each),
			display.Bytes(float64(t.Up)/each), float64(t.States)/each, float64(t.Messages)/each, float64(t.Inputs)/each),
		fmt.Sprintf("Connections lost %d, resumed %d; rewinds %d, message gaps %d; errors %d", t.Dropped, t.Resumed, t.Rewound,
			t.Missed, r.errors()),
	}
}

// Remarks returns the errors, the overload warning and the failed checks.
func (r *Run) Remarks() []string {
	all := r.troubles()
	for _, text := range r.Causes {
		all = append(all, "The cluster reports: "+display.Printable(text))
	}
	if r.Busy != "" {
		all = append(all, r.Busy)
	}
	for _, text := range r.Broken {
		all = append(all, "Check failed: "+text)
	}
	return all
}

// Table writes the run as a text table.
func (r *Run) Table(out io.Writer) {
	fmt.Fprintf(out, "%s\n\n", r.State())
	if rows := r.Rows(); len(rows) > 0 {
		write := func(name string, cells []string) {
			fmt.Fprintf(out, "%-24s", name)
			for _, cell := range cells {
				fmt.Fprintf(out, " %9s", cell)
			}
			fmt.Fprintln(out)
		}
		write("ms", []string{"median", "p95", "p99", "max"})
		for _, row := range rows {
			write(row.Name, row.Cells())
		}
		fmt.Fprintln(out)
	}
	for _, line := range append(r.Each(), r.Remarks()...) {
		fmt.Fprintln(out, line)
	}
}

// Screen shows a run's progress: as a table that is redrawn on a terminal, and as periodic lines elsewhere. It is
// safe for concurrent use.
type Screen struct {
	Out      io.Writer
	Terminal bool
	Width    func() int

	mu    sync.Mutex
	lines int // of the table that stands there
	next  time.Time
}

// lineEvery is between two lines where there is no terminal.
const lineEvery = 10 * time.Second

// Show shows the run as it is now.
func (s *Screen) Show(r *Run) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.Terminal {
		if now := time.Now(); now.After(s.next) {
			s.next = now.Add(lineEvery)
			latency := "latency -"
			if r.Last.Latency.Count > 0 {
				latency = "latency " + ms(r.Last.Latency.P99) + " ms (p99)"
			}
			fmt.Fprintf(s.Out, "%s, %s, %d errors\n", r.State(), latency, r.errors())
		}
		return
	}
	var table bytes.Buffer
	r.Table(&table)
	width := s.Width()
	s.clear()
	for line := range strings.Lines(table.String()) { // one that wraps could not be cleared
		if text := []rune(strings.TrimSuffix(line, "\n")); len(text) >= width {
			line = string(text[:width-1]) + "\n"
		}
		io.WriteString(s.Out, line)
		s.lines++
	}
}

// Clear erases the table.
func (s *Screen) Clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clear()
}

func (s *Screen) clear() {
	if s.lines > 0 {
		fmt.Fprintf(s.Out, "\x1b[%dA\x1b[J", s.lines)
		s.lines = 0
	}
}

// Write writes the bot program's output above the next table.
func (s *Screen) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clear()
	return s.Out.Write(p)
}
