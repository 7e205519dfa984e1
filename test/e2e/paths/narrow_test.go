//go:build linux && e2e

package paths_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/relay"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

const (
	nginxAddr     = "127.0.0.1:8443"
	nginxSettings = `
user root root; daemon off; master_process off; pid nginx.pid; error_log nginx.log;
events {}
http {
  access_log off;
  client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
  server {
    listen %s ssl;
    ssl_certificate server.pem; ssl_certificate_key server-key.pem;
    location / {
      proxy_pass https://%s;
      proxy_http_version 1.1;
      proxy_set_header Upgrade $http_upgrade;
      proxy_set_header Connection upgrade;
    }
  }
}
`
)

// pastures is a cluster of testdata/pasture, whose gateway is reached over TLS, directly or through nginx.
type pastures struct {
	gateway string
	trust   *x509.CertPool
}

func startPastures(t *testing.T) pastures {
	dir := t.TempDir()
	file := func(name string) string { return filepath.Join(dir, name) }
	ca, err := certs.NewAuthority("test", time.Now(), time.Hour)
	check(t, err)
	check(t, ca.Write(file("ca.pem"), file("ca-key.pem")))
	check(t, ca.IssueServer([]string{relay.Host}, time.Now(), time.Hour, file("server.pem"), file("server-key.pem")))
	root, err := os.ReadFile(file("ca.pem"))
	check(t, err)

	cfg := cluster.Config{
		Dir: t.TempDir(), Data: t.TempDir(), NoRedis: true, Hosts: 1, Gateways: 1, Env: []string{"LIMPET_MAX_CPU=0"},
		Edge: []string{"--tls-cert", file("server.pem"), "--tls-key", file("server-key.pem")},
	}
	cfg.Gatewayd, err = cluster.Program(t.Context(), dir, "cmd/gatewayd")
	check(t, err)
	cfg.Roomd, err = cluster.Program(t.Context(), dir, "test/e2e/paths/testdata/pasture")
	check(t, err)
	c, err := cluster.Start(t.Context(), cfg)
	check(t, err)
	t.Cleanup(func() { check(t, c.Stop()) })

	p := pastures{gateway: strings.TrimPrefix(c.URLs()[0], "ws://"), trust: x509.NewCertPool()}
	p.trust.AppendCertsFromPEM(root)
	startNginx(t, dir, p.gateway)
	return p
}

func startNginx(t *testing.T, dir, gateway string) {
	check(t, os.WriteFile(filepath.Join(dir, "nginx.conf"), fmt.Appendf(nil, nginxSettings, nginxAddr, gateway), 0o600))
	program, err := exec.LookPath("nginx")
	if err != nil {
		program = "/usr/sbin/nginx"
	}
	cmd := exec.Command(program, "-p", dir+"/", "-c", "nginx.conf", "-e", "nginx.log")
	cmd.Stderr, cmd.SysProcAttr = t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatalf("%v: .ci/setup.sh installs it", err)
	}
	t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	wait.Until(t, "nginx listens", func() bool {
		nc, err := net.Dial("tcp", nginxAddr)
		return err == nil && nc.Close() == nil
	})
}

// shepherd is a member of a pasture.
type shepherd struct {
	path           *relay.Path
	version, drops atomic.Int64
	states         atomic.Int64
}

// join returns when the first state has arrived.
func (p pastures) join(t *testing.T, server, room string, conditions relay.Conditions) *shepherd {
	path, err := network.Path(server, conditions)
	check(t, err)
	s := &shepherd{path: path}
	c, err := client.Dial(t.Context(), client.Config{
		URLs: []string{"wss://" + path.Addr()}, TLS: &tls.Config{RootCAs: p.trust},
		OnEvent: func(_ *client.Room, e client.Event) {
			switch e := e.(type) {
			case *client.Shared:
				s.version.Store(int64(e.Version))
				s.states.Add(1)
			case *client.Dropped:
				s.drops.Add(1)
			}
		},
	})
	check(t, err)
	t.Cleanup(c.Close)
	_, err = c.Join(t.Context(), wire.ModeJoinOrCreate, "pasture", room, nil)
	check(t, err)
	s.awaitStates(t, 1)
	return s
}

func (s *shepherd) awaitStates(t *testing.T, n int64) {
	t.Helper()
	n += s.states.Load()
	wait.Within(t, "states arrive", 2*time.Minute, func() bool { return s.states.Load() >= n || s.drops.Load() > 0 })
	if s.drops.Load() > 0 {
		t.Fatal("the player was disconnected")
	}
}

// awaitAge waits until the state of s is usually at most limit behind that of a player on a perfect path. A slow machine
// delays both.
func (s *shepherd) awaitAge(t *testing.T, perfect *shepherd, limit time.Duration) {
	t.Helper()
	wait.Within(t, "the state is fresh", time.Minute, func() bool {
		ages := make([]time.Duration, 100)
		for i := range ages {
			perfect.awaitStates(t, 1)
			ages[i] = time.Duration(perfect.version.Load()-s.version.Load()) * time.Millisecond
		}
		slices.Sort(ages)
		t.Logf("the median age is %v", ages[len(ages)/2])
		return ages[len(ages)/2] <= limit
	})
	s.awaitStates(t, 1)
}

// The gateway's own tests check the times more closely, in virtual time.
func TestNarrowPaths(t *testing.T) {
	const rtt = 200 * time.Millisecond
	p := startPastures(t)
	inHerd, onMap := p.join(t, p.gateway, "herd", relay.Conditions{}), p.join(t, p.gateway, "map", relay.Conditions{})
	onMap.awaitStates(t, 1) // the first tick makes the map
	var all sync.WaitGroup
	defer all.Wait()
	for way, server := range map[string]string{"direct": p.gateway, "nginx": nginxAddr} {
		for _, queue := range []int{8 << 10, 256 << 10} {
			run := func(name string, test func(*testing.T)) { // they mostly wait, so -parallel should not limit them
				all.Go(func() { t.Run(fmt.Sprint(name, "/", way, "/", queue), test) })
			}
			run("half the bandwidth", func(t *testing.T) {
				s := p.join(t, server, "herd", relay.Conditions{RTT: rtt})
				s.awaitStates(t, 40)
				s.path.Change(func(c *relay.Conditions) { c.Down = relay.Link{Kbit: 90, Queue: queue} })
				s.awaitStates(t, 100)
				s.awaitAge(t, inHerd, 800*time.Millisecond)
				s.path.Change(func(c *relay.Conditions) { c.Down = relay.Link{} })
				s.awaitAge(t, inHerd, rtt)
			})
			run("large state", func(t *testing.T) {
				began := time.Now()
				s := p.join(t, server, "map", relay.Conditions{RTT: rtt, Down: relay.Link{Kbit: 128, Queue: queue}})
				t.Logf("the state took %v", time.Since(began))
				s.awaitAge(t, onMap, rtt)
			})
		}
	}
}
