//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/testkit/wait"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/wire"
)

// towerClient is a player or a spectator of tower/show.
type towerClient struct {
	*client.Room
	latest atomic.Value // the last message
}

func enterTower(ctx context.Context, t *testing.T, url string, mode wire.Mode) (*towerClient, error) {
	t.Helper()
	tc := &towerClient{}
	c, err := client.Dial(ctx, client.Config{URLs: []string{url}, OnEvent: func(_ *client.Room, e client.Event) {
		if m, ok := e.(*client.Message); ok {
			tc.latest.Store(string(m.Payload))
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	tc.Room, err = c.Join(ctx, mode, "tower", "show", nil)
	return tc, err
}

// rollTower rolls a game with spectators and alarms back to the release, and forward again. Meanwhile players play on,
// new spectators are refused, and an earlier one and an alarm wait.
func (r release) rollTower(t *testing.T, old string) {
	next := program(t, "test/programs/tower")
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	dir := cmp.Or(os.Getenv("LIMPET_E2E_LOGS"), t.TempDir())
	cl, err := cluster.Start(t.Context(), cluster.Config{
		Dir: dir, Roomd: next, Gatewayd: program(t, "cmd/gatewayd"), Hosts: 1, Gateways: 2, Log: t.Output(),
		Host: []string{"--log-level", "debug"},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cl.Stop() })
	replace := func(p *cluster.Process, program string) {
		p.Signal(syscall.SIGKILL)
		p.Change(program)
		startAgain(ctx, t, p)
		met(ctx, t, cl)
	}
	replace(cl.Gateways[1], r.gatewayd)
	host, newGateway, oldGateway := cl.Hosts[0], cl.URLs()[0], cl.URLs()[1]
	enter := func(url string, mode wire.Mode) *towerClient {
		t.Helper()
		tc, err := enterTower(ctx, t, url, mode)
		if err != nil {
			t.Fatal(err)
		}
		return tc
	}
	refused := func(url string) {
		t.Helper()
		_, err := enterTower(ctx, t, url, wire.ModeSpectate)
		if e, ok := errors.AsType[*wire.Error](err); !ok || !strings.Contains(e.Text, "spectators") {
			t.Errorf("a spectator got %v, want an error about spectators", err)
		}
	}
	player := enter(oldGateway, wire.ModeJoinOrCreate)
	play := func(text string, to *towerClient) {
		t.Helper()
		if _, err := player.Send([]byte(text)); err != nil {
			t.Fatal(err)
		}
		wait.Until(t, "the message "+text, func() bool { return to.latest.Load() == text })
		if err := player.Settle(ctx); err != nil {
			t.Fatal(err)
		}
	}
	logged := func(text string) func() bool {
		return func() bool {
			log, _ := os.ReadFile(filepath.Join(dir, host.Name+".log"))
			return strings.Contains(string(log), text)
		}
	}
	refused(oldGateway)
	spectator := enter(newGateway, wire.ModeSpectate)
	play("first", spectator)
	if err := errors.Join(cl.Create(ctx, "tower/bell"), cl.Command(ctx, "tower/bell", 4000, nil)); err != nil {
		t.Fatal(err)
	}

	replace(host, old)
	play("second", player)
	refused(newGateway)
	wait.Until(t, "the old host's attempt to start the alarm's room", logged("a room with tasks does not start here"))

	replace(host, next)
	wait.Until(t, "the alarm, without a visit to its room", logged("the alarm of bell fired"))
	play("third", enter(newGateway, wire.ModeSpectate))
	wait.Until(t, "the first spectator's return", func() bool {
		play("again", player)
		return spectator.latest.Load() == "again"
	})
	var show, bell struct{ Joins, Alarms int }
	if err := errors.Join(cl.Command(ctx, "tower/show", 0, &show), cl.Command(ctx, "tower/bell", 0, &bell)); err != nil {
		t.Fatal(err)
	}
	if show.Joins != 1 || bell.Alarms != 1 {
		t.Errorf("got %d joins and %d alarms, want one of each", show.Joins, bell.Alarms)
	}
}
