//go:build e2e

package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/pebble"
	"github.com/limpet-games/limpet/test/support/wait"
)

// scoreSite is the program of docs/guides/pages-and-routes.md, with a page and a certificate.
type scoreSite struct {
	dir, program string
	roots        *x509.CertPool
}

// TestPagesAndRoutes runs the guide's login and leaderboard in each setup that the manual describes.
func TestPagesAndRoutes(t *testing.T) {
	// Not parallel: it compiles, and sets a variable.
	t.Setenv("PASSWORD_ada", "open sesame")
	s := &scoreSite{dir: t.TempDir(), roots: x509.NewCertPool()}
	s.program = s.file("scores")
	// One more route shows what a handler learns about its client.
	const extra = `package main
import ("fmt"; "net/http"; "github.com/limpet-games/limpet/rooms/host")
func init() { host.HandleFunc("/client-scheme", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.URL.Scheme) }) }`
	noError(t, os.CopyFS(s.dir, fstest.MapFS{
		"main.go": {Data: []byte(manualFiles(t, "../..")["scores/main.go"])}, "extra.go": {Data: []byte(extra)},
		"web/index.html": {Data: []byte("the page")}, "web/.env": {Data: []byte("secret")},
	}))
	goRun(t.Context(), t, "../..", "build", "-o", s.program, s.file("main.go"), s.file("extra.go"))
	ca, err := certs.NewAuthority("test", time.Now(), time.Hour)
	noError(t, err)
	noError(t, ca.Write(s.file("ca.pem"), s.file("ca-key.pem")))
	noError(t, ca.IssueServer([]string{"127.0.0.1"}, time.Now(), time.Hour, s.file("game.pem"), s.file("game-key.pem")))
	root, err := os.ReadFile(s.file("ca.pem"))
	noError(t, err)
	s.roots.AppendCertsFromPEM(root)

	t.Run("dev", func(t *testing.T) {
		s.visit(t, "http"+strings.TrimSuffix(strings.TrimPrefix(startDev(t.Context(), t, s.dir, "--roomd", s.program, "--pages", "web", "--hosts", "1"), "ws"), "/"))
	})
	t.Run("own certificate", s.ownCertificate)
	t.Run("nginx", s.behindNginx)
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *scoreSite) file(name string) string { return filepath.Join(s.dir, name) }

// request returns "STATUS BODY", or the error.
func (s *scoreSite) request(method, url, token, form string) string {
	r, err := http.NewRequest(method, url, strings.NewReader(form))
	if err != nil {
		return err.Error()
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Authorization", "Bearer "+token)
	r.Header.Set("Accept", "text/html") // routes must still take precedence over index.html
	c := http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: s.roots}}}
	resp, err := c.Do(r)
	if err != nil {
		return err.Error()
	}
	body, err := io.ReadAll(resp.Body)
	if err := errors.Join(err, resp.Body.Close()); err != nil {
		return err.Error()
	}
	return fmt.Sprint(resp.StatusCode, " ", string(body))
}

// visit loads the page, signs in, posts a score and connects.
func (s *scoreSite) visit(t *testing.T, origin string) {
	t.Helper()
	var token string
	wait.For(t, "a login", func() error {
		got := s.request("POST", origin+"/login", "", "user=ada&password=open+sesame")
		if token = strings.TrimPrefix(got, "200 "); token == got {
			return errors.New(got)
		}
		return nil
	})
	scheme, _, _ := strings.Cut(origin, ":")
	for _, c := range [][4]string{
		{"GET /", "", "", "200 the page"},
		{"GET /room/crabs", "", "", "200 the page"},
		{"GET /.env", "", "", "404"},
		{"GET /client/limpet.js", "", "", "200"},
		{"GET /client-scheme", "", "", "200 " + scheme},
		{"POST /login", "", "user=ada&password=guess", "401"},
		{"POST /scores", "", "score=99", "400"},
		{"POST /scores", token, "score=42", `200 {"ada":42}`},
		{"GET /scores", "", "", `200 {"ada":42}`},
	} {
		method, path, _ := strings.Cut(c[0], " ")
		if got := s.request(method, origin+path, c[1], c[2]); !strings.HasPrefix(got, c[3]) {
			t.Errorf("%s: got %.200q, want %q", c[0], got, c[3])
		}
	}
	player, err := client.Dial(wait.Context(t), client.Config{URLs: []string{"ws" + strings.TrimPrefix(origin, "http")}, Token: []byte(token),
		TLS: &tls.Config{RootCAs: s.roots}})
	noError(t, err)
	defer player.Close()
	if player.User() != "ada" {
		t.Errorf("the token's user is %q", player.User())
	}
}

// ownCertificate also restarts the only host in place, which must fail no request.
func (s *scoreSite) ownCertificate(t *testing.T) {
	plain, secure := fmt.Sprint("127.0.0.1:", pebble.FreePort(t)), fmt.Sprint("127.0.0.1:", pebble.FreePort(t))
	c := startClusterOf(t, cluster.Config{Roomd: s.program, Hosts: 1, Gateways: 1, Edge: []string{"--pages", s.file("web"), "--guests",
		"--listen", secure, "--listen-http", plain, "--tls-cert", s.file("game.pem"), "--tls-key", s.file("game-key.pem")}})
	s.visit(t, "https://"+secure)
	if got := s.request("GET", "http://"+plain+"/client-scheme", "", ""); got != "200 https" {
		t.Errorf("after the redirect: %s", got)
	}
	ctx, stop := context.WithCancel(t.Context())
	var callers sync.WaitGroup
	defer callers.Wait()
	defer stop()
	for range 2 {
		callers.Go(func() {
			for ctx.Err() == nil {
				if got := s.request("POST", "https://"+secure+"/client-scheme", "", "a=b"); got != "200 https" {
					t.Errorf("during a restart: %s", got)
					return
				}
			}
		})
	}
	_, err := cluster.RestartInPlace(wait.Context(t), c.Gateways[0], c.Hosts[0].Name, func() error {
		c.Hosts[0].Signal(syscall.SIGUSR2)
		return nil
	})
	noError(t, err)
	s.visit(t, "https://"+secure)
}

// behindNginx uses the manual's configuration with other addresses. The room runs in an isolated process.
func (s *scoreSite) behindNginx(t *testing.T) {
	c := startClusterOf(t, cluster.Config{Roomd: s.program, Hosts: 1, Gateways: 2, Host: []string{"--isolate", "board"},
		Edge: []string{"--pages", s.file("web"), "--guests", "--trusted-proxies", "127.0.0.0/8"}})
	manual, err := os.ReadFile("../../docs/operations/proxies.md")
	noError(t, err)
	front := fmt.Sprint("127.0.0.1:", pebble.FreePort(t))
	block := strings.NewReplacer("10.0.1.1:", c.Gateways[0].Addr+":", "10.0.1.2:", c.Gateways[1].Addr+":", "listen 443", "listen "+front).
		Replace(string(regexp.MustCompile("(?s)```nginx\n(.*?)```").FindSubmatch(manual)[1]))
	noError(t, os.WriteFile(s.file("nginx.conf"), []byte(`daemon off; master_process off; pid nginx.pid; events {} http { access_log off;
		client_body_temp_path t1; proxy_temp_path t2; fastcgi_temp_path t3; uwsgi_temp_path t4; scgi_temp_path t5;`+block+"}"), 0o600))
	path, err := exec.LookPath("nginx")
	if err != nil {
		path = "/usr/sbin/nginx"
	}
	nginx := exec.Command(path, "-p", s.dir+"/", "-c", "nginx.conf", "-e", "stderr")
	nginx.Stderr = t.Output()
	noError(t, nginx.Start())
	defer func() { t.Log("nginx:", errors.Join(nginx.Process.Kill(), nginx.Wait())) }()
	s.visit(t, "https://"+front)
}
