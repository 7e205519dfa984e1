//go:build integration && linux

package serve

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

func TestServerDoesNotStartAnewOnAnEmptiedRedis(t *testing.T) {
	t.Parallel()
	url, _ := storetest.StartRedis(t, "--appendonly", "yes")
	m, args := newMachine(t, variant{Version: "v1"}), []string{"--hosts", "1", "--redis", url}
	server := m.serve(args...)
	m.join(client.NewGuest, 0).play("v1", "")
	server.stop()

	options, err := redis.ParseURL(url)
	must(t, err)
	plain := redis.NewClient(options)
	must(t, errors.Join(plain.FlushAll(t.Context()).Err(), plain.Close()))
	for range 2 {
		m.run(2, "it has lost the rooms of this server", append([]string{"serve", "--listen", m.listen, "--ops", freeAddr(t)}, args...)...)
	}
	must(t, os.Remove(m.data.Path(datadir.StateFile)))
	m.serve(args...)
}

func TestSecondServerOnOneRedisIsReported(t *testing.T) {
	t.Parallel()
	ip := cluster.NewLoopback().Addr(cluster.NodeRedis)
	redis, err := cluster.LaunchRedis(t.Context(), t.TempDir(), ip)
	must(t, err)
	t.Cleanup(func() { must(t, redis.Stop()) })
	both := []*machine{newMachine(t, variant{Version: "v1"}), newMachine(t, variant{Version: "v1"})}
	for _, m := range both {
		m.env = append(m.env, flags.ClusterKeyVariable+"="+strings.Repeat("secret", 8)) // as when two deploys overlap
		m.serve("--hosts", "1", "--redis", "redis://"+ip+":6379")
	}
	for _, m := range both {
		m.reports("second_server")
	}
}
