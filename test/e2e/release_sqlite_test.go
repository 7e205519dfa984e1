//go:build e2e

package e2e

import (
	"context"
	"database/sql"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/testkit/wait"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

// shareSQLite replaces a host of this build, which has spooled writes, with one of the release: after a crash, and in place.
// Journaled rooms lose nothing.
func (r release) shareSQLite(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	dir := t.TempDir()
	roomd, data := filepath.Join(dir, "roomd"), filepath.Join(dir, "store")
	install(t, r.roomd, roomd)
	cl := startClusterOf(t, cluster.Config{Roomd: roomd, Hosts: 1, Gateways: 1, Data: data})
	c, host := crowdOn(ctx, t, cl, "ledger-journal", 40, 1, 10), cl.Hosts[0]
	db, err := sql.Open("sqlite", "file:"+filepath.Join(data, sqlitestore.FileName)+"?mode=ro&_pragma=busy_timeout(5000)")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = db.Close() }()
	inPlace := func() {
		_, err := cluster.RestartInPlace(ctx, host, host.Name, func() error {
			return host.Admin(ctx, "/v1/restart", map[string]any{"host": host.Name, "force": true}, nil)
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	crash := func() {
		host.Signal(syscall.SIGKILL)
		startAgain(ctx, t, host)
	}
	for _, goBack := range []func(){crash, inPlace} {
		install(t, program(t, "test/programs/roomd"), roomd)
		inPlace()
		wait.Until(t, "spooled rooms", func() bool {
			var n int
			return db.QueryRowContext(ctx, "SELECT count(*) FROM spooled").Scan(&n) == nil && n >= 20
		})
		install(t, r.roomd, roomd)
		goBack()
		met(ctx, t, cl)
	}
	if c.finish(ctx, t); c.rec.rewinds > 0 {
		t.Errorf("rooms were rolled back: %s", c.rec.summary())
	}
}
