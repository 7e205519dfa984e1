//go:build integration && linux

package serve

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/test/support/wait"
)

func TestSlipsAreReported(t *testing.T) {
	t.Parallel()
	messages := make(chan string, 10)
	webhook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if text, err := io.ReadAll(r.Body); err == nil && strings.Contains(string(text), "cannot start") {
			messages <- string(text)
		}
	}))
	t.Cleanup(webhook.Close)
	m := newMachine(t, variant{Version: "v1"})
	args := []string{"--hosts", "1", "--backup-to", t.TempDir(), "--backup-key", newBackupKey(t), "--alert-url", webhook.URL}
	server := m.serve(args...)
	m.run(0, "it can be restored", "backup", "--check")
	m.reports("setting_doubtful")

	other, err := remote.NewKey()
	must(t, err)
	keyFile := m.data.Path(datadir.BackupKey)
	must(t, os.WriteFile(keyFile, []byte(other.Text()), 0o600))
	m.run(1, "does not open the backups", "backup", "--print-key")
	m.run(1, keyFile+".previous", "backup", "--check")
	m.reports("backup_check_fails")
	server.stop()
	must(t, os.Rename(keyFile+".previous", keyFile))
	m.run(0, "it can be restored", "backup", "--check")

	database := m.data.Path(datadir.Store, sqlitestore.FileName)
	must(t, os.Rename(database, database+".moved"))
	for range 2 {
		m.run(1, "", append([]string{"serve", "--listen", m.listen}, args...)...)
	}
	must(t, os.Rename(database+".moved", database))
	m.serve(args...)
	for _, want := range []string{"CRITICAL", "RESOLVED"} {
		if got := wait.Receive(t, "the webhook gets a message", messages); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %s", got, want)
		}
	}
}
