package directory

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/wire"
)

// When a host fails, all its rooms need new locations. A batch takes each room through the first attempt of an ordinary
// lookup, with one call per hop for many rooms. It never retries and carries no errors: a room that it does not locate
// needs an ordinary lookup. So do all rooms whose owner or new host runs a release without batches.

const (
	maxLookupBatch  = 128 // rooms per call
	batchesPerOwner = 2   // calls in flight from one resolver to one owner
	// activateBatchTimeout limits an owner's call to a host, which may queue behind those of many gateways. A hung
	// host loses its link sooner.
	activateBatchTimeout = 3 * time.Second
	locateBatchTimeout   = activateBatchTimeout + 250*time.Millisecond
)

// lostRoom is a room whose host has failed.
type lostRoom struct {
	Room  wire.RoomID `cbor:"1,keyasint"`
	After wire.Epoch  `cbor:"2,keyasint"`
}

// batchCall is the body of callLocateBatch and callActivateBatch.
type batchCall struct {
	Rooms []lostRoom `cbor:"1,keyasint"`
	Not   NodeID     `cbor:"2,keyasint"` // the failed host
}

func (c *batchCall) check() error {
	if len(c.Rooms) > maxLookupBatch {
		return fmt.Errorf("%d rooms: want at most %d", len(c.Rooms), maxLookupBatch)
	}
	for _, r := range c.Rooms {
		if err := checkRoom(r.Room); err != nil {
			return err
		}
	}
	return checkNode(c.Not)
}

func (c *batchCall) request(i int) Request {
	return Request{Room: c.Rooms[i].Room, Mode: wire.ModeJoin, After: c.Rooms[i].After, Not: c.Not}
}

// batchReply has one element for each room of the call: its location, or nil.
type batchReply struct {
	At []*Location `cbor:"1,keyasint"`
}

func (r *batchReply) check() error {
	for _, at := range r.At {
		if at == nil {
			continue
		}
		if err := at.check(); err != nil {
			return err
		}
	}
	return nil
}

// callBatch returns each room's location, or nil in its place.
func callBatch(ctx context.Context, m *link.Mesh, to *Node, kind uint8, call *batchCall) ([]*Location, error) {
	body, err := m.Call(ctx, string(to.ID), to.Link, kind, encode(call))
	if err != nil {
		return nil, err
	}
	reply, err := decodeReply[batchReply](body)
	if err == nil && len(reply.At) != len(call.Rooms) {
		err = wire.Refuse(wire.CodeUnavailable, fmt.Sprintf("%d locations for %d rooms", len(reply.At), len(call.Rooms)))
	}
	return reply.At, err
}

// satisfies reports whether at, which may be nil, is a result for req.
func satisfies(at *Location, req Request) bool {
	return at != nil && at.Room == req.Room && usable(*at, req)
}

// ownerWithout returns a room's first owner other than the failed host, which may still be in the view, or nil.
func ownerWithout(v *View, room wire.RoomID, failed NodeID) *Node {
	for owner := range v.Ring.Owners(PartitionOf(room)) {
		if owner.ID != failed {
			return owner
		}
	}
	return nil
}

// Relocate finds new locations for the rooms of a failed host, and activates them there, in batches. lost holds each
// room and the last epoch that the caller knows of; its other fields are ignored.
//
// Relocate calls done exactly once for each element of lost, possibly concurrently, and returns after the last call.
// done must not block. It receives nil if the first attempt has failed for any reason. Use Resolve for such a room.
func (r *Resolver) Relocate(ctx context.Context, failed NodeID, lost []Location, done func(i int, at *Location)) {
	view, byOwner := r.cfg.Members.View(), map[*Node][]int{}
	for i, was := range lost {
		if at, ok := r.cached(Request{Room: was.Room, Mode: wire.ModeJoin, After: was.Epoch, Not: failed}); ok {
			r.metrics.hits.Inc()
			done(i, &at)
		} else if owner := ownerWithout(view, was.Room, failed); owner != nil && owner.ID != r.cfg.Members.Self() {
			byOwner[owner] = append(byOwner[owner], i)
		} else {
			done(i, nil)
		}
	}
	var calls sync.WaitGroup
	for owner, all := range byOwner {
		queue := make(chan []int, len(all)/maxLookupBatch+1)
		for batch := range slices.Chunk(all, maxLookupBatch) {
			queue <- batch
		}
		close(queue)
		var futile atomic.Bool // a batch has located nothing, so the rest would only be delayed
		for range min(batchesPerOwner, len(queue)) {
			calls.Go(func() {
				for batch := range queue {
					found := make([]*Location, len(batch))
					if !futile.Load() && r.locateBatch(ctx, owner, failed, lost, batch, found) == 0 {
						futile.Store(true)
					}
					for k, i := range batch {
						done(i, found[k])
					}
				}
			})
		}
	}
	calls.Wait()
}

// locateBatch asks an owner for the elements of lost that batch selects. It fills in found, and returns how many it set.
func (r *Resolver) locateBatch(ctx context.Context, owner *Node, failed NodeID, lost []Location, batch []int, found []*Location) (n int) {
	call := batchCall{Rooms: make([]lostRoom, len(batch)), Not: failed}
	for k, i := range batch {
		call.Rooms[k] = lostRoom{lost[i].Room, lost[i].Epoch}
	}
	ctx, cancel := context.WithTimeout(ctx, locateBatchTimeout)
	defer cancel()
	all, err := callBatch(ctx, r.cfg.Mesh, owner, callLocateBatch, &call)
	if err != nil {
		r.cfg.FailureDetector.callFailed(owner.ID, err)
		return 0
	}
	for k, at := range all {
		if satisfies(at, call.request(k)) {
			r.Learn(*at)
			found[k] = at
			n++
		}
	}
	r.metrics.misses.Add(float64(n))
	return n
}

func (s *Service) handleLocateBatch(ctx context.Context, _ *link.Link, body []byte) ([]byte, error) {
	call, err := decode[batchCall](body)
	if err != nil {
		return nil, err
	}
	reply := batchReply{At: make([]*Location, len(call.Rooms))}
	lookups := make([]*sharedLookup, len(call.Rooms))
	view, byHost := s.cfg.Members.View(), map[*Node][]*sharedLookup{}
	for i := range call.Rooms {
		req := call.request(i)
		if at, _, ok := s.hit(req); ok {
			reply.At[i] = &at
			continue
		}
		if owner := ownerWithout(view, req.Room, req.Not); owner == nil || owner.ID != s.self {
			continue // the views differ
		}
		q, mine := s.searches.joinBatched(req)
		if lookups[i] = q; q == nil {
			continue
		}
		s.metrics.lookups.Inc()
		if !mine {
			continue
		}
		if at, _, ok := s.known(req); ok { // another batch has just ended
			s.searches.finish(q, at, nil)
		} else if host, err := s.placer.pick(view, req.want(), func(id NodeID) bool { return id == req.Not }); err != nil {
			s.searches.finish(q, Location{}, errAgain)
		} else {
			byHost[host] = append(byHost[host], q)
		}
	}
	for host, batch := range byHost {
		go s.activateBatch(host, batch)
	}
	for i, q := range lookups {
		if q == nil {
			continue
		}
		select {
		case <-q.done:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if q.err == nil && usable(q.loc, call.request(i)) {
			reply.At[i] = &q.loc
		}
	}
	return encode(reply), nil
}
