//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/kinds/shootout"
)

// TestKilledHostDecidesNoDuel runs alone, because its players must keep their timing.
func TestKilledHostDecidesNoDuel(t *testing.T) {
	for _, kind := range shootout.Kinds() {
		t.Run(kind.Name, func(t *testing.T) {
			c := startClusterOf(t, cluster.Config{Roomd: program(t, "test/programs/roomd"), Hosts: 2, Gateways: 1, Env: []string{"DUELS=1"}})
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			victim, spare := c.Hosts[0], c.Hosts[1]
			must(spare.Stop()) // so that all rooms start on the victim
			var duels []shootout.Duel
			for i := range 100 {
				d, err := shootout.Join(ctx, client.Config{URLs: c.URLs()}, kind.Name, fmt.Sprint(i))
				must(err)
				duels = append(duels, d)
			}
			must(spare.Start())
			must(spare.Ready(ctx))
			must(c.Met(ctx))
			got, err := shootout.Play(ctx, duels, func() { victim.Signal(syscall.SIGKILL) })
			must(err)
			t.Log(got)
			if got.Announced == 0 || got.Revoked > 0 || got.Changed > 5 {
				t.Error("want no change of an announced winner, and at most 5 others")
			}
		})
	}
}
