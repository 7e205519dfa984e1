//go:build integration && linux

package serve

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/redisstore"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// putRoom stores a room that no host runs.
func putRoom(t *testing.T, store snapshot.Store, room wire.RoomID) {
	t.Helper()
	got, err := store.Claim(wait.Context(t), []snapshot.ClaimRequest{{Room: room, Holder: "gone#1/1", Nonce: 1, Mode: wire.ModeCreate}})
	must(t, err)
	data, err := snapshot.Encode(snapshot.Header{Kind: room.Kind(), Incarnation: got[0].Claim.Incarnation, Epoch: got[0].Claim.Epoch, Seq: 1}, []byte(room))
	must(t, err)
	errs, err := store.Save(wait.Context(t), []snapshot.SaveRequest{{Claim: got[0].Claim, Seq: 1, Data: data}})
	must(t, errors.Join(err, errs[0]))
}

func hasRoom(t *testing.T, store snapshot.Store, room wire.RoomID) bool {
	t.Helper()
	got, err := store.Load(wait.Context(t), []wire.RoomID{room})
	must(t, err)
	return strings.HasSuffix(string(got[0].Data), string(room))
}

func (m *machine) leavesNothing() {
	m.t.Helper()
	if left, _ := filepath.Glob(m.data.Path("*restor*")); left != nil {
		m.t.Errorf("the restore has left %s", left)
	}
}

func TestRestoreFindsRedis(t *testing.T) {
	t.Parallel()
	url, redis := storetest.StartRedis(t)
	url += "?assume_durable=true"
	store, err := redisstore.New(url, redisstore.Config{})
	must(t, err)
	defer func() { _ = store.Shut() }()
	m := newMachine(t, variant{Version: "v1"})
	args := []string{"--hosts", "1", "--redis", url, "--backup-to", t.TempDir(), "--backup-key", newBackupKey(t), "--backup-every", "1s"}
	server := m.serve(args...)
	p := m.join("new", 0)
	p.play("v1", "")
	p.save()
	putRoom(t, store, "other/idle")
	m.backedUp()
	early := m.backedUp()
	earlyCount := p.count
	m.run(0, "nothing was lost", "restore")
	m.run(1, "hosts are running", "restore", "--at", early)

	redis.Kill()
	must(t, redis.Restart())
	p.play("v1", "")
	m.reports("store_awaits_restore")
	m.run(0, "came back from the backup", "restore")
	m.leavesNothing()
	if p.play("v1", ""); !hasRoom(t, store, "other/idle") {
		t.Error("the idle room is not back")
	}
	p.save()
	putRoom(t, store, "other/later")
	m.backedUp()

	p.Close()
	server.stop()
	m.run(0, "now has the backup's", "restore", "--at", early)
	m.leavesNothing()
	if hasRoom(t, store, "other/later") {
		t.Error("a room that is newer than the backup has stayed")
	}
	elsewhere := []string{"restore", args[5], "--backup-key", m.data.Path(datadir.BackupKey), "--redis", url, "--at", early, "--data", "other"}
	m.run(0, "restored", elsewhere...)
	if out := m.run(0, "which has no rooms", elsewhere...); strings.Contains(out, "previous data") {
		t.Errorf("it promises a way back:\n%s", out)
	}
	m.serve(args...)
	m.join(p.Guest(), earlyCount).play("v1", "")
	m.backedUp()
}

// TestRestoreOfHostsThatWereStartedByHand has no installed settings, and no data directory.
func TestRestoreOfHostsThatWereStartedByHand(t *testing.T) {
	t.Parallel()
	url, redis := storetest.StartRedis(t)
	url += "?assume_durable=true"
	m, ops := newMachine(t, variant{Version: "v1"}), freeAddr(t)
	key, err := m.command("backup", "--new-key").Output()
	must(t, err)
	m.write("backup.key", key)
	host := m.start("roomd", "--name", "host", "--gossip", freeAddr(t), "--link", freeAddr(t), "--ops", ops, "--redis", url,
		"--backup-to", "backups", "--backup-key", "backup.key", "--backup-dir", t.TempDir())
	host.logs("backups are up to date")
	verdict := func(code string) (h api.NodeHealth, found api.Problem) {
		wait.Until(t, "ps reports "+code, func() bool {
			var o api.Overview
			out, _ := m.command("ps", "--json", "--ops", "http://"+ops).Output()
			if json.Unmarshal(out, &o) != nil || len(o.Hosts) == 0 || o.Hosts[0].Health == nil {
				return false
			}
			h = *o.Hosts[0].Health
			for _, found = range slices.Concat(h.Problems, h.Hints) {
				if found.Code == code {
					return true
				}
			}
			return false
		})
		return h, found
	}

	redis.Kill()
	must(t, redis.Restart())
	host.logs("backup failed")
	_, awaits := verdict("store_awaits_restore")
	m.run(1, "found no backups", "restore")
	if _, err := os.Stat(string(m.data)); err == nil {
		t.Error("a restore without backups has created a data directory")
	}
	m.run(1, "--backup-key", "restore", "backups") // it must not keep the next one from working
	_, advised, _ := strings.Cut(awaits.Do, " restore ")
	advised, _, _ = strings.Cut(advised, " where a host runs")
	cmd := exec.Command("sh", "-c", `"$0" restore `+advised, filepath.Join(m.home, "mygame"))
	cmd.Dir, cmd.Env = t.TempDir(), m.env
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "\nrestored\n") {
		t.Fatalf("%s: %v\n%s", awaits.Do, err, out)
	}
	if m.data.Has(datadir.BackupKey) {
		t.Error("the restore has left the cluster's secrets")
	}
	after, _ := verdict("store_restored")
	for _, p := range after.Problems {
		if strings.HasPrefix(p.Code, "store_") || strings.HasPrefix(p.Code, "bucket_") {
			t.Errorf("after the restore: %+v", p)
		}
	}
}

func TestRestoreRepairsTheEmbeddedStore(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	withStore := func(use func(snapshot.Store)) {
		store, err := sqlitestore.Open(wait.Context(t), m.data.Path(datadir.Store), sqlitestore.Config{})
		must(t, err)
		use(store)
		must(t, store.Shut())
	}
	damage := func() {
		file, err := os.OpenFile(databaseIn(m.data), os.O_WRONLY, 0)
		must(t, err)
		_, err = file.WriteAt(make([]byte, 4096), 4096) // the page of the rooms
		must(t, errors.Join(err, file.Close()))
	}
	args := []string{"--hosts", "1", "--backup-to", t.TempDir(), "--backup-key", newBackupKey(t), "--backup-every", "1s"}
	server := m.serve(args...)
	p := m.join("new", 0)
	p.play("v1", "")
	p.save()
	m.backedUp()
	m.backedUp()
	p.Close()
	server.stop()
	m.run(0, "nothing was lost", "restore")

	withStore(func(store snapshot.Store) { putRoom(t, store, "other/later") })
	damage()
	m.run(0, "until you restore or close them: other/later", "restore")
	m.leavesNothing()
	server = m.serve(args...)
	p = m.join(p.Guest(), p.count)
	p.play("v1", "")
	p.Close()
	server.stop()

	damage()
	m.run(0, "there is no backup for the rest", "restore", t.TempDir())
	must(t, os.Truncate(databaseIn(m.data), 100))
	m.run(0, "restored", "restore")
}
