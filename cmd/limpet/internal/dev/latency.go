package dev

import (
	"net"

	"github.com/limpet-games/limpet/cmd/limpet/internal/latency"
	"github.com/limpet-games/limpet/internal/node/supervisor"
)

// listenAddress returns where the gateway listens that players reach at an address. With latency, a proxy in this process
// takes their address, so that every kind of client is delayed, and none needs a setting.
func (c *Cluster) listenAddress(players string, ports *supervisor.Ports) (string, error) {
	if c.cfg.Latency.IsZero() {
		return players, nil
	}
	behind, err := ports.Free()
	if err != nil {
		return "", setup("%v", err)
	}
	listener, err := net.Listen("tcp", players)
	if err != nil {
		return "", setup("listen for players: %v", err)
	}
	c.proxies = append(c.proxies, &latency.Proxy{
		Listener: listener, Server: behind, Latency: c.cfg.Latency,
		Warn: func(err error) { c.out.Event("dev", "--latency: %v", err) },
	})
	return behind, nil
}
