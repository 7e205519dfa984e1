package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/ops/ticket"
	"github.com/limpet-games/limpet/wire"
)

// checkTicket returns the identity of a client with a ticket from the backend API. After the ticket expires, the client
// may only resume its memberships.
func (g *Gateway) checkTicket(_ context.Context, token []byte) (Identity, error) {
	now := time.Now()
	c, claims, err := ticket.Verify(g.cfg.Cluster, g.tokens.SharedKeys(), token)
	if err != nil {
		return Identity{}, err
	}
	if c.User == "" || len(c.User) > wire.MaxUserLen {
		return Identity{}, fmt.Errorf("invalid ticket: user name of %d bytes", len(c.User))
	}
	left := time.Unix(c.Expires, 0).Sub(g.cfg.Mesh.Clock().At(now))
	if c.Limpet.Rooms == nil { // a login token is checked only on connect, like a JWT
		if left <= 0 {
			return Identity{}, errors.New("the login token has expired")
		}
		return Identity{User: c.User, Claims: claims}, nil
	}
	return Identity{User: c.User, Claims: claims, Rooms: slices.Clone(c.Limpet.Rooms), Until: now.Add(left)}, nil
}

// restrictToTicket restricts a join to the incarnation of the room that the client's ticket was issued for.
func (q *request) restrictToTicket() *wire.Error {
	if q.c.id.Rooms == nil {
		return nil
	}
	q.Ticketed = true
	var c struct{ Limpet ticket.Grant }
	if json.Unmarshal(q.c.id.Claims, &c) != nil {
		return nil // the claims of the game's own tokens may have any form
	}
	switch g := c.Limpet; {
	case g.Incarnation != 0 && q.Lookup.Mode == wire.ModeCreate:
		return wire.Refuse(wire.CodeRoomExists, "the ticket is for a room that already exists")
	case g.Incarnation != 0:
		q.Incarnation, q.Lookup.Mode, q.Lookup.After = g.Incarnation, wire.ModeJoin, wire.Epoch(g.Incarnation)-1
	case g.After != 0 && q.Lookup.Mode != wire.ModeJoin:
		q.Lookup.Make = &directory.Made{After: g.After}
	}
	return nil
}
