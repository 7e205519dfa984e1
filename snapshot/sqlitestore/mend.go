package sqlitestore

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// damagedDataTTL is how long data that Mend removed is kept for inspection.
const damagedDataTTL = 30 * 24 * time.Hour

// Mend implements [snapshot.Store].
func (s *Store) Mend(ctx context.Context, reqs []snapshot.MendRequest) ([]snapshot.MendResult, error) {
	out := make([]snapshot.MendResult, len(reqs))
	room := func(i int) wire.RoomID { return reqs[i].Claim.Room }
	verdicts, err := s.each(ctx, "repair rooms", len(reqs), room, func(tx *conn, i int) (_, err error) {
		if err := reqs[i].Check(); err != nil {
			return err, nil
		}
		out[i], err = s.mend(tx, reqs[i])
		return out[i].Err, err
	})
	if err != nil {
		return nil, err
	}
	for i, verdict := range verdicts {
		if verdict != nil {
			out[i] = snapshot.MendResult{Err: verdict}
		}
	}
	return out, nil
}

func (s *Store) mend(tx *conn, req snapshot.MendRequest) (res snapshot.MendResult, err error) {
	if verdict, err := checkClaim(tx, req.Claim, false); verdict != nil || err != nil {
		return snapshot.MendResult{Err: verdict}, err
	}
	if _, err := s.release(tx, req.Claim.Room, toReplace); err != nil {
		return res, err
	}
	if req.Entry > 0 {
		err = setEntriesAside(tx, req)
	} else {
		res.Err, err = setCheckpointAside(tx, req)
	}
	if err != nil || res.Err != nil {
		return res, err
	}
	if err := tx.Exec("UPDATE _witness SET entry = 0 WHERE name = ?", string(req.Claim.Room)); err != nil {
		return res, err
	}
	r, err := readRoom(tx, req.Claim.Room)
	if err != nil {
		return res, err
	}
	return snapshot.MendResult{Data: r.data, Journal: r.journal}, witness(tx, r.name, r.version())
}

// setCheckpointAside replaces the checkpoint with the previous one, at most once per claim.
func setCheckpointAside(tx *conn, req snapshot.MendRequest) (verdict, err error) {
	name, epoch := string(req.Claim.Room), int64(req.Claim.Epoch)
	var done, older bool
	err = tx.QueryRow("SELECT coalesce(mended = ?, 0), prev IS NOT NULL FROM room WHERE name = ?", epoch, name).Scan(&done, &older)
	switch {
	case err != nil || done:
		return nil, err
	case !older:
		return snapshot.ErrMissing, nil
	}
	return nil, inOrder(tx,
		statement{"DELETE FROM aside WHERE at < ?", []any{nowMS() - damagedDataTTL.Milliseconds()}},
		statement{"INSERT INTO aside (name, entry, at, data) SELECT name, 0, ?, data FROM room WHERE name = ?", []any{nowMS(), name}},
		statement{`UPDATE room SET data = prev, prev = NULL, mended = ?,
			base = coalesce((SELECT max(n) FROM journal WHERE journal.name = room.name), base) WHERE name = ?`, []any{epoch, name}},
		statement{"DELETE FROM journal WHERE name = ?", []any{name}},
	)
}

// setEntriesAside moves the journal's entries from req.Entry to the aside table. It does nothing if a later checkpoint
// already covers that entry.
func setEntriesAside(tx *conn, req snapshot.MendRequest) error {
	const where = " FROM journal WHERE name = ? AND n >= ? AND (SELECT base FROM room WHERE room.name = journal.name) < ?"
	name, from := string(req.Claim.Room), int64(req.Entry)
	return inOrder(tx,
		statement{"INSERT INTO aside (name, entry, at, data) SELECT name, n, ?, entry" + where, []any{nowMS(), name, from, from}},
		statement{"DELETE" + where, []any{name, from, from}},
	)
}

type statement struct {
	text string
	args []any
}

func inOrder(tx *conn, all ...statement) error {
	for _, s := range all {
		if err := tx.Exec(s.text, s.args...); err != nil {
			return err
		}
	}
	return nil
}
