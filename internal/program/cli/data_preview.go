package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/ops/restore"
)

const (
	maxPreviews = 20 // rooms whose changes are printed as text
	maxSummed   = 40 // fields whose sums are printed as text
)

// printPreview prints the changes of the first rooms, and the sums of all.
func printPreview(out io.Writer, report *restore.Report) {
	var text strings.Builder
	for _, r := range report.Rooms[:min(len(report.Rooms), maxPreviews)] {
		text.WriteString(r.Room + "\n")
		if slices.Contains(report.Gone, r.Room) {
			text.WriteString("  is gone, and comes back\n")
		}
		for _, c := range r.Changes {
			text.WriteString(display.Printable(fmt.Sprintf("  %s: %s -> %s", cmp.Or(c.Field, "state"), cmp.Or(c.Old, "(none)"), cmp.Or(c.New, "(none)"))) + "\n")
		}
		if more := r.Count - len(r.Changes); more > 0 {
			text.WriteString("  and " + counted(more, "more change") + "\n")
		}
	}
	if more := len(report.Rooms) - maxPreviews; more > 0 {
		text.WriteString("and " + counted(more, "more room") + "; --dry-run --json lists all\n")
	}
	if len(report.Rooms) > 1 {
		writeSums(&text, report)
	}
	_, _ = io.WriteString(out, text.String())
}

func writeSums(text *strings.Builder, report *restore.Report) {
	rows := []string{"\nFIELD\tROOMS\tRAISED\tLOWERED"}
	if n := len(report.Gone); n > 0 {
		rows = append(rows, fmt.Sprintf("(brought back)\t%d\t-\t-", n))
	}
	for _, f := range report.Fields[:min(len(report.Fields), maxSummed)] {
		rows = append(rows, fmt.Sprintf("%s\t%d\t%s\t%s", display.Printable(f.Field), f.Rooms, f.Raised, f.Lowered))
	}
	if more := len(report.Fields) - maxSummed; more > 0 {
		rows = append(rows, "and "+counted(more, "more field"))
	}
	w := tabwriter.NewWriter(text, 0, 4, 2, ' ', 0)
	_, _ = io.WriteString(w, strings.Join(rows, "\n")+"\n\n") // a Builder does not fail
	_ = w.Flush()
}

// someOf lists the first few of many rooms.
func someOf(rooms []string) string {
	const named = 5
	slices.Sort(rooms)
	if more := len(rooms) - named; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(rooms[:named], ", "), more)
	}
	return strings.Join(rooms, ", ")
}
