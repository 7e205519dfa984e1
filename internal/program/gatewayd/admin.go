package gatewayd

import (
	"context"
	"math"

	"github.com/limpet-games/limpet/gateway"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// commands executes operators' commands on this gateway.
type commands struct {
	*gateway.Gateway
	*restarter
	name string
}

var _ api.Gateway = commands{}

func (o commands) Connections(_ context.Context, match func(user string) bool, most int) []api.Connection {
	var all []api.Connection
	for _, c := range o.Clients(match, most) {
		d := api.Connection{Conn: c.Conn, Gateway: o.name, User: c.User, Address: c.Address, Client: c.Agent, Since: c.Since.UTC(),
			AddressHash: c.AddressHash, Rooms: []api.ConnectionRoom{}}
		if c.RTT > 0 {
			d.RTTMS = max(0.1, math.Round(c.RTT.Seconds()*1e4)/10)
		}
		for _, r := range c.Rooms {
			d.Rooms = append(d.Rooms, api.ConnectionRoom(r))
		}
		all = append(all, d)
	}
	return all
}
