package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// suggestPlayers lists the players that text may mean, if it is nobody's ID.
func (o *opsFlags) suggestPlayers(ctx context.Context, std Streams, text string) {
	status, err := admin.GetUser.Call(ctx, &o.Client, api.UserOrder{User: text})
	if err != nil { // the store is down, or the token has the role read
		_, _ = fmt.Fprintf(std.Err, "names and offline players were not searched: %v\n", err)
		return
	}
	if !status.Unknown {
		return
	}
	_, _ = fmt.Fprintf(std.Out, "\nNo player has the ID %q.\n", text)
	found, err := o.searchPlayers(ctx, std, text)
	if err != nil {
		_, _ = fmt.Fprintf(std.Err, "the search by name is incomplete: %v\n", err)
	}
	if len(found) == 0 {
		return
	}
	w := tabwriter.NewWriter(std.Out, 0, 4, 2, ' ', 0)
	_, _ = fmt.Fprintln(w, "The best matches by name or ID:\nUSER\tROOM\tLAST USED\tNAME")
	for _, p := range found {
		if p.Login != "" {
			p.Name = strings.TrimSpace(p.Name + " (login " + p.Login + ")")
		}
		_, _ = fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", display.Printable(cmp.Or(p.User, "-")), p.Room, localTime(p.Used), display.Printable(p.Name))
	}
	_ = w.Flush()
}

// searchPlayers returns the best matches, also those that it has found before an error.
func (o *opsFlags) searchPlayers(ctx context.Context, std Streams, text string) (best []api.Profile, err error) {
	order := api.ProfilesOrder{Text: text}
	for scanned, told := 0, time.Now(); ; {
		page, err := admin.FindProfiles.Call(ctx, &o.Client, order)
		byRoom := map[string]api.Profile{}
		for _, p := range slices.Concat(page.Profiles, best) {
			byRoom[p.Room] = p
		}
		best = slices.SortedFunc(maps.Values(byRoom), api.Profile.Compare)[:min(len(byRoom), api.MaxProfiles)]
		if page.Unreadable > 0 {
			_, _ = fmt.Fprintf(std.Err, "%s cannot be read\n", counted(page.Unreadable, "room"))
		}
		if err != nil || page.Next == "" {
			return best, err
		}
		order.After, scanned = page.Next, scanned+page.Scanned
		if time.Since(told) >= progressInterval {
			told = time.Now()
			_, _ = fmt.Fprintf(std.Err, "%s searched\n", counted(scanned, "room"))
		}
	}
}
