//go:build e2e

package partition

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/netns"
	"github.com/limpet-games/limpet/wire"
)

// Players behind the proxies come from addresses of their own: all of these are this
// machine's.
const (
	playersNet = "198.18.0.0/24"
	proxyAddr  = "198.18.0.254"
	manyBehind = 200 // more than one address may have
)

// silence is longer than the proxies bear.
const silence = 8 * time.Second

// The proxies' time for silence and the gateway's heartbeat are a tenth of what they
// are unless told otherwise: 60 s of nginx's, 50 s of Debian's HAProxy, and 10 s.
const (
	nginxSettings = `
user root root; daemon off; master_process off; pid nginx.pid; error_log nginx.log;
events { worker_connections 2000; }
http {
  access_log off;
  client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
  proxy_read_timeout 6s; proxy_send_timeout 6s;
  map $http_upgrade $connection_upgrade { default upgrade; '' close; }
  server {
    listen 198.18.0.254:8443 ssl;
    ssl_certificate server.pem; ssl_certificate_key server-key.pem;
    location / {
      proxy_pass http://GATEWAY:8080;
      proxy_http_version 1.1;
      proxy_set_header Upgrade $http_upgrade;
      proxy_set_header Connection $connection_upgrade;
      proxy_set_header Host $host;
      proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
    }
  }
}
`
	haproxySettings = `
global
  maxconn 2000
  stats socket FOLDER/haproxy.sock
defaults
  timeout connect 5s
  timeout client 5s
  timeout server 5s
frontend web
  mode http
  bind 198.18.0.254:8444 ssl crt both.pem
  option forwardfor
  default_backend gateways
backend gateways
  mode http
  option httpchk
  server gateway-1 GATEWAY:8080 check inter 200ms
frontend stream
  mode tcp
  bind 198.18.0.254:8445 ssl crt both.pem
  default_backend streams
backend streams
  mode tcp
  option httpchk GET /readyz
  server gateway-1 GATEWAY:8080 check inter 200ms send-proxy-v2
`
)

// TestProxies has players come through nginx and HAProxy, which end their TLS: from
// as many addresses as players, of whom those who say nothing stay. HAProxy's checks
// find the gateway healthy.
func TestProxies(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	network, err := netns.New(30)
	if err != nil {
		t.Fatal(err)
	}
	defer network.Close()
	cfg := programs
	cfg.Net, cfg.Dir, cfg.Hosts, cfg.Gateways = network, t.TempDir(), 1, 1
	cfg.Edge = []string{"--trusted-proxies", network.Addr(254), "--proxy-protocol", "--heartbeat", "1s"}
	c, err := cluster.Start(ctx, cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Stop()
	if out, err := exec.Command("ip", "addr", "add", playersNet, "dev", "lo").CombinedOutput(); err != nil {
		t.Fatalf("players' addresses: %v, %s", err, out)
	}
	dir := t.TempDir()
	trust := proxyFiles(t, dir, c.Gateways[0].Addr)
	runProxy(t, dir, 8443, "nginx", "-p", dir+"/", "-c", "nginx.conf", "-e", "nginx.log")
	runProxy(t, dir, 8445, "haproxy", "-f", "haproxy.cfg")

	var all sync.WaitGroup
	for name, port := range map[string]int{"nginx": 8443, "HAProxy": 8444, "HAProxy with the PROXY protocol": 8445} {
		all.Go(func() { crowd(ctx, t, name, fmt.Sprintf("wss://%s:%d/", proxyAddr, port), trust) })
	}
	all.Wait()
	for _, backend := range []string{"gateways", "streams"} {
		// While a check is under way, HAProxy shows no status code.
		for line := ""; !strings.Contains(line, ",UP,") || !strings.Contains(line, ",L7OK,200,"); {
			if ctx.Err() != nil {
				t.Fatalf("HAProxy finds the gateway in %s: %s", backend, line)
			}
			line = haproxyServer(t, dir, backend)
		}
	}
}

// crowd has players connect, each from its own address, and stay without a word for
// longer than the proxies bear.
func crowd(ctx context.Context, t *testing.T, name, url string, trust *x509.CertPool) {
	var players []*websocket.Conn
	var all sync.WaitGroup
	defer all.Wait()
	defer func() {
		for _, ws := range players {
			ws.SetReadDeadline(time.Now().Add(silence))
		}
	}()
	for i := range manyBehind {
		from := &net.TCPAddr{IP: net.IPv4(198, 18, 0, byte(1+i))}
		d := websocket.Dialer{Subprotocols: []string{wire.Subprotocol}, HandshakeTimeout: 20 * time.Second,
			NetDialContext: (&net.Dialer{LocalAddr: from}).DialContext, TLSClientConfig: &tls.Config{RootCAs: trust}}
		ws, resp, err := d.DialContext(ctx, url, nil)
		if err == nil {
			err = ws.WriteMessage(websocket.BinaryMessage, wire.Hello{Minor: wire.Minor, Instance: wire.Instance{1, byte(i)}}.Append(nil))
		}
		if err != nil {
			t.Errorf("%s: player %d does not get in: %v, %+v", name, i, err, resp)
			return
		}
		players = append(players, ws)
		all.Go(func() {
			defer ws.Close()
			if err := listen(ws); err != nil {
				t.Errorf("%s: player %d, who says nothing, was cut: %v", name, i, err)
			}
		})
	}
}

// listen reads until the connection's time is over. That answers the gateway's pings,
// as browsers do.
func listen(ws *websocket.Conn) error {
	for {
		_, _, err := ws.ReadMessage()
		if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// proxyFiles writes what the proxies need, and returns the CA that their clients trust.
func proxyFiles(t *testing.T, dir, gateway string) *x509.CertPool {
	t.Helper()
	file := func(name string) string { return filepath.Join(dir, name) }
	ca, err := certs.NewAuthority("test", time.Now(), time.Hour)
	if err == nil {
		err = ca.Write(file("ca.pem"), file("ca-key.pem"))
	}
	if err == nil {
		err = ca.IssueServer([]string{proxyAddr}, time.Now(), time.Hour, file("server.pem"), file("server-key.pem"))
	}
	if err != nil {
		t.Fatal(err)
	}
	read := func(name string) []byte {
		raw, err := os.ReadFile(file(name))
		if err != nil {
			t.Fatal(err)
		}
		return raw
	}
	for name, text := range map[string]string{
		"nginx.conf": nginxSettings, "haproxy.cfg": haproxySettings, "both.pem": string(read("server.pem")) + string(read("server-key.pem")),
	} {
		if err := os.WriteFile(file(name), []byte(strings.NewReplacer("GATEWAY", gateway, "FOLDER", dir).Replace(text)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	trust := x509.NewCertPool()
	trust.AppendCertsFromPEM(read("ca.pem"))
	return trust
}

// runProxy runs a proxy until the test ends, and waits until it takes connections.
func runProxy(t *testing.T, dir string, port int, name string, args ...string) {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		path = "/usr/sbin/" + name
	}
	cmd := exec.Command(path, args...)
	cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatalf("%v: .ci/setup.sh installs it", err)
	}
	t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
	for late := time.Now().Add(30 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		nc, err := net.Dial("tcp", net.JoinHostPort(proxyAddr, fmt.Sprint(port)))
		if err == nil {
			nc.Close()
			return
		}
		if time.Now().After(late) {
			t.Fatalf("%s does not listen: %v", name, err)
		}
	}
}

// haproxyServer is what HAProxy says of the server of a backend.
func haproxyServer(t *testing.T, dir, backend string) string {
	t.Helper()
	nc, err := net.Dial("unix", filepath.Join(dir, "haproxy.sock"))
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	io.WriteString(nc, "show stat\n")
	raw, err := io.ReadAll(nc)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(raw)) {
		if strings.HasPrefix(line, backend+",gateway-1,") {
			return line
		}
	}
	return "nothing"
}
