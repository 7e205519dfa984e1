package lossguard

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storeloss"
	"github.com/limpet-games/limpet/wire"
)

// A room that the store lacks, or has in an earlier state, may be whole in a backup. Whatever it confirmed from now on would fork
// its history. So it does not start, is not created, and is not reported as absent, until the loss is settled.

// ErrAwaitsRestore refuses a room that may be behind.
var ErrAwaitsRestore = errors.New("the server has lost data, and the room is unavailable until an operator restores it")

// Purpose says what a claim is for.
type Purpose uint8

// The purposes.
const (
	Command  Purpose = iota // an operator's, who may claim a room that the store lacks, and so restore single rooms
	StartNew                // a room that no earlier one with stored state can have preceded under its name
	StartAny                // any other
)

// Claims tells a Guard about the claims that it checks.
type Claims interface {
	Purpose(wire.RoomID) Purpose
	Load(context.Context, wire.RoomID) (snapshot.LoadResult, error)
}

// Pass returns ErrAwaitsRestore if a claim is for a room that may be behind. It waits until the guard can tell.
func (l *Guard) Pass(ctx context.Context, id wire.RoomID, claims Claims) error {
	if !isDone(l.read) {
		l.signal()
	}
	for _, known := range []chan struct{}{l.read, l.backups.decision()} {
		select {
		case <-known:
		case <-ctx.Done():
		}
		if !isDone(known) {
			return context.Cause(ctx)
		}
	}
	if l.backups.doubt() != nil {
		return ErrAwaitsRestore
	}
	loss, isOpen := l.open()
	if !isOpen {
		return nil
	}
	purpose := claims.Purpose(id)
	if purpose == StartNew {
		return nil
	}
	stored, err := claims.Load(ctx, id)
	switch isAbsent := stored.Claim.Epoch == 0; {
	case err != nil:
		return err
	case errors.Is(stored.Err, snapshot.ErrUnknown):
		return stored.Err
	case purpose == Command && (isAbsent || stored.Closed):
		return nil
	case isAbsent, loss.Older && !isWrittenSince(stored, loss.Lacks):
		return ErrAwaitsRestore
	}
	return nil
}

// isWrittenSince reports whether a room was claimed or saved at a time or later. Epochs follow the clock.
func isWrittenSince(l snapshot.LoadResult, t time.Time) bool {
	if !time.UnixMilli(int64(l.Claim.Epoch)).Before(t) {
		return true
	}
	c, err := envelope.Open(l.Claim.Room.Kind(), l.Data, l.Journal)
	return l.Err == nil && err == nil && !c.At.Before(t)
}

// maxDamaged limits the damaged rooms that wait in the record. Further ones wait too, and enter it when they are requested later.
const maxDamaged = 1000

// MayMend reports whether a room may go on from the state before its damage. If not, it records that the room waits for a restore.
func (l *Guard) MayMend(ctx context.Context, room wire.RoomID, entry uint64) (may bool) {
	if l.cfg.Disposable {
		return true
	}
	err := l.sync(ctx, func(loss *storeloss.Loss, _ snapshot.Beat) error {
		if may = loss.Damaged[room].Settled; !may && len(loss.Waiting()) < maxDamaged {
			loss.Damaged[room] = storeloss.Damage{Entry: entry}
		}
		return nil
	})
	if err != nil {
		l.cfg.Log.Warn().Err(err).Str("room", string(room)).Msg("failed to record a damaged room")
	}
	return may && err == nil
}

// Loaded forgets the damage of a room that has started, so that a later one is not taken for settled.
func (l *Guard) Loaded(ctx context.Context, room wire.RoomID) {
	l.mu.Lock()
	_, wasDamaged := l.known.Damaged[room]
	l.mu.Unlock()
	if !wasDamaged {
		return
	}
	if err := l.forget(ctx, room); err != nil {
		l.cfg.Log.Warn().Err(err).Str("room", string(room)).Msg("failed to record that a damaged room is mended")
	}
}

func (l *Guard) forget(ctx context.Context, mended ...wire.RoomID) error {
	return l.sync(ctx, func(loss *storeloss.Loss, _ snapshot.Beat) error {
		for _, room := range mended {
			delete(loss.Damaged, room)
		}
		return nil
	})
}

// checkedAtOnce is the number of damaged rooms that a host reads again in each Interval.
const checkedAtOnce = 4

// forgetMended ends the wait of rooms that an operator has closed, archived or replaced. It takes a few in turn.
func (l *Guard) forgetMended(ctx context.Context) error {
	waiting := l.waiting()
	if len(waiting) == 0 {
		return nil
	}
	from := int(time.Now().Unix()) * checkedAtOnce % len(waiting)
	some := slices.Concat(waiting[from:], waiting[:from])[:min(len(waiting), checkedAtOnce)]
	stored, err := l.cfg.Store.Load(ctx, some)
	var mended []wire.RoomID
	for i, s := range stored {
		if s.Err == nil {
			_, s.Err = envelope.Open(some[i].Kind(), s.Data, s.Journal)
		}
		if s.Err == nil || errors.Is(s.Err, snapshot.ErrNoRoom) {
			mended = append(mended, some[i])
		}
	}
	if len(mended) == 0 {
		return err
	}
	return l.forget(ctx, mended...)
}
