package access

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"

	"github.com/limpet-games/limpet/snapshot"
)

// Export returns a store's bans and maintenance, for [Import]. Equal rules give equal bytes. Neither function needs keys:
// what the store has encrypted stays so.
func Export(ctx context.Context, store snapshot.Tables) ([]byte, error) {
	t, err := store.Table(ctx, table, 0)
	if err != nil {
		return nil, fmt.Errorf("read the bans: %w", err)
	}
	return json.Marshal(exported(t))
}

type exported struct {
	Revision uint64            `json:"revision"`
	Rows     map[string][]byte `json:"rows,omitempty"`
}

// Import brings a store that no host uses up to date with exported rules, unless its own are newer. If mayLift is set, it also
// removes the rules that they lack. It returns the number of changes.
func Import(ctx context.Context, store snapshot.Tables, data []byte, mayLift bool) (int, error) {
	if len(data) == 0 {
		return 0, nil
	}
	var later exported
	if err := json.Unmarshal(data, &later); err != nil {
		return 0, fmt.Errorf("decode the bans: %w", err)
	}
	t, err := store.Table(ctx, table, 0)
	if err != nil || t.Revision >= later.Revision {
		return 0, err
	}
	changes := map[string][]byte{}
	for row, rule := range later.Rows {
		if !bytes.Equal(rule, t.Rows[row]) {
			changes[row] = rule
		}
	}
	for row := range t.Rows {
		if mayLift && later.Rows[row] == nil {
			changes[row] = nil
		}
	}
	return len(changes), store.ChangeTable(ctx, table, t.Revision, later.Revision, changes)
}

// Table is the name of the store's table with the rules.
const Table = table
