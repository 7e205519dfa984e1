// Package storeloss keeps the record that a store has lost its data. While that is open, hosts create no room that the store
// lacks, because a backup may have it. A restore or an operator settles it.
package storeloss

import (
	"context"
	"encoding/json"
	"hash/fnv"
	"time"

	"github.com/limpet-games/limpet/snapshot"
)

// Table has one row, of the same name. It is not sealed, because it must be readable with any checkpoint keys.
const Table = "loss"

// Record says that a store has taken the place of another, without its data. It is a stored format. It applies only while
// the store has the ID that it names, so no restore brings it back.
type Record struct {
	Store uint32    `json:"store"` // see ID
	Was   uint32    `json:"was"`   // the store that had the data, or 0 if no host has seen the loss
	Since time.Time `json:"since"`
	// Settled means that what the store still lacks is given up.
	Settled bool `json:"accepted,omitempty"`
	// Restored means that a restore has settled it.
	Restored bool `json:"restored,omitempty"`
}

// ID hashes a store's [snapshot.Beat.Mark] to the size that gossip carries. It is never 0.
func ID(mark string) uint32 {
	sum := fnv.New32a()
	_, _ = sum.Write([]byte(mark))
	return max(1, sum.Sum32())
}

// IsOpen reports whether the store with an ID awaits a restore.
func (r Record) IsOpen(id uint32) bool { return r.Store == id && !r.Settled }

// Read returns the record, and the revision of its table. The record is zero if there is none that is readable.
func Read(ctx context.Context, store snapshot.Tables) (r Record, revision uint64, err error) {
	t, err := store.Table(ctx, Table, 0)
	if json.Unmarshal(t.Rows[Table], &r) != nil {
		r = Record{}
	}
	return r, t.Revision, err
}

// Write replaces the record, unless its table has changed since the revision.
func (r Record) Write(ctx context.Context, store snapshot.Tables, revision uint64) error {
	row, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return store.ChangeTable(ctx, Table, revision, revision+1, map[string][]byte{Table: row})
}
