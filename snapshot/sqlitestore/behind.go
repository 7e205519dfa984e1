package sqlitestore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// A room is behind if it is in a log that lacks batches, or if its journal is shorter than its witness or its checksums allow.
// The store leaves such a room as it is, so the evidence survives any restart, and a log that is put back makes it whole again.
// Only what replaces or gives up its state ends that: a checkpoint, a close, Mend, Repair and AcceptLoss.

// purpose says why a transaction brings a room's rows up to date.
type purpose bool

const (
	toContinue purpose = false // it fails with snapshot.ErrBehind if the room is behind
	toReplace  purpose = true
)

var errJournalDamaged = fmt.Errorf("%w: %w", snapshot.ErrBehind, damagef("a room's journal lacks entries"))

// behindInRows records that a room's journal is damaged, and returns the room's result.
func (s *Store) behindInRows(room wire.RoomID) error {
	s.damage.rewound(room)
	s.behind.addRoom(room, false, errJournalDamaged)
	return errJournalDamaged
}

// findBehindInLogs adds the rooms of all logs that lack batches to found.
func (s *Store) findBehindInLogs(ctx context.Context, found *damageLog) error {
	return despiteFlushes(func(missed missedFiles) error {
		return s.viewRooms(ctx, func(tx *conn, l layout, _ confiner) error {
			if l < withLogs {
				return nil
			}
			drafts, err := selectDrafts(tx, "_logged", "TRUE")
			if err != nil {
				return err
			}
			return s.logs.replay(tx, drafts, found, missed)
		})
	})
}

// Behind returns the rooms that calls and [Store.Verify] have found to be behind, sorted, and the cause for the first. It leaves
// out those that have been mended since, by any process, except that it checks only up to the first that is still behind.
func (s *Store) Behind(ctx context.Context) (rooms []wire.RoomID, cause, err error) {
	for rooms = s.behind.names(); len(rooms) > 0; {
		loaded, err := s.Load(ctx, rooms[:min(len(rooms), batch)])
		if err != nil {
			return nil, nil, err
		}
		var still []wire.RoomID
		for i, l := range loaded {
			if behind, ok := errors.AsType[behindError](l.Err); !ok {
				s.behind.forget(rooms[i])
			} else if still = append(still, rooms[i]); cause == nil {
				cause = behind.error
			}
		}
		if rooms = append(still, rooms[len(loaded):]...); cause != nil {
			break
		}
	}
	return rooms, cause, nil
}

// behindError is the result of loading a room that is behind. Readers treat it like one that is lost.
type behindError struct{ error }

func (e behindError) Unwrap() []error { return []error{e.error, snapshot.ErrMissing} }

// AcceptLoss lets the rooms that are known to be behind go on from the state that they have. It returns their number, and has no
// default timeout.
func (s *Store) AcceptLoss(ctx context.Context) (int, error) {
	found := new(damageLog)
	if err := s.findBehindInLogs(ctx, found); err != nil {
		return 0, fmt.Errorf("read the hosts' logs: %w", err)
	}
	known, _, err := s.Behind(ctx)
	if err != nil {
		return 0, err
	}
	rooms := slices.Compact(slices.Sorted(slices.Values(append(known, found.names()...))))
	for step := range slices.Chunk(rooms, batch) {
		err := s.eachRoom(ctx, "give up the lost writes", step, func(tx *conn, room wire.RoomID) error {
			r, err := readRoom(tx, room)
			if err == nil {
				_, err = s.current(tx, r, toReplace)
			}
			return err
		})
		if err != nil {
			return 0, err
		}
	}
	return len(rooms), nil
}
