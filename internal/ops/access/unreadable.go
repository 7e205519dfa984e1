package access

import (
	"context"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// A host that lacks a checkpoint key cannot read some rows. That lifts no ban which the host knows. But a host that has
// just started knows none, and passes on a revision with too few rows. So of two copies of a revision, the larger counts.

// request is the request of callRules.
type request struct {
	Update
	Count *int `json:"count,omitempty"` // of the sender's rows
}

func (r *Rules) count() int {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return len(r.rows)
}

// gainsFromLocked reports whether an update fits the rules, and is newer or more complete.
func (r *Rules) gainsFromLocked(n Update) bool {
	switch {
	case n.Rows == nil:
		return false
	case n.From != nil:
		return *n.From == r.revision && n.Revision > r.revision
	case n.Revision == r.revision:
		return len(n.Rows) > len(r.rows)
	}
	return n.Revision > r.revision
}

// readTable returns the store's table, with this host's version of each row that it cannot read. It may omit the rows of
// the revision known.
func (k *Keeper) readTable(ctx context.Context, known uint64) (snapshot.Table, error) {
	if !k.read.Load() { // the rules may have come from a node with other keys
		known = 0
	}
	t, err := k.cfg.Store.Table(ctx, table, known)
	if err != nil && t.Revision == 0 {
		return t, err
	}
	for row, data := range t.Rows {
		if snapshot.KeyOf(data) != "" { // this host has no keys
			delete(t.Rows, row)
			err = snapshot.ErrNoKey
		}
	}
	if err != nil {
		k.cfg.Cluster.Log.Error().Str("error", wire.Clip(err.Error(), 200)).Msg("cannot read some bans")
		if err := k.fillIn(ctx, t); err != nil {
			return t, err
		}
	}
	k.read.Store(true)
	return t, nil
}

// fillIn adds this host's version of the rows that the store has and t lacks.
func (k *Keeper) fillIn(ctx context.Context, t snapshot.Table) error {
	raw := k.cfg.Store
	if s, ok := raw.(snapshot.Store); ok {
		raw = snapshot.Unsealed(s)
	}
	stored, err := raw.Table(ctx, table, 0)
	if err != nil {
		return err
	}
	if stored.Revision != t.Revision || t.Rows == nil {
		return snapshot.ErrTableChanged
	}
	for row, data := range k.rules.complete().Rows {
		if stored.Rows[row] != nil && t.Rows[row] == nil {
			t.Rows[row] = data
		}
	}
	return nil
}
