package sim

import (
	"flag"
	"fmt"
	"os"
	"testing"
	"text/tabwriter"
	"time"
)

var scaleHosts = flag.Int("scale", 0, "compare a cluster of this many hosts with one of a tenth the size, and print the table")

// TestScale checks that a cluster's costs grow no faster than its players. Without -scale both clusters are small.
func TestScale(t *testing.T) {
	sizes := []clusterSize{{3, 2, 30, 30}, {6, 4, 60, 30}}
	if n := *scaleHosts; n > 0 {
		if n%50 != 0 || n > 250 {
			t.Fatal("-scale: want 50, 100, 150, 200 or 250")
		}
		sizes = []clusterSize{{n / 10, n / 50, 10 * n, 10 * n}, {n, n / 5, 100 * n, 10 * n}}
	}
	var got [2]scaleResult
	for i, size := range sizes {
		t.Run(fmt.Sprint(size.hosts, " hosts"), func(t *testing.T) {
			runScript(t, size.hosts, func(s *script) { got[i] = measureScale(s, size) })
		})
	}
	small, large := got[0], got[1]
	out := t.Output()
	if *scaleHosts > 0 {
		out = os.Stdout
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	row := func(what, format string, a, b any, aim string, met bool) {
		if !met {
			aim += ": MISSED"
			t.Fail()
		}
		_, _ = fmt.Fprintf(table, "%s\t"+format+"\t"+format+"\t%s\n", what, a, b, aim) // Flush reports errors
	}
	row("hosts, gateways, players", "%s", sizes[0], sizes[1], "aim", true)
	row("writes between nodes, per player and second", "%.1f", small.writes, large.writes, "at most 1.3 x", large.writes <= 1.3*small.writes)
	row("store calls, per player and second", "%.2f", small.storeCalls, large.storeCalls, "at most 1.3 x", large.storeCalls <= 1.3*small.storeCalls)
	row("busiest node, against its share", "%.2f", small.busiest, large.busiest, "at most 3", max(small.busiest, large.busiest) <= 3)
	if *scaleHosts > 0 { // a small wave shows only how long a join takes
		row("quick match, players per second", "%.0f", small.matched, large.matched, "at least 5000, and 0.9 x",
			min(small.matched, large.matched) >= 5000 && large.matched >= 0.9*small.matched)
	}
	row("equal lists, queries per host in the first second", "%.1f", small.firstLists, large.firstLists, "at most 10 with over 8 gateways",
		sizes[1].gateways <= 8 || large.firstLists <= 10)
	row("the same in the next second", "%.1f", small.lists, large.lists, "at most 10", max(small.lists, large.lists) <= 10)
	row("a third of the hosts fail: confirmed inputs lost", "%d", small.lost, large.lost, "none", small.lost+large.lost == 0)
	row("seconds until all rooms respond", "%.1f", small.recovery.Seconds(), large.recovery.Seconds(), "at most 15",
		max(small.recovery, large.recovery) <= 15*time.Second)
	if err := table.Flush(); err != nil {
		t.Error(err)
	}
}
