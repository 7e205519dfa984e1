//go:build e2e && linux

package ship

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/pebble"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

const moderator = "moderate the-token-of-a-moderator mia"

var platformEnv = []string{
	"PORT=3000", "LIMPET_TRUSTED_PROXIES=127.0.0.1", "LIMPET_CLIENT_IP_HEADER=X-Real-IP", "LIMPET_OPS=:7412", "LIMPET_OPS_TOKENS=" + moderator,
	"LIMPET_MAX_CPU=0", // other tests may keep the machine busy
}

// edgeSettings make nginx send the headers of Railway's proxy.
const edgeSettings = `
user root root; daemon off; master_process off; pid nginx.pid; error_log nginx.log;
events { worker_connections 2000; }
http {
  access_log off;
  client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
  server {
    listen 127.0.0.1:8000;
    location / {
      proxy_pass http://127.0.0.1:3000;
      proxy_http_version 1.1;
      proxy_set_header Upgrade $http_upgrade;
      proxy_set_header Connection upgrade;
      proxy_set_header X-Real-IP $remote_addr;
      proxy_set_header X-Forwarded-For "$remote_addr, 203.0.113.7";
    }
  }
}`

// TestPlatform follows docs/operations/platforms.md.
func TestPlatform(t *testing.T) {
	r := newReader(t, &pebble.Pebble{})
	r.sh(filepath.Dir(r.game), "limpet new mygame")
	r.followDockerfile()
	v1, v2 := r.buildImage("v1"), r.buildImage("v2")
	volume, err := os.MkdirTemp("/var/tmp", "volume") // /tmp may be in memory
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(volume)) })
	v1.reportsMistakes()

	r.startEdge()
	old := v1.start(volume, platformEnv, "serving http")
	players := make([]*seated, 300)
	for i := range players {
		players[i] = takeSeat(t, i)
	}
	allPlay(t, players)

	// The new container starts first, as on Coolify.
	next := v2.start(volume, platformEnv, "waits for the other one to stop")
	must(t, errors.Join(old.Process.Signal(syscall.SIGTERM), old.Wait()))
	allPlay(t, players)
	if ps := v2.output(volume, platformEnv, "ps", "--json"); !strings.Contains(ps, `"build": "v2"`) || strings.Contains(ps, "data_temporary") {
		t.Errorf("after the deploy, ps prints %s", ps)
	}

	// The old container gets no time to stop, as on Railway by default.
	must(t, next.Process.Kill())
	_ = next.Wait()
	v1.start(volume, platformEnv, "serving http")
	allPlay(t, players)

	user := players[7].User()
	if seen := v1.output(volume, platformEnv, "player", user); !strings.Contains(seen, "127.1.0.7") {
		t.Errorf("the operator does not see the player's address: %s", seen)
	}
	const asModerator = " --ops :7412 --ops-token-file token\n"
	seen := r.sh(r.server, "echo "+moderator+" >token\nlimpet player "+user+asModerator+"limpet ban "+user+asModerator+"limpet bans"+asModerator)
	if strings.Contains(seen, "127.1.0.7") || !strings.Contains(seen, " mia ") {
		t.Errorf("the moderator sees %s", seen)
	}
}

// followDockerfile runs those commands of the game's Dockerfile that build the executable.
func (r *reader) followDockerfile() {
	out := r.t.TempDir()
	r.sh(r.game, `sed -n '/^RUN /{s///; s|/out/|`+out+`/|gp}' Dockerfile | sh -e && `+out+`/server help | grep '^mygame is'`)
}

// reportsMistakes starts the image with a volume that it cannot write, and without any volume.
func (i *image) reportsMistakes() {
	locked := i.t.TempDir()
	must(i.t, os.Chmod(locked, 0o500))
	if said := i.output(locked, nil, i.Config.Cmd...); !strings.Contains(said, "chown -R 65532:65532") {
		i.t.Errorf("there is no advice in %s", said)
	}
	if said := i.output("", nil, i.Config.Cmd...); !strings.Contains(said, "the next deploy loses all rooms") || !strings.Contains(said, "LIMPET_TRIAL=true") {
		i.t.Errorf("there is no refusal with advice in %s", said)
	}
	bare := i.start("", []string{"LIMPET_TRIAL=true"}, "serving http")
	if ports := fmt.Sprint(publicPorts(i.t)); ports != "[8080]" {
		i.t.Errorf("the public ports are %s", ports)
	}
	wait.Until(i.t, "ps reports the missing volume", func() bool { return strings.Contains(i.output("", nil, "ps", "--json"), "data_temporary") })
	must(i.t, errors.Join(bare.Process.Signal(syscall.SIGINT), bare.Wait()))
}

func (r *reader) startEdge() {
	dir := r.t.TempDir()
	must(r.t, os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(edgeSettings), 0o600))
	edge, err := cluster.Launch(cluster.Command{Name: "nginx", Dir: dir, Output: r.log, Argv: []string{"nginx", "-p", dir, "-c", "nginx.conf", "-e", "stderr"}})
	must(r.t, err)
	r.t.Cleanup(func() { edge.Signal(syscall.SIGKILL) })
}

// seated is a guest with an address of her own.
type seated struct {
	*client.Client
	room            *client.Room
	joined, resumed atomic.Uint64 // her member IDs
}

func takeSeat(t *testing.T, n int) *seated {
	p, dialer := &seated{}, net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 1, byte(n/256), byte(n))}}
	var err error
	p.Client, err = client.Dial(wait.Context(t), client.Config{
		URLs: []string{"ws://127.0.0.1:8000"}, Guest: client.NewGuest, NetDial: dialer.DialContext,
		OnEvent: func(_ *client.Room, e client.Event) {
			switch e := e.(type) {
			case *client.Joined:
				p.joined.CompareAndSwap(0, uint64(e.Member))
				p.resumed.Store(uint64(e.Member))
			case *client.Resumed:
				p.resumed.Store(uint64(e.Member))
			}
		},
	})
	must(t, err)
	t.Cleanup(p.Close)
	wait.For(t, "a player joins", func() (err error) {
		p.room, err = p.Join(wait.Context(t), wire.ModeJoinOrCreate, "mygame", fmt.Sprint("room-", n/10), nil)
		return err
	})
	return p
}

// allPlay checks that an input of each player becomes durable, in the seat that she took at first.
func allPlay(t *testing.T, players []*seated) {
	t.Helper()
	for _, p := range players {
		_, err := p.room.Send([]byte(`{"type":"Walk","x":1,"y":1}`))
		must(t, err)
	}
	for i, p := range players {
		if err := p.room.Settle(wait.Context(t)); err != nil || p.resumed.Load() != p.joined.Load() {
			t.Fatalf("player %d was member %d, and is member %d: %v", i, p.joined.Load(), p.resumed.Load(), err)
		}
	}
}
