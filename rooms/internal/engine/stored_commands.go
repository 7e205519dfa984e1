package engine

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// These commands are for rooms that no host runs, because they can't run or because nobody uses them.
// They need nothing but the claim in the store, so any host can carry them out. A host that still
// holds the room finds that its claim is over.

const (
	storedTries = 5 // while others ask for the room, and so claim it
	maxAsides   = 1000
)

// onStored calls do with the current claim of a room, and again if somebody claimed the room meanwhile.
func (h *Host) onStored(ctx context.Context, id wire.RoomID, do func(snapshot.Claim) error) error {
	for try := 1; ; try++ {
		c, err := h.storedClaim(ctx, id)
		if err == nil {
			err = do(c)
		}
		switch {
		case err == nil:
			h.Forget(id)
			return nil
		case !errors.Is(err, snapshot.ErrFenced):
			return storedRefusal(err)
		case try >= storedTries:
			return &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: "the room keeps starting meanwhile: ask again"}
		}
		sleep(ctx, maxClaimRetry)
	}
}

// storedClaim returns the current claim of a room, whether or not its state can be read.
func (h *Host) storedClaim(ctx context.Context, id wire.RoomID) (snapshot.Claim, error) {
	all, err := snapshot.Unsealed(h.cfg.Store).Load(ctx, []wire.RoomID{id})
	switch {
	case err != nil:
		return snapshot.Claim{}, err
	case all[0].Closed:
		return snapshot.Claim{}, snapshot.ErrNoRoom
	case errors.Is(all[0].Err, snapshot.ErrMissing) && all[0].Claim.Epoch > 0: // only its checkpoint is lost
		return all[0].Claim, nil
	}
	return all[0].Claim, all[0].Err
}

func storedRefusal(err error) error {
	switch {
	case errors.Is(err, snapshot.ErrNoRoom):
		return wire.Refuse(wire.CodeNoRoom, "the store has no such room")
	case errors.Is(err, snapshot.ErrExists):
		return wire.Refuse(wire.CodeRoomExists, "the room has begun anew: close it, or set it aside, first")
	case errors.Is(err, snapshot.ErrUnsaved):
		return wire.Refuse(wire.CodeBadRequest, "nothing of the room is saved: close it")
	case errors.Is(err, snapshot.ErrBadRequest):
		return wire.Refuse(wire.CodeBadRequest, err.Error())
	}
	return wire.Refuse(wire.CodeUnavailable, err.Error())
}

// CloseStored ends a room that no host runs.
func (h *Host) CloseStored(ctx context.Context, id wire.RoomID, reason string) error {
	free, err := h.takeCommandSlot()
	if err != nil {
		return err
	}
	defer free()
	var unknown error // why the outcome of a close is not known
	err = h.onStored(ctx, id, func(c snapshot.Claim) error {
		all, err := h.cfg.Store.Load(ctx, []wire.RoomID{id})
		if err == nil && !snapshot.IsAside(id) {
			err = h.archives.writeStored(ctx, all[0])
		}
		if err != nil {
			return err
		}
		word, err := h.closes.ask(ctx, snapshot.CloseRequest{Claim: c})
		if err != nil || errors.Is(word, snapshot.ErrUnknown) {
			unknown = errors.Join(err, word)
		}
		return errors.Join(err, word)
	})
	if unknown != nil {
		return wire.Refuse(wire.CodeTimeout, "the store has not confirmed the close: "+unknown.Error())
	}
	if err == nil {
		h.log.Info().Str("room", string(id)).Str("reason", reason).Msg("operator closed a room that no host ran")
	}
	return err
}

// SetAside keeps what is saved of a room that no host runs under another name, and ends the room.
func (h *Host) SetAside(ctx context.Context, id wire.RoomID, reason string) (as wire.RoomID, err error) {
	free, err := h.takeCommandSlot()
	if err != nil {
		return "", err
	}
	defer free()
	if snapshot.IsAside(id) {
		return "", wire.Refuse(wire.CodeBadRequest, "the room is set aside already")
	}
	err = h.onStored(ctx, id, func(c snapshot.Claim) (err error) {
		as, err = snapshot.SetAside(ctx, h.cfg.Store, c, noHolder(h.cfg.Node), reason)
		return err
	})
	if err == nil {
		h.log.Info().Str("room", string(id)).Str("as", string(as)).Str("reason", reason).Msg("operator set a room aside")
	}
	return as, err
}

// PutBack makes a room of what was set aside under a name, and returns the room's.
func (h *Host) PutBack(ctx context.Context, as wire.RoomID) (wire.RoomID, error) {
	free, err := h.takeCommandSlot()
	if err != nil {
		return "", err
	}
	defer free()
	if !snapshot.IsAside(as) {
		return "", wire.Refuse(wire.CodeBadRequest, "want the name under which a room was set aside, as limpet set-aside "+
			"lists it")
	}
	id, err := snapshot.PutBack(ctx, h.cfg.Store, as, noHolder(h.cfg.Node), newNonce())
	if err != nil {
		return "", storedRefusal(err)
	}
	h.Forget(id)
	h.log.Info().Str("room", string(id)).Str("from", string(as)).Msg("operator put a room back")
	return id, nil
}

// Asides lists rooms that were set aside, at most maxAsides.
func (h *Host) Asides(ctx context.Context) ([]snapshot.Kept, error) {
	free, err := h.takeCommandSlot()
	if err != nil {
		return nil, err
	}
	defer free()
	all, err := snapshot.ListAside(ctx, h.cfg.Store, maxAsides)
	if err != nil {
		return nil, storedRefusal(err)
	}
	return all, nil
}

// Forget lets a room, and rooms of its kind, start here as if none had failed. It reports whether the room was known to
// be broken.
func (h *Host) Forget(id wire.RoomID) (knew bool) {
	_, knew = h.breakdowns.get(id)
	h.breakdowns.remove(id)
	h.quarantine.forget(id)
	return knew
}

// reportWithin bounds the question to the store whether rooms are still broken.
const reportWithin = 500 * time.Millisecond

// BrokenRoom is a room that a host holds and can't run.
type BrokenRoom struct {
	Room  wire.RoomID
	Why   string // as players are told
	Cause string
	Since time.Time
}

// BrokenRooms returns the last rooms, at most limit, that this host holds and can't run. Rooms that others have closed
// or taken meanwhile are left out, unless the store does not answer.
func (h *Host) BrokenRooms(limit int) []BrokenRoom {
	all := h.breakdowns.all()
	all = all[max(0, len(all)-limit):]
	if len(all) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(h.runCtx(), reportWithin)
	defer cancel()
	claims := make([]snapshot.Claim, len(all))
	for i, b := range all {
		claims[i] = b.claim
	}
	words, err := h.cfg.Store.Check(ctx, claims)
	var broken []BrokenRoom
	for i, b := range all {
		if err == nil && errors.Is(words[i], snapshot.ErrFenced) {
			h.breakdowns.remove(b.claim.Room)
			continue
		}
		broken = append(broken, BrokenRoom{Room: b.claim.Room, Why: b.text, Cause: b.cause,
			Since: b.since.Truncate(time.Millisecond)})
	}
	return broken
}
