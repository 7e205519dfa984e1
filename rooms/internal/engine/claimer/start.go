package claimer

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/storehealth"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Start is a request to start a room.
type Start struct {
	Room  wire.RoomID
	Kind  rooms.Kind
	Mode  wire.Mode
	Floor wire.Epoch      // the caller has seen this epoch end
	Made  *directory.Made // nil without labels and settings

	// LastUsed is set if a client creates the room by name. CloseUnused needs it.
	LastUsed wire.Incarnation
}

// ErrTicketsRoomEnded refuses a ticket for a room that has been used since, and has ended.
var ErrTicketsRoomEnded = errors.New("the ticket's room has ended")

var errHistoryChanged = errors.New("a room of that name has ended meanwhile")

// ClaimToStart claims a room in order to start it. A ticket that was issued before its room existed may create the room until
// one of that name has been used.
func (cl *Claimer) ClaimToStart(ctx context.Context, s *Start) (Grant, error) {
	ticket := s.Made != nil && s.Made.After != 0
	if s.Mode == wire.ModeJoin || s.Made != nil && !ticket {
		return cl.claimFor(ctx, s.Kind, s.Room, s.Mode, s.Floor)
	}
	if s.Mode == wire.ModeJoinOrCreate { // unlike a load, a claim waits for a recovering store
		if g, err := cl.claimFor(ctx, s.Kind, s.Room, wire.ModeJoin, s.Floor); !errors.Is(err, snapshot.ErrNoRoom) {
			return g, err
		}
	}
	if !ticket {
		return cl.claimByHistory(ctx, s, false)
	}
	for range batch.Poll.Attempts(ctx) { // a store that has rolled back may lack the tombstone that voids the ticket
		open, release := cl.cfg.Health.Gate.WhileOpen(ctx)
		g, err := cl.claimByHistory(open, s, true)
		release()
		if err == nil || !errors.Is(context.Cause(open), storehealth.ErrRecovering) && !errors.Is(err, errHistoryChanged) {
			return g, err
		}
	}
	return Grant{}, context.Cause(ctx)
}

// claimByHistory claims a room that may not exist, after reading what became of the previous ones of its name.
func (cl *Claimer) claimByHistory(ctx context.Context, s *Start, ticket bool) (Grant, error) {
	began := time.Now()
	last, err := cl.historyOf(ctx, s.Room)
	switch {
	case !ticket, err == nil && last.lastUsed <= s.Made.After:
		req := snapshot.ClaimRequest{Room: s.Room, Mode: s.Mode, Floor: s.Floor}
		if ticket { // if this host pauses now, another may run the whole match
			req.Guard.Unseen = last.latest + 1
		}
		g, claimErr := cl.claimAs(ctx, s.Kind, req)
		if ticket && errors.Is(claimErr, snapshot.ErrNoRoom) {
			return Grant{}, errHistoryChanged
		}
		if err == nil && last.marks < MaxMarks && time.Since(began) < creationWindow {
			s.LastUsed = last.lastUsed
		}
		return g, claimErr
	case err != nil:
		return Grant{}, err
	case last.ended && s.Made.ByMessage:
		return Grant{}, snapshot.ErrNoRoom
	case last.ended:
		return Grant{}, ErrTicketsRoomEnded
	case s.Mode == wire.ModeCreate:
		return Grant{}, snapshot.ErrExists
	}
	return cl.claimFor(ctx, s.Kind, s.Room, wire.ModeJoin, s.Floor)
}

// claimFor claims a room as its kind requires. A room without durability ends with its instance, so an open record of
// one is left from a crash, and is closed first.
func (cl *Claimer) claimFor(ctx context.Context, k rooms.Kind, id wire.RoomID, mode wire.Mode, floor wire.Epoch) (Grant,
	error) {
	return cl.claimAs(ctx, k, snapshot.ClaimRequest{Room: id, Mode: mode, Floor: floor})
}

// claimAs is claimFor with a request, which may have a guard.
func (cl *Claimer) claimAs(ctx context.Context, k rooms.Kind, req snapshot.ClaimRequest) (Grant, error) {
	mode := req.Mode
	if k.Durability != rooms.None() {
		return cl.claimStored(ctx, req)
	}
	if mode == wire.ModeCreate {
		req.Mode = wire.ModeJoinOrCreate // a crashed instance's record does not count as a room
	}
	g, err := cl.Claim(ctx, req)
	if errors.Is(err, snapshot.ErrMissing) { // it had no state to lose
		if mode == wire.ModeJoin {
			return Grant{}, snapshot.ErrNoRoom
		}
		req.Mode = wire.ModeCreate
		if g, err = cl.Claim(ctx, req); errors.Is(err, snapshot.ErrExists) { // it was created just now
			req.Floor, req.Mode = 0, wire.ModeJoinOrCreate
			g, err = cl.Claim(ctx, req)
		}
	}
	for err == nil && !g.Created {
		if err = cl.cfg.BeforeReplace(k, g); err != nil {
			break
		}
		if err = cl.Tombstone(ctx, g.Claim); err != nil {
			break
		}
		if mode == wire.ModeJoin {
			return Grant{}, snapshot.ErrNoRoom
		}
		g, err = cl.Claim(ctx, req)
	}
	return g, err
}

// claimStored claims a room that should be in the store. If the store has lost the room, or an epoch that the caller
// has seen, another host may still have it in memory. That host gets time to write it again before the caller receives
// an error or an older state.
func (cl *Claimer) claimStored(ctx context.Context, req snapshot.ClaimRequest) (Grant, error) {
	req.Guard.Epoch = req.Floor
	if req.Mode == wire.ModeCreate && req.Floor == 0 { // it replaces a lost room, so ErrMissing means damage, which lasts
		return cl.Claim(ctx, req)
	}
	until := time.Now().Add(restoreTimeout)
	for range batch.Poll.Attempts(ctx) {
		if !time.Now().Before(until) {
			break
		}
		if g, err := cl.Claim(ctx, req); !errors.Is(err, snapshot.ErrMissing) {
			return g, err
		}
	}
	req.Guard.Epoch = 0
	if cl.cfg.Health.Loss.IsGivenUp(req.Floor) {
		req.Floor = 0
	}
	return cl.Claim(ctx, req)
}
