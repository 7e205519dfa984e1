package sqlitestore

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// List implements [snapshot.Store], in name order. The cursor is the last name returned. A room whose row is unreadable is
// listed with its name alone.
func (s *Store) List(ctx context.Context, cursor string, most int) ([]snapshot.Entry, string, error) {
	var page []snapshot.Entry
	most = min(max(most, 1), 1000)
	err := s.viewRooms(ctx, func(tx *conn, l layout, confine confiner) error {
		names, err := l.readNames(tx, cursor, most)
		if err != nil {
			return err
		}
		if page, err = readPage(tx, cursor, most); err != nil && !isDamage(err) {
			return err
		}
		if slices.EqualFunc(page, names, func(e snapshot.Entry, name wire.RoomID) bool { return e.Claim.Room == name }) {
			return nil
		}
		page = nil
		for _, name := range names {
			r, err := l.readRoom(tx, name)
			e := snapshot.Entry{Claim: r.claim(), Holder: snapshot.Holder(r.holder), Closed: r.closed > 0, Bytes: int64(len(r.data))}
			if verdict, err := confine(name, err); err != nil {
				return err
			} else if verdict != nil {
				e = snapshot.Entry{Claim: snapshot.Claim{Room: name}}
			}
			page = append(page, e)
		}
		return nil
	})
	if err != nil {
		return nil, "", fmt.Errorf("list rooms: %w", err)
	}
	if len(page) == 0 {
		return nil, "", nil
	}
	return page, string(page[len(page)-1].Claim.Room), nil
}

// readNames returns the next names that the index of rooms or the witnesses have. A damaged index is no error if all rooms
// have a witness.
func (l layout) readNames(tx *conn, after string, most int) ([]wire.RoomID, error) {
	names, indexErr := column[wire.RoomID](tx, "SELECT name FROM room WHERE name > ? ORDER BY name LIMIT +?", after, most)
	if l < withWitnesses {
		return names, indexErr
	}
	if indexErr != nil {
		var complete bool
		if err := tx.QueryRow(selectAllWitnessed).Scan(&complete); !complete || !isDamage(indexErr) {
			return nil, cmp.Or(err, indexErr)
		}
	}
	witnessed, err := column[wire.RoomID](tx, "SELECT name FROM _witness WHERE name > ? ORDER BY name LIMIT +?", after, most)
	if err != nil {
		return nil, err
	}
	// An outdated page can hold names that are out of order.
	names = slices.DeleteFunc(append(names, witnessed...), func(name wire.RoomID) bool { return string(name) <= after })
	slices.Sort(names)
	names = slices.Compact(names)
	return names[:min(len(names), most)], nil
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
