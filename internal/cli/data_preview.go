package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/state/document"
	"github.com/limpet-games/limpet/internal/sys/display"
)

const (
	maxPreviews = 20 // rooms whose changes are printed as text
	maxSummed   = 40 // fields whose sums are printed as text
)

// fieldSum sums up the changes within one top-level field, over all rooms.
type fieldSum struct {
	Field   string  `json:"field"`
	Rooms   int     `json:"rooms"`
	Raised  amounts `json:"raised"`
	Lowered amounts `json:"lowered"`
}

// amounts sums up the numbers that change in one direction.
type amounts struct {
	Rooms  int     `json:"rooms"`
	Total  float64 `json:"total"`
	Most   float64 `json:"most"`
	MostIn string  `json:"most_in,omitempty"`
}

func (a *amounts) add(room string, amount float64) {
	if amount == 0 {
		return
	}
	a.Rooms, a.Total = a.Rooms+1, a.Total+amount
	if amount > a.Most {
		a.Most, a.MostIn = amount, room
	}
}

func (a amounts) String() string {
	switch a.Rooms {
	case 0:
		return "-"
	case 1:
		return fmt.Sprintf("by %.12g in %s", a.Total, a.MostIn)
	}
	return fmt.Sprintf("by %.12g in %d rooms, most in %s (%.12g)", a.Total, a.Rooms, a.MostIn, a.Most)
}

// sumUp returns the sums by field, the most widely changed first.
func sumUp(rooms []api.Imported) []*fieldSum {
	sums := map[string]*fieldSum{}
	for _, r := range rooms {
		raised, lowered := map[string]float64{}, map[string]float64{}
		for _, c := range r.Changes {
			path, _ := document.ParsePath(c.Field) // a host has formatted it
			field, by := cmp.Or(path[:min(len(path), 1)].String(), "state"), amountIn(c.New)-amountIn(c.Old)
			raised[field] += max(by, 0)
			lowered[field] += max(-by, 0)
		}
		if r.Count > len(r.Changes) {
			raised[fmt.Sprintf("(beyond a room's first %d changes)", document.MaxChanges)] = 0
		}
		for field := range raised {
			sum := cmp.Or(sums[field], &fieldSum{Field: field})
			sum.Rooms++
			sum.Raised.add(r.Room, raised[field])
			sum.Lowered.add(r.Room, lowered[field])
			sums[field] = sum
		}
	}
	return slices.SortedFunc(maps.Values(sums), func(a, b *fieldSum) int {
		return cmp.Or(cmp.Compare(b.Rooms, a.Rooms), cmp.Compare(a.Field, b.Field))
	})
}

// amountIn returns the number that a changed value is, or the sum of those in an object. Other values count as 0.
func amountIn(value string) (sum float64) {
	const limit = 1e100                     // so that no sum overflows
	doc, _ := document.Parse([]byte(value)) // a truncated value counts as 0
	values := []any{doc}
	if object, is := doc.(map[string]any); is {
		values = slices.Collect(maps.Values(object))
	}
	for _, v := range values {
		if n, is := v.(json.Number); is {
			f, _ := n.Float64()
			sum += min(max(f, -limit), limit)
		}
	}
	return sum
}

// printPreview prints the changes of the first rooms, and the sums of all.
func printPreview(out io.Writer, report *importReport) {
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

func writeSums(text *strings.Builder, report *importReport) {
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
