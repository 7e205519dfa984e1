//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/support/wait"
)

// rollShards takes a Redis Cluster from the release to this build and back.
// Each host is killed, and the next fires the alarms that it has set.
func (r release) rollShards(t *testing.T) {
	old, next := r.program("tower"), program(t, "test/programs/tower")
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	shards, err := cluster.LaunchShards(ctx, t.TempDir(), 3)
	must(err)
	t.Cleanup(shards.Stop)
	for _, s := range shards {
		must(s.Client.ConfigSet(ctx, "appendonly", "yes").Err())
	}
	var logs []string
	for i, roomd := range []string{old, next, old} {
		dir := t.TempDir()
		cl, err := cluster.Start(ctx, cluster.Config{Dir: dir, Roomd: roomd, Hosts: 1, NoRedis: true, RedisURL: shards.URL()})
		must(err)
		t.Cleanup(func() { _ = cl.Stop() })
		logs = append(logs, filepath.Join(dir, cl.Hosts[0].Name+".log"))
		wait.Until(t, fmt.Sprint("the alarm from before step ", i), func() bool {
			var all []byte
			for _, path := range logs { // on a slow machine, the host that has set it may fire it
				log, _ := os.ReadFile(path)
				all = append(all, log...)
			}
			return i == 0 || strings.Contains(string(all), fmt.Sprintf("the alarm of bell-%d fired", i-1))
		})
		room := fmt.Sprint("tower/bell-", i)
		must(errors.Join(cl.Create(ctx, room), cl.Command(ctx, room, 4000, nil)))
		cl.Hosts[0].Signal(syscall.SIGKILL)
	}
}
