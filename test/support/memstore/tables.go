package memstore

import (
	"bytes"
	"context"
	"maps"

	"github.com/limpet-games/limpet/snapshot"
)

// Table implements snapshot.Tables.
func (c *Client) Table(ctx context.Context, name string, known uint64) (snapshot.Table, error) {
	if err := snapshot.CheckTable(name, nil); err != nil {
		return snapshot.Table{}, err
	}
	return call(ctx, c, "Table", func(s *Store) (snapshot.Table, error) {
		t := s.data.tables[name]
		out := snapshot.Table{Revision: t.Revision, Rows: map[string][]byte{}}
		if t.Revision != known {
			for row, data := range t.Rows {
				out.Rows[row] = bytes.Clone(data)
			}
		}
		return out, nil
	})
}

// ChangeTable implements snapshot.Tables.
func (c *Client) ChangeTable(ctx context.Context, name string, from, to uint64, rows map[string][]byte) error {
	if err := snapshot.CheckTable(name, rows); err != nil {
		return err
	}
	return exec(ctx, c, "ChangeTable", func(s *Store) error {
		t := s.data.tables[name]
		if t.Revision != from {
			return snapshot.ErrTableChanged
		}
		next := snapshot.Table{Revision: to, Rows: make(map[string][]byte, len(t.Rows)+len(rows))}
		maps.Copy(next.Rows, t.Rows)
		for row, data := range rows {
			if len(data) == 0 {
				delete(next.Rows, row)
			} else {
				next.Rows[row] = bytes.Clone(data)
			}
		}
		s.data.tables[name] = next
		return nil
	})
}
