//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/support/wait"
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

// rollTower rolls a game with spectators and alarms from the release to this build, and back. Each build fires an alarm
// that the other has set, and keeps the spectators on the gateways of both.
func (r release) rollTower(t *testing.T) {
	old, next := r.program("tower"), program(t, "test/programs/tower")
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	dir := cmp.Or(os.Getenv("LIMPET_E2E_LOGS"), t.TempDir())
	cl, err := cluster.Start(t.Context(), cluster.Config{
		Dir: dir, Roomd: old, Gatewayd: program(t, "cmd/gatewayd"), Hosts: 1, Gateways: 2, Log: t.Output(),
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
	player := enter(oldGateway, wire.ModeJoinOrCreate)
	spectators := []*towerClient{enter(newGateway, wire.ModeSpectate), enter(oldGateway, wire.ModeSpectate)}
	play := func(text string) {
		t.Helper()
		wait.Until(t, "the message "+text, func() bool { // a spectator misses what is sent before it is back
			if _, err := player.Send([]byte(text)); err != nil {
				t.Fatal(err)
			}
			if err := player.Settle(ctx); err != nil {
				t.Fatal(err)
			}
			return spectators[0].latest.Load() == text && spectators[1].latest.Load() == text
		})
	}
	play("first")
	for i, to := range []string{next, old} {
		name := fmt.Sprint("bell-", i)
		if err := errors.Join(cl.Create(ctx, "tower/"+name), cl.Command(ctx, "tower/"+name, 4000, nil)); err != nil {
			t.Fatal(err)
		}
		replace(host, to)
		play(name)
		wait.Until(t, "the alarm, without a visit to its room", func() bool {
			log, _ := os.ReadFile(filepath.Join(dir, host.Name+".log"))
			return strings.Contains(string(log), "the alarm of "+name+" fired")
		})
		var show, bell struct{ Joins, Alarms int }
		if err := errors.Join(cl.Command(ctx, "tower/show", 0, &show), cl.Command(ctx, "tower/"+name, 0, &bell)); err != nil {
			t.Fatal(err)
		}
		if show.Joins != 1 || bell.Alarms != 1 {
			t.Errorf("got %d joins and %d alarms, want one of each", show.Joins, bell.Alarms)
		}
	}
}
