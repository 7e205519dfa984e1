package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/guest"
	"github.com/limpet-games/limpet/wire"
)

// GetPlayer finds a user on all nodes, and returns their events.
var GetPlayer = route(opshttp.RoleRead, "GET /v1/player", (*server).player)

// nodePlayer looks up a user on one node. The console polls it, so it is not audited.
var nodePlayer = readCall("player", (*server).playerHere)

// Limits of a player lookup.
const (
	maxPlaces     = 256 // connections, and memberships, per user and node
	maxSimilar    = 20  // similar names suggested for an unknown user
	playerTimeout = 2 * time.Second
	minSimilar    = 2 // shortest name for which similar ones are suggested
)

// playerPart is one node's information about a user.
type playerPart struct {
	Connections []api.Connection `json:"connections,omitempty"`
	Places      []api.Place      `json:"places,omitempty"`
	Similar     []string         `json:"similar,omitempty"`
}

func (s *server) player(ctx context.Context, q api.PlayerQuery) (p api.Player, err error) {
	if q.User == "" || len(q.User) > wire.MaxUserLen {
		return p, wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("player: want a user name of at most %d bytes", wire.MaxUserLen))
	}
	o := api.EventsOrder{Period: q.Period, User: q.User, Most: maxEvents}
	if err := checkEventsOrder(o); err != nil {
		return p, err
	}
	p = s.findPlayer(ctx, s.nodes(), q.User)
	h := s.collectEvents(ctx, o, &p)
	p.Events, p.Coverage = h.Events, h.Coverage
	if h.Answered < p.Answered {
		p.Asked, p.Answered, p.Missing = h.Asked, h.Answered, h.Missing
	}
	return p, nil
}

// findPlayer collects a user's connections and memberships from nodes.
func (s *server) findPlayer(ctx context.Context, nodes []*directory.Node, user string) api.Player {
	ctx, cancel := context.WithTimeout(ctx, playerTimeout)
	defer cancel()
	p := api.Player{User: user, Connections: []api.Connection{}, Places: []api.Place{}, Missing: []api.Unreached{}}
	for _, got := range atAll(ctx, s, nodePlayer, nodes, api.PlayerName{User: user}) {
		p.Asked++
		if got.Err != nil {
			p.Missing = append(p.Missing, got.Missing())
			continue
		}
		p.Answered++
		p.Connections = append(p.Connections, got.Value.V.Connections...)
		p.Places = append(p.Places, got.Value.V.Places...)
		p.Similar = append(p.Similar, got.Value.V.Similar...)
	}
	mergePlaces(&p)
	return p
}

// mergePlaces joins the hosts' and the gateways' records of the same memberships.
func mergePlaces(p *api.Player) {
	slices.SortFunc(p.Connections, func(a, b api.Connection) int { return a.Since.Compare(b.Since) })
	for _, c := range p.Connections {
		for _, r := range c.Rooms {
			at := slices.IndexFunc(p.Places, func(m api.Place) bool { return m.Room == r.Room && m.Member == r.Member })
			if at < 0 { // its host has crashed or does not respond
				at = len(p.Places)
				p.Places = append(p.Places, api.Place{Room: r.Room, Host: r.Host, Member: r.Member, User: c.User, Connected: r.Attached})
			}
			m := &p.Places[at]
			m.Conn, m.Gateway, m.Address, m.Since = c.Conn, c.Gateway, c.Address, c.Since
		}
	}
	slices.SortFunc(p.Places, func(a, b api.Place) int {
		return cmp.Or(cmp.Compare(a.Room, b.Room), cmp.Compare(a.Member, b.Member))
	})
	slices.Sort(p.Similar)
	p.Similar = slices.Compact(p.Similar)
	p.Similar = p.Similar[:min(len(p.Similar), maxSimilar)]
	if len(p.Connections)+len(p.Places) > 0 {
		p.Similar = nil
	}
}

// playerHere returns this node's information about a user.
func (s *server) playerHere(ctx context.Context, q api.PlayerName) (p playerPart, err error) {
	n := nameSearch{name: q.User, folded: strings.ToLower(q.User), found: map[string]bool{}}
	if s.Gateway != nil {
		p.Connections = s.Gateway.Connections(ctx, n.match, maxPlaces)
	}
	if s.Members != nil {
		p.Places = s.Members(n.match, maxPlaces)
	}
	for user := range n.found {
		p.Similar = append(p.Similar, user)
	}
	return p, nil
}

// nameSearch matches one user, and collects a few others whose names contain that name.
type nameSearch struct {
	name, folded string
	found        map[string]bool
}

func (n *nameSearch) match(user string) bool {
	if user == n.name {
		return true
	}
	if len(n.found) < maxSimilar && len(n.folded) >= minSimilar && !guest.IsAddress(user) &&
		strings.Contains(strings.ToLower(user), n.folded) {
		n.found[user] = true
	}
	return false
}
