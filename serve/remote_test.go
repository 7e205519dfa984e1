//go:build integration && linux

package serve

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/internal/ops/deletion"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/redisstore"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

func (m *machine) remoteStatus() (status api.RemoteBackups, err error) {
	err = m.data.Ask(datadir.BackupsRequest, time.Minute, &api.Backups{Remote: &status})
	return status, err
}

// backedUp waits for a remote backup of the present, and returns its time. Like that backup, it does not wait for the build.
func (m *machine) backedUp() (at string) {
	m.t.Helper()
	now := time.Now()
	wait.For(m.t, "a remote backup", func() error {
		status, err := m.remoteStatus()
		if err == nil && !status.Last.After(now) {
			err = fmt.Errorf("%+v", status)
		}
		at = status.Last.Format(time.RFC3339Nano)
		return err
	})
	return at
}

// uploadedBuild follows backedUp. To compress the executable takes as long as the machine is slow, so it waits for each part.
func (m *machine) uploadedBuild() {
	m.t.Helper()
	for size, done := int64(0), false; !done; size += bucket.MaxObject {
		wait.Until(m.t, "another part of the build is uploaded", func() bool {
			status, err := m.remoteStatus()
			done = err == nil && len(status.Pending) == 0
			return done || status.Bytes > size
		})
	}
}

func (m *machine) reports(problem string) {
	m.t.Helper()
	wait.Until(m.t, "ps reports "+problem, func() bool {
		out, _ := m.command("ps", "--json").Output()
		return strings.Contains(string(out), `"`+problem+`"`)
	})
}

func (m *machine) knowsDeletion(store string) {
	m.t.Helper()
	s, err := sqlitestore.OpenReadOnly(m.t.Context(), m.data.Path(store), sqlitestore.Config{})
	must(m.t, err)
	defer func() { must(m.t, s.Shut()) }()
	if records, err := deletion.Export(m.t.Context(), s); err != nil || records == nil {
		m.t.Errorf("the restored store has no record of the deleted user: %v", err)
	}
}

func TestRemoteBackups(t *testing.T) {
	t.Parallel()
	to, old := filepath.Join(t.TempDir(), "off site"), newMachine(t, variant{Version: "v1"})
	old.write("keys", []byte(strings.Repeat("5a", 32)+"\n"))
	old.run(1, "backup --new-key", "serve", "--listen", old.listen, "--backup-to", to)
	key := newBackupKey(t)
	args := []string{"--hosts", "1", "--backup-to", to, "--backup-key", key, "--backup-every", "2s", "--", "--word", "kept", "--checkpoint-keys-file", "keys"}
	server := old.serve(args...)
	old.write("limpet-serve-test/remote/key-unsaved", nil) // as of a key that an earlier release has generated
	old.reports("backup_key_unsaved")
	old.run(0, key, "backup", "--print-key")
	p := old.join("new", 0)
	user := p.play("v1", "").User
	p.save()
	early := old.backedUp()
	old.run(0, "backed up", "backup", "early")
	p.play("v1", "")
	p.save()
	old.run(0, "", "data", "delete-user", "ann", "--yes", "--force")
	old.backedUp()
	old.uploadedBuild()
	p.Close()
	server.stop()

	m := newMachine(t, variant{Version: "v2"})
	m.run(1, "has backups up to", "serve", "--listen", m.listen, "--backup-to", to)
	m.run(0, early[:len(time.DateTime)], "restore", to, "--list")
	m.run(1, "--backup-key", "restore", to)
	m.run(1, "a restore has not succeeded", "serve", "--listen", m.listen)
	other, err := remote.NewKey()
	must(t, err)
	m.run(1, "another key", "restore", to, "--backup-key", other.Text())
	m.write("key.txt", []byte(key))
	m.run(1, "the oldest is of", "restore", to, "--backup-key", "key.txt", "--at", "1d")
	build := m.data.Path(datadir.RestoredBuild, "serve-test")
	m.run(0, build, "restore", to, "--backup-key", "key.txt", "--at", early)
	m.knowsDeletion(datadir.Store)
	m.run(0, `LIMPET_BACKUP_TO="`+to, "install", "--dry-run", "--force", "--data", string(m.data))
	m.run(0, "did not run build v2", "install", "--dry-run", "--data", string(m.data))
	must(t, os.Rename(build, filepath.Join(m.home, "mygame")))
	successor := m.serve()
	p = m.join(p.Guest(), 1)
	if r := p.play("v1", ""); r.User != user || r.Word != "kept" {
		t.Errorf("after the restore: %+v, want user %s and the host's argument", r, user)
	}
	successor.logs(remote.ErrWaiting.Error())
	m.run(0, "takes", "backup", "--take-over")
	m.backedUp()
	m.run(0, `"state": 1`, "data", "export", "count/one", "--from", early)

	server = old.serve(args...)
	old.reports("bucket_taken")
	old.run(0, "takes", "backup", "--take-over")
	old.backedUp()
	successor.logs(remote.ErrOtherServer.Error())
	server.stop()

	third := newMachine(t, variant{Version: "v1"})
	third.run(0, "restored", "restore", filepath.Join(old.home, "early"))
	third.knowsDeletion(datadir.Store)
}

// forgetful empties the tables that are read, as the restore of an older Redis would.
type forgetful struct{ snapshot.Tables }

func (f forgetful) Table(ctx context.Context, name string, _ uint64) (snapshot.Table, error) {
	table, err := f.Tables.Table(ctx, name, 0)
	if err != nil || len(table.Rows) == 0 {
		return table, err
	}
	for row := range table.Rows {
		table.Rows[row] = nil
	}
	return table, f.ChangeTable(ctx, name, table.Revision, table.Revision+1, table.Rows)
}

func TestRemoteBackupsOfRedis(t *testing.T) {
	t.Parallel()
	ip := cluster.NewLoopback().Addr(cluster.NodeRedis)
	redis, err := cluster.LaunchRedis(t.Context(), t.TempDir(), ip)
	must(t, err)
	t.Cleanup(func() { redis.Signal(syscall.SIGKILL) })
	url, to, old := "redis://"+ip+":6379", t.TempDir(), newMachine(t, variant{Version: "v1"})
	server := old.serve("--hosts", "1", "--redis", url, "--backup-to", to, "--backup-key", newBackupKey(t), "--backup-every", "1s")
	p := old.join("new", 0)
	p.play("v1", "")
	p.save()
	old.run(0, "", "data", "delete-user", "ann", "--yes", "--force")
	old.backedUp()
	old.backedUp()
	store, err := redisstore.New(url, redisstore.Config{})
	must(t, err)
	defer func() { _ = store.Shut() }()
	_, err = deletion.Export(t.Context(), forgetful{store})
	must(t, err)
	_, err = store.Claim(t.Context(), []snapshot.ClaimRequest{{
		Room: "count/lost", Holder: "nobody/nobody", Nonce: 1, Mode: wire.ModeJoin, Restore: true, Incarnation: 1, Floor: 1,
	}})
	must(t, err)
	for range 3 { // until a copy has begun and ended
		old.backedUp()
	}
	p.Close()

	m, empty := newMachine(t, variant{Version: "v1"}), url+"?prefix=empty"
	restore := []string{"restore", to, "--backup-key", old.data.Path(datadir.BackupKey)}
	m.run(0, "has the same state of each", restore...)
	m.run(1, "another server is using it", "serve")
	server.stop()
	m.run(1, "only the backup names it", append(restore, "--at", "now")...)
	m.run(1, "with this --redis", "serve", "--redis", empty)
	m.run(0, "count/lost", append(restore, "--redis", empty)...)
	restored, err := redisstore.New(empty, redisstore.Config{})
	must(t, err)
	defer func() { _ = restored.Shut() }()
	if records, err := deletion.Export(t.Context(), restored); err != nil || records == nil {
		t.Errorf("the restored store has no record of the deleted user: %v", err)
	}
	m.serve()
	m.join(p.Guest(), 1).play("v1", "")
}
