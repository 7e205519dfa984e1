package gateway

import (
	"hash/maphash"
	"slices"
)

// Players returns the number of people who are connected. A user counts once however many connections the user has, and
// each anonymous connection counts. It visits all connections, and is safe for concurrent use.
func (g *Gateway) Players() int {
	conns, seed := g.conns.all(), maphash.MakeSeed()
	users, anonymous := make([]uint64, 0, len(conns)), 0
	for _, c := range conns {
		switch {
		case c.greeted.Load() == 0: // it has no identity yet
		case c.id.User == "":
			anonymous++
		default:
			users = append(users, maphash.String(seed, c.id.User))
		}
	}
	slices.Sort(users)
	return anonymous + len(slices.Compact(users))
}
