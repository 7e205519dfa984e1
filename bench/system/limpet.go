//go:build linux

package system

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/bench/load"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

// startLimpet runs a room host and gateways, and Redis where the store is that.
func (s *System) startLimpet(ctx context.Context, p Params) error {
	cfg, err := p.clusterConfig()
	if err != nil {
		return err
	}
	c, err := cluster.Start(ctx, cfg)
	if err != nil {
		return err
	}
	if !cfg.NoRedis {
		s.Others = []*Process{Measure("redis", c.Redis)}
	}
	s.Procs = []*Process{Measure("roomd", c.Hosts[0])}
	for i, url := range c.URLs() {
		name := "gatewayd"
		if i > 0 {
			name = fmt.Sprintf("gatewayd-%d", i+1)
		}
		s.Procs = append(s.Procs, Measure(name, c.Gateways[i]))
		s.Addrs = append(s.Addrs, netip.MustParseAddrPort(strings.TrimPrefix(url, "ws://")))
	}
	s.Protocol = load.Limpet{Kind: "state"}
	switch {
	case p.Echo:
		s.Protocol = load.Limpet{Kind: "echo"}
	case p.World != "":
		s.Protocol = load.Limpet{Kind: p.World, World: true}
	}
	return nil
}

func (p Params) clusterConfig() (cluster.Config, error) {
	quiet := []string{"--log-level", "warn", "--log-format", "json"}
	cfg := cluster.Config{
		Dir: p.Dir, Gatewayd: p.Binaries + "/gatewayd", Roomd: p.Binaries + "/roomd", Hosts: 1, Gateways: max(1, p.Gateways),
		Host: slices.Concat(quiet, []string{"--max-rooms", "50000", "--max-activations", "4096"}), Edge: quiet,
		Prefix: p.onCPU(serverCPU), RedisPrefix: p.onCPU(otherCPU),
	}
	if p.Store != "redis" {
		cfg.Data, cfg.NoRedis = p.Dir+"/data", true
	}
	if !p.Ordinary {
		cfg.Env = []string{fmt.Sprint("BENCH_TICK=", p.Tick), fmt.Sprint("BENCH_SIZE=", p.Size), fmt.Sprint("BENCH_MESSAGES=", max(1, p.Messages))}
		cfg.Edge = append(cfg.Edge, "--connection-frames", "100000", "--connection-bytes", "100000000",
			"--heartbeat", cmp.Or(p.Heartbeat, time.Minute).String(),
			"--join-within", "1m", "--accepts", "1000000", "--admits", "1000000") // storms are to be measured, not paced
	}
	if p.Reliable {
		cfg.Env = append(cfg.Env, "BENCH_RELIABLE=1")
	}
	if !p.TLS {
		cfg.Edge = append(cfg.Edge, "--insecure-no-tls")
		return cfg, nil
	}
	cert, key, err := Certificate(p.Dir)
	cfg.Edge = append(cfg.Edge, "--tls-cert", cert, "--tls-key", key)
	return cfg, err
}
