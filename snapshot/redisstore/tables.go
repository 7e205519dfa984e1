package redisstore

import (
	"context"
	"fmt"

	"github.com/limpet-games/limpet/snapshot"
)

func (s *Store) ownTag() string { return "{" + s.cfg.Prefix + "}" }

func (s *Store) tableKeys(name string) []string { return taggedTables{s, s.ownTag()}.keys(name) }

// Table implements [snapshot.Tables].
func (s *Store) Table(ctx context.Context, name string, known uint64) (snapshot.Table, error) {
	return taggedTables{s, s.ownTag()}.Table(ctx, name, known)
}

// ChangeTable implements [snapshot.Tables].
func (s *Store) ChangeTable(ctx context.Context, name string, from, to uint64, rows map[string][]byte) error {
	return taggedTables{s, s.ownTag()}.ChangeTable(ctx, name, from, to, rows)
}

// Shards implements storeloss.Sharded. On a Cluster, it returns tables in the slots of the store ID.
func (s *Store) Shards() (all []snapshot.Tables) {
	for _, tag := range s.markTags() {
		if tag != s.ownTag() {
			all = append(all, taggedTables{s, tag})
		}
	}
	return all
}

// taggedTables are the tables under one hash tag.
type taggedTables struct {
	store *Store
	tag   string
}

func (in taggedTables) keys(name string) []string { return []string{in.tag + ":table:" + name} }

func (in taggedTables) Table(ctx context.Context, name string, known uint64) (t snapshot.Table, err error) {
	if err := snapshot.CheckTable(name, nil); err != nil {
		return t, err
	}
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	c := &call{script: tableScript, keys: in.keys(name), args: []any{known}}
	in.store.pipeline(ctx, []*call{c})
	list, err := c.cmd.StringSlice()
	if err != nil {
		return t, fmt.Errorf("read table %s: %w", name, err)
	}
	t.Rows = make(map[string][]byte, len(list)/2)
	for i := 0; i+1 < len(list); i += 2 {
		t.Rows[list[i]] = []byte(list[i+1])
	}
	if at, ok := t.Rows[""]; ok {
		delete(t.Rows, "")
		t.Revision, err = parse(string(at))
	}
	return t, err
}

func (in taggedTables) ChangeTable(ctx context.Context, name string, from, to uint64, rows map[string][]byte) error {
	if err := snapshot.CheckTable(name, rows); err != nil {
		return err
	}
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	c := &call{script: changeTableScript, keys: in.keys(name), args: []any{from, to}}
	for row, data := range rows {
		c.args = append(c.args, row, data)
	}
	c.pack()
	in.store.pipeline(ctx, []*call{c})
	switch word, err := c.word(); {
	case err != nil:
		return fmt.Errorf("change table %s: %w", name, err)
	case word != "OK":
		return snapshot.ErrTableChanged
	}
	return nil
}
