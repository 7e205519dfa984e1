package sqlitestore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// write is a request to store a checkpoint that covers the entries up to n or, if seq is 0, entries from number n.
type write struct {
	claim      snapshot.Claim
	seq, n     uint64
	checkpoint []byte
	entries    [][]byte
	invalid    error
}

// Save implements [snapshot.Store].
func (s *Store) Save(ctx context.Context, reqs []snapshot.SaveRequest) ([]error, error) {
	writes := make([]write, len(reqs))
	for i, r := range reqs {
		writes[i] = write{claim: r.Claim, seq: r.Seq, n: r.Journal, checkpoint: r.Data, invalid: r.Check(s.cfg.MaxBytes)}
	}
	return s.store(ctx, "save checkpoints", writes)
}

// Append implements [snapshot.Store].
func (s *Store) Append(ctx context.Context, reqs []snapshot.AppendRequest) ([]error, error) {
	writes := make([]write, len(reqs))
	for i, r := range reqs {
		writes[i] = write{claim: r.Claim, n: r.First, entries: r.Entries, invalid: r.Check()}
	}
	return s.store(ctx, "append to journals", writes)
}

// store makes writes durable: in this process's log if that takes them, and otherwise in their rooms' rows.
func (s *Store) store(ctx context.Context, what string, writes []write) ([]error, error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	verdicts, rest := make([]error, len(writes)), make([]int, 0, len(writes))
	for i := range writes {
		if verdicts[i] = writes[i].invalid; verdicts[i] == nil {
			rest = append(rest, i)
		}
	}
	if l := s.ownLog(); l != nil {
		var b *logBatch
		var taken []int
		b, taken, rest = l.add(writes, rest, verdicts)
		if isFull := l.isFull(); b != nil || isFull {
			s.tendIfDue(isFull)
		}
		if b != nil {
			if err := b.await(ctx); errors.Is(err, errLogEnded) {
				rest = slices.Sorted(slices.Values(append(rest, taken...)))
			} else if err != nil {
				return nil, fmt.Errorf("%s: %w", what, err)
			}
		}
	}
	if len(rest) == 0 {
		return verdicts, nil
	}
	results, err := s.each(ctx, what, len(rest), func(i int) wire.RoomID { return writes[rest[i]].claim.Room },
		func(tx *conn, i int) (error, error) { return s.writeRows(tx, &writes[rest[i]]) })
	if err != nil {
		return nil, err
	}
	for i, verdict := range results {
		verdicts[rest[i]] = verdict
	}
	return verdicts, nil
}

// ownLog returns the last log that this process has begun, or nil.
func (s *Store) ownLog() *ownLog {
	if s.hostLog == nil {
		return nil
	}
	return s.hostLog.own.Load()
}

// writeRows stores a write in its room's rows, and returns the room's result.
func (s *Store) writeRows(tx *conn, w *write) (verdict, err error) {
	d, verdict, err := readDraft(tx, w.claim)
	if verdict != nil || err != nil { // an outdated claim must not seal its successor's log
		return verdict, err
	}
	if released, err := s.release(tx, w.claim.Room, w.seq > d.seq); errors.Is(err, snapshot.ErrBehind) && w.seq == 0 {
		return fmt.Errorf("%w: %s", snapshot.ErrGap, err.Error()), nil
	} else if errors.Is(err, snapshot.ErrBehind) { // a repeated save
		return nil, nil
	} else if err != nil {
		return nil, err
	} else if released {
		if d, verdict, err = readDraft(tx, w.claim); verdict != nil || err != nil {
			return verdict, err
		}
	}
	verdict = d.apply(w, nil)
	if err := d.write(tx); err != nil {
		return nil, err
	}
	return verdict, s.hostLog.wrote(tx, d)
}

// release brings a room's rows up to date, and reports whether they may have changed. It must precede any use of the room's
// checkpoint or journal, and any change of its claim.
func (s *Store) release(tx *conn, room wire.RoomID, p purpose) (released bool, err error) {
	if released, err := s.hostLog.release(tx, room, p); released || err != nil {
		return released, err
	}
	return s.releaseFromSpool(tx, room)
}
