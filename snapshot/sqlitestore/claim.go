package sqlitestore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// row is a row of the room table. Its epoch is 0 if the room does not exist.
type row struct {
	name               string
	incarnation, epoch int64
	nonce              int64
	created            bool // the current claim created the room
	holder             string
	seq, closed        int64
	base               int64 // last journal entry that the checkpoint covers
	note               []byte
	data               []byte
	hasData            bool
	hasJournal         bool
	owed               bool // see schema
	spooled            bool // seq, base, data and the journal may be outdated
}

func (r *row) open() bool { return r.epoch > 0 && r.closed == 0 }

// stateless reports whether the room was lost and reclaimed, and has saved nothing since.
func (r *row) stateless(j snapshot.Journal) bool {
	return r.owed && r.open() && !r.hasData && j.Last() == 0
}

const (
	roomColumns = `SELECT name, incarnation, epoch, nonce, created, holder, seq, closed, base, note, data, data IS NOT NULL, owed,
		EXISTS (SELECT 1 FROM journal WHERE journal.name = room.name), `
	selectRooms = roomColumns + "EXISTS (SELECT 1 FROM spooled WHERE spooled.name = room.name) FROM room WHERE name "
	// selectOlderRooms is for a file without a spool.
	selectOlderRooms = roomColumns + "FALSE FROM room WHERE name "
)

// scan reads a result of selectRooms.
func (r *row) scan(from interface{ Scan(...any) error }) error {
	err := from.Scan(&r.name, &r.incarnation, &r.epoch, &r.nonce, &r.created, &r.holder, &r.seq, &r.closed, &r.base, &r.note,
		&r.data, &r.hasData, &r.owed, &r.hasJournal, &r.spooled)
	if r.hasData && r.data == nil {
		r.data = []byte{}
	}
	return err
}

func readRoom(q *conn, room wire.RoomID) (r row, err error) {
	if err = r.scan(q.QueryRow(selectRooms+"= ?", string(room))); errors.Is(err, sql.ErrNoRows) {
		return row{}, nil
	}
	return r, err
}

// current returns a room's row once it is up to date.
func (s *Store) current(tx *conn, r row) (row, error) {
	if !r.spooled {
		return r, nil
	}
	if err := s.write.spool.release(tx, wire.RoomID(r.name)); err != nil {
		return r, err
	}
	return readRoom(tx, wire.RoomID(r.name))
}

// Claim implements [snapshot.Store].
func (s *Store) Claim(ctx context.Context, reqs []snapshot.ClaimRequest) ([]snapshot.ClaimResult, error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	out := make([]snapshot.ClaimResult, len(reqs))
	err := s.batches(ctx, len(reqs), func(tx *conn, i int) error {
		if err := reqs[i].Check(); err != nil {
			out[i].Err = err
			return nil
		}
		r, err := s.claim(tx, reqs[i])
		out[i] = r
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("claim rooms: %w", err)
	}
	return out, nil
}

// batches calls f for each request, in as few changes as possible.
func (s *Store) batches(ctx context.Context, n int, f func(tx *conn, i int) error) error {
	for from := 0; from < n; from += batch {
		to := min(from+batch, n)
		err := s.commit(ctx, &change{rooms: to - from, apply: func(tx *conn) error {
			for i := from; i < to; i++ {
				if err := f(tx, i); err != nil {
					return err
				}
			}
			return nil
		}})
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) claim(tx *conn, req snapshot.ClaimRequest) (snapshot.ClaimResult, error) {
	r, err := readRoom(tx, req.Room)
	if err != nil {
		return snapshot.ClaimResult{}, err
	}
	restored := req.Restore && r.epoch == int64(req.Floor)+1
	if r.epoch > 0 && r.nonce == int64(req.Nonce) && (r.holder == string(req.Holder) || restored) {
		if r, err = s.current(tx, r); err != nil {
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
	if r.owed {
		journal, err := readJournal(tx, req.Room, r.base)
		if err != nil {
			return snapshot.ClaimResult{}, err
		}
		r.owed = r.stateless(journal)
	}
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
	if r, err = s.current(tx, r); err != nil {
		return snapshot.ClaimResult{}, err
	}
	r.epoch = max(r.epoch, int64(req.Floor), nowMS()) + 1
	if req.Restore {
		r.epoch = int64(req.Floor) + 1
	}
	r.nonce, r.holder, r.created = int64(req.Nonce), string(req.Holder), fresh
	if fresh {
		r.incarnation, r.data, r.note, r.base = int64(req.Incarnation), nil, nil, 0
		r.owed = req.Incarnation > 0
		if r.incarnation == 0 {
			r.incarnation = r.epoch
		}
	}
	if err := takeRoom(tx, req.Room, r, fresh); err != nil {
		return snapshot.ClaimResult{}, err
	}
	return claimed(tx, req, r)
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
	return claimed(tx, req, r)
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

func claimed(tx *conn, req snapshot.ClaimRequest, r row) (snapshot.ClaimResult, error) {
	journal, err := readJournal(tx, req.Room, r.base)
	return snapshot.ClaimResult{
		Claim: snapshot.Claim{
			Room: req.Room, Incarnation: wire.Incarnation(r.incarnation),
			Epoch: wire.Epoch(r.epoch), Nonce: snapshot.Nonce(r.nonce),
		},
		Created: r.created,
		Data:    r.data,
		Journal: journal,
		Note:    r.note,
	}, err
}
