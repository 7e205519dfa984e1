package gateway

import (
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway/internal/routing"
	"github.com/limpet-games/limpet/wire"
)

// Client describes a connection for operators.
type Client struct {
	Conn    string // connection ID, as in the logs
	User    string
	Address string
	// AddressHash is the name under which the address can be banned, or "" if the address is unknown.
	AddressHash string
	Agent       string // the client's user agent, from its hello
	Since       time.Time
	RTT         time.Duration // the median of the latest round trips; 0 if unknown
	Rooms       []ClientRoom
}

// ClientRoom describes a connection's membership in a room.
type ClientRoom struct {
	Room     wire.RoomID
	Member   wire.MemberID
	Host     string // the room's host; empty while it is being looked up
	Attached bool   // false while the room has no host or the client is lagging
}

// Clients returns up to limit connections for whose user or address hash match returns true. It waits up to
// half a second for the round trips that it measures.
func (g *Gateway) Clients(match func(user string) bool, limit int) (all []Client) {
	var clients []*routing.Client
	for _, c := range g.conns.all() {
		if len(all) == limit {
			break
		}
		// A connection's identity does not change after its hello.
		if since := c.greeted.Load(); since != 0 && (match(c.id.User) || match(g.addressHash(c.Addr()))) {
			clients = append(clients, &c.Client)
			all = append(all, Client{
				Conn: c.Number.String(), User: c.id.User, Address: c.Addr().String(), Agent: c.agent.Value(),
				Since:       g.start.Add(time.Duration(since-1) * time.Second),
				AddressHash: g.addressHash(c.Addr()),
			})
		}
	}
	for i, rtt := range g.router.RoundTrips(clients) {
		all[i].RTT = rtt
		for _, m := range clients[i].Memberships() {
			all[i].Rooms = append(all[i].Rooms, ClientRoom(m))
		}
	}
	return all
}

// RoomLocation describes where this gateway's members of a room are attached.
type RoomLocation struct {
	At      directory.Location // current or last location; its epoch is the highest accepted
	Passed  wire.Epoch         // the highest epoch known to have ended
	Members int
	Finding bool // the room's host is being looked up
}

// Where returns the location of a room, for operators. It returns false if the room has no members on this gateway.
func (g *Gateway) Where(room wire.RoomID) (RoomLocation, bool) {
	w, ok := g.router.Where(room)
	return RoomLocation(w), ok
}
