//go:build integration && linux

package serve

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// machine is a server with a build of the test game in ./mygame.
type machine struct {
	t      *testing.T
	home   string
	data   datadir.Dir // the default
	listen string
	env    []string
}

func newMachine(t *testing.T, v variant) *machine {
	// Too long for the address of a socket, and awkward for a URL.
	home := filepath.Join(t.TempDir(), "höme #1 100%", strings.Repeat("long", 20))
	must(t, os.MkdirAll(home, 0o700))
	m := &machine{t: t, home: home, data: datadir.Dir(filepath.Join(home, "limpet-serve-test")), listen: freeAddr(t),
		env: append(os.Environ(), "XDG_STATE_HOME="+home, "STATE_DIRECTORY="+home, "LIMPET_CONFIG_DIR="+home, "GAME_VARIABLE=set", "GORACE=atexit_sleep_ms=0")}
	m.upload("mygame", v)
	return m
}

var (
	portsMu sync.Mutex
	ports   supervisor.Ports
)

func freeAddr(t *testing.T) string {
	portsMu.Lock()
	defer portsMu.Unlock()
	addr, err := ports.Free()
	must(t, err)
	return addr
}

// upload overwrites a file with a build, as scp does.
func (m *machine) upload(name string, v variant) {
	m.t.Helper()
	v.Name = cmp.Or(v.Name, "serve-test")
	trailer, err := json.Marshal(v)
	must(m.t, err)
	executable, err := os.ReadFile(self)
	must(m.t, err)
	m.write(name, fmt.Appendf(executable, "%*s", variantBytes, trailer))
}

func (m *machine) write(name string, contents []byte) {
	m.t.Helper()
	syscall.ForkLock.RLock() // a child of another test would keep the file open for writing
	defer syscall.ForkLock.RUnlock()
	must(m.t, os.WriteFile(filepath.Join(m.home, name), contents, 0o700))
}

func (m *machine) command(args ...string) *exec.Cmd {
	cmd := exec.Command("./mygame", args...)
	cmd.Dir, cmd.Env = m.home, m.env
	return cmd
}

// run runs ./mygame, and checks its exit status and that its output contains a text.
func (m *machine) run(status int, text string, args ...string) string {
	m.t.Helper()
	cmd := m.command(args...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != status || !bytes.Contains(out, []byte(text)) {
		m.t.Fatalf("./mygame %s: %v, want status %d and %q in:\n%s", strings.Join(args, " "), err, status, text, out)
	}
	return string(out)
}

// process is a long-running command.
type process struct {
	*exec.Cmd
	t       *testing.T
	logFile string
	exited  chan struct{}
}

func (m *machine) start(args ...string) *process {
	m.t.Helper()
	log, err := os.CreateTemp(m.t.TempDir(), "log")
	must(m.t, err)
	p := &process{Cmd: m.command(args...), t: m.t, logFile: log.Name(), exited: make(chan struct{})}
	p.Stdout, p.Stderr = log, log
	must(m.t, errors.Join(p.Start(), log.Close()))
	go func() { defer close(p.exited); _ = p.Wait() }()
	m.t.Cleanup(func() {
		_ = p.Process.Signal(syscall.SIGTERM)
		wait.Receive(m.t, "the process exits", p.exited)
		if m.t.Failed() {
			m.t.Logf("log of %v:\n%s", args, p.log())
		}
	})
	return p
}

// serve starts the server, and waits until it is ready.
func (m *machine) serve(args ...string) *process {
	m.t.Helper()
	p := m.start(append([]string{"serve", "--listen", m.listen, "--ops", freeAddr(m.t)}, args...)...)
	p.logs("serving http://" + m.listen + "/")
	return p
}

func (p *process) log() string {
	text, err := os.ReadFile(p.logFile)
	must(p.t, err)
	return string(text)
}

// logs waits for a text in the log.
func (p *process) logs(text string) {
	p.t.Helper()
	wait.Until(p.t, "the log has "+text, func() bool {
		select {
		case <-p.exited:
			p.t.Fatalf("the process has exited: %v", p.ProcessState)
		default:
		}
		return strings.Contains(p.log(), text)
	})
}

func (p *process) stop() {
	p.t.Helper()
	must(p.t, p.Process.Signal(syscall.SIGTERM))
	if wait.Receive(p.t, "the process exits", p.exited); !p.ProcessState.Success() {
		p.t.Fatalf("stopped with %v", p.ProcessState)
	}
}

// children returns the IDs of the children whose names have a prefix.
func (p *process) children(prefix string) (pids []string) {
	for _, pid := range childrenOf(p.t, p.Process.Pid) {
		if name, _ := os.ReadFile("/proc/" + pid + "/comm"); bytes.HasPrefix(name, []byte(prefix)) {
			pids = append(pids, pid)
		}
	}
	return pids
}

func childrenOf(t *testing.T, parent int) (pids []string) {
	all, err := filepath.Glob("/proc/[0-9]*/status")
	must(t, err)
	for _, name := range all {
		if status, _ := os.ReadFile(name); bytes.Contains(status, fmt.Appendf(nil, "\nPPid:\t%d\n", parent)) {
			pids = append(pids, filepath.Base(filepath.Dir(name)))
		}
	}
	return pids
}

// get checks the response for a path. An empty want stands for 404.
func (m *machine) get(path, want string) {
	m.t.Helper()
	resp, err := http.Get("http://" + m.listen + "/" + path)
	must(m.t, err)
	body, err := io.ReadAll(resp.Body)
	must(m.t, errors.Join(err, resp.Body.Close()))
	if want == "" && resp.StatusCode != http.StatusNotFound || want != "" && string(body) != want {
		m.t.Errorf("GET /%s: %s %q, want %q", path, resp.Status, body, want)
	}
}

// hostsRun waits until there are n hosts, and all are ready and run a build.
func (m *machine) hostsRun(n int, version string) {
	m.t.Helper()
	wait.For(m.t, "the hosts run "+version, func() error {
		out, err := m.command("ps", "--json").Output()
		var ps struct{ Hosts []struct{ Build string } }
		if errors.Join(err, json.Unmarshal(out, &ps)) != nil || len(ps.Hosts) != n {
			return fmt.Errorf("%v: %s", err, out)
		}
		for _, h := range ps.Hosts {
			if h.Build != version {
				return fmt.Errorf("a host runs %s", h.Build)
			}
		}
		state, err := m.data.ReadState()
		for _, ops := range state.OpsURLs() {
			err = errors.Join(err, awaitReady(m.t.Context(), ops, 0))
		}
		return err
	})
}

// player is a guest in the room count/one.
type player struct {
	*client.Client
	t     *testing.T
	room  *client.Room
	last  atomic.Pointer[reply]
	dials atomic.Int32
	count int // the room's, as it should be
}

func (m *machine) join(guest string, count int) *player {
	m.t.Helper()
	p := &player{t: m.t, count: count}
	var joined atomic.Pointer[client.Client]
	var err error
	p.Client, err = client.Dial(wait.Context(m.t), client.Config{
		URLs: []string{"ws://" + m.listen}, Guest: guest,
		NetDial: func(ctx context.Context, network, addr string) (net.Conn, error) {
			// On a slow machine, a handover is long enough for the client to doubt a connection that still works.
			if c := joined.Load(); c != nil && slices.Contains([]client.ConnectionState{client.StateOpen, client.StateInDoubt}, c.ConnectionState()) {
				return nil, errors.New("the player still has a connection")
			}
			p.dials.Add(1)
			return new(net.Dialer).DialContext(ctx, network, addr)
		},
		OnEvent: func(_ *client.Room, e client.Event) {
			var r reply
			if msg, ok := e.(*client.Message); ok && json.Unmarshal(msg.Payload, &r) == nil {
				p.last.Store(&r)
			}
		},
	})
	must(m.t, err)
	m.t.Cleanup(p.Close)
	wait.For(m.t, "the player joins", func() (err error) {
		p.room, err = p.Join(wait.Context(m.t), wire.ModeJoinOrCreate, "count", "one", nil)
		return err
	})
	joined.Store(p.Client)
	p.dials.Store(1)
	return p
}

// play sends an input, and checks that a build applies it to the whole state, over the player's first connection.
func (p *player) play(build, input string) reply {
	p.t.Helper()
	_, err := p.room.Send([]byte(input))
	must(p.t, err)
	p.count++
	wait.For(p.t, fmt.Sprint("the count is ", p.count), func() error {
		if r := p.last.Load(); r == nil || r.Count != p.count {
			return fmt.Errorf("the last reply is %+v", r)
		}
		return nil
	})
	r := *p.last.Load()
	if r.Build != build || p.dials.Load() != 1 {
		p.t.Fatalf("build %s replied after %d connections, want %s and 1", r.Build, p.dials.Load(), build)
	}
	return r
}

// save waits until the room's state is in the store.
func (p *player) save() {
	p.t.Helper()
	must(p.t, p.room.Settle(wait.Context(p.t)))
}

// newBackupKey returns a value for --backup-key.
func newBackupKey(t *testing.T) string {
	key, err := remote.NewKey()
	must(t, err)
	return key.Text()
}
