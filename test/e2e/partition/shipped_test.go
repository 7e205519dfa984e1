//go:build e2e

package partition

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/gorilla/websocket"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/netns"
	"github.com/limpet-games/limpet/test/harness/shipped"
	"github.com/limpet-games/limpet/wire"
)

const (
	deploy    = "../../../deploy/"
	readToken = "a-token-that-may-read"
)

// site is what shipped files start, each process on a machine of its own that has nothing else: the programs, the files
// that readers are told to make, and an address.
type site struct {
	network *netns.Network
	nodes   map[string]int // by name: the last byte of its address
	hosts   string         // what /etc/hosts says
	pods    []string       // addresses of those that a NetworkPolicy lets reach each other
	made    shipped.Made
	player  *ecdsa.PrivateKey
	trust   *tls.Config
	running map[string]*exec.Cmd
	dir     string
}

// TestShippedFiles starts what the units, the manifests, the Compose file and the tutorial start, as they have it, and
// plays on it.
func TestShippedFiles(t *testing.T) {
	t.Run("machines", func(t *testing.T) { // one after the other, as they have the same addresses
		t.Parallel()
		t.Run("systemd", units)
		t.Run("tutorial", tutorial)
	})
	t.Run("kubernetes", func(t *testing.T) {
		t.Parallel()
		s := newSite(t, 42, "10.77.42")
		pods, err := shipped.Pods(deploy+"kubernetes", s.addr, s.made)
		if err != nil {
			t.Fatal(err)
		}
		s.play(t, append(pods, s.redis("PASSWORD")))
		for _, p := range pods {
			if conn, err := net.DialTimeout("tcp", p.At("link"), time.Second); err == nil {
				conn.Close()
				t.Errorf("%s lets everybody reach its links", p.Name)
			}
		}
	})
	t.Run("compose", func(t *testing.T) {
		t.Parallel()
		s := newSite(t, 43, "10.77.43")
		containers, err := shipped.Compose(deploy+"compose/compose.yaml", s.addr, s.made)
		if err != nil {
			t.Fatal(err)
		}
		s.play(t, containers)
	})
}

// machines are those of the tutorial and of the units' files.
func machines(t *testing.T) *site {
	s := newSite(t, 41, "10.0.0")
	s.nodes = map[string]int{"redis": 5, "host-1": 11, "host-2": 12, "gateway-1": 21}
	return s
}

func units(t *testing.T) {
	s := machines(t)
	all := []shipped.Process{s.redis("PASSWORD")}
	for _, name := range []string{"host-1", "host-2", "gateway-1"} {
		program, example := "roomd", "host-1.env"
		if name == "gateway-1" {
			program, example = "gatewayd", "gateway-1.env"
		}
		p, err := shipped.Unit(deploy+"systemd", program, name, example, s.addr(name), s.made)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	s.play(t, all)
	s.scraped(t, all)
}

// tutorial runs what docs/tutorial/first-cluster.md spells out, and the second host that it asks for.
func tutorial(t *testing.T) {
	s := machines(t)
	all, err := shipped.Commands("../../../docs/tutorial/first-cluster.md", s.made)
	if err != nil || len(all) != 2 {
		t.Fatalf("the tutorial starts %v, %v", all, err)
	}
	second := all[0]
	second.Argv = slices.Clone(second.Argv)
	for i, arg := range second.Argv {
		second.Argv[i] = map[string]string{"host-1": "host-2", "10.0.0.11": "10.0.0.12"}[arg]
		if second.Argv[i] == "" {
			second.Argv[i] = arg
		}
	}
	second.Name, second.Addr = second.Setting("name"), second.Setting("advertise")
	s.play(t, append(all, second, s.redis("")))
}

func newSite(t *testing.T, id int, prefix string) *site {
	t.Helper()
	network, err := netns.NewAt(id, prefix)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(network.Close)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	ca, err := certs.NewAuthority("game", time.Now(), time.Hour)
	if err == nil {
		err = ca.Write(filepath.Join(dir, "ca.pem"), filepath.Join(dir, "ca-key.pem"))
	}
	if err == nil {
		err = ca.IssueServer([]string{network.Addr(21)}, time.Now(), time.Hour, filepath.Join(dir, "game.pem"), filepath.Join(dir, "game-key.pem"))
	}
	if err != nil {
		t.Fatal(err)
	}
	trust := x509.NewCertPool()
	trust.AppendCertsFromPEM([]byte(read("ca.pem")))
	return &site{network: network, nodes: map[string]int{}, player: key, running: map[string]*exec.Cmd{}, dir: dir,
		trust: &tls.Config{RootCAs: trust}, made: shipped.Made{
			"cluster.key": cluster.Secret,
			"ops-tokens":  "destroy a-token-that-may-destroy admin\nread " + readToken + " prometheus\n",
			"players.pem": string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public})),
			"redis-url":   "redis://:PASSWORD@redis:6379/0",
			// The tutorial's gateway ends TLS itself.
			"game.pem": read("game.pem"), "game-key.pem": read("game-key.pem"),
		}}
}

// addr is where a machine, pod or container is that has the name.
func (s *site) addr(name string) string {
	if s.nodes[name] == 0 {
		s.nodes[name] = 10 + len(s.nodes)
	}
	return s.network.Addr(s.nodes[name])
}

func (s *site) redis(password string) shipped.Process {
	return shipped.Process{Name: "redis", Addr: s.addr("redis"), Argv: []string{"redis-server",
		"--requirepass", password, "--appendonly", "yes", "--appendfsync", "always", "--maxmemory-policy", "noeviction"}}
}

// play starts all processes and has players of each gateway meet in a room, also when a host has ended.
func (s *site) play(t *testing.T, all []shipped.Process) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	for _, p := range all {
		s.hosts += fmt.Sprintf("%s %s %s.%s\n", p.Addr, p.Name, p.Name, p.Service)
		if p.Open != nil {
			s.pods = append(s.pods, p.Addr)
		}
	}
	for _, p := range all {
		if err := s.start(p); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { s.end(p.Name, syscall.SIGKILL) })
	}
	for _, p := range all {
		if err := s.ready(ctx, p); err != nil {
			t.Fatal(err)
		}
	}
	var players []*client.Room
	var host shipped.Process
	for _, p := range all {
		switch p.Program() {
		case "roomd":
			host = p
		case "gatewayd":
			if _, port, _ := strings.Cut(p.At("listen"), ":"); len(port) < 4 && !p.LowPorts {
				t.Errorf("%s lacks the capability to listen on port %s", p.Name, port)
			}
			s.page(ctx, t, p)
			players = append(players, s.join(ctx, t, p))
		}
	}
	s.talk(ctx, t, players, "hello")
	s.end(host.Name, syscall.SIGTERM)
	if state := s.running[host.Name].ProcessState; !state.Success() {
		t.Errorf("%s is told to end: %s", host.Name, state)
	}
	s.talk(ctx, t, players, "still here")
	for _, p := range all {
		if log := s.log(p.Name); strings.Contains(log, "unknown environment variable") {
			t.Errorf("%s is given a variable that no setting has:\n%s", p.Name, log)
		}
	}
}

// start runs a process in a root directory of its own.
func (s *site) start(p shipped.Process) error {
	if err := s.network.Add(s.nodes[p.Name]); err != nil {
		return err
	}
	if p.Open != nil {
		if err := s.network.Shut(s.nodes[p.Name], s.pods, p.Open); err != nil {
			return err
		}
	}
	argv := s.network.Enter(s.nodes[p.Name])
	if p.Program() == "redis-server" {
		server, err := exec.LookPath(p.Argv[0]) // the process gets no PATH
		if err != nil {
			return err
		}
		argv = append(append(append(argv, server), p.Argv[1:]...), "--protected-mode", "no", "--dir", s.dir) // as the image has it
	} else {
		root := filepath.Join(s.dir, p.Name)
		if err := s.furnish(root, p); err != nil {
			return err
		}
		const enter = `mount --rbind /proc "$0/proc" && mount -t tmpfs shm "$0/dev/shm" && exec chroot "$0" "$@"`
		argv = append(append(argv, "unshare", "--mount", "sh", "-c", enter, root), p.Argv...)
	}
	log, err := os.Create(filepath.Join(s.dir, p.Name+".log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stdout, cmd.Stderr, cmd.Env = log, log, []string{}
	for k, v := range p.Env {
		cmd.Env = append(cmd.Env, k+"="+v)
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	s.running[p.Name] = cmd
	return cmd.Start()
}

// furnish makes a root directory with the program, the process's files, and the names of all.
func (s *site) furnish(root string, p shipped.Process) error {
	files := maps.Clone(p.Files)
	files["/etc/hosts"] = s.hosts
	for _, dir := range []string{"proc", "dev/shm", "tmp", filepath.Dir(p.Argv[0])} {
		if err := os.MkdirAll(filepath.Join(root, dir), 0o755); err != nil {
			return err
		}
	}
	for path, text := range files {
		path = filepath.Join(root, path)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			return err
		}
	}
	built, err := cluster.Program(context.Background(), programs.Dir, "cmd/"+p.Program())
	if err != nil {
		return err
	}
	return os.Link(built, filepath.Join(root, p.Argv[0]))
}

func (s *site) end(name string, by syscall.Signal) {
	if cmd := s.running[name]; cmd.ProcessState == nil {
		cmd.Process.Signal(by)
		cmd.Wait()
	}
}

func (s *site) log(name string) string {
	text, _ := os.ReadFile(filepath.Join(s.dir, name+".log"))
	return string(text)
}

func (s *site) ready(ctx context.Context, p shipped.Process) error {
	if p.Program() == "redis-server" {
		return nil // the others wait for it
	}
	for {
		if p.Setting("ops") == "" { // on its machine's loopback
			if strings.Contains(s.log(p.Name), `"message":"ready"`) {
				return nil
			}
		} else if status, _, _ := get(ctx, "http://"+p.At("ops")+cmp.Or(p.Ready, "/readyz"), ""); status == http.StatusOK {
			return nil
		}
		if err := cluster.Sleep(ctx, 50*time.Millisecond); err != nil {
			return fmt.Errorf("%s is not ready: %w\n%s", p.Name, err, s.log(p.Name))
		}
	}
}

// url is where a gateway takes players.
func url(gateway shipped.Process) string {
	if gateway.Setting("tls-cert") != "" {
		return "wss://" + gateway.At("listen")
	}
	return "ws://" + gateway.At("listen")
}

// page opens a connection as a browser does that shows the game's page.
func (s *site) page(ctx context.Context, t *testing.T, gateway shipped.Process) {
	origin, _, _ := strings.Cut(gateway.Setting("origins"), ",")
	if origin == "" {
		origin = "http://" + gateway.At("listen")
	}
	d := websocket.Dialer{Subprotocols: []string{wire.Subprotocol}, TLSClientConfig: s.trust}
	ws, _, err := d.DialContext(ctx, url(gateway), http.Header{"Origin": {origin}})
	if err != nil {
		t.Errorf("%s refuses a page of %q: %v", gateway.Name, origin, err)
		return
	}
	ws.Close()
}

func (s *site) join(ctx context.Context, t *testing.T, gateway shipped.Process) *client.Room {
	t.Helper()
	claims := jwt.MapClaims{"sub": "player-" + gateway.Name, "exp": time.Now().Add(time.Hour).Unix()}
	token, err := jwt.NewWithClaims(jwt.SigningMethodES256, claims).SignedString(s.player)
	if err != nil {
		t.Fatal(err)
	}
	cfg := client.Config{URLs: []string{url(gateway)}, TLS: s.trust}
	if gateway.Setting("auth-keys") != "" {
		cfg.Token = []byte(token)
	}
	c, err := client.Dial(ctx, cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	r, err := c.Join(ctx, wire.ModeJoinOrCreate, "chat", "lobby", []byte(`{"name":"`+gateway.Name+`"}`))
	if err != nil {
		t.Fatalf("join through %s: %v\n%s", gateway.Name, err, s.log(gateway.Name))
	}
	return r
}

// talk has each player say something, and all see it.
func (s *site) talk(ctx context.Context, t *testing.T, players []*client.Room, text string) {
	t.Helper()
	for _, p := range players {
		if _, err := p.Send([]byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	for _, p := range players {
		var seen struct{ Lines []struct{ Text string } }
		said := func() (n int) {
			for _, l := range seen.Lines {
				if l.Text == text {
					n++
				}
			}
			return n
		}
		if err := p.Await(ctx, &seen, func() bool { return said() == len(players) }); err != nil {
			t.Fatalf("%d of %d lines %q arrived: %v", said(), len(players), text, err)
		}
	}
}

// scraped asks what Prometheus is told to ask: each process, with a token that may read.
func (s *site) scraped(t *testing.T, all []shipped.Process) {
	docs, err := shipped.Documents[struct {
		Scrape []struct {
			Static []struct{ Targets []string } `json:"static_configs"`
		} `json:"scrape_configs"`
	}](deploy + "prometheus/scrape-nodes.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var asked, there []string
	for _, job := range docs[0].Scrape {
		asked = append(asked, job.Static[0].Targets...)
	}
	for _, p := range all {
		if p.Program() != "redis-server" {
			there = append(there, p.At("ops"))
		}
	}
	slices.Sort(asked)
	slices.Sort(there)
	if !slices.Equal(asked, there) {
		t.Errorf("Prometheus asks %v, the units open %v", asked, there)
	}
	status, body, err := get(t.Context(), "http://"+there[0]+"/metrics", readToken)
	if status != http.StatusOK || !bytes.Contains(body, []byte("\nlimpet_")) {
		t.Errorf("metrics: %d, %v, %.200s", status, err, body)
	}
}

func get(ctx context.Context, url, token string) (status int, body []byte, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, nil, err
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(resp.Body)
	return resp.StatusCode, body, err
}
