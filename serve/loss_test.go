//go:build integration && linux

package serve

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/test/support/wait"
)

// crash kills a server and its children at one instant.
func (p *process) crash() {
	p.t.Helper()
	pids := append(childrenOf(p.t, p.Process.Pid), strconv.Itoa(p.Process.Pid))
	for _, signal := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGKILL} {
		for _, text := range pids {
			pid, err := strconv.Atoi(text)
			must(p.t, err)
			_ = syscall.Kill(pid, signal) // it may have ended with its parent
		}
	}
	wait.Receive(p.t, "the process exits", p.exited)
}

// The simulation tries every loss. This is about what an operator sees of one.
func TestOperatorRestoresAnOlderStore(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	args := []string{"--hosts", "2", "--backup-every", "1s"}
	server := m.serve(args...)
	p := m.join("new", 0)
	p.play("v1", "")
	p.save()
	p.Close()
	server.stop()
	store, earlier := m.data.Path(datadir.Store), filepath.Join(t.TempDir(), "earlier")
	must(t, os.CopyFS(earlier, os.DirFS(store)))

	server = m.serve(args...)
	p = m.join(p.Guest(), p.count)
	p.play("v1", "")
	p.save()
	m.backedUp()
	p.Close()
	server.crash()
	must(t, os.RemoveAll(store))
	must(t, os.CopyFS(store, os.DirFS(earlier)))

	server = m.serve(args...)
	m.reports("store_awaits_restore")
	m.run(3, "LimpetStoreAwaitsRestore", "ps")
	if out := m.run(1, "nothing was changed", "accept-loss"); !strings.Contains(out, "is behind the backup") || !strings.Contains(out, m.data.Path(datadir.Backups)+" has ") {
		t.Errorf("accept-loss does not say what is lost, and which backups exist:\n%s", out)
	}
	server.stop()
	m.run(0, "1 room came back", "restore")
	m.run(0, "nothing was lost", "restore")
	m.serve(args...)
	m.join(p.Guest(), p.count).play("v1", "")
	m.backedUp()
	m.run(0, "nothing has changed", "accept-loss")
}

// Each host accepts the loss. A restore must still know what was given up.
func TestOperatorChangesHerMind(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	args := []string{"--hosts", "2", "--backup-every", "1s"}
	m.serve(args...).stop()
	store, earlier := m.data.Path(datadir.Store), filepath.Join(t.TempDir(), "earlier")
	must(t, os.CopyFS(earlier, os.DirFS(store)))
	play := func(guest string) string {
		p := m.join(guest, 0)
		defer p.Close()
		p.play("v1", "")
		p.save()
		m.backedUp()
		return p.Guest()
	}
	server := m.serve(args...)
	guest := play("new")
	server.stop()
	must(t, os.RemoveAll(store))
	must(t, os.CopyFS(store, os.DirFS(earlier)))

	server = m.serve(args...)
	m.reports("store_awaits_restore")
	m.run(0, "", "accept-loss", "--yes")
	play(guest)
	server.stop()
	m.run(0, "Two histories have diverged in 1 room", "restore")
}

func TestLostSecretsAndKey(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	server := m.serve("--backup-every", "1s")
	p := m.join("new", 0)
	p.play("v1", "")
	p.save()
	m.backedUp()
	p.Close()
	server.stop()
	must(t, os.RemoveAll(m.data.Path(datadir.Secrets)))
	m.run(1, "cluster.key is missing", "serve", "--listen", m.listen)
	m.run(0, "cluster.key is back from a backup", "restore")

	must(t, os.Remove(m.data.Path(datadir.Backups, "own.key")))
	server = m.serve("--backup-every", "1s")
	m.join(p.Guest(), p.count).play("v1", "")
	m.backedUp()
	server.stop()
	m.run(0, "nothing was lost", "restore")
}
