//go:build integration && linux

package serve

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/wait"
)

// TestClusterOnANewMachine first loses the gateway, whose settings a new host must keep in the backups, and then all else.
func TestClusterOnANewMachine(t *testing.T) {
	t.Parallel()
	url, redis := storetest.StartRedis(t)
	url += "?assume_durable=true"
	old, bucket, key := newMachine(t, variant{Version: "v1"}), t.TempDir(), newBackupKey(t)
	const hostToken, gatewayToken = "destroy the-token-of-the-host", "backend the-token-of-the-gateway"
	secret, login := strings.Repeat("5e", 32), strings.Repeat("10", 32)
	for name, text := range map[string]string{
		"cluster.key": secret, "login.key": login, "rooms.key": strings.Repeat("c4", 32), "host.tokens": hostToken, "gateway.tokens": gatewayToken,
	} {
		old.write(name, []byte(text))
	}
	seed, ops := freeAddr(t), freeAddr(t)
	startHost := func() *process {
		return old.start("roomd", "--name", "host", "--gossip", seed, "--link", freeAddr(t), "--ops", ops, "--join", seed, "--cluster-key-file", "cluster.key",
			"--ops-token-file", "host.tokens", "--redis", url, "--checkpoint-keys-file", "rooms.key", "--drain-deadline", "0s",
			"--backup-to", bucket, "--backup-key", key, "--backup-every", "1s", "--backup-dir", t.TempDir())
	}
	awaitBackup := func() {
		began := time.Now().Add(time.Second) // one that has begun may have read the settings already
		wait.Until(t, "a backup is made", func() bool {
			var o api.Overview
			out, _ := old.command("ps", "--json", "--ops", "http://"+ops, "--ops-token-file", "host.tokens").Output()
			return json.Unmarshal(out, &o) == nil && len(o.Hosts) == 1 && o.Hosts[0].Backups != nil && o.Hosts[0].Backups.Remote.Last.After(began)
		})
	}
	host := startHost()
	gateway := old.start("gatewayd", "--name", "gateway", "--gossip", freeAddr(t), "--link", freeAddr(t), "--ops", freeAddr(t), "--join", seed,
		"--cluster-key-file", "cluster.key", "--ops-token-file", "gateway.tokens", "--listen", old.listen, "--auth-keys", "HS256:login.key", "--guests",
		"--origins", "https://game.example")
	host.logs("backups are up to date")
	gateway.logs("accepting players")
	p := old.join("new", 0)
	p.play("v1", "")
	p.save()
	p.Close()
	awaitBackup()

	pod := newMachine(t, variant{Version: "v1"})
	pod.env = append(pod.env, setting("join", seed), setting("redis", url), setting("backup-to", bucket), setting("backup-key", key))
	if pod.run(0, "nothing was lost", "restore"); !absent(string(pod.data)) {
		t.Error("a restore in a host's container has created a data directory")
	}

	gateway.stop()
	host.stop()
	host = startHost()
	awaitBackup()
	host.stop()
	redis.Kill()
	must(t, redis.Restart())
	must(t, os.RemoveAll(old.home))

	m := newMachine(t, variant{Version: "v1"})
	m.run(0, "install joins the cluster at "+seed, "restore", bucket, "--backup-key", key)
	for name, want := range map[string]string{
		datadir.ClusterKey: secret, datadir.OpsTokens: gatewayToken + "\n" + hostToken + "\n", filepath.Join(datadir.RestoredSettings, "auth-key-1"): login,
	} {
		if got, err := os.ReadFile(m.data.Path(name)); string(got) != want {
			t.Errorf("%s has %q, want %q: %v", name, got, want, err)
		}
	}
	units := m.run(0, "serve-test-gateway.service", "install", "--dry-run", "--data", string(m.data))
	for _, want := range []string{"serve-test-host.service", `LIMPET_JOIN="` + seed, `LIMPET_ORIGINS="https://game.example"`, "LIMPET_CHECKPOINT_KEYS_FILE", "LIMPET_BACKUP_TO"} {
		if !strings.Contains(units, want) {
			t.Errorf("no %s in\n%s", want, units)
		}
	}

	m.listen = old.listen
	m.start("serve", "--hosts", "1", "--ops", freeAddr(t)).logs("serving http://" + m.listen + "/")
	back := m.join(p.Guest(), p.count)
	if back.play("v1", ""); back.User() != p.User() {
		t.Errorf("the guest %s has become %s", p.User(), back.User())
	}
}

func TestRestoredClusterNeedsAGateway(t *testing.T) {
	t.Parallel()
	m := newMachine(t, variant{Version: "v1"})
	must(t, os.MkdirAll(m.data.Path(datadir.RestoredSettings), 0o700))
	must(t, os.WriteFile(m.data.Path(offsite.SettingsFile), []byte(`{"game": "serve-test", "of_cluster": true}`), 0o600)) // as of 0.14.0
	const lacks = "lacks the settings of the cluster's gateways"
	m.run(2, lacks, "serve")
	m.run(2, lacks, "install", "--dry-run", "--data", string(m.data))
	m.run(0, "LIMPET_LISTEN", "install", "--dry-run", "--data", string(m.data), "--listen", m.listen)
}
