package deploycheck

import (
	"context"
	"encoding/json"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/snapshot"
)

// The store's table has a record for each change of build whose hosts wait at their gates. It only saves them from rehearsing side by side, so
// nothing is wrong if it is lost.
const (
	tableName = "rehearsals"
	// keptFor is how long a record outlasts its last change.
	keptFor = time.Hour
)

// A record is the state of a build's rehearsal. The host that rehearses rewrites it at every poll, also after a refusal.
type record struct {
	Host directory.NodeID `json:"host"`
	Beat uint64           `json:"beat"` // counts the writes, so that others need not trust that host's clock
	Time time.Time        `json:"time"`

	Rooms   int    `json:"rooms,omitempty"`   // loaded so far
	Failure string `json:"failure,omitempty"` // why the last attempt could not finish
	Refusal string `json:"refusal,omitempty"`
	Passed  bool   `json:"passed,omitempty"`

	acceptID string // see change.id; not stored
}

// table is one revision of the table.
type table struct {
	store    snapshot.Tables
	revision uint64
	records  map[string]record // by change.key
}

// readTable takes an unreadable record, such as one that a retired key has sealed, for an abandoned one.
func readTable(ctx context.Context, store snapshot.Tables) (table, error) {
	raw, err := store.Table(ctx, tableName, 0)
	if err != nil && raw.Revision == 0 {
		return table{}, err
	}
	t := table{store, raw.Revision, map[string]record{}}
	for id, row := range raw.Rows {
		var r record
		if json.Unmarshal(row, &r) != nil {
			r = record{}
		}
		t.records[id] = r
	}
	return t, nil
}

// write sets a build's record and deletes those that have expired, unless the table has changed.
func (t table) write(ctx context.Context, id string, r record) error {
	rows := map[string][]byte{}
	for other, old := range t.records {
		if r.Time.Sub(old.Time) > keptFor {
			rows[other] = nil
		}
	}
	var err error
	if rows[id], err = json.Marshal(r); err != nil {
		return err
	}
	return t.store.ChangeTable(ctx, tableName, t.revision, t.revision+1, rows)
}
