package engine

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/engine/builds"
	"github.com/limpet-games/limpet/rooms/internal/engine/hostcall"
	"github.com/limpet-games/limpet/rooms/internal/engine/inflight"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

const callLookup uint8 = 0x36 // admit.Lookup -> admit.LookupReply

const (
	maxRoomLookups = 4096            // in flight to the rooms of a host; further ones are retried
	lookupAttempt  = 2 * time.Second // about the time after which a silent host loses its rooms
)

var lookupBackoff = retry.Backoff{Initial: 20 * time.Millisecond, Max: 500 * time.Millisecond, Jitter: 0.5}

// roomLookups carries Applicant.Lookup to rooms on any host. Its methods are safe for concurrent use.
type roomLookups struct {
	cfg    *Config
	table  *roomTable
	absent func(context.Context, wire.RoomID) bool // the directory alone may be out of date
	slots  *inflight.Limit
	builds *builds.Mediator

	onDemand *onDemandRooms
}

func (h *Host) newRoomLookups(absent func(context.Context, wire.RoomID) bool) *roomLookups {
	ls := &roomLookups{&h.cfg, h.table, absent, inflight.New(maxRoomLookups, "too many concurrent lookups"), h.builds,
		newOnDemandRooms(h.cfg.Kinds)}
	if m := h.cfg.Mesh; m != nil {
		m.Only(directory.RoleHost.String(), callLookup)
		m.OnCall(callLookup, ls.handleCall)
	}
	return ls
}

// lookUp implements admit.LookupFunc. It retries until it has an outcome or ctx is done.
func (ls *roomLookups) lookUp(ctx context.Context, l admit.Lookup) ([]byte, error) {
	if ls.cfg.Locate == nil {
		return nil, ErrNoDirectory
	}
	if ls.wouldCreate(ctx, l) {
		return nil, rooms.ErrNoRoom
	}
	_, _ = rand.Read(l.ID[:]) // never fails
	l.Author = ls.builds.ID()
	q := directory.Request{Room: l.To, Mode: wire.ModeJoin}
	last := errors.New("none was made")
	for range lookupBackoff.Attempts(ctx) {
		reply, err := ls.try(ctx, &q, l)
		if err == nil {
			err = ls.checkReply(l, reply)
		}
		if err == nil {
			ls.onDemand.noteFound(l)
			return reply.Result()
		} else if errors.Is(err, rooms.ErrNoRoom) {
			return nil, err
		}
		last = err
	}
	return nil, fmt.Errorf("%w; last attempt: %v", ctx.Err(), last)
}

// checkReply returns an error if the caller would misread a reply. It is better off without an added field than without a reply.
func (ls *roomLookups) checkReply(l admit.Lookup, reply admit.LookupReply) error {
	p := l.PayloadOf(reply)
	if l.Into == nil || reply.Author == l.Author || !ls.builds.Misreads(p) {
		return nil
	}
	return refusalOf(ls.builds.Judge(p))
}

// try makes one attempt, and updates q for the next.
func (ls *roomLookups) try(ctx context.Context, q *directory.Request, l admit.Lookup) (reply admit.LookupReply, err error) {
	ctx, cancel := context.WithTimeout(ctx, lookupAttempt)
	defer cancel()
	at, err := ls.cfg.Locate(ctx, *q)
	if err != nil {
		if wire.CodeOf(err).Code == wire.CodeNoRoom && ls.absent(ctx, l.To) {
			err = rooms.ErrNoRoom
		}
		return reply, err
	}
	reply, err = ls.call(ctx, at, l)
	switch e, responded := errors.AsType[*wire.Error](err); {
	case err == nil:
	case !responded:
		q.Not = at.Node
	case e.Code == wire.CodeNoRoom: // it has just left that host
		q.Not, q.After = "", max(q.After, at.Epoch)
	}
	return reply, err
}

func (ls *roomLookups) call(ctx context.Context, at directory.Location, l admit.Lookup) (reply admit.LookupReply, err error) {
	if at.Node == ls.cfg.Node {
		return ls.deliver(ctx, l)
	}
	body, err := ls.cfg.Mesh.Call(ctx, string(at.Node), at.Addr, callLookup, hostcall.Encode(l))
	if err == nil {
		err = hostcall.Decode(body, &reply)
	}
	return reply, err
}

func (ls *roomLookups) handleCall(ctx context.Context, _ *link.Link, body []byte) ([]byte, error) {
	var l admit.Lookup
	if err := hostcall.Decode(body, &l); err != nil {
		return nil, err
	}
	if _, err := wire.ParseRoom(string(l.From)); err != nil || len(l.Data) > rooms.MaxMessageBytes { // a journal could not hold it
		return nil, wire.Refuse(wire.CodeBadRequest, "the lookup's sender or size is invalid")
	}
	reply, err := ls.deliver(ctx, l)
	if err != nil {
		return nil, err
	}
	return hostcall.Encode(reply), nil
}

// lookupCommand is a lookup in flight through a room's loop.
type lookupCommand struct {
	admit.Lookup
	reply admit.LookupReply
}

// deliver passes a lookup to a live room.
func (ls *roomLookups) deliver(ctx context.Context, l admit.Lookup) (admit.LookupReply, error) {
	free, err := ls.slots.Acquire()
	if err != nil {
		return admit.LookupReply{}, err
	}
	defer free()
	r := ls.table.find(l.To)
	if r != nil {
		switch v := ls.builds.Check(l.Payload()); v.Action {
		case compat.Hold:
			return admit.LookupReply{}, refusalOf(v)
		case compat.Reject:
			return admit.LookupReply{Code: mail.Failed, Data: []byte(v.Why), Author: ls.builds.ID()}, nil
		}
	}
	c := &lookupCommand{Lookup: l}
	if err := r.give(ctx, &roomCommand{work: c}); err != nil {
		return admit.LookupReply{}, err // the room may still write to c
	}
	c.reply.Author = ls.builds.ID()
	return c.reply, nil
}

// run is called by the room's loop.
func (c *lookupCommand) run(now time.Time, r *room) (_ Await, err error) {
	if r.save.Paused() {
		return Await{}, ErrWaitsForStore
	}
	if r.readNeedsWrite() {
		c.reply, err = r.actor.RecordLookup(now, c.Lookup)
		return Journaled(r.actor.Commit().Depends()), err
	}
	entry := r.actor.Commit().Depends()
	c.reply, err = r.actor.HandleLookup(now, c.Lookup)
	return Journaled(entry), err
}

// readNeedsWrite reports whether a read must wait for an entry of its own, and not only for those before it. That entry
// stores what ticks have changed, or proves that no other host has taken the room over.
func (r *room) readNeedsWrite() bool {
	return r.actor.Ticks().On || !r.host.lease.Granted() || !r.HoldsClaim()
}
