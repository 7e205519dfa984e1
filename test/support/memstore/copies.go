package memstore

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// PutCopies implements snapshot.Copies.
func (c *Client) PutCopies(ctx context.Context, copies []snapshot.Copy) error {
	copies = slices.Clone(copies)
	return exec(ctx, c, "PutCopies", func(s *Store) error {
		for _, put := range copies {
			all := slices.DeleteFunc(s.copies(put.Room), func(old snapshot.Copy) bool { return old.Key == put.Key })
			if len(put.Data) > 0 {
				put.Expires, put.Data = time.UnixMilli(put.Expires.UnixMilli()), bytes.Clone(put.Data)
				all = append(all, put)
			}
			s.data.copies[put.Room] = all
		}
		return nil
	})
}

// ListCopies implements snapshot.Copies.
func (c *Client) ListCopies(ctx context.Context, rooms []wire.RoomID) ([][]snapshot.Copy, error) {
	return call(ctx, c, "ListCopies", func(s *Store) ([][]snapshot.Copy, error) {
		all := make([][]snapshot.Copy, len(rooms))
		for i, room := range rooms {
			all[i] = s.copies(room)
			for n := range all[i] {
				all[i][n].Data = nil
			}
		}
		return all, nil
	})
}

// LoadCopy implements snapshot.Copies.
func (c *Client) LoadCopy(ctx context.Context, of snapshot.Copy) ([]byte, error) {
	return call(ctx, c, "LoadCopy", func(s *Store) ([]byte, error) {
		for _, kept := range s.copies(of.Room) {
			if kept.Key == of.Key {
				return bytes.Clone(kept.Data), nil
			}
		}
		return nil, snapshot.ErrNoCopy
	})
}

// copies returns a new list of the room's copies that have not expired.
func (s *Store) copies(room wire.RoomID) []snapshot.Copy {
	now := s.clock()
	return slices.DeleteFunc(slices.Clone(s.data.copies[room]), func(c snapshot.Copy) bool { return !c.Expires.After(now) })
}
