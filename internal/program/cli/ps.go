package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

const (
	psTimeout = 5 * time.Second // per node, before trying the next one
	psRooms   = 20              // rooms listed without --rooms
)

type psFlags struct {
	opsFlags
	rooms bool
}

func (o *psFlags) flags() *flags.Set {
	f := flags.New("limpet ps", "Shows cluster problems with advice, then lists gateways, hosts and rooms. Exits with status 3 "+
		"if there are problems, except with --json.")
	o.register(f)
	f.Bool(&o.rooms, "rooms", "list all rooms, not just the first "+strconv.Itoa(psRooms))
	return f
}

func runPs(ctx context.Context, args []string, std Streams) int {
	var o psFlags
	if status, ok := o.parse(o.flags(), args, std); !ok {
		return status
	}
	o.Timeout = psTimeout
	verdict := make(chan verdict, 1)
	if !o.json {
		go func() { verdict <- o.verdict(ctx) }()
	}
	var q api.ClusterRequest
	if !o.json && !o.rooms {
		q.Rooms = psRooms
	}
	all, err := admin.GetCluster.Call(ctx, &o.Client, q)
	if err != nil || o.json {
		if err == nil {
			err = PrintJSON(std.Out, all)
		}
		return std.Status("ps", err)
	}
	v := <-verdict
	if v.err != nil {
		v.learn(&all)
	}
	for _, all := range [][]api.Problem{v.Problems, v.Hints} {
		for i := range all {
			all[i].Do = o.program.reword(all[i].Do)
		}
	}
	if err := printPs(std.Out, v, all); err != nil {
		return std.Status("ps", err)
	}
	return v.status()
}

// printPs prints problems first and rooms last.
func printPs(out io.Writer, v verdict, o api.Overview) error {
	v.print(out)
	printBackups(out, o.Gateways)
	printClusterBackups(out, o.Hosts)
	w := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
	reports := map[string]api.NodeReport{}
	for _, r := range slices.Concat(o.Gateways, o.Hosts) {
		reports[r.Node] = r
	}
	fmt.Fprintln(w, "\nGATEWAY\tSTATUS\tCONNECTIONS\tUP\tCPU\tMEMORY\tBUILD")
	for _, n := range v.Nodes {
		if r, answers := reports[n.Node]; n.Role == "gateway" && !answers {
			fmt.Fprintf(w, "%s\t%s\t-\t-\t-\t-\t-\n", n.Name, n.Status)
		} else if n.Role == "gateway" {
			fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\t%s\n", n.Name, n.Status, r.Connections, up(r), usageCells(r.Usage), r.Build)
		}
	}
	fmt.Fprintln(w, "\nHOST\tSTATUS\tROOMS\tMEMBERS\tUP\tCPU\tMEMORY\tBUILD\tKINDS")
	for _, n := range v.Nodes {
		if r, answers := reports[n.Node]; n.Role == "host" && !answers {
			fmt.Fprintf(w, "%s\t%s\t-\t-\t-\t-\t-\t-\t-\n", n.Name, n.Status)
		} else if n.Role == "host" {
			fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%s\t%s\t%s\t%s\n", n.Name, n.Status, r.RoomCount, r.Members, up(r),
				usageCells(r.Usage), r.Build, cmp.Or(display.Printable(strings.Join(r.Kinds, ",")), "-"))
		}
	}
	printCommits(w, slices.Concat(o.Hosts, o.Gateways))
	printClients(w, o.Gateways)
	printIsolated(w, o.Hosts)
	printBroken(w, o.Hosts)
	printKinds(w, o.Hosts)
	printRooms(w, o)
	return w.Flush()
}

// printCommits says which commit each build is of, where that is known.
func printCommits(w io.Writer, nodes []api.NodeReport) {
	var rows []string
	for _, n := range nodes {
		if row := n.Build + "\t" + display.Printable(n.Commit); n.Commit != "" && !slices.Contains(rows, row) {
			rows = append(rows, row)
		}
	}
	if rows != nil {
		fmt.Fprintf(w, "\nBUILD\tCOMMIT\n%s\n", strings.Join(rows, "\n"))
	}
}

func printRooms(w io.Writer, o api.Overview) {
	if len(o.Rooms) == 0 {
		return
	}
	fmt.Fprintln(w, "\nROOM\tHOST\tEPOCH\tMEMBERS\tCONNECTED\tCPU\tSTATE\tSENT")
	for _, r := range o.Rooms {
		fmt.Fprintf(w, "%s\t%s\t%d\t%d/%d\t%d\t%s\n", r.Room, r.Host, r.Epoch, r.Members, r.Max, r.Connected, costCells(r.Cost))
	}
	if o.RoomsLeftOff > 0 {
		fmt.Fprintf(w, "and %d more rooms (--rooms)\n", o.RoomsLeftOff)
	}
}

// printIsolated lists the processes of isolated kinds, if any.
func printIsolated(w io.Writer, hosts []api.NodeReport) {
	head := "\nISOLATED KIND\tHOST\tSTATE\tPID\tMEMORY\tCRASHES\tLAST CRASH\n"
	for _, h := range hosts {
		for _, i := range h.Isolated {
			fmt.Fprintf(w, "%s%s\t%s\t%s\t%d\t%d MiB\t%d\t%s\n", head, i.Kind, h.Name, i.State, i.PID, i.Memory>>20,
				i.Deaths, display.Printable(i.Last))
			head = ""
		}
	}
}

// printBroken lists the rooms that cannot run, if any.
func printBroken(w io.Writer, hosts []api.NodeReport) {
	head := "\nBROKEN ROOM\tHOST\tSINCE\tREASON\n"
	for _, h := range hosts {
		for _, b := range h.Broken {
			fmt.Fprintf(w, "%s%s\t%s\t%s\t%s: %s\n", head, b.Room, b.Host, b.Since.Local().Format("15:04:05"), b.Why,
				display.Printable(b.Cause))
			head = ""
		}
	}
}

func up(r api.NodeReport) string {
	return (time.Duration(r.UpMS) * time.Millisecond).Truncate(time.Second).String()
}
