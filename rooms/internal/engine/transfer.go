package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/rooms/internal/actor/seating"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/engine/builds"
	"github.com/limpet-games/limpet/rooms/internal/engine/hostcall"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// A room can transfer members to another; see package transfer. This file reserves their seats in the destination
// room, on whichever host it runs.

const callExpect uint8 = 0x34 // seatCall -> transfer.SeatResponse, once that is durable

const (
	transferTimeout  = 5 * time.Second // per transfer
	transferAttempts = 3               // lookups, if the destination keeps moving
)

// transfers finds the rooms to which a host's rooms transfer members, and serves the requests of other hosts. Its methods are
// safe for concurrent use.
type transfers struct {
	cfg    *Config
	table  *roomTable
	builds *builds.Mediator
}

// seatCall is a transfer.SeatRequest as the target room's host receives it.
type seatCall struct {
	Room        wire.RoomID       `cbor:"1,keyasint"`
	Incarnation wire.Incarnation  `cbor:"2,keyasint,omitempty"` // of Room; 0 for any
	From        wire.RoomID       `cbor:"3,keyasint"`
	Hold        time.Duration     `cbor:"4,keyasint"`
	List        []transfer.Member `cbor:"5,keyasint"`
	ID          wire.Instance     `cbor:"6,keyasint,omitzero"` // as in transfer.SeatRequest, like the rest
	Renew       bool              `cbor:"7,keyasint,omitempty"`
	Joined      bool              `cbor:"8,keyasint,omitempty"`
	Author      compat.ID         `cbor:"9,keyasint,omitempty"`

	answer transfer.SeatResponse
}

// sendTransfer requests seats in a room. It creates the room if necessary, unless that has responded before.
func (t *transfers) sendTransfer(ctx context.Context, from wire.RoomID, o transfer.SeatRequest) (a transfer.SeatResponse, err error) {
	if t.cfg.Locate == nil {
		return a, ErrNoDirectory
	}
	if _, perUser := t.cfg.kindInfo(o.Room.Kind()); perUser && !o.ForOwner && !o.Joined && o.Incarnation == 0 {
		return a, seating.ErrStrangers
	}
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	q := directory.Request{Room: o.Room, Mode: wire.ModeJoinOrCreate,
		Make: &directory.Made{Labels: o.Labels, Settings: o.Settings, ID: o.ID, Author: o.Author}}
	if o.Incarnation != 0 {
		q = directory.Request{Room: o.Room, Mode: wire.ModeJoin, After: max(wire.Epoch(o.Incarnation), o.Epoch) - 1}
	}
	g := seatCall{Room: o.Room, Incarnation: o.Incarnation, From: from, Hold: o.Hold, List: o.Members, ID: o.ID, Renew: o.Renew,
		Joined: o.Joined, Author: o.Author}
	for range transferAttempts {
		var at directory.Location
		if at, err = t.cfg.Locate(ctx, q); err != nil {
			return a, fmt.Errorf("find room %s: %w", o.Room, err)
		}
		a, err = t.expectAt(ctx, at, &g)
		// A host's "no room" means that the room has just left that host, not that it has ended.
		if e := (*wire.Error)(nil); !errors.As(err, &e) || e.Code != wire.CodeNone && e.Code != wire.CodeNoRoom {
			return a, err
		}
		q.Not, q.After = at.Node, max(q.After, at.Epoch)
	}
	return a, wire.Refuse(wire.CodeUnavailable, "destination room was not found on its host")
}

// payloads returns the members' data, if the call is the one that reserves their seats.
func (g *seatCall) payloads() (all []compat.Payload) {
	if g.Incarnation == 0 {
		for _, x := range g.List {
			all = append(all, compat.Payload{Role: compat.Join, Room: g.Room, Peer: g.From, Data: x.Data, Author: g.Author, Fresh: true})
		}
	}
	return all
}

// expectAt sends a call to the host that runs its destination room.
func (t *transfers) expectAt(ctx context.Context, at directory.Location, g *seatCall) (a transfer.SeatResponse, err error) {
	if at.Node == t.cfg.Node {
		return t.expectMembers(ctx, g)
	}
	reply, err := t.cfg.Mesh.Call(ctx, string(at.Node), at.Addr, callExpect, hostcall.Encode(g))
	if err != nil {
		return a, err
	}
	return a, hostcall.Decode(reply, &a)
}

func (t *transfers) handleExpect(ctx context.Context, _ *link.Link, body []byte) ([]byte, error) {
	var g seatCall
	if err := hostcall.Decode(body, &g); err != nil {
		return nil, err
	}
	a, err := t.expectMembers(ctx, &g)
	if err != nil {
		return nil, err
	}
	return hostcall.Encode(a), nil
}

// expectMembers reserves seats in a live room, and returns once that is durable.
func (t *transfers) expectMembers(ctx context.Context, g *seatCall) (transfer.SeatResponse, error) {
	if r := t.table.find(g.Room); r == nil || r.hasEnded() {
		return transfer.SeatResponse{}, notHere
	}
	// The room checks again when a member arrives. Waiting here spares the client that.
	if v := compat.CheckAll(g.payloads(), t.builds.Check); v.Action == compat.Hold {
		return transfer.SeatResponse{}, refusalOf(v)
	}
	if err := t.table.find(g.Room).give(ctx, &roomCommand{work: g}); err != nil {
		return transfer.SeatResponse{}, err // the room may still write to g
	}
	return g.answer, nil
}

// run is called by the room's loop.
func (g *seatCall) run(now time.Time, r *room) (_ Await, err error) {
	r.idle.Use()
	o := transfer.SeatRequest{ID: g.ID, Incarnation: g.Incarnation, Hold: g.Hold, Renew: g.Renew, Joined: g.Joined, Members: g.List, Author: g.Author}
	var kept commit.Promise
	g.answer, kept, err = r.actor.ReserveSeats(now, g.From, o)
	return Durable(kept), err
}
