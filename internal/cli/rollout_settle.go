package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/reason"
)

const (
	// settleQuiet is longer than gateways take to ask for a broken room again, and than hosts take to report their load.
	settleQuiet   = 3 * time.Second
	settleTimeout = 15 * time.Second
	settlePoll    = 500 * time.Millisecond
	settleRate    = 50 // rooms per second and host
)

// Rebalance spreads the rooms evenly after a rollback, as rollout --undo does, and prints the outcome to out.
func (p *Program) Rebalance(ctx context.Context, client admin.Client, out io.Writer) {
	var o rolloutFlags
	o.Client, o.program, o.within = client, p, rolloutWithin
	o.awaitRooms(ctx)
	o.spread(ctx, out)
}

// settle follows a rollback, given the hosts' reports from before it. A room that a build breaks restarts on the first
// host with another build, so the rooms must be spread again. The rollback has succeeded whatever happens here.
func (o *rolloutFlags) settle(ctx context.Context, before []api.NodeReport, undone []string, out io.Writer) {
	was, _ := countRooms(before)
	hosts := o.awaitRooms(ctx)
	live, broken := countRooms(hosts)
	if live > was {
		fmt.Fprintf(out, "%s running, %d before the rollback\n", counted(live, "room"), was)
	}
	if broken > 0 {
		fmt.Fprintf(out, "%s still broken: see %s\n", counted(broken, "room"), o.program.reword("limpet ps"))
	}
	behind := slices.DeleteFunc(namedNodes(hosts, nil), func(n api.NodeReport) bool { return !slices.Contains(undone, n.Build) })
	if len(behind) > 0 { // rooms would migrate to the bad build
		fmt.Fprintf(out, "not rebalanced: build %s still runs on %s\n", behind[0].Build, nodeNames(behind))
	} else if len(namedNodes(hosts, nil)) != 1 {
		o.spread(ctx, out)
	}
}

func countRooms(hosts []api.NodeReport) (live, broken int) {
	for _, h := range hosts {
		live, broken = live+h.RoomCount, broken+len(h.Broken)
	}
	return live, broken
}

// awaitRooms waits until the number of rooms has stopped rising, and returns the hosts' latest reports.
func (o *rolloutFlags) awaitRooms(ctx context.Context) (hosts []api.NodeReport) {
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	for most, since := -1, time.Now(); time.Since(since) < settleQuiet; {
		if all, err := admin.GetCluster.Call(ctx, &o.Client, api.ClusterRequest{Rooms: 1}); err == nil {
			hosts = all.Hosts
		}
		if live, _ := countRooms(hosts); live > most {
			most, since = live, time.Now()
		}
		if wait(ctx, settlePoll) != nil {
			break
		}
	}
	return hosts
}

// spread rebalances the hosts, and waits for at most --within until no more migrations are planned.
func (o *rolloutFlags) spread(ctx context.Context, out io.Writer) {
	a, err := admin.Rebalance.Call(ctx, &o.Client, api.BalanceOrder{Rate: settleRate, Recent: true})
	if reason.Of(err) == reason.UnknownField {
		a, err = admin.Rebalance.Call(ctx, &o.Client, api.BalanceOrder{Rate: settleRate})
	}
	planned := func(h api.Relayed[api.BalanceStatus]) bool {
		return h.V.State == api.BalanceRunning && h.V.MovesAll > 0
	}
	for late := time.Now().Add(o.within); err == nil && slices.ContainsFunc(a.Hosts, planned); {
		if time.Now().After(late) {
			fmt.Fprintf(out, "rebalancing continues: %s\n", balanceProgress(a))
			return
		}
		if err = wait(ctx, settlePoll); err == nil {
			a, err = admin.GetBalance.Call(ctx, &o.Client, admin.Nothing{})
		}
	}
	moved := 0
	for _, h := range a.Hosts {
		moved += h.V.Moved
	}
	if err == nil && len(a.Missing) > 0 {
		err = fmt.Errorf("%s: %s", nameOf(a.Missing[0].Node), a.Missing[0].Why)
	}
	if err != nil {
		fmt.Fprintf(out, "rooms may be spread unevenly (%v): run %s\n", err, o.program.reword("limpet rebalance"))
	} else if moved > 0 {
		fmt.Fprintf(out, "rebalanced: %s migrated\n", counted(moved, "room"))
	}
}
