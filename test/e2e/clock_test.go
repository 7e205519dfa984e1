//go:build e2e && amd64

package e2e

import (
	"context"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/kinds/hourglass"
	"github.com/limpet-games/limpet/wire"
)

// TestHostWithAClockBehind has a room live on a host whose clock is right, on one
// whose clock is an hour behind, and back, by moves and by crashes: its time never
// falls, and a glass runs as long as it is to. The host says what is wrong with it.
func TestHostWithAClockBehind(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	dir := t.TempDir()
	roomd := filepath.Join(dir, "roomd")
	install(t, program(t, "test/programs/roomd"), roomd)
	c := startClusterOf(t, cluster.Config{Dir: dir, Roomd: roomd, Hosts: 2, Gateways: 1})
	right, behind := c.Hosts[0], c.Hosts[1]
	install(t, program(t, "test/programs/roomd/behind", "-ldflags=-checklinkname=0"), roomd)
	behind.Signal(syscall.SIGTERM)
	start := func(h *cluster.Process) {
		t.Helper()
		if err := h.Start(); err != nil {
			t.Fatal(err)
		}
		if err := h.Ready(ctx); err != nil {
			t.Fatal(err)
		}
		met(ctx, t, c)
	}
	start(behind)
	install(t, program(t, "test/programs/roomd"), roomd)
	if off := metric(ctx, t, behind, "limpet_clock_ahead_seconds"); off > -3599 || off < -3601 {
		t.Errorf("the host is %v s ahead of the store, want an hour behind", off)
	}
	warning := regexp.MustCompile(`this machine's clock is (1h0m0|59m59)(\.\d+)?s behind the store's`) // within a round trip
	if said := get(ctx, t, behind.Ops("/readyz"), ""); !warning.MatchString(said) {
		t.Errorf("the host is ready with %s", said)
	}

	awaitVerdict(ctx, t, c.Gateways[0], "clock_off")

	g := newGlass(ctx, t, c.URLs())
	move := func(to *cluster.Process) {
		t.Helper()
		if err := c.Gateways[0].Admin(ctx, "/v1/move", map[string]any{"room": "hourglass/one", "to": to.Name}, nil); err != nil &&
			!strings.Contains(err.Error(), "on that host already") {
			t.Fatal(err)
		}
		g.ask(ctx, t, "time")
	}
	move(right)
	for _, to := range []*cluster.Process{behind, right} {
		g.ask(ctx, t, hourglass.Turn)
		turned := time.Now()
		move(to)
		g.runsOut(ctx, t, turned)
	}
	for _, dies := range []*cluster.Process{right, behind} {
		move(dies)
		g.ask(ctx, t, hourglass.Turn)
		turned := time.Now()
		if err := g.room.Settle(ctx); err != nil {
			t.Fatal(err)
		}
		dies.Signal(syscall.SIGKILL)
		g.ask(ctx, t, "time")
		g.runsOut(ctx, t, turned)
		if dies == right {
			start(right)
		}
	}
}

// glass is a player of an hourglass.
type glass struct {
	room  *client.Room
	said  chan string
	shown time.Time // the room's last time
}

func newGlass(ctx context.Context, t *testing.T, urls []string) *glass {
	t.Helper()
	g := &glass{said: make(chan string, 100)}
	c, err := client.Dial(ctx, client.Config{URLs: urls, OnEvent: func(_ *client.Room, e client.Event) {
		if m, ok := e.(*client.Message); ok {
			g.said <- string(m.Payload)
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	if g.room, err = c.Join(ctx, wire.ModeJoinOrCreate, "hourglass", "one", nil); err != nil {
		t.Fatal(err)
	}
	return g
}

// hears is the next thing that the room says.
func (g *glass) hears(ctx context.Context, t *testing.T) string {
	t.Helper()
	select {
	case said := <-g.said:
		return said
	case <-ctx.Done():
		t.Fatalf("the room says nothing: %v", ctx.Err())
		return ""
	}
}

// ask sends an input, and holds the time that the room answers with against what it
// was and what it is.
func (g *glass) ask(ctx context.Context, t *testing.T, what string) {
	t.Helper()
	if _, err := g.room.Send([]byte(what)); err != nil {
		t.Fatal(err)
	}
	ms, err := strconv.ParseInt(g.hears(ctx, t), 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	now := time.UnixMilli(ms)
	if now.Before(g.shown) {
		t.Errorf("the room's time fell by %v", g.shown.Sub(now))
	}
	if off := time.Until(now); off.Abs() > 20*time.Second {
		t.Errorf("the room's time is off by %v", off)
	}
	g.shown = now
}

// runsOut waits for the end of a glass.
func (g *glass) runsOut(ctx context.Context, t *testing.T, turned time.Time) {
	t.Helper()
	if said := g.hears(ctx, t); said != hourglass.RunOut {
		t.Fatalf("the room says %s", said)
	}
	if took := time.Since(turned); took < hourglass.Length-time.Second || took > 10*hourglass.Length {
		t.Errorf("a glass of %v ran for %v", hourglass.Length, took)
	}
}
