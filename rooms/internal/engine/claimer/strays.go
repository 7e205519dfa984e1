package claimer

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/clock"
	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/engine/storehealth"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	maxStrays = 20_000 // rooms to check; the oldest are dropped
	// strayAge is how old a stray claim must be, and how long the store must have been stable, before the claim is
	// released. By then no migration is about to use it, and no rollback can have brought it back.
	strayAge = 20 * time.Second
)

// strayClaims releases the claims of rooms that failed to start. The store may grant a claim after the activation has
// timed out, and retention never deletes a room that a live host holds.
type strayClaims struct {
	claims *Claimer
	health *storehealth.Monitor
	clock  *clock.Clock

	mu    sync.Mutex
	rooms recent.Map[wire.RoomID, time.Time] // when the activation failed; guarded by mu
}

func newStrayClaims(claims *Claimer, health *storehealth.Monitor, clock *clock.Clock) *strayClaims {
	return &strayClaims{claims: claims, health: health, clock: clock, rooms: recent.NewMap[wire.RoomID, time.Time](maxStrays)}
}

// failed records an activation that ended with an error.
func (s *strayClaims) failed(id wire.RoomID, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch e, _ := errors.AsType[*wire.Error](err); {
	case e == nil:
	case e.Code == wire.CodeUnavailable:
		s.rooms.Put(id, time.Now())
	case e.Code == wire.CodeRoomBroken, e.Code == wire.CodeKindUnavailable: // the host keeps such a claim on purpose
		s.rooms.Remove(id)
	}
}

// run checks the recorded rooms until ctx is done.
func (s *strayClaims) run(ctx context.Context) error {
	for retry.Sleep(ctx, strayAge/2) {
		for id, failed := range s.due() {
			if ctx.Err() != nil || !s.health.StableFor(strayAge) {
				break
			}
			if s.release(ctx, id) {
				s.mu.Lock()
				if latest, _ := s.rooms.Get(id); latest.Equal(failed) {
					s.rooms.Remove(id)
				}
				s.mu.Unlock()
			}
		}
	}
	return nil
}

// due returns the rooms whose claims have had time to arrive.
func (s *strayClaims) due() map[wire.RoomID]time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	due := map[wire.RoomID]time.Time{}
	for id, failed := range s.rooms.All() {
		if time.Since(failed) >= strayAge {
			due[id] = failed
		}
	}
	return due
}

// release releases the room's claim if it is a stray one. It returns false if the room must be checked again.
func (s *strayClaims) release(ctx context.Context, id wire.RoomID) bool {
	ctx, cancel := context.WithTimeout(ctx, batch.Timeout)
	defer cancel()
	l, err := s.claims.loads.Do(ctx, id)
	if err != nil || errors.Is(l.Err, snapshot.ErrUnknown) {
		return false
	}
	if l.Closed || l.Claim.Epoch == 0 || lease.IsReleased(l.Holder) || lease.NodeOf(l.Holder) != s.claims.cfg.Node {
		return true
	}
	live, pending := s.claims.cfg.Rooms.Local(id)
	if live {
		return true
	}
	if pending || s.clock.At(time.Now()).Sub(time.UnixMilli(int64(l.Claim.Epoch))) < strayAge {
		return false
	}
	err = s.claims.Release(ctx, l.Claim)
	return err == nil || storehealth.IsVerdict(err)
}

// StartFailed records that a room has failed to start, with the error for its caller.
func (cl *Claimer) StartFailed(id wire.RoomID, err error) { cl.strays.failed(id, err) }
