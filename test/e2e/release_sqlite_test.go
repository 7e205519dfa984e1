//go:build e2e

package e2e

import (
	"context"
	"database/sql"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/support/wait"
)

// shareSQLite replaces a host of the release with one of this build, and goes back: after a crash, and in place. Each has
// writes in its log then. Journaled rooms lose nothing.
func (r release) shareSQLite(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	dir := t.TempDir()
	roomd, data := filepath.Join(dir, "roomd"), filepath.Join(dir, "store")
	install(t, r.roomd, roomd)
	cl := startClusterOf(t, cluster.Config{Roomd: roomd, Hosts: 1, Gateways: 1, Data: data})
	c, host := crowdOn(ctx, t, cl, "ledger-journal", 40, 1, 10), cl.Hosts[0]
	db, err := sql.Open("sqlite", "file:"+filepath.Join(data, sqlitestore.FileName)+"?_pragma=busy_timeout(5000)")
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
	var log int64 // of the last host
	awaitNewLog := func() {
		wait.Until(t, "rooms in a new log", func() bool {
			const query = "SELECT key >> 32 AS log FROM _logged WHERE log != ? GROUP BY log HAVING count(*) >= 20"
			return db.QueryRowContext(ctx, query, log).Scan(&log) == nil
		})
	}
	replace := func(with string, restart func()) {
		awaitNewLog()
		install(t, with, roomd)
		restart()
		met(ctx, t, cl)
	}
	for _, restart := range []func(){crash, inPlace} {
		replace(program(t, "test/programs/roomd"), restart)
		replace(r.roomd, restart)
	}
	if c.finish(ctx, t); c.rec.rewinds > 0 {
		t.Errorf("rooms were rolled back: %s", c.rec.summary())
	}
}
