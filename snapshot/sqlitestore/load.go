package sqlitestore

import (
	"context"
	"fmt"
	"strings"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Load implements [snapshot.Store].
func (s *Store) Load(ctx context.Context, rooms []wire.RoomID) ([]snapshot.LoadResult, error) {
	out := make([]snapshot.LoadResult, len(rooms))
	err := s.view(ctx, func(tx *conn) error {
		err := tx.Exec("BEGIN") // keeps a room's checkpoint and journal consistent
		defer rollback(tx)
		query, hasSpool := selectRooms, true
		if s.write == nil && err == nil {
			err = tx.QueryRow(selectHasSpool).Scan(&hasSpool)
		}
		if !hasSpool {
			query = selectOlderRooms
		}
		var spooled []loadedRows
		for from := 0; from < len(rooms) && err == nil; from += loadBatch {
			err = load(tx, query, rooms[from:min(from+loadBatch, len(rooms))], out[from:], &spooled)
		}
		if err == nil && len(spooled) > 0 {
			err = addSpooled(tx, spooled)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("load rooms: %w", err)
	}
	return out, nil
}

// loadBatch is the number of rooms that share a query, which costs more than a row.
const loadBatch = 32

// load reads the rows of rooms into out, and adds those that may be outdated to spooled.
func load(tx *conn, query string, rooms []wire.RoomID, out []snapshot.LoadResult, spooled *[]loadedRows) error {
	names := make([]any, len(rooms))
	for i, room := range rooms {
		names[i], out[i].Err = string(room), snapshot.ErrNoRoom
	}
	rows := tx.Query(query+"IN (?"+strings.Repeat(", ?", len(rooms)-1)+")", names...)
	defer rows.Close()
	for r := new(row); rows.Next(); {
		err := r.scan(rows)
		for i := 0; i < len(rooms) && err == nil; i++ {
			if string(rooms[i]) == r.name && r.epoch > 0 {
				if out[i], err = r.result(tx); r.spooled {
					*spooled = append(*spooled, loadedRows{&out[i], uint64(r.seq)})
				}
			}
		}
		if err != nil {
			return err
		}
	}
	return rows.Err()
}

func (r *row) result(tx *conn) (l snapshot.LoadResult, err error) {
	room := wire.RoomID(r.name)
	l = snapshot.LoadResult{
		Claim: snapshot.Claim{
			Room: room, Incarnation: wire.Incarnation(r.incarnation),
			Epoch: wire.Epoch(r.epoch), Nonce: snapshot.Nonce(r.nonce),
		},
		Holder: snapshot.Holder(r.holder), Closed: r.closed > 0, Data: r.data, Note: r.note,
	}
	if l.Journal.Base = uint64(r.base); r.hasJournal {
		l.Journal, err = readJournal(tx, room, r.base)
	}
	if r.stateless(l.Journal) {
		l.Err = snapshot.ErrMissing
	}
	return l, err
}

// List implements [snapshot.Store], in name order. The cursor is the last name returned.
func (s *Store) List(ctx context.Context, cursor string, most int) ([]snapshot.Entry, string, error) {
	var page []snapshot.Entry
	err := s.view(ctx, func(c *conn) (err error) {
		page, err = readPage(c, cursor, min(max(most, 1), 1000))
		return err
	})
	if err != nil {
		return nil, "", fmt.Errorf("list rooms: %w", err)
	}
	if len(page) == 0 {
		return nil, "", nil
	}
	return page, string(page[len(page)-1].Claim.Room), nil
}

func readPage(c *conn, after string, most int) (page []snapshot.Entry, err error) {
	rows := c.Query(`SELECT name, incarnation, epoch, nonce, holder, closed, coalesce(length(data), 0)
		FROM room WHERE name > ? ORDER BY name LIMIT +?`, after, most)
	defer rows.Close()
	for rows.Next() {
		var name, holder string
		var incarnation, epoch, nonce, closed, bytes int64
		if err := rows.Scan(&name, &incarnation, &epoch, &nonce, &holder, &closed, &bytes); err != nil {
			return nil, err
		}
		page = append(page, snapshot.Entry{
			Claim: snapshot.Claim{
				Room: wire.RoomID(name), Incarnation: wire.Incarnation(incarnation),
				Epoch: wire.Epoch(epoch), Nonce: snapshot.Nonce(nonce),
			},
			Holder: snapshot.Holder(holder), Closed: closed > 0, Bytes: bytes,
		})
	}
	return page, rows.Err()
}
