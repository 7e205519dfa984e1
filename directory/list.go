package directory

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/wire"
)

// Query selects open rooms of a kind: up to Most (at most 256) that match the filter, in name order, starting after the
// name After.
type Query struct {
	Kind   string
	Filter wire.Filter
	After  string
	Most   int
}

// Listing is the merged result from all hosts, and how complete it is.
type Listing struct {
	Rooms    []OpenRoom
	More     bool    // more rooms follow the last one
	Asked    int     // hosts that serve the kind
	Answered int     // hosts that responded in time
	Share    float64 // fraction of the rooms that the responses cover, from 0 to 1; see func Share
}

// Share returns the fraction of all rooms, from 0 to 1, that a result covers when only some of the queried hosts
// responded. rooms counts the rooms of the hosts that responded, and expected those of all queried hosts. If expected
// is 0, Share returns the fraction of hosts that responded.
func Share(rooms, expected uint64, answered, asked int) float64 {
	switch {
	case expected > 0:
		return float64(rooms) / float64(expected)
	case asked > 0:
		return float64(answered) / float64(asked)
	}
	return 0
}

const listTimeout = 500 * time.Millisecond

// List queries all hosts of a kind for their open rooms. It waits for them for at most 500 ms. Equal lists in quick
// succession share their queries, which adds up to 250 ms, or 875 ms if the host that shares them is silent. A result is
// never older than the call. Errors are *wire.Error.
func (r *Resolver) List(ctx context.Context, q Query) (Listing, error) {
	call := openCall{Kind: q.Kind, Most: min(max(q.Most, 0), maxOpen), Filter: q.Filter, ByName: true, After: q.After}
	if err := call.check(); err != nil {
		return Listing{}, wire.Refuse(wire.CodeBadRequest, err.Error())
	}
	l, err := r.sharedLists.do(ctx, call.key(), func(popular bool) Listing {
		v := r.cfg.Members.View()
		hosts, gateways := call.hosts(v), len(v.Nodes)-len(v.Hosts)
		if ownerSavesQueries(gateways, popular) {
			if l, ok := r.listAtOwner(ctx, hosts, call); ok {
				return l
			}
		}
		return listAll(ctx, hosts, call, r.lists)
	})
	if err == nil && l.Asked == 0 {
		return Listing{}, noHost(r.cfg.Members.View(), Want{Room: wire.Room(q.Kind, ""), Build: q.Filter.Build})
	}
	return l, err
}

// hosts returns the hosts that may have rooms for a list.
func (c *openCall) hosts(v *View) (hosts []*Node) {
	for _, h := range v.Hosts {
		if h.Serves(c.Kind) && (c.Filter.Build == "" || h.Build == c.Filter.Build) {
			hosts = append(hosts, h)
		}
	}
	return hosts
}

// listAll queries hosts with ask, and merges their pages.
func listAll(ctx context.Context, hosts []*Node, call openCall, ask func(context.Context, []*Node, openCall) []list) Listing {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	return mergeLists(askSome(hosts, func(some []*Node) []list { return ask(ctx, some, call) }), call.Most)
}

var errNotAsked = errors.New("too many hosts for one list")

// askSome queries up to maxListHost hosts. The others count as not having responded.
func askSome(hosts []*Node, ask func([]*Node) []list) []list {
	some := min(len(hosts), maxListHost)
	all := ask(hosts[:some])
	for _, n := range hosts[some:] {
		all = append(all, list{node: n, err: errNotAsked})
	}
	return all
}

// mergeLists merges pages. A migrating room may be on two pages; the higher epoch wins.
func mergeLists(lists []list, most int) Listing {
	all := Listing{Asked: len(lists)}
	var rooms, missing uint64
	for _, l := range lists {
		if l.err != nil {
			missing += uint64(l.node.Load.Rooms)
			continue
		}
		all.Answered++
		rooms += l.has
		all.More = all.More || l.more
		all.Rooms = append(all.Rooms, l.rooms...)
	}
	all.Share = Share(rooms, rooms+missing, all.Answered, all.Asked)
	slices.SortFunc(all.Rooms, func(a, b OpenRoom) int {
		return cmp.Or(cmp.Compare(a.Room, b.Room), cmp.Compare(b.Epoch, a.Epoch))
	})
	all.Rooms = slices.CompactFunc(all.Rooms, func(a, b OpenRoom) bool { return a.Room == b.Room })
	if len(all.Rooms) > most {
		all.Rooms, all.More = all.Rooms[:most], true
	}
	return all
}

// list is one host's part of a fan-out.
type list struct {
	node  *Node
	rooms []OpenRoom
	more  bool
	has   uint64 // the host's total number of rooms
	away  []byte // as in openReply
	err   error
}

func (r *Resolver) lists(ctx context.Context, hosts []*Node, call openCall) []list {
	if r.cfg.Local != nil {
		return r.cfg.Local.lists(ctx, hosts, call)
	}
	return lists(hosts, func(n *Node) (openReply, error) { return callRooms(ctx, r.cfg.Mesh, n, call) })
}

func (s *Service) lists(ctx context.Context, hosts []*Node, call openCall) []list {
	s.metrics.openAsked.Add(float64(len(hosts)))
	return lists(hosts, func(n *Node) (openReply, error) {
		if n.ID == s.self {
			return s.openHere(&call), nil
		}
		return callRooms(ctx, s.cfg.Mesh, n, call)
	})
}

func (s *Service) openHere(c *openCall) (r openReply) {
	s.metrics.openAnswered.Inc()
	if c.ByName {
		r.Rooms, r.More = s.cfg.Host.Page(c.Kind, c.Filter, c.After, c.Most)
	} else {
		r.Rooms, r.More = s.cfg.Host.Open(c.Kind, c.Filter, c.Most)
	}
	if c.Away {
		r.Away = s.awayUsersHere(c.Kind, c.Filter.Pool)
	}
	r.Has = uint64(s.cfg.Host.Rooms())
	return r
}

// lists queries all hosts concurrently. ask must return when its context is done.
func lists(hosts []*Node, ask func(*Node) (openReply, error)) []list {
	all := make([]list, len(hosts))
	var asks sync.WaitGroup
	for i, n := range hosts {
		asks.Go(func() {
			r, err := ask(n)
			all[i] = list{node: n, rooms: r.Rooms, more: r.More, has: r.Has, away: r.Away, err: err}
		})
	}
	asks.Wait()
	return all
}

func callRooms(ctx context.Context, m *link.Mesh, n *Node, call openCall) (openReply, error) {
	body, err := m.Call(ctx, string(n.ID), n.Link, callOpen, encode(call))
	if err != nil {
		return openReply{}, err
	}
	return decodeReply[openReply](body)
}
