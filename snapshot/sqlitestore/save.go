package sqlitestore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Note implements [snapshot.Store].
func (s *Store) Note(ctx context.Context, reqs []snapshot.NoteRequest) ([]error, error) {
	room := func(i int) wire.RoomID { return reqs[i].Claim.Room }
	return s.each(ctx, "store notes", len(reqs), room, func(tx *conn, i int) (error, error) {
		r := reqs[i]
		if err := r.Check(); err != nil {
			return err, nil
		}
		if verdict, err := checkClaim(tx, r.Claim, false); verdict != nil || err != nil {
			return verdict, err
		}
		return nil, tx.Exec("UPDATE room SET noted = ?, note = ? WHERE name = ? AND noted < ?",
			int64(r.Number), r.Note, string(r.Claim.Room), int64(r.Number))
	})
}

// Close implements [snapshot.Store] by writing tombstones. It also deletes expired tombstones.
func (s *Store) Close(ctx context.Context, reqs []snapshot.CloseRequest) ([]error, error) {
	swept := false
	room := func(i int) wire.RoomID { return reqs[i].Claim.Room }
	return s.each(ctx, "close rooms", len(reqs), room, func(tx *conn, i int) (error, error) {
		c := reqs[i].Claim
		if err := c.Check(); err != nil {
			return err, nil
		}
		if !swept && !s.damage.blocking.Load() {
			swept = true
			if err := tx.Exec(expireTombstones, nowMS()-tombstone.Milliseconds(), expireAtOnce+len(reqs)); err != nil {
				return nil, err
			}
		}
		if verdict, err := checkClaim(tx, c, true); verdict != nil || err != nil {
			return verdict, err
		}
		if _, err := s.release(tx, c.Room, toReplace); err != nil {
			return nil, err
		}
		err := tx.Exec("UPDATE room SET closed = ?, base = 0, noted = 0, note = NULL, data = NULL, prev = NULL WHERE name = ? AND closed = 0", nowMS(), string(c.Room))
		if err == nil {
			err = witness(tx, c.Room, version{int64(c.Incarnation), int64(c.Epoch), closedSeq, 0})
		}
		if err != nil {
			return nil, err
		}
		return nil, dropJournal(tx, c.Room)
	})
}

// Check implements [snapshot.Store].
func (s *Store) Check(ctx context.Context, claims []snapshot.Claim) ([]error, error) {
	out := make([]error, len(claims))
	err := s.viewRooms(ctx, func(q *conn, _ layout, confine confiner) (err error) {
		for i := 0; i < len(claims) && err == nil; i++ {
			if out[i] = claims[i].Check(); out[i] == nil {
				out[i], err = checkClaim(q, claims[i], false)
			}
			if err != nil {
				out[i], err = confine(claims[i].Room, err)
			}
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("check claims: %w", err)
	}
	return out, nil
}

// checkClaim returns nil, ErrFenced or ErrMissing for a claim. If the room is closed it returns ErrFenced unless
// closedToo is set.
func checkClaim(q *conn, c snapshot.Claim, closedToo bool) (verdict, err error) {
	var epoch, nonce, closed int64
	err = q.QueryRow("SELECT epoch, nonce, closed FROM room WHERE name = ?", string(c.Room)).Scan(&epoch, &nonce, &closed)
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return snapshot.ErrMissing, nil
	case err != nil:
		return nil, err
	case epoch < int64(c.Epoch):
		return snapshot.ErrMissing, nil
	case epoch != int64(c.Epoch) || nonce != int64(c.Nonce) || closed > 0 && !closedToo:
		return snapshot.ErrFenced, nil
	}
	return nil, nil
}
