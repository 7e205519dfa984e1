//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// TestFullClusterMakesNewcomersWait adds players until the processes' real CPU time reaches a low limit.
func TestFullClusterMakesNewcomersWait(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	c := startClusterOf(t, cluster.Config{Roomd: program(t, "test/programs/roomd"), Hosts: 2, Gateways: 1, Edge: []string{"--max-cpu", "1"}})
	full, joined := make(chan struct{}, 1), make(chan error, 1)
	var playing []*client.Client
	for waits := false; !waits; {
		player, err := client.Dial(ctx, client.Config{URLs: c.URLs(), OnEvent: func(_ *client.Room, e client.Event) {
			if w, ok := e.(*client.Waiting); ok && w.Code == wire.CodeFull && len(full) == 0 {
				full <- struct{}{}
			}
		}})
		if err != nil {
			t.Fatal(err)
		}
		defer player.Close()
		name := fmt.Sprint("r", len(playing))
		go func() {
			_, err := player.Join(ctx, wire.ModeJoinOrCreate, "ledger-slow", name, nil)
			joined <- err
		}()
		select {
		case err := <-joined:
			if playing = append(playing, player); err != nil {
				t.Fatal(err)
			}
		case <-full:
			waits = true
		}
	}
	if _, err := playing[0].Join(ctx, wire.ModeJoinOrCreate, "ledger", "more", nil); err != nil {
		t.Errorf("a player cannot join a second room: %v", err)
	}
	wait.Until(t, "the problem is reported", func() bool {
		var h api.Health
		return c.Gateways[0].Admin(ctx, "/v1/health", nil, &h) == nil &&
			slices.ContainsFunc(h.Problems, func(p api.Problem) bool { return p.Code == "cpu_full" })
	})
	for _, player := range playing {
		player.Close()
	}
	if err := <-joined; err != nil {
		t.Errorf("after %d players have left: %v", len(playing), err)
	}
}
