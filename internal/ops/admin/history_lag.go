package admin

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// Nodes record the lag of a room or a gateway once, however many players feel it. A player's history includes the
// episodes in whose time the player was there.

// nodeLag returns a node's part of those episodes.
var nodeLag = readCall("shared_lag", (*server).sharedLagHere)

type sharedLagOrder struct {
	api.EventsOrder
	Rooms []string `json:"rooms"`
}

func (s *server) sharedLagHere(_ context.Context, o sharedLagOrder) (api.Events, error) {
	rooms := map[string]bool{}
	for _, r := range o.Rooms {
		rooms[r] = true
	}
	return s.findHere(o.EventsOrder, history.Filter{SharedLag: rooms, Most: o.Most}), nil
}

// span is a time range. A zero time is an open end.
type span struct{ from, to time.Time }

func (s span) overlaps(e *history.Event) bool {
	return !e.End().Before(s.from) && (s.to.IsZero() || e.Time.Before(s.to))
}

// visit is what is known of one connection of a player.
type visit struct {
	span
	gateway string // "" if its records are lost
	rooms   map[string][]span
}

// enter begins a stay in a room, unless one is open.
func (v *visit) enter(room string, at time.Time) {
	if stays := v.rooms[room]; len(stays) == 0 || !stays[len(stays)-1].to.IsZero() {
		v.rooms[room] = append(stays, span{from: at})
	}
}

// exit ends the stay in a room. If none is known, it began before the oldest event.
func (v *visit) exit(room string, at time.Time) {
	if len(v.rooms[room]) == 0 {
		v.enter(room, time.Time{})
	}
	if last := &v.rooms[room][len(v.rooms[room])-1]; last.to.IsZero() {
		last.to = at
	}
}

// visits holds a player's connections by ID.
type visits map[string]*visit

func (vs visits) of(conn string) *visit {
	if vs[conn] == nil {
		vs[conn] = &visit{rooms: map[string][]span{}}
	}
	return vs[conn]
}

// visitsOf derives where a player was from the player's events up to now, and from where the player is.
func visitsOf(events []api.Event, p *api.Player, gateways map[string]bool) visits {
	vs := visits{}
	for _, e := range events {
		if e.Conn != "" && gateways[e.Node] {
			vs.of(e.Conn).gateway = e.Node
		}
	}
	for _, c := range p.Connections {
		vs.of(c.Conn).gateway = c.Gateway
	}
	for _, e := range events {
		if e.Conn == "" {
			continue
		}
		switch v := vs.of(e.Conn); e.What {
		case history.Connected:
			v.from = e.Time
		case history.Disconnected:
			v.to = e.Time
		case history.Joined, history.Resumed:
			v.enter(e.Room, e.Time)
		case history.Moved:
			v.enter(e.Room, time.Time{})
		case history.Left, history.Kicked:
			v.exit(e.Room, e.Time)
		case history.Away:
			if v.gateway == "" {
				v.exit(e.Room, e.Time)
			} else if len(v.rooms[e.Room]) == 0 { // the connection may outlast the gateway's link to the host
				v.enter(e.Room, time.Time{})
			}
		case history.Refused:
			if e.Room == "" { // the connection was never welcomed, so its end is not recorded
				v.from, v.to = e.Time, e.Time
			}
		}
	}
	for _, m := range p.Places {
		if v := vs[m.Conn]; m.Connected && v == nil || v != nil && len(v.rooms[string(m.Room)]) == 0 {
			vs.of(m.Conn).enter(string(m.Room), time.Time{})
		}
	}
	return vs
}

func (vs visits) rooms() []string {
	all := map[string]bool{}
	for _, v := range vs {
		for room := range v.rooms {
			all[room] = true
		}
	}
	return slices.Collect(maps.Keys(all))
}

// felt reports whether the player felt an episode. One that a gateway recorded affects only its own players.
func (vs visits) felt(e *history.Event, byGateway bool) bool {
	for _, v := range vs {
		if v.overlaps(e) && (!byGateway || v.gateway == e.Node) &&
			(e.Room == "" || slices.ContainsFunc(v.rooms[e.Room], func(s span) bool { return s.overlaps(e) })) {
			return true
		}
	}
	return false
}

// addSharedLag adds to all the events of a player or a connection the lag that it shared with others. nodes are those
// that have just responded.
func (s *server) addSharedLag(ctx context.Context, all *api.Events, nodes []*directory.Node, o api.EventsOrder, p *api.Player) {
	gateways := map[string]bool{}
	for _, n := range nodes {
		gateways[n.ID.Name()] = n.Role == directory.RoleGateway
	}
	vs := visitsOf(all.Events, p, gateways)
	maps.DeleteFunc(vs, func(conn string, _ *visit) bool { return o.Conn != "" && conn != o.Conn })
	if len(vs) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()
	order := sharedLagOrder{api.EventsOrder{Period: o.Period, User: p.User, Most: maxEvents}, vs.rooms()}
	for _, got := range atAll(ctx, s, nodeLag, nodes, order) {
		if got.Err != nil {
			all.Answered--
			all.Missing = append(all.Missing, got.Missing())
		}
		part := got.Value.V
		all.From = history.Later(all.From, part.From)
		for _, e := range part.Events {
			if vs.felt(&e.Event, gateways[e.Node]) {
				all.Events = append(all.Events, e)
			}
		}
	}
	slices.SortStableFunc(all.Events, func(a, b api.Event) int { return a.Time.Compare(b.Time) })
}
