package sqlitestore

import (
	"context"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// HandOff implements [snapshot.Store].
func (s *Store) HandOff(ctx context.Context, reqs []snapshot.HandOffRequest) ([]snapshot.HandOffResult, error) {
	out := make([]snapshot.HandOffResult, len(reqs))
	room := func(i int) wire.RoomID { return reqs[i].Claim.Room }
	verdicts, err := s.each(ctx, "hand off rooms", len(reqs), room, func(tx *conn, i int) (_, err error) {
		if err := reqs[i].Check(s.cfg.MaxBytes); err != nil {
			return err, nil
		}
		out[i], err = s.handOff(tx, reqs[i])
		return out[i].Err, err
	})
	if err != nil {
		return nil, err
	}
	for i, verdict := range verdicts {
		if verdict != nil {
			out[i] = snapshot.HandOffResult{Err: verdict}
		}
	}
	return out, nil
}

func (s *Store) handOff(tx *conn, req snapshot.HandOffRequest) (snapshot.HandOffResult, error) {
	r, err := readRoom(tx, req.Claim.Room)
	if err != nil {
		return snapshot.HandOffResult{}, err
	}
	next := snapshot.Claim{Room: req.Claim.Room, Incarnation: wire.Incarnation(r.incarnation), Nonce: req.Nonce}
	switch {
	case r.epoch < int64(req.Claim.Epoch):
		return snapshot.HandOffResult{Err: snapshot.ErrMissing}, nil
	case r.closed > 0:
		return snapshot.HandOffResult{Err: snapshot.ErrFenced}, nil
	case r.nonce == int64(req.Nonce) && r.holder == string(req.Holder): // a retry
		next.Epoch = wire.Epoch(r.epoch)
		return snapshot.HandOffResult{Claim: next}, nil
	case r.epoch != int64(req.Claim.Epoch) || r.nonce != int64(req.Claim.Nonce):
		return snapshot.HandOffResult{Err: snapshot.ErrFenced}, nil
	}
	if r, err = s.current(tx, r, req.Seq > 0); err != nil {
		return snapshot.HandOffResult{}, err
	}
	if req.Seq > 0 {
		if err := truncate(tx, req.Claim.Room, req.Journal); err != nil {
			return snapshot.HandOffResult{}, err
		}
		r.data, r.journal = notNull(req.Data), r.journal.After(req.Journal)
	}
	raised := max(r.epoch, nowMS()) + 1
	next.Epoch = wire.Epoch(raised)
	err = tx.Exec(`UPDATE room SET epoch = ?, nonce = ?, created = 0, holder = ?, seq = ?, base = ?,
		prev = iif(?, data, prev), data = ? WHERE name = ?`,
		raised, int64(req.Nonce), string(req.Holder), int64(req.Seq), int64(r.journal.Base), req.Seq > 0, r.data, string(req.Claim.Room))
	if err != nil {
		return snapshot.HandOffResult{}, err
	}
	r.epoch, r.seq = raised, int64(req.Seq)
	return snapshot.HandOffResult{Claim: next}, witness(tx, r.name, r.version())
}

// Hold implements [snapshot.Store].
func (s *Store) Hold(ctx context.Context, reqs []snapshot.HoldRequest) ([]error, error) {
	room := func(i int) wire.RoomID { return reqs[i].Claim.Room }
	return s.each(ctx, "hold claims", len(reqs), room, func(tx *conn, i int) (error, error) {
		r := reqs[i]
		if err := r.Check(); err != nil {
			return err, nil
		}
		if verdict, err := checkClaim(tx, r.Claim, false); verdict != nil || err != nil {
			return verdict, err
		}
		var old string
		err := tx.QueryRow("SELECT holder FROM room WHERE name = ?", string(r.Claim.Room)).Scan(&old)
		if err != nil {
			return nil, err
		}
		before, had, _ := snapshot.Holder(old).Split()
		process, count, _ := r.Holder.Split()
		switch {
		case before != process:
			return snapshot.ErrFenced, nil
		case had >= count:
			return nil, nil
		}
		return nil, tx.Exec("UPDATE room SET holder = ? WHERE name = ?", string(r.Holder), string(r.Claim.Room))
	})
}
