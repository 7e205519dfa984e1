package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// printClients lists the connections by the game's version, newest first, if the game has any versions.
func printClients(w io.Writer, gateways []api.NodeReport) {
	counts, notes, total := clientversion.Counts{}, map[string][]string{}, 0
	note := func(version, text string) {
		if version != "" && !slices.Contains(notes[version], text) {
			notes[version] = append(notes[version], text)
			counts[version] += 0 // it is listed even without connections
		}
	}
	for _, g := range gateways {
		if g.Clients == nil {
			continue
		}
		for version, n := range g.Clients.Versions {
			counts[version] += n
			total += n
		}
		note(g.Clients.Current, "current")
		note(g.Clients.Minimum, "minimum")
	}
	if len(notes) == 0 && counts[clientversion.None]+counts[clientversion.Tool] == total {
		return
	}
	versions := counts.ByCount()
	slices.SortStableFunc(versions, func(a, b string) int { return clientversion.Compare(b, a) })
	_, _ = fmt.Fprintln(w, "\nCLIENT VERSION\tCONNECTIONS\tSHARE") // the caller's Flush reports errors
	for _, version := range versions {
		name, n := display.Printable(version), counts[version]
		if len(notes[version]) > 0 {
			name += " (" + strings.Join(notes[version], ", ") + ")"
		}
		_, _ = fmt.Fprintf(w, "%s\t%d\t%.0f%%\n", name, n, 100*float64(n)/float64(max(total, 1)))
	}
}
