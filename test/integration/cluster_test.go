//go:build integration

package integration

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/load"
)

// kind keeps a disconnected player's seat for longer than a test may take.
const kind = "ledger-steady"

// TestRoomsSurviveACrashInRedis plays over TLS while the only host and the only gateway are killed.
func TestRoomsSurviveACrashInRedis(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	flags, trust := serverCertificate(t)
	g := startGame(ctx, t, cluster.Config{Edge: append(flags, "--local-links", "off")}, trust)
	for _, p := range []*cluster.Process{g.host, g.gateway} {
		p.Signal(syscall.SIGKILL)
		if err := p.Start(); err != nil {
			t.Fatal(err)
		}
		g.play(ctx, t)
	}
	g.verify(ctx, t)
	if g.linksLocally(ctx, t) {
		t.Error("the link between host and gateway is local despite --local-links off")
	}
}

// TestHostPassesRoomsThroughSharedMemory restarts a host in place.
func TestHostPassesRoomsThroughSharedMemory(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	g := startGame(ctx, t, cluster.Config{}, nil)
	retry(ctx, t, "pass rooms through shared memory", func() error {
		s, err := g.restart(ctx, t, g.host)
		if err == nil && (s.Last == nil || s.Last.Shared == 0) {
			err = fmt.Errorf("the host reports %+v", s.Last)
		}
		return err
	})
	g.verify(ctx, t)
	if !g.linksLocally(ctx, t) {
		t.Error("the link between host and gateway uses TCP")
	}
}

// TestGatewayKeepsItsListenerAcrossExec restarts a gateway in place. Its players resume and lose nothing.
func TestGatewayKeepsItsListenerAcrossExec(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	g := startGame(ctx, t, cluster.Config{}, nil)
	retry(ctx, t, "restart in place", func() error {
		s, err := g.restart(ctx, t, g.gateway)
		if err == nil && (s.Players == nil || s.Players.Resumed == 0) {
			err = fmt.Errorf("the gateway reports %+v", s.Players)
		}
		return err
	})
	g.verify(ctx, t)
}

// TestIsolatedKindSurvivesItsProcess kills the child process in which a kind runs.
func TestIsolatedKindSurvivesItsProcess(t *testing.T) {
	t.Parallel()
	ctx := testContext(t)
	g := startGame(ctx, t, cluster.Config{Host: []string{"--isolate", kind}}, nil)
	retry(ctx, t, "kill the child", func() error {
		var isolated struct{ Kinds []struct{ PID int } }
		if err := g.host.Admin(ctx, "/v1/isolated", nil, &isolated); err != nil {
			return err
		}
		if len(isolated.Kinds) != 1 || isolated.Kinds[0].PID <= 0 || isolated.Kinds[0].PID == g.host.Pid() {
			return fmt.Errorf("the host reports %+v", isolated)
		}
		return syscall.Kill(isolated.Kinds[0].PID, syscall.SIGKILL)
	})
	g.play(ctx, t)
	g.verify(ctx, t)
}

// game is a host, a gateway and Redis, with players.
type game struct {
	host, gateway *cluster.Process
	fleet         *load.Fleet
}

// startGame returns once the players' first inputs are durable. They use TLS if trust is not nil.
func startGame(ctx context.Context, t *testing.T, cfg cluster.Config, trust *tls.Config) *game {
	t.Helper()
	cfg.Dir, cfg.Log, cfg.Hosts, cfg.Gateways = t.TempDir(), t.Output(), 1, 1
	cfg.Roomd, cfg.Gatewayd = program(t, "test/programs/roomd"), program(t, "cmd/gatewayd")
	c, err := cluster.Start(ctx, cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Stop(); err != nil {
			t.Error(err)
		}
	})
	url := c.URLs()[0]
	if trust != nil {
		url = "wss" + strings.TrimPrefix(url, "ws")
	}
	g := &game{host: c.Hosts[0], gateway: c.Gateways[0]}
	retry(ctx, t, "join", func() (err error) {
		g.fleet, err = load.Join(ctx, load.Config{URLs: []string{url}, TLS: trust, Kind: kind, Rooms: 3, PerRoom: 2})
		return err
	})
	t.Cleanup(g.fleet.Close)
	g.play(ctx, t)
	return g
}

// play has every player send some inputs, and waits until they are durable.
func (g *game) play(ctx context.Context, t *testing.T) {
	t.Helper()
	for range 3 {
		for _, p := range g.fleet.Players {
			if _, err := p.Send(); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := g.fleet.Settle(ctx); err != nil {
		t.Fatal(err)
	}
}

// restart restarts a process in place, and plays with its successor.
func (g *game) restart(ctx context.Context, t *testing.T, p *cluster.Process) (cluster.RestartStatus, error) {
	t.Helper()
	s, err := cluster.RestartInPlace(ctx, p, p.Name, func() error {
		return p.Admin(ctx, "/v1/restart", map[string]any{"host": p.Name}, nil)
	})
	if err != nil {
		return s, err
	}
	if s.PID != p.Pid() {
		t.Fatalf("%s has process ID %d after a restart in place, want %d", p.Name, s.PID, p.Pid())
	}
	g.play(ctx, t)
	return s, nil
}

// linksLocally reports whether the host has a local link.
func (g *game) linksLocally(ctx context.Context, t *testing.T) (local bool) {
	t.Helper()
	retry(ctx, t, "read the host's metrics", func() error {
		metrics, err := g.host.Metrics(ctx)
		local = !strings.Contains(metrics, "\nlimpet_link_local_links 0\n")
		return err
	})
	return local
}

// verify checks that the rooms have applied every input exactly once, in order.
func (g *game) verify(ctx context.Context, t *testing.T) {
	t.Helper()
	retry(ctx, t, "read the rooms' books", func() error {
		books, err := g.fleet.Books(ctx)
		if err != nil {
			return err
		}
		for _, p := range g.fleet.Players {
			var want []uint64
			for n := range p.Sent() {
				want = append(want, n+1)
			}
			if got := books[p.RoomName].Applied[p.Name].Numbers(); !slices.Equal(got, want) {
				t.Errorf("%s in %s: inputs %v were applied, want %v", p.Name, p.RoomName, got, want)
			}
		}
		return nil
	})
}

// serverCertificate returns a gateway's flags for a new certificate, and a client's configuration that trusts it.
func serverCertificate(t *testing.T) (flags []string, trust *tls.Config) {
	t.Helper()
	dir := t.TempDir()
	root, cert, key := filepath.Join(dir, "ca.pem"), filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	ca, err := certs.NewAuthority("integration", time.Now(), 24*time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	if err := ca.Write(root, filepath.Join(dir, "ca-key.pem")); err != nil {
		t.Fatal(err)
	}
	if err := ca.IssueServer([]string{"localhost"}, time.Now(), 24*time.Hour, cert, key); err != nil {
		t.Fatal(err)
	}
	pem, err := os.ReadFile(root)
	if err != nil {
		t.Fatal(err)
	}
	trust = &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "localhost"}
	trust.RootCAs.AppendCertsFromPEM(pem)
	return []string{"--tls-cert", cert, "--tls-key", key}, trust
}
