//go:build integration && linux

package serve

import (
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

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
