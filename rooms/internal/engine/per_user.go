package engine

import (
	"context"
	"slices"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/engine/claimer"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// A request to start a room does not name a user. So its origin keeps strangers out of per-user rooms: the gateway, or
// the host of the room that sends a message or members. Origins learn the kinds from gossip.

// kindInfo reports whether this host or one in its view serves a kind, and whether the kind has one room per user.
func (c *Config) kindInfo(kind string) (served, perUser bool) {
	if i := slices.IndexFunc(c.Kinds, func(k rooms.Kind) bool { return k.Name == kind }); i >= 0 {
		served, perUser = true, c.Kinds[i].PerUser
	}
	if c.Peers == nil {
		return true, perUser
	}
	for _, n := range c.Peers() {
		served, perUser = served || n.Serves(kind), perUser || slices.Contains(n.PerUser, kind)
	}
	return served, perUser
}

// locateTarget finds the target of a message. The mode tells whether the message may create it.
func (c *Config) locateTarget(ctx context.Context, q directory.Request) (directory.Location, error) {
	served, perUser := c.kindInfo(q.Room.Kind())
	if q.Mode == wire.ModeJoin {
		return c.Locate(ctx, q)
	}
	if served {
		q.Make = &directory.Made{ByMessage: true}
		if perUser { // like a ticket from before all rooms, so that a deleted user stays gone
			q.Make.After = claimer.NeverUsed
		}
		return c.Locate(ctx, q)
	}
	q.Mode = wire.ModeJoin
	at, err := c.Locate(ctx, q)
	if err != nil && wire.CodeOf(err).Code == wire.CodeNoRoom {
		err = wire.Refuse(wire.CodeUnavailable, "this host does not know the hosts of its kind yet")
	}
	return at, err
}

// createsTarget leaves the decision about a kind that this program lacks to the target's host.
func (c *Config) createsTarget(p *mail.Packet) bool {
	kind := p.To.Room.Kind()
	for _, kinds := range [][]rooms.Kind{c.Kinds, c.Served} {
		if i := slices.IndexFunc(kinds, func(k rooms.Kind) bool { return k.Name == kind }); i >= 0 {
			return creator.ByPacket(&kinds[i], p)
		}
	}
	_, perUser := c.kindInfo(kind)
	return !perUser || p.ToKnownUser
}

// errNoMatchmaking is for a directory owner that does not know that a kind has one room per user.
var errNoMatchmaking = &wire.Error{Code: wire.CodeUnavailable, RetryMS: 1000, Text: "rooms of this kind belong to users"}
