package cli

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// usageCells returns a node's cells for the columns CPU and MEMORY.
func usageCells(u api.Usage) string {
	switch {
	case u.Cores == 0: // it has not reported
		return "-\t-"
	case u.MemoryLimit == 0:
		return fmt.Sprintf("%.0f%%\t%d MiB", u.CPU, u.MemoryBytes>>20)
	}
	return fmt.Sprintf("%.0f%%\t%d MiB (%d%%)", u.CPU, u.MemoryBytes>>20, u.MemoryBytes*100/u.MemoryLimit)
}

// costCells returns the cells for the columns CPU, STATE and SENT.
func costCells(c api.Cost) string {
	if c == (api.Cost{}) { // idle
		return "-\t-\t-"
	}
	return fmt.Sprintf("%.1f%%\t%s\t%s/s", c.CPU, display.Bytes(c.StateBytes), display.Bytes(c.Sent))
}

// printKinds lists what each kind costs on all hosts together, the costliest first.
func printKinds(w io.Writer, hosts []api.NodeReport) {
	kinds := map[string]api.KindCost{}
	for _, h := range hosts {
		for _, k := range h.Costs {
			sum := kinds[k.Kind]
			sum.Kind, sum.Rooms, sum.Members = k.Kind, sum.Rooms+k.Rooms, sum.Members+k.Members
			sum.Cost = api.Cost{CPU: sum.Cost.CPU + k.Cost.CPU, Code: sum.Cost.Code + k.Cost.Code,
				StateBytes: sum.Cost.StateBytes + k.Cost.StateBytes, Sent: sum.Cost.Sent + k.Cost.Sent}
			if k.CostliestCPU > sum.CostliestCPU {
				sum.Costliest, sum.CostliestCPU = k.Costliest, k.CostliestCPU
			}
			kinds[k.Kind] = sum
		}
	}
	head := "\nKIND\tROOMS\tMEMBERS\tGAME CODE\tCPU\tSTATE\tSENT\tCOSTLIEST ROOM\n"
	for _, k := range slices.SortedFunc(maps.Values(kinds), func(a, b api.KindCost) int {
		return cmp.Or(cmp.Compare(b.Cost.CPU, a.Cost.CPU), cmp.Compare(a.Kind, b.Kind))
	}) {
		costliest := "-"
		if k.Costliest != "" {
			costliest = fmt.Sprintf("%s (%.1f%%)", display.Printable(k.Costliest), k.CostliestCPU)
		}
		fmt.Fprintf(w, "%s%s\t%d\t%d\t%.1f%%\t%s\t%s\n", head, display.Printable(k.Kind), k.Rooms, k.Members, k.Cost.Code, costCells(k.Cost),
			costliest)
		head = ""
	}
}

// printCost shows a room's recent cost, if it has any.
func printCost(out io.Writer, c api.Cost) {
	if c != (api.Cost{}) {
		fmt.Fprintf(out, "cost\t%.1f%% of a core, %.1f%% in the game's code; state of %s; sends %s/s\n", c.CPU, c.Code,
			display.Bytes(c.StateBytes), display.Bytes(c.Sent))
	}
}
