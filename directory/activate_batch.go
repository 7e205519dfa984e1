package directory

import (
	"context"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/stack"
	"github.com/limpet-games/limpet/wire"
)

const (
	// maxBatchedStarts is the number of rooms that batches start concurrently on one host. Others queue. It is half of
	// a host's default limit, so that players can still create rooms.
	maxBatchedStarts = 128
	// A host responds to a batch without its remaining rooms when none has begun or finished for stalledAfter, as
	// during a store outage. When it has begun all and started some, it waits only stragglerDelay longer than the
	// slowest of those took. So a slow room does not hold up the others, and a busy host keeps its batches.
	stalledAfter   = 500 * time.Millisecond
	stragglerDelay = 50 * time.Millisecond
)

// activateBatch asks a host to activate the rooms of some lookups, and finishes those.
func (s *Service) activateBatch(host *Node, lookups []*sharedLookup) {
	ctx, cancel := context.WithTimeout(s.searches.ctx, activateBatchTimeout)
	defer cancel()
	call := batchCall{Rooms: make([]lostRoom, len(lookups)), Not: lookups[0].req.Not}
	for i, q := range lookups {
		call.Rooms[i] = lostRoom{q.req.Room, max(q.req.After, s.table.floor(q.req.Room, host.ID))}
	}
	var all []*Location
	var err error
	if host.ID == s.self {
		all = s.activateBatchHere(ctx, call.Rooms)
	} else if all, err = callBatch(ctx, s.cfg.Mesh, host, callActivateBatch, &call); unanswered(err) {
		s.placer.avoid(host.ID)
		s.suspect(host.ID, err)
	}
	for i, q := range lookups {
		if err != nil || !satisfies(all[i], q.req) {
			s.searches.finish(q, Location{}, errAgain)
			continue
		}
		s.Register(*all[i])
		s.metrics.activations.Inc()
		s.searches.finish(q, *all[i], nil)
	}
}

func (s *Service) handleActivateBatch(ctx context.Context, _ *link.Link, body []byte) ([]byte, error) {
	call, err := decode[batchCall](body)
	if err != nil {
		return nil, err
	}
	return encode(batchReply{At: s.activateBatchHere(ctx, call.Rooms)}), nil
}

// activateBatchHere activates rooms on this host. It returns each room's location, or nil if the room has failed or is
// still starting.
func (s *Service) activateBatchHere(ctx context.Context, rooms []lostRoom) []*Location {
	ctx, cancel := context.WithCancel(ctx)
	all := make([]*Location, len(rooms))
	finished := make(chan time.Duration, len(rooms)) // the wait for stragglers that a room justifies; 0 if it failed
	begun := make(chan struct{}, len(rooms))
	var starts sync.WaitGroup
	starts.Go(func() {
		for i, r := range rooms {
			select {
			case s.batchedStarts <- struct{}{}:
			case <-ctx.Done():
				return
			}
			begun <- struct{}{}
			starts.Go(func() {
				stack.Grow()
				began := time.Now()
				at, err := s.cfg.Host.Activate(ctx, r.Room, wire.ModeJoin, r.After)
				if <-s.batchedStarts; err != nil {
					finished <- 0
					return
				}
				all[i] = &at
				finished <- min(time.Since(began)+stragglerDelay, stalledAfter)
			})
		}
	})
	patience := time.NewTimer(stalledAfter)
	defer patience.Stop()
	var longest time.Duration
	for queued, left := len(rooms), len(rooms); left > 0; {
		select {
		case <-begun:
			queued--
		case took := <-finished:
			left, longest = left-1, max(longest, took)
		case <-patience.C:
			left = 0
		case <-ctx.Done():
			left = 0
		}
		if queued == 0 && longest > 0 {
			patience.Reset(longest)
		} else {
			patience.Reset(stalledAfter)
		}
	}
	cancel() // the host continues to start those rooms
	starts.Wait()
	return all
}
