package gateway

import (
	"math/rand/v2"
	"slices"
	"time"
)

// Shed asks n clients to reconnect through another gateway, evenly spaced over spread; clients without a room go first.
// They resume there immediately. A client that stays or returns is still served. Shed returns the number of clients
// asked.
func (g *Gateway) Shed(n int, spread time.Duration) int {
	all := slices.DeleteFunc(g.conns.all(), func(c *conn) bool { return c.greeted.Load() == 0 }) // no hello yet
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	idle := 0
	for i, c := range all {
		if c.RoomCount() == 0 {
			all[i], all[idle] = all[idle], c
			idle++
		}
	}
	all = all[:min(n, len(all))]
	for i, c := range all {
		c.GoAway(spread*time.Duration(i)/time.Duration(len(all)), rebalancing)
	}
	g.metrics.Shed.Add(float64(len(all)))
	return len(all)
}
