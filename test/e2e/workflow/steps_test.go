//go:build e2e

package workflow

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"

	"github.com/limpet-games/limpet/internal/base/sys/process"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/support/processtest"
	"github.com/limpet-games/limpet/test/support/wait"
)

var inPlace = daemon.CanRestartInPlace() == nil

func (g *game) playStarter() {
	g.succeeds("types", g.roomd) // the first build, for which there is no time limit
	g.startDev()
	s := g.state()
	for path, want := range map[string]string{"": "text/html", "main.ts": "text/javascript", "client/limpet.js": "text/javascript"} {
		if status, media := get(g.t, s.Demo+path); status != 200 || !strings.HasPrefix(media, want) {
			g.t.Errorf("/%s: status %d, %s", path, status, media)
		}
	}
	if status, _ := get(g.t, s.Demo+"Main.ts"); status != 404 {
		g.t.Errorf("a name in the wrong case has status %d, but would fail on a server", status)
	}
	g.succeeds("load", "--bots", g.bots, "--gateway", s.Gateways[0].URL, "--players", "2", "--ramp", "0s", "--for", "2s")
	g.fails("another limpet dev is using it", "dev", "--port", "0", "--data", g.data)
}

// play releases a build and waits until it runs.
func (g *game) play(build string) {
	g.release(build)
	g.says("the new build plays")
	g.build = build
}

func (g *game) bothPlay() {
	g.t.Helper()
	g.saved.expect(g.t, g.build)
	g.unsaved.expect(g.t, g.build)
}

func (g *game) reload() {
	g.play("first") // it lacks the starter's kind, whose room is still running
	g.saved.join(g, "saved", "one")
	g.unsaved.join(g, "unsaved", "one")
	g.bothPlay()
	for _, build := range []string{"second", "first"} {
		g.play(build)
		g.bothPlay()
	}
}

func (g *game) reloadExiting() {
	g.release("exits")
	g.says("cannot start: no license; the previous build keeps running")
	g.bothPlay()
}

func (g *game) killHost() {
	owner := g.hostOf("saved/one")
	if g.hostOf("unsaved/one") == owner {
		owner = g.otherHost(owner)
		g.succeeds("move", "saved/one", owner, "--data", g.data)
	}
	kill(g.t, g.pids()[owner])
	g.bothPlay()
	g.says("restarted, pid")
}

func (g *game) operate() {
	owner := g.hostOf("unsaved/one")
	wait.For(g.t, owner+" drains to the restarted host", func() error {
		_, err := g.limpet("drain", owner, "--watch", "--round-limit", "1ms", "--data", g.data)
		return err
	})
	g.succeeds("drain", owner, "--cancel", "--data", g.data)
	g.succeeds("backup", filepath.Join(g.data, "backup"), "--data", filepath.Join(g.data, "store"))
	for _, node := range []string{owner, "gateway-1"} {
		if n := g.saved.drops.Load() + g.unsaved.drops.Load(); n > 0 {
			g.t.Errorf("%d sockets were closed before the gateway's restart", n)
		}
		if inPlace {
			g.succeeds("restart", node, "--data", g.data)
		} else {
			g.fails("restart in place requires Linux", "restart", node, "--data", g.data)
		}
	}
	if runtime.GOOS == "windows" {
		g.fails("--isolate: not supported on Windows", "roomd", "--isolate", "chat", "--data", filepath.Join(g.data, "other"))
	}
	g.bothPlay()
}

func (g *game) killDev() {
	pids := g.pids()
	kill(g.t, g.dev.cmd.Process.Pid)
	<-g.dev.exited
	for name, pid := range pids {
		wait.Until(g.t, name+" has exited", func() bool { return !processtest.Alive(pid) })
	}
}

func (g *game) stopDev() {
	g.startDev()
	var p player
	p.join(g, "saved", "two")
	p.expect(g.t, g.build)
	if err := process.Stop(g.dev.cmd.Process); err != nil {
		g.t.Fatal(err)
	}
	if <-g.dev.exited; !g.dev.cmd.ProcessState.Success() {
		g.t.Errorf("limpet dev: %v", g.dev.cmd.ProcessState)
	}
	for i := range hosts {
		log, err := os.ReadFile(filepath.Join(g.data, "logs", fmt.Sprintf("host-%d.log", i+1)))
		if !strings.Contains(string(log), `"message":"ended"`) {
			g.t.Errorf("host-%d did not shut down gracefully: %v\n%s", i+1, err, log)
		}
	}
	out, err := g.limpet("rehearse", "--roomd", g.roomd, "--data", filepath.Join(g.data, "store")) // the starter's rooms fail
	if !regexp.MustCompile(`(?m)^[1-9]\d* rooms`).MatchString(out) {
		g.t.Errorf("no rooms in the store: %v\n%s", err, out)
	}
}

// hostOf returns the name of the host that runs a room.
func (g *game) hostOf(room string) (host string) {
	g.t.Helper()
	wait.For(g.t, room+" is listed", func() error {
		out, err := g.limpet("ps", "--json", "--data", g.data)
		var all api.Overview
		if err == nil {
			err = json.Unmarshal([]byte(out), &all)
		}
		for _, r := range all.Rooms {
			if string(r.Room) == room {
				host = r.Host
				return nil
			}
		}
		return fmt.Errorf("%s (%v)", out, err)
	})
	return host
}
