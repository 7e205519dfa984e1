//go:build integration && e2e && linux

package serve

import (
	"debug/elf"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// A way changes the build to one that would lose data, and returns once that is refused with a text.
type way struct {
	name string
	try  func(s *site, says string)
}

// site is a server or a cluster with the vault game. All of its builds have the tag "latest".
type site struct {
	*machine
	flaw   string
	ops    []string // the flags of operators' commands
	launch func() *process
	runs   *process // serve, or the host
}

// TestEveryChangeOfBuildIsChecked tries each way to change a build against each way to lose data. The game begins with the
// flawed build, so that it can be rolled back to.
func TestEveryChangeOfBuildIsChecked(t *testing.T) {
	t.Parallel()
	for flaw, says := range map[string]string{
		"field": "State.Gems", "type": "cannot load vault/a", "rounding": "State.Gold", "constant": "constant Sword",
		"retention": "KeepFor is only", "kind": "vault",
	} {
		t.Run("serve/"+flaw, func(t *testing.T) {
			t.Parallel()
			s := &site{machine: newMachine(t, variant{}), flaw: flaw}
			s.launch = func() *process { return s.serve("--hosts", "1") }
			s.tryAll(says, syscall.SIGHUP)
		})
		t.Run("redis/"+flaw, func(t *testing.T) {
			t.Parallel()
			newRedisSite(t, flaw).tryAll(says, syscall.SIGUSR2)
		})
	}
}

func newRedisSite(t *testing.T, flaw string) *site {
	s := &site{machine: newMachine(t, variant{Version: "gateway"}), flaw: flaw, ops: []string{"--ops", freeAddr(t)}}
	url, _ := storetest.StartRedis(t, "--appendonly", "yes")
	s.write("key", []byte(strings.Repeat("5e", 32)))
	s.env = append(s.env, "LIMPET_CLUSTER_KEY_FILE=key", "LIMPET_DRAIN_SPREAD=0s", "LIMPET_DRAIN_DEADLINE=0s")
	gossip := freeAddr(t)
	s.start(append([]string{"gatewayd", "--name", "gateway", "--guests", "--listen", s.listen, "--gossip", gossip}, s.ops...)...)
	args := []string{"roomd", "--name", "host", "--redis", url, "--gossip", freeAddr(t), "--link", freeAddr(t), "--ops", freeAddr(t), "--join", gossip}
	s.launch = func() *process { return s.start(args...) }
	s.ops = append(s.ops, "host")
	return s
}

func (s *site) tryAll(says string, deploys syscall.Signal) {
	s.install("first", s.flaw)
	s.runs = s.launch()
	s.awaitHost()
	s.install("good", "none")
	s.rollOut(0, "restarted")
	s.request("Deposit")
	for _, w := range []way{
		{"rollout --undo", func(s *site, says string) { s.rollOut(1, says, "--undo") }},
		{"rollout", func(s *site, says string) {
			s.install("second", s.flaw)
			s.rollOut(1, says)
			if len(s.ops) > 0 { // under serve, a start is one of the ways
				s.restart()
			}
		}},
		{"a signal", func(s *site, says string) {
			s.install("third", s.flaw)
			before := len(s.runs.log())
			must(s.t, s.runs.Process.Signal(deploys))
			wait.Until(s.t, "the signal's build is refused", func() bool {
				since := s.runs.log()[before:]
				return strings.Contains(since, " failed") && strings.Contains(since, says)
			})
		}},
		{"a start", func(s *site, says string) { s.refuseStart("fourth", says) }},
		{"a start with the previous build", func(s *site, says string) { s.refuseStart("first", says) }},
	} {
		s.t.Log(w.name)
		w.try(s, says)
		if got := s.request("Audit"); got != deposited {
			s.t.Fatalf("after %s, the vault has %s", w.name, got)
		}
	}
}

// install puts a build in place. Its name is hidden in Go's ID of the executable.
func (s *site) install(name, flaw string) {
	s.upload("next", variant{Version: "latest", Vault: flaw})
	path := filepath.Join(s.home, "next")
	program, err := elf.Open(path)
	must(s.t, err)
	id := program.Section(".note.go.buildid")
	syscall.ForkLock.RLock() // as in write
	defer syscall.ForkLock.RUnlock()
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	must(s.t, errors.Join(err, program.Close()))
	_, err = file.WriteAt([]byte(name), int64(id.Offset+id.Size/2))
	must(s.t, errors.Join(err, file.Close(), os.Rename(path, filepath.Join(s.home, "mygame"))))
}

func (s *site) rollOut(status int, says string, args ...string) {
	s.t.Helper()
	s.run(status, says, slices.Concat([]string{"rollout", "--watch-for", "1ms"}, args, s.ops)...)
}

func (s *site) awaitHost() {
	if len(s.ops) > 0 {
		s.runs.logs(`"message":"ready"`)
		wait.For(s.t, "the gateway knows the host", func() error {
			return s.command(slices.Concat([]string{"restart", "--dry-run"}, s.ops)...).Run()
		})
	}
}

func (s *site) restart() {
	s.runs.stop()
	s.runs = s.launch()
}

// refuseStart starts a flawed build. A server then runs the good one instead, whereas a host waits until that is put back.
func (s *site) refuseStart(name, says string) {
	s.install(name, s.flaw)
	s.restart()
	s.runs.logs("LIMPET_ACCEPT_BUILD=")
	if !strings.Contains(s.runs.log(), says) {
		s.t.Errorf("the refusal lacks %q", says)
	}
	if len(s.ops) > 0 {
		s.install("good", "none")
		s.restart()
	}
}

// request returns a vault's response.
func (s *site) request(typ string) string {
	var response []byte
	wait.For(s.t, "the vault responds", func() error {
		ctx := wait.Context(s.t)
		c, err := client.Dial(ctx, client.Config{URLs: []string{"ws://" + s.listen}, Guest: client.NewGuest})
		if err != nil {
			return err
		}
		defer c.Close()
		room, err := c.Join(ctx, wire.ModeJoinOrCreate, "vault", "a", nil)
		if err == nil {
			response, err = room.Request(ctx, fmt.Appendf(nil, `{"type":%q}`, typ))
		}
		return err
	})
	return string(response)
}

func TestAGameWhoseMainOpensAPortIsToldAtItsStart(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1", Port: freeAddr(t)})
	m.run(1, mainAdvice, "serve", "--listen", m.listen, "--ops", freeAddr(t), "--hosts", "2")
	m.serve("--hosts", "1").logs(health.DeploysFail.Title)
}
