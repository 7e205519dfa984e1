package gatewayd

import (
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/overload"
	"github.com/limpet-games/limpet/internal/ops/health"
)

// newGate returns the gate that keeps the cluster below --max-cpu, or nil if there is no such limit.
func (s *settings) newGate(p *daemon.Wiring, cluster *daemon.Cluster) *overload.Gate {
	read := p.CPU()
	if s.maxCPU == 0 || read == nil {
		return nil
	}
	gate := overload.NewGate()
	gate.Serve(cluster.Mesh)
	meter := &overload.Meter{
		Gate: gate, Self: cluster.Members.Self(), Limit: float64(s.maxCPU) / 100, Own: read, Call: cluster.Mesh.Call, View: cluster.Members.View,
	}
	p.Parts.Add("overload", meter.Run)
	return gate
}

// fullFor is longer than the time between a rejected client's attempts.
const fullFor = 8 * time.Second

// checkGate reports whether players are being rejected. gate may be nil.
func (s *settings) checkGate(l *health.Findings, gate *overload.Gate) {
	if gate == nil {
		return
	}
	g := gate.Status()
	if time.Since(g.Rejected) >= fullFor {
		return
	}
	detail := fmt.Sprintf("Limpet uses %.0f%% of the CPU, including steal time, with %d players; the limit is %d%%", g.Load*float64(s.maxCPU), g.Players, s.maxCPU)
	if g.Starved {
		detail = fmt.Sprintf("with %d players, Limpet waits for CPU time that other programs or the hypervisor take", g.Players)
	}
	l.Found(health.CPUFull, detail)
}
