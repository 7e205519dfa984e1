package redisstore

import (
	"context"
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/snapshot"
)

// Save implements [snapshot.Store] in one round trip.
func (s *Store) Save(ctx context.Context, reqs []snapshot.SaveRequest) ([]error, error) {
	return s.each(ctx, "save checkpoints", len(reqs), func(i int) (*call, error) {
		r := &reqs[i]
		if err := r.Check(s.cfg.MaxBytes); err != nil {
			return nil, err
		}
		c := newCall(saveScript, s.roomKeys(r.Claim.Room), r.Claim, r.Seq, len(r.Data), r.Journal)
		s.addData(c, r.Claim, r.Seq, r.Data)
		return c, nil
	})
}

// Append implements [snapshot.Store] in one round trip.
func (s *Store) Append(ctx context.Context, reqs []snapshot.AppendRequest) ([]error, error) {
	return s.each(ctx, "append to journals", len(reqs), func(i int) (*call, error) {
		r := &reqs[i]
		if err := r.Check(); err != nil {
			return nil, err
		}
		c := newCall(appendScript, s.roomKeys(r.Claim.Room), r.Claim, r.First, snapshot.MaxJournalEntries)
		for _, e := range r.Entries {
			c.args = append(c.args, e)
		}
		c.pack()
		return c, nil
	})
}

// Note implements [snapshot.Store] in one round trip.
func (s *Store) Note(ctx context.Context, reqs []snapshot.NoteRequest) ([]error, error) {
	return s.each(ctx, "store notes", len(reqs), func(i int) (*call, error) {
		r := &reqs[i]
		if err := r.Check(); err != nil {
			return nil, err
		}
		return newCall(noteScript, []string{s.roomKey(r.Claim.Room)}, r.Claim, r.Number, r.Note), nil
	})
}

// Close implements [snapshot.Store] by writing tombstones, in one round trip.
func (s *Store) Close(ctx context.Context, reqs []snapshot.CloseRequest) ([]error, error) {
	return s.each(ctx, "close rooms", len(reqs), func(i int) (*call, error) {
		of := reqs[i].Claim
		if err := of.Check(); err != nil {
			return nil, err
		}
		return newCall(closeScript, s.roomKeys(of.Room), of, tombstone.Milliseconds()), nil
	})
}

// Check implements [snapshot.Store] in one round trip.
func (s *Store) Check(ctx context.Context, claims []snapshot.Claim) ([]error, error) {
	return s.each(ctx, "check claims", len(claims), func(i int) (*call, error) {
		if err := claims[i].Check(); err != nil {
			return nil, err
		}
		return newCall(checkScript, []string{s.roomKey(claims[i].Room)}, claims[i]), nil
	})
}

// Hold implements [snapshot.Store] in one round trip.
func (s *Store) Hold(ctx context.Context, reqs []snapshot.HoldRequest) ([]error, error) {
	return s.each(ctx, "hold claims", len(reqs), func(i int) (*call, error) {
		r := &reqs[i]
		if err := r.Check(); err != nil {
			return nil, err
		}
		process, count, _ := r.Holder.Split()
		return newCall(holdScript, []string{s.roomKey(r.Claim.Room)}, r.Claim, process, count), nil
	})
}

// each runs one call per room, in pipelines. Each call returns a status.
func (s *Store) each(ctx context.Context, what string, n int, build func(i int) (*call, error)) ([]error, error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	o := newOutcome(n)
	all := make([]*call, 0, min(n, batch))
	index := make([]int, 0, min(n, batch))
	flush := func() {
		s.pipeline(ctx, all)
		for k, c := range all {
			o.word(index[k], c)
		}
		all, index = all[:0], index[:0]
	}
	for i := range n {
		c, err := build(i)
		if err != nil {
			o.answer(i, err)
			continue
		}
		all, index = append(all, c), append(index, i)
		if len(all) == batch {
			flush()
		}
	}
	flush()
	// The outage of a shard fails only its rooms, even if the call has no others, or writers would slow down for all shards.
	if err := o.callError(); err != nil && !errors.Is(err, errShardDown) {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	return o.errs, nil
}

// word records the reply of a script that returns only a status.
func (o *outcome) word(i int, c *call) {
	word, err := c.word()
	if err != nil {
		o.unknown(i, err)
		return
	}
	if err, ok := words[word]; ok {
		o.answer(i, err)
	} else {
		o.unknown(i, fmt.Errorf("%w: %q", errScriptAnswer, word))
	}
}
