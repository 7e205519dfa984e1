//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// TestRoomSaysWhy asks why a room is where it is, as it is created, moved and closed. What happens to the cluster then is found in
// its history.
func TestRoomSaysWhy(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	key := filepath.Join(dir, "players")
	if err := os.WriteFile(key, []byte(playersKey), 0o600); err != nil {
		t.Fatal(err)
	}
	loud := []string{"--log-level", "debug"}
	c := startClusterOf(t, cluster.Config{Dir: dir, Roomd: program(t, "test/programs/roomd"), Hosts: 3, Gateways: 2, Host: loud,
		Edge: append(loud, "--auth-keys", "HS256:"+key)})
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	const room = "ledger/asked"
	gateway := c.Gateways[0]
	says := func(want string) (a api.RoomAnswer) {
		t.Helper()
		wait.For(t, want, func() error {
			a = api.RoomAnswer{}
			err := gateway.Admin(ctx, "/v1/room?room="+room, nil, &a)
			if got := fmt.Sprint(a.Why, err); !strings.Contains(got, want) {
				return errors.New(got)
			}
			return nil
		})
		return a
	}
	says("The store has no such room.")
	player, err := client.Dial(ctx, client.Config{URLs: c.URLs()[:1], Token: tokenOf(t, "somebody")})
	if err != nil {
		t.Fatal(err)
	}
	defer player.Close()
	if _, err := player.Join(ctx, wire.ModeJoinOrCreate, "ledger", "asked", nil); err != nil {
		t.Fatal(err)
	}
	to := c.Hosts[0].Name
	if says("It was created on host-").Room.V.Host.Name() == to {
		to = c.Hosts[1].Name
	}
	if err := gateway.Admin(ctx, "/v1/move", map[string]any{"room": room, "to": to}, nil); err != nil {
		t.Fatal(err)
	}
	says("It was moved to " + to)
	if err := gateway.Admin(ctx, "/v1/close", map[string]any{"room": room}, nil); err != nil {
		t.Fatal(err)
	}
	says("It was closed.")
	tellsWhatHappened(ctx, t, c, dir)
}
