package overload

import (
	"context"
	"encoding/json"
	"slices"
	"sync"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
)

// A page that is reloaded may reach another gateway. So a gateway asks the others once about each player who finds no place.

// callComingBack asks a gateway which of some players it would let come back. Both are JSON arrays of Player.
const callComingBack uint8 = 0x67

// Serve makes the gate respond to the meters of the other gateways.
func (g *Gate) Serve(m *link.Mesh) {
	m.OnCall(callComingBack, func(_ context.Context, _ *link.Link, body []byte) ([]byte, error) {
		var players []Player
		if err := json.Unmarshal(body, &players); err != nil {
			return nil, err
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		return json.Marshal(slices.DeleteFunc(players, func(p Player) bool { return !g.comesBackLocked(p) }))
	})
}

// askGateways looks for the gate's new ticket holders at the other gateways. The players of one that does not respond
// wait in line.
func (m *Meter) askGateways(ctx context.Context, nodes []*directory.Node) {
	strangers := m.Gate.takeStrangers()
	if len(strangers) == 0 {
		return
	}
	request, _ := json.Marshal(strangers) // numbers always encode
	var wg sync.WaitGroup
	for _, n := range nodes {
		if n.Role != directory.RoleGateway || n.ID == m.Self {
			continue
		}
		wg.Go(func() {
			body, err := m.Call(ctx, string(n.ID), n.Link, callComingBack, request)
			var found []Player
			if err == nil && json.Unmarshal(body, &found) == nil {
				m.Gate.expect(found)
			}
		})
	}
	wg.Wait()
}

func (g *Gate) takeStrangers() (strangers []Player) {
	g.mu.Lock()
	defer g.mu.Unlock()
	strangers, g.strangers = g.strangers, nil
	return strangers
}

// expect lets the players of another gateway in, now or at their next attempt.
func (g *Gate) expect(players []Player) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, p := range players {
		if g.connections[p] > 0 {
			continue
		}
		g.away.put(p, struct{}{})
		if i := slices.IndexFunc(g.line, func(w *waiter) bool { return w.player == p }); i >= 0 {
			g.dismissLocked(i, true)
		}
	}
}
