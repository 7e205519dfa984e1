package gateway

import (
	"cmp"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
	"github.com/limpet-games/limpet/gateway/internal/ws"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/wire"
)

// This file applies the rules by which addresses share a gateway; see package ratelimit. A connection gets its place with
// its hello. If its address has its share, it is welcomed all the same, because only its first request shows whether it
// resumes. Until then it is on probation.

// A connection has two of its round trips and minProbation to send that request, but at most probation. Meanwhile it holds
// one of the few free slots.
const (
	minProbation = 250 * time.Millisecond
	probation    = 2 * time.Second
)

func (g *Gateway) load() ratelimit.Load {
	return ratelimit.Load{Open: g.conns.count(), Limit: g.limits.Connections, Short: g.underPressure(pressure.NoRooms)}
}

// stageLocked returns the stage in which the connection is counted for its address. It does not change after Ending.
func (c *conn) stageLocked() ratelimit.Stage {
	if c.greeted.Load() == 0 {
		return ratelimit.Arriving
	}
	if e := c.extra.Load(); e != nil {
		return e.stage
	}
	return ratelimit.Placed
}

func (c *conn) stage() ratelimit.Stage {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stageLocked()
}

// takePlace gives the connection a place, or puts it on probation. The caller must set c.greeted next.
func (c *conn) takePlace(roundTrip time.Duration) {
	if c.g.addresses.Place(c.Addr(), ratelimit.Newcomer, c.g.load()) {
		return
	}
	if c.replacePredecessor() && c.g.addresses.Place(c.Addr(), ratelimit.Holder, c.g.load()) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.ensureExtra()
	e.stage = ratelimit.Arriving
	e.probation = time.AfterFunc(min(minProbation+2*roundTrip, probation), func() { c.claimPlace(ratelimit.Newcomer) })
}

// hasPlace ends any probation, and reports whether the request's connection stays open.
func (q *request) hasPlace() bool {
	if q.Why == peer.WhyJoin {
		return q.c.claimPlace(ratelimit.Newcomer)
	}
	return q.c.claimPlace(ratelimit.Resuming)
}

// claimPlace reports whether the connection has a place. One on probation gets its place now, or is closed.
func (c *conn) claimPlace(claim ratelimit.Claim) bool {
	if stage := c.stage(); stage != ratelimit.Arriving {
		return stage == ratelimit.Placed
	}
	load, e := c.g.load(), c.ensureExtra()
	c.mu.Lock()
	undecided := e.stage == ratelimit.Arriving && c.state != connClosed
	if undecided {
		e.stage = ratelimit.Leaving
		if c.g.addresses.Place(c.Addr(), claim, load) {
			e.stage = ratelimit.Placed
		}
	}
	placed := e.stage == ratelimit.Placed
	c.mu.Unlock()
	if undecided && !placed {
		c.turnAway("share", reason.TextAddressShare)
	}
	return placed
}

// replacePredecessor ends the same client's earlier connection from this address, and reports whether there was one. After
// a router's reset, it would hold its place until the heartbeat times out.
func (c *conn) replacePredecessor() bool {
	for _, old := range c.g.conns.ofClient(c) {
		if ratelimit.Block(old.Addr()) == ratelimit.Block(c.Addr()) && old.displace(false) {
			old.Close(wire.CloseIdle, "the client has opened another connection")
			old.Abort() // nobody is left to answer the close frame
			return true
		}
	}
	return false
}

// displace takes the connection's place, and reports whether it had one. The caller must then close it.
func (c *conn) displace(forfeit bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.state == connClosed || c.stageLocked() != ratelimit.Placed {
		return false
	}
	c.ensureExtra().stage = ratelimit.Leaving
	c.g.addresses.Displace(c.Addr(), forfeit)
	return true
}

const roomlessText = reason.TextAddressConnections + " are in no room"

// turnAway closes the connection because of a limit on its address, and tells the player and the operator.
func (c *conn) turnAway(limit, text string) {
	c.g.addresses.Reject(c.Addr(), limit)
	c.dismiss(&wire.Error{Code: wire.CloseOverload, RetryMS: 5000 + rand.Uint32N(10_000), Text: text})
}

// leaveAddress stops counting a connection that has ended.
func (c *conn) leaveAddress() {
	if e := c.extra.Load(); e != nil && e.probation != nil {
		e.probation.Stop()
	}
	stage, triedToJoin := c.stage(), c.joins != 0
	closedByClient := c.CloseCode() == wire.Code(ws.StatusNormal)
	if triedToJoin && stage == ratelimit.Placed && !closedByClient {
		c.g.addresses.RemoveAndHold(c.Addr(), time.Now())
	} else {
		c.g.addresses.RemoveWebSocket(c.Addr(), stage)
	}
}

// crowd holds the connections of an address that have places, each list in the order in which they lose them.
type crowd struct {
	ratelimit.Surplus
	block    netip.Addr
	rooms    map[wire.RoomID]struct{}
	roomless []*conn // the oldest first: they may be dead, and the newest are about to join
	playing  []*conn // the newest first
}

// listCrowds finds the connections of some addresses. It returns the largest crowd first.
func (g *Gateway) listCrowds(surplus map[netip.Addr]ratelimit.Surplus) (all []*crowd) {
	byBlock := make(map[netip.Addr]*crowd, len(surplus))
	for block, s := range surplus {
		byBlock[block] = &crowd{Surplus: s, block: block, rooms: map[wire.RoomID]struct{}{}}
		all = append(all, byBlock[block])
	}
	g.conns.scan(func(c *conn) {
		k := byBlock[ratelimit.Block(c.Addr())]
		if k == nil || g.sockets.TrustsProxy(c.Addr()) {
			return
		}
		rooms, joining := c.Rooms()
		for _, room := range rooms {
			k.rooms[room] = struct{}{}
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		switch {
		case c.state == connClosed || c.stageLocked() != ratelimit.Placed:
		case len(rooms) == 0 && !joining:
			k.roomless = append(k.roomless, c)
		case k.Any > 0:
			k.playing = append(k.playing, c)
		}
	})
	for _, k := range all {
		slices.SortFunc(k.roomless, func(a, b *conn) int { return cmp.Compare(a.greeted.Load(), b.greeted.Load()) })
		slices.SortFunc(k.playing, func(a, b *conn) int { return cmp.Compare(b.greeted.Load(), a.greeted.Load()) })
	}
	slices.SortFunc(all, func(a, b *crowd) int { return cmp.Compare(b.Roomless, a.Roomless) })
	return all
}

// reclaimPlaces closes the connections that crowds have beyond their share. The sweep calls it. Unless the gateway is full,
// it acts only in a slow sweep.
func (g *Gateway) reclaimPlaces(slowSweep bool) {
	load := g.load()
	if load.Open < load.Limit && !slowSweep {
		return
	}
	needed, surplus := g.addresses.Shortage(load)
	if len(surplus) == 0 {
		return
	}
	take := func(k *crowd, from *[]*conn, n int, limit, text string) {
		for ; n > 0 && len(*from) > 0; *from = (*from)[1:] {
			if c := (*from)[0]; c.displace(true) {
				c.turnAway(limit, text)
				n, needed, k.Roomless, k.Any = n-1, needed-1, k.Roomless-1, k.Any-1
			}
		}
	}
	crowds := g.listCrowds(surplus)
	for _, k := range crowds {
		g.addresses.SetRooms(k.block, len(k.rooms))
		take(k, &k.roomless, ratelimit.Excess(len(k.roomless)), "roomless", roomlessText)
		take(k, &k.roomless, min(needed, k.Roomless), "share", reason.TextAddressShare)
	}
	for _, k := range crowds {
		take(k, &k.playing, min(needed, k.Any), "share", reason.TextAddressShare)
	}
}
