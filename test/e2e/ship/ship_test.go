//go:build e2e && linux

package ship

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/pebble"
	"github.com/limpet-games/limpet/test/support/wait"
)

const domain = "play.example"

func TestTutorial(t *testing.T) {
	ca := pebble.Start(t, pebble.Config{HTTPPort: 80, TLSPort: 443})
	r := newReader(t, ca, "deploy")
	r.sh(filepath.Dir(r.game), "limpet new mygame")
	if n := strings.Count(r.drill("upload")+r.drill("serve"), "\n") + 1; n > 5 { // and ssh
		t.Errorf("it takes %d commands to go online, want at most 5", n)
	}
	r.sh(r.game, r.drill("upload"))
	serve, err := cluster.Launch(cluster.Command{
		Name: "serve", Dir: t.TempDir(), Argv: []string{"bash", "-c", "exec " + r.drill("serve")}, Env: r.env, WorkDir: r.server, Output: r.log,
	})
	must(t, err)
	t.Cleanup(func() { serve.Signal(syscall.SIGKILL) })
	wait.Until(t, "the server is ready", func() bool { return strings.Contains(r.logged(), "serving https://"+domain+"/") })
	if ports := publicPorts(t); !slices.Equal(ports, []int{80, 443}) {
		t.Errorf("the public ports are %v", ports)
	}
	issued := certificate(t, ca.Roots())

	b := startBrowser(t, issued)
	first := b.do("open")
	if !first.Secure || !strings.HasPrefix(first.User, "guest~") || first.Opened == 0 {
		t.Fatalf("the page is %+v", first)
	}
	last := b.do("play")
	if last.Coin == first.Coin {
		t.Fatal("the coin has not moved")
	}
	// returns loads the page again after the server has been down.
	returns := func(after string) {
		t.Helper()
		if !certificate(t, ca.Roots()).Equal(issued) {
			t.Errorf("after %s, the server has another certificate", after)
		}
		now := b.do("open")
		if now.User != first.User || now.Coin != last.Coin {
			t.Fatalf("after %s, the page is %+v, and was %+v", after, now, last)
		}
		last = now
	}

	serve.Signal(syscall.SIGINT)
	must(t, errors.Join(serve.Ended(t.Context()), serve.Stop()))
	r.sh(r.server, r.drill("install"))
	returns("a restart of everything")
	r.sh(r.server, strings.TrimSpace(r.drill("ps"))+" || [ $? = 3 ]") // 3 is for warnings, such as a busy machine
	r.sh(r.server, "sudo limpet room mygame/one --json | grep -F "+first.User)
	before := b.do("play")

	killed := r.killHost()
	b.do("play")
	wait.For(t, "the killed host is back", func() error { return r.whole(killed) })
	r.change("web/main.ts", "\nObject.assign(window, { edition: 'second' });\n")
	r.change("main.go", "\nfunc init() { println(\"the second edition starts\") }\n")
	r.sh(r.game, r.drill("upload"))
	r.sh(r.server, strings.TrimSpace(r.drill("update"))+" --canary 0") // which would take 90 s
	b.do("refetch")
	if last = b.do("play"); last.Closed != before.Closed || last.Opened != before.Opened {
		t.Errorf("sockets were closed by a crash or a reload: %+v, then %+v", before, last)
	}
	if !strings.Contains(r.logged(), "the second edition starts") {
		t.Error("the hosts do not run the new build")
	}
	r.sh(r.server, "cmp mygame /usr/local/bin/mygame && sudo systemctl reload mygame")

	b.do("save")
	r.sh(r.server, r.drill("backup")+`[ "$(stat -c %a mygame-backup)" = 700 ]`)
	r.sh(r.server, r.drill("restore"))
	if returns("a restore"); last.Edition != "second" {
		t.Errorf("the page is not the new one: %+v", last)
	}

	redis, err := cluster.LaunchRedis(t.Context(), t.TempDir(), "127.0.0.1")
	must(t, err)
	t.Cleanup(func() { redis.Signal(syscall.SIGKILL) })
	last = b.do("play")
	r.sh(r.server, strings.NewReplacer("10.0.0.11", "127.0.0.1", ":PASSWORD@", "").Replace(r.drill("cluster")))
	r.sh(r.server, "sudo rm -r /var/lib/limpet-mygame/store")
	returns("the move to a cluster")
	last = b.do("play")
	r.sh(r.server, `runs() { cmp "$1" "/proc/$(mygame restart "$host" --dry-run --json | sed -n 's/.*"pid": \([0-9]*\).*/\1/p')/exe"; }
		host=$(. /etc/limpet-mygame/host.env; echo "$LIMPET_NAME")
		printf '%s\n' LIMPET_CANARY=0 LIMPET_WATCH_FOR=100ms >>/etc/limpet-mygame/host.env
		echo third >>mygame; sudo ./mygame rollout --watch-for 100ms; runs mygame; cmp mygame /usr/local/bin/mygame
		cp mygame fourth; echo fourth >>fourth; sudo ./fourth rollout --dry-run; cmp mygame /usr/local/bin/mygame
		sudo install fourth /usr/local/bin/mygame; sudo systemctl reload mygame-host; runs fourth
		sudo systemctl reload mygame-gateway`)
	if n := strings.Count(r.logged(), "the installed build is already running"); n != 1 {
		t.Errorf("%d reloads had nothing to deploy, want that of the gateway", n)
	}
	returns("the rollouts in a cluster")
	for _, name := range []string{"send", "join", "rollout"} { // test/install-check runs these, on two machines
		r.drill(name)
	}
	if blocks := strings.Count(r.tutorial, "```sh"); blocks != len(r.used) {
		t.Errorf("the tutorial has %d blocks of commands, and this test ran %v", blocks, r.used)
	}
}

// reader follows the tutorial.
type reader struct {
	t            *testing.T
	tutorial     string
	used         map[string]bool // drills
	game, server string          // the game's folder, and the home directory on the server
	env          []string
	log          *os.File // of serve
}

// newReader installs limpet, and stand-ins for the programs that need a second machine or real privileges.
func newReader(t *testing.T, ca *pebble.Pebble, pages ...string) *reader {
	r := &reader{t: t, used: map[string]bool{}, game: filepath.Join(t.TempDir(), "mygame"), server: t.TempDir()}
	for _, page := range pages {
		text, err := os.ReadFile(checkout + "/docs/tutorial/" + page + ".md")
		must(t, err)
		r.tutorial += string(text)
	}
	t.Cleanup(func() { eraseMachine(t) })
	var err error
	r.log, err = os.OpenFile(filepath.Join(t.TempDir(), "log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	must(t, err)
	t.Cleanup(func() {
		if must(t, r.log.Close()); t.Failed() {
			t.Logf("the server's log:\n%s", r.logged())
		}
	})
	bin := t.TempDir()
	for name, script := range map[string]string{
		"scp":              `[[ $2 == ` + domain + `: ]] && exec cp "$1" "` + r.server + `"`,
		"sudo":             sudo,
		"ssh":              `[[ $2 == ` + domain + ` ]] && cd "` + r.server + `" && exec "${@:3}"`,
		"systemd-sysusers": `read -r _ name _ < <(grep '^u ' "$1") && echo "$name:x:0:" >/etc/group`,
		"systemctl":        startSystemd(t, r.log),
	} {
		must(t, os.WriteFile(filepath.Join(bin, name), []byte("#!/usr/bin/env bash\n"+script+"\n"), 0o755))
	}
	top, err := filepath.Abs(checkout)
	must(t, err)
	modules := strings.TrimSpace(r.sh(top, "go env GOMODCACHE"))
	r.env = append(os.Environ(), "LIMPET_CONFIG_DIR="+os.DevNull, "PATH="+bin+":"+os.Getenv("PATH"), "GOPROXY=file://"+modules+"/cache/download", "GOSUMDB=off",
		"LIMPET_CHECKOUT="+top, "LIMPET_ACME_DIRECTORY="+ca.Directory, "LIMPET_ACME_CA="+ca.CAFile)
	r.sh(top, "go build -o "+bin+" ./cmd/limpet")
	return r
}

// sudo passes on the bucket's credentials only if they are named, like sudo-rs.
const sudo = `unset XDG_STATE_HOME
for name in ${!AWS_@}; do [[ $1 == --preserve-env=*$name* ]] || unset "$name"; done
[[ $1 != -* ]] || shift
PATH=$PATH:/usr/local/bin exec "$@"`

// eraseMachine removes what install has written, all of which is in this program's own mounts.
func eraseMachine(t *testing.T) {
	units, err := filepath.Glob("/etc/systemd/system/mygame*.service")
	must(t, err)
	for _, path := range append(units, "/var/lib/limpet-mygame", "/etc/limpet-mygame", "/usr/local/bin/mygame") {
		must(t, os.RemoveAll(path))
	}
}

var marker = regexp.MustCompile("(?s)<!-- drill: ([a-z]+) -->\n```sh\n(.*?)```")

// drill returns the tutorial's commands below a marker.
func (r *reader) drill(name string) string {
	for _, m := range marker.FindAllStringSubmatch(r.tutorial, -1) {
		if m[1] == name {
			r.used[name] = true
			return m[2]
		}
	}
	r.t.Fatalf("the tutorial has no drill %q", name)
	return ""
}

func (r *reader) command(dir, script string) *exec.Cmd {
	cmd := exec.CommandContext(r.t.Context(), "bash", "-eo", "pipefail", "-c", script)
	cmd.Dir, cmd.Env, cmd.WaitDelay = dir, r.env, time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

// sh runs commands, which must succeed, and returns their output.
func (r *reader) sh(dir, script string) string {
	r.t.Helper()
	start := time.Now()
	out, err := r.command(dir, script).CombinedOutput()
	r.t.Logf("$ %s (%.1f s)\n%s", strings.TrimSpace(script), time.Since(start).Seconds(), out)
	must(r.t, err)
	return string(out)
}

func (r *reader) logged() string {
	text, err := os.ReadFile(r.log.Name())
	must(r.t, err)
	return string(text)
}

// change appends to a file of the game.
func (r *reader) change(name, text string) {
	path := filepath.Join(r.game, name)
	old, err := os.ReadFile(path)
	must(r.t, errors.Join(err, os.WriteFile(path, append(old, text...), 0o644)))
}

// ask decodes the output of an operator's command.
func (r *reader) ask(command string, into any) error {
	out, err := r.command(r.server, "sudo ./mygame "+command+" --json").Output()
	return errors.Join(err, json.Unmarshal(out, into))
}

type overview struct {
	Hosts   []struct{ Name, Node string }
	Rooms   []struct{ Host string }
	Missing []any
}

// killHost kills the host of the room, and returns its node ID.
func (r *reader) killHost() string {
	var ps overview
	wait.For(r.t, "ps lists the room", func() error {
		if err := r.ask("ps", &ps); err != nil || len(ps.Rooms) != 1 {
			return fmt.Errorf("%+v, %v", ps, err)
		}
		return nil
	})
	var host struct {
		Node string
		PID  int
	}
	if err := r.ask("restart --dry-run "+ps.Rooms[0].Host, &host); err != nil || host.PID <= 1 {
		r.t.Fatalf("the room's host is %+v, %v", host, err)
	}
	must(r.t, syscall.Kill(host.PID, syscall.SIGKILL))
	return host.Node
}

// whole returns an error unless two hosts respond, and the killed one is not among them.
func (r *reader) whole(killed string) error {
	var ps overview
	err := r.ask("ps", &ps)
	if err != nil || len(ps.Hosts) != 2 || len(ps.Missing) > 0 || ps.Hosts[0].Node == killed || ps.Hosts[1].Node == killed {
		return fmt.Errorf("%+v, %v", ps, err)
	}
	return nil
}

// publicPorts returns the TCP and UDP ports that are open on other addresses than loopback.
func publicPorts(t *testing.T) (ports []int) {
	for _, table := range []string{"tcp", "tcp6", "udp", "udp6"} {
		text, err := os.ReadFile("/proc/net/" + table)
		if !errors.Is(err, os.ErrNotExist) { // there may be no IPv6
			must(t, err)
		}
		for _, m := range regexp.MustCompile(`(?m)^ *\d+: 0+:([0-9A-F]{4}) 0+:0000 `).FindAllStringSubmatch(string(text), -1) {
			var port int
			_, err := fmt.Sscanf(m[1], "%X", &port)
			must(t, err)
			ports = append(ports, port)
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}
