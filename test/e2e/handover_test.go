//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/socket"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

// handover is a cluster under load whose first gateway runs a program in a file of its own.
type handover struct {
	*crowd
	gateway *cluster.Process
	program string
}

func startHandover(ctx context.Context, t *testing.T) *handover {
	t.Helper()
	dir := os.Getenv("LIMPET_E2E_LOGS")
	if dir == "" {
		dir = t.TempDir()
	}
	h := &handover{program: filepath.Join(dir, "gatewayd")}
	install(t, program(t, "cmd/gatewayd"), h.program)
	c, err := cluster.Start(ctx, cluster.Config{Dir: dir, Gatewayd: h.program, Roomd: program(t, "test/programs/roomd"), Hosts: 2, Gateways: 2,
		Edge: []string{"--drain-spread", "500ms"}, Log: t.Output()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Stop() })
	h.crowd, h.gateway = crowdOn(ctx, t, c, "ledger", 20, 4, 5), c.Gateways[0]
	return h
}

// TestGatewayRestartsInPlace restarts a gateway in place, by order and by signal: its players resume, no input and no
// message is lost or repeated, and no room sees anybody go. Then the next program is none, which
// is refused; then it dies, and the players resume by themselves.
func TestGatewayRestartsInPlace(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	h := startHandover(ctx, t)
	g, pid := h.gateway, h.gateway.Pid()
	ringsAtFirst := rings(t, pid)
	for i, order := range []func() error{
		func() error { return h.Hosts[0].Admin(ctx, "/v1/restart", map[string]any{"host": g.Name}, nil) },
		func() error { g.Signal(syscall.SIGUSR2); return nil },
	} {
		s, err := cluster.RestartInPlace(ctx, h.Gateways[1], g.Name, order)
		if err != nil {
			t.Fatal(err)
		}
		if p := s.Players; s.PID != pid || p == nil || p.Restarts != i+1 || (i == 0 && p.Resumed == 0) {
			t.Errorf("restart %d, pid %d: %+v, %+v", i+1, pid, s, p)
		} else {
			t.Logf("%d connections resumed, and none was accepted for %.0f ms", p.Resumed, p.PauseMS)
		}
		if now := rings(t, pid); now != ringsAtFirst {
			t.Errorf("%d io_urings after a restart, %d before", now, ringsAtFirst)
		}
	}
	h.nobodyAway(ctx, t)
	h.refusedWithoutSecret(ctx, t)

	if err := os.WriteFile(h.program+".new", []byte("no program"), 0o755); err != nil {
		t.Fatal(err)
	}
	install(t, h.program+".new", h.program)
	if err := g.Admin(ctx, "/v1/restart", map[string]any{"host": g.Name}, nil); err == nil {
		t.Error("a gateway is to run what is no program")
	}
	h.dieInHandover(ctx, t)
	h.finish(ctx, t)
	if h.rec.drops == 0 || h.rec.rewinds+h.rec.gaps != 0 {
		t.Errorf("after a program that dies: %s", h.rec.summary())
	}
}

// refusedWithoutSecret takes the file with the cluster's secret away. Processes go on with the one that they have, and
// must not become one that would end at once.
func (h *handover) refusedWithoutSecret(ctx context.Context, t *testing.T) {
	t.Helper()
	key := filepath.Join(filepath.Dir(h.program), "cluster.key")
	if err := os.Rename(key, key+".away"); err != nil {
		t.Fatal(err)
	}
	for _, p := range []*cluster.Process{h.gateway, h.Hosts[0]} {
		err := p.Admin(ctx, "/v1/restart", map[string]any{"host": p.Name}, nil)
		if err == nil || !strings.Contains(err.Error(), "would not start: --cluster-key-file") {
			t.Errorf("restart of %s without its secret: %v", p.Name, err)
		}
	}
	if err := os.Rename(key+".away", key); err != nil {
		t.Fatal(err)
	}
}

// nobodyAway wants that rooms have seen no member without a connection.
func (h *handover) nobodyAway(ctx context.Context, t *testing.T) {
	t.Helper()
	var all struct {
		Events []struct{ What, Room, Text string }
	}
	if err := h.Hosts[0].Admin(ctx, "/v1/history?players=true&limit=5000", nil, &all); err != nil {
		t.Fatal(err)
	}
	joined := false
	for _, e := range all.Events {
		joined = joined || e.What == "joined"
		if e.What == "away" {
			t.Errorf("%s: %s", e.Room, e.Text)
		}
	}
	if !joined {
		t.Error("the history tells nothing of players")
	}
}

// dieInHandover has the gateway become a program that ends at once, and starts it again as a supervisor would.
func (h *handover) dieInHandover(ctx context.Context, t *testing.T) {
	t.Helper()
	good, script := program(t, "cmd/gatewayd"), h.program+".dies"
	text := fmt.Sprintf("#!/bin/sh\n[ \"$1\" = describe ] && exec %s \"$@\"\nexit 1\n", good)
	if err := os.WriteFile(script, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
	install(t, script, h.program)
	h.gateway.Signal(syscall.SIGUSR2)
	if err := h.gateway.Ended(ctx); err != nil {
		t.Fatal(err)
	}
	install(t, good, h.program)
	if err := h.gateway.Start(); err != nil {
		t.Fatal(err)
	}
	if err := h.gateway.Ready(ctx); err != nil {
		t.Fatal(err)
	}
}

// rings counts a gateway's io_urings, of which it must have some where the system offers them.
func rings(t *testing.T, pid int) (n int) {
	t.Helper()
	descriptors, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	for _, fd := range descriptors {
		if is, _ := os.Readlink(fd); is == "anon_inode:[io_uring]" {
			n++
		}
	}
	if !socket.Filtered() {
		b, err := socket.NewBatcher(1)
		if b.Close(); err == nil && n == 0 {
			t.Error("the gateway does not use io_uring")
		}
	}
	return n
}
