package redisstore

import (
	"context"
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// claimRounds limits the attempts to claim a room whose holder's lease has ended, when other processes keep claiming it
// first.
const claimRounds = 3

// Claim implements [snapshot.Store] in one round trip. Rooms that others hold need two more: the first reads the
// holders' leases, which may be on other nodes of a Cluster; if a lease has ended, the second claims again, with the
// observed nonce as proof. No multi-node transaction is needed, because an ended lease never restarts: as long as the
// room is claimed under that nonce, its holder has no lease.
func (s *Store) Claim(ctx context.Context, reqs []snapshot.ClaimRequest) ([]snapshot.ClaimResult, error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	out := make([]snapshot.ClaimResult, len(reqs))
	errs := newOutcome(len(reqs))
	var left []attempt
	for i, r := range reqs {
		if err := r.Check(); err != nil {
			errs.answer(i, err)
		} else {
			left = append(left, attempt{index: i})
		}
	}
	for round := 0; len(left) > 0; round++ {
		var held []attempt
		for len(left) > 0 {
			n := min(len(left), batch)
			held = append(held, s.claimBatch(ctx, reqs, left[:n], out, errs)...)
			left = left[n:]
		}
		if round+1 < claimRounds {
			left = s.claimable(ctx, held, errs)
		}
	}
	if err := errs.callError(); err != nil {
		return nil, fmt.Errorf("claim rooms: %w", err)
	}
	for i, err := range errs.errs {
		if err != nil {
			out[i] = snapshot.ClaimResult{Err: err}
		}
	}
	return out, nil
}

// attempt is a claim in progress for one room.
type attempt struct {
	index  int
	proof  string          // nonce of a claim whose lease has ended, or ""
	holder snapshot.Holder // the current holder, once known
}

// claimBatch claims one pipeline of rooms, and returns those that others hold.
func (s *Store) claimBatch(ctx context.Context, reqs []snapshot.ClaimRequest, left []attempt, out []snapshot.ClaimResult, errs *outcome) []attempt {
	calls := make([]*call, len(left))
	ended := s.ended.list()
	var probed, guarded bool
	for i, t := range left {
		r := reqs[t.index]
		args := []any{string(r.Holder), uint64(r.Nonce), modeWord(r), uint64(r.Floor), uint64(r.Incarnation), t.proof, "",
			r.Restore, r.Guard.Beat, r.Guard.Server, uint64(r.Guard.Epoch), uint64(r.Guard.Unseen)}
		for _, h := range ended {
			args = append(args, string(h))
		}
		calls[i] = &call{script: claimScript, keys: s.roomKeys(r.Room), args: args}
		if r.Guard.Process == "" {
			continue
		}
		beat := beatKey("{"+s.cfg.Prefix+"}", r.Guard.Process)
		if !probed {
			probed, guarded = true, s.canGuard(ctx, beat)
		}
		if guarded {
			calls[i].keys = append(calls[i].keys, beat)
		}
	}
	s.runClaims(ctx, calls)
	s.completeJournals(ctx, calls)
	var held []attempt
	for i, t := range left {
		s.slots.observe(calls[i])
		f := calls[i].fields()
		switch word := f.text(); word {
		case "OK":
			errs.answer(t.index, nil)
			out[t.index] = claimed(reqs[t.index], f)
		case "HELD":
			e := &snapshot.HeldError{Holder: snapshot.Holder(f.text()), Epoch: wire.Epoch(f.number())}
			held = append(held, attempt{index: t.index, holder: e.Holder, proof: f.text()})
			errs.answer(t.index, e)
		default:
			errs.answer(t.index, f.wordError(word))
		}
		if f.err != nil {
			errs.unknown(t.index, f.err)
		}
	}
	return held
}

func claimed(r snapshot.ClaimRequest, f *fields) snapshot.ClaimResult {
	c := snapshot.Claim{Room: r.Room, Nonce: r.Nonce}
	c.Incarnation = wire.Incarnation(f.number())
	c.Epoch = wire.Epoch(f.number())
	return snapshot.ClaimResult{Claim: c, Created: f.flag(), Journal: f.journal(), Note: f.note(), Data: f.bytes()}
}

// claimable returns the held rooms whose holder's lease has ended.
func (s *Store) claimable(ctx context.Context, held []attempt, errs *outcome) []attempt {
	if len(held) == 0 {
		return nil
	}
	seen := make(map[snapshot.Holder]bool)
	var holders []snapshot.Holder
	for _, t := range held {
		if !seen[t.holder] {
			seen[t.holder] = true
			holders = append(holders, t.holder)
		}
	}
	ended, failed := s.probe(ctx, holders)
	var again []attempt
	for _, t := range held {
		if err := failed[t.holder]; err != nil {
			errs.unknown(t.index, fmt.Errorf("look up lease of %s: %w", t.holder, err))
		} else if ended[t.holder] {
			again = append(again, t)
		}
	}
	return again
}

func modeWord(r snapshot.ClaimRequest) string {
	switch r.Mode {
	case wire.ModeJoin:
		return "join"
	case wire.ModeCreate:
		if r.Reserve {
			return "reserve"
		}
		return "create"
	default:
		return "either"
	}
}

var words = map[string]error{
	"OK":      nil,
	"NOROOM":  snapshot.ErrNoRoom,
	"EXISTS":  snapshot.ErrExists,
	"LOST":    snapshot.ErrMissing,
	"MISSING": snapshot.ErrMissing,
	"FENCED":  snapshot.ErrFenced,
	"GAP":     snapshot.ErrGap,
	"FULL":    snapshot.ErrTooBig,

	"ROLLBACK": fmt.Errorf("%w: redis may have lost writes since the last heartbeat", snapshot.ErrUnknown),
}

var errScriptAnswer = errors.New("unexpected script reply")
