package dev

import "github.com/limpet-games/limpet/internal/node/supervisor"

// nodePorts are one child's addresses.
type nodePorts struct {
	players           string // gateways only
	gossip, link, ops string
}

func pickPorts(ports *supervisor.Ports) (n nodePorts, err error) {
	for _, addr := range []*string{&n.gossip, &n.link, &n.ops} {
		if *addr, err = ports.Free(); err != nil {
			return n, setup("%v", err)
		}
	}
	return n, nil
}

// cause returns the system error underlying err, if there is one.
func cause(err error) error { return supervisor.Cause(err) }
