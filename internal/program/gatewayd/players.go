package gatewayd

import (
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/gateway"
	"github.com/limpet-games/limpet/internal/node/daemon"
)

// recountAfter is how long a count of the players stays valid, per connection. Counting therefore takes the same small
// share of the CPU at any size.
const recountAfter = 200 * time.Microsecond

// countPlayers exports the number of players, and returns a function for it that is safe for concurrent use.
func countPlayers(p *daemon.Wiring, g *gateway.Gateway) func() int {
	var mu sync.Mutex
	var players int
	var counted time.Time
	count := func() int {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(counted) >= time.Duration(g.Connections())*recountAfter {
			players, counted = g.Players(), time.Now()
		}
		return players
	}
	p.Metrics.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "limpet_gateway_players", Help: "People who are connected: distinct users, and anonymous connections.",
	}, func() float64 { return float64(count()) }))
	return count
}
