package sqlitestore

import (
	"context"
	"errors"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Claim implements [snapshot.Store].
func (s *Store) Claim(ctx context.Context, reqs []snapshot.ClaimRequest) ([]snapshot.ClaimResult, error) {
	out := make([]snapshot.ClaimResult, len(reqs))
	room := func(i int) wire.RoomID { return reqs[i].Room }
	verdicts, err := s.each(ctx, "claim rooms", len(reqs), room, func(tx *conn, i int) (_, err error) {
		if err := reqs[i].Check(); err != nil {
			return err, nil
		}
		out[i], err = s.claim(tx, reqs[i])
		return out[i].Err, err
	})
	if err != nil {
		return nil, err
	}
	for i, verdict := range verdicts {
		if verdict != nil {
			out[i] = snapshot.ClaimResult{Err: verdict}
		}
	}
	return out, nil
}

func (s *Store) claim(tx *conn, req snapshot.ClaimRequest) (snapshot.ClaimResult, error) {
	r, err := readRoom(tx, req.Room)
	if errors.Is(err, errOutdated) && supersedes(req, r.witness) {
		s.damage.add(err)
	} else if err != nil {
		return snapshot.ClaimResult{}, err
	}
	restored := req.Restore && r.epoch == int64(req.Floor)+1
	if r.epoch > 0 && r.nonce == int64(req.Nonce) && (r.holder == string(req.Holder) || restored) {
		if r, err = s.current(tx, r, purpose(req.Restore)); err != nil {
			return snapshot.ClaimResult{}, err
		}
		return claimAgain(tx, req, r)
	}
	if r.epoch > 0 && uint64(r.epoch) < uint64(req.Guard.Epoch) {
		return snapshot.ClaimResult{Err: snapshot.ErrMissing}, nil
	}
	if r.closed > 0 && req.Guard.Unseen > 0 && uint64(r.incarnation) >= uint64(req.Guard.Unseen) {
		return snapshot.ClaimResult{Err: snapshot.ErrNoRoom}, nil
	}
	r.owed = r.stateless()
	fresh, refusal := verdict(r, req)
	if refusal != nil {
		return snapshot.ClaimResult{Err: refusal}, nil
	}
	if r.open() && !req.Restore && r.holder != string(req.Holder) {
		gone, err := s.ended(tx, snapshot.Holder(r.holder))
		if err != nil {
			return snapshot.ClaimResult{}, err
		}
		if !gone {
			held := &snapshot.HeldError{Holder: snapshot.Holder(r.holder), Epoch: wire.Epoch(r.epoch)}
			return snapshot.ClaimResult{Err: held}, nil
		}
	}
	if r.owed && !fresh && req.Incarnation == 0 {
		return snapshot.ClaimResult{Err: snapshot.ErrMissing}, nil
	}
	if r, err = s.current(tx, r, purpose(req.Restore)); err != nil {
		return snapshot.ClaimResult{}, err
	}
	r.epoch = max(r.epoch, int64(req.Floor), nowMS()) + 1
	if req.Restore {
		r.epoch = int64(req.Floor) + 1
	}
	r.nonce, r.holder, r.created = int64(req.Nonce), string(req.Holder), fresh
	if fresh {
		r.incarnation, r.data, r.note, r.journal = int64(req.Incarnation), nil, nil, snapshot.Journal{}
		r.owed = req.Incarnation > 0 || req.Reserve
		if r.incarnation == 0 {
			r.incarnation = r.epoch
		}
	}
	if err := takeRoom(tx, req.Room, r, fresh); err != nil {
		return snapshot.ClaimResult{}, err
	}
	r.seq, r.closed = 0, 0
	return r.claimed(), witness(tx, req.Room, r.version())
}

// claimAgain handles the retry of a claim that was already granted.
func claimAgain(tx *conn, req snapshot.ClaimRequest, r row) (snapshot.ClaimResult, error) {
	if r.closed > 0 {
		return snapshot.ClaimResult{Err: snapshot.ErrNoRoom}, nil
	}
	if r.holder != string(req.Holder) {
		if err := tx.Exec("UPDATE room SET holder = ? WHERE name = ?", string(req.Holder), string(req.Room)); err != nil {
			return snapshot.ClaimResult{}, err
		}
	}
	return r.claimed(), nil
}

// verdict reports whether a claim creates the room, or why it is rejected regardless of the holder.
func verdict(r row, req snapshot.ClaimRequest) (fresh bool, refusal error) {
	if want, floor := int64(req.Incarnation), int64(req.Floor); want > 0 {
		switch {
		case req.Restore && (r.epoch < floor || r.epoch == floor && r.closed == 0):
			return r.incarnation != want || !r.open(), nil
		case r.incarnation > want || r.incarnation == want && !r.open():
			return false, snapshot.ErrNoRoom
		case req.Restore:
			return false, snapshot.ErrFenced
		}
		return r.incarnation < want, nil
	}
	fresh = !r.open() || r.owed && req.Mode == wire.ModeCreate
	switch {
	case r.epoch == 0 && req.Floor > 0 && req.Mode != wire.ModeCreate: // the room is known to have existed
		return false, snapshot.ErrMissing
	case !fresh && req.Mode == wire.ModeCreate:
		return false, snapshot.ErrExists
	case fresh && req.Mode == wire.ModeJoin:
		return false, snapshot.ErrNoRoom
	}
	return fresh, nil
}

func takeRoom(tx *conn, room wire.RoomID, r row, fresh bool) error {
	if !fresh {
		return tx.Exec("UPDATE room SET epoch = ?, nonce = ?, created = 0, holder = ?, seq = 0 WHERE name = ?",
			r.epoch, r.nonce, r.holder, string(room))
	}
	if err := dropJournal(tx, room); err != nil {
		return err
	}
	return tx.Exec(`INSERT INTO room (name, incarnation, epoch, nonce, created, holder, seq, closed, owed, data)
		VALUES (?, ?, ?, ?, 1, ?, 0, 0, ?, NULL)
		ON CONFLICT (name) DO UPDATE SET incarnation = excluded.incarnation, epoch = excluded.epoch, nonce = excluded.nonce,
			created = 1, holder = excluded.holder, seq = 0, closed = 0, owed = excluded.owed, base = 0, noted = 0, note = NULL, data = NULL, prev = NULL`,
		string(room), r.incarnation, r.epoch, r.nonce, r.holder, r.owed)
}

func (r *row) claimed() snapshot.ClaimResult {
	return snapshot.ClaimResult{Claim: r.claim(), Created: r.created, Data: r.data, Journal: r.journal, Note: r.note}
}

// supersedes reports whether a claim comes from a running instance that has all that a room had at v.
func supersedes(req snapshot.ClaimRequest, v version) bool {
	return req.Restore && int64(req.Floor) >= v.epoch && v.seq != closedSeq
}
