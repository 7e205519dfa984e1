package retention

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/snapshot"
)

// A sweep starts the rooms that a crashed host has left with members or a journal, and that nobody has asked for since.
// The grace periods of those members then end, and a checkpoint replaces the journal.

// peerPoll is the interval at which a Service looks for hosts that have gone.
const peerPoll = 5 * time.Second

// awaitSweep waits for d, or until some time after a host has gone. It returns false if ctx is done.
func (s *Service) awaitSweep(ctx context.Context, d time.Duration) bool {
	for left := d; left > 0; left -= peerPoll {
		if s.hostHasGone() {
			left = min(left, peerPoll) // its players come first
		}
		if !retry.Sleep(ctx, min(left, peerPoll)) {
			return false
		}
	}
	return true
}

// hostHasGone reports whether a host that may have had saved rooms has left since the last call.
func (s *Service) hostHasGone() bool {
	if s.cfg.Peers == nil {
		return false
	}
	before := s.hosts
	s.hosts = map[directory.NodeID]bool{}
	for _, n := range s.cfg.Peers() {
		if slices.ContainsFunc(n.Kinds, s.isSaved) {
			s.hosts[n.ID] = true
		}
		delete(before, n.ID)
	}
	return len(before) > 0
}

func (s *Service) isSaved(kind string) bool {
	k := s.cfg.Kinds[kind]
	return k != nil && k.Durability != rooms.None()
}

// remains stands for the rooms of a kind that a holder has left.
type remains struct {
	holder snapshot.Holder
	kind   string
}

// folding is the part of a sweep that looks for interrupted rooms.
type folding struct {
	*removal
	mine func(kind string) bool
	seen map[remains]bool // true unless one of its rooms was interrupted
	busy bool             // the host starts no more rooms in this sweep
}

// page starts the interrupted rooms in one page of a listing.
func (f *folding) page(ctx context.Context, page []snapshot.Entry) error {
	var unknown []snapshot.Entry
	for _, e := range page {
		id := e.Claim.Room
		held := !e.Closed && !lease.IsReleased(e.Holder) && !snapshot.IsAside(id)
		if !held || !f.service.isSaved(id.Kind()) || !f.mine(id.Kind()) {
			continue
		}
		alive, err := f.holderAlive(ctx, e.Holder)
		if err != nil {
			return fmt.Errorf("look up lease of %s: %w", e.Holder, err)
		}
		if alive {
			continue
		}
		of := remains{e.Holder, id.Kind()}
		if _, known := f.seen[of]; !known {
			f.seen[of] = true
		}
		if !f.service.folded[of] {
			unknown = append(unknown, e)
		}
	}
	for some := range snapshot.Batches(unknown) {
		loaded, err := snapshot.LoadBatch(ctx, f.cfg.Store, some)
		if err != nil {
			return fmt.Errorf("load the rooms of a crashed host: %w", err)
		}
		for _, l := range loaded {
			of := remains{l.Holder, l.Claim.Room.Kind()}
			if _, left := f.seen[of]; left && f.isInterrupted(l) {
				f.seen[of] = false
				f.busy = f.busy || !f.cfg.Host.StartInTurn(ctx, l.Claim.Room)
			}
		}
	}
	return nil
}

// isInterrupted reports whether a stored room has a journal or members.
func (f *folding) isInterrupted(l snapshot.LoadResult) bool {
	if len(l.Journal.Entries) > 0 {
		return true
	}
	content, _, err := f.cfg.Host.Inspect(l)
	return err == nil && len(content.Members) > 0 // a room that is unreadable would not start either
}

// end ends a complete sweep. Later ones need not load the rooms of holders that have left none that was interrupted.
func (f *folding) end() {
	maps.DeleteFunc(f.seen, func(_ remains, clean bool) bool { return !clean })
	f.service.folded = f.seen
}
