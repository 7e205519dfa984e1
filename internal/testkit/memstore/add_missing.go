package memstore

import (
	"context"
	"fmt"
	"slices"

	"github.com/limpet-games/limpet/internal/storedump"
	"github.com/limpet-games/limpet/snapshot"
)

var _ storedump.Target = (*Client)(nil)

// AddMissing implements storedump.Target.
func (c *Client) AddMissing(ctx context.Context, records []storedump.Record) (int, error) {
	return call(ctx, c, "AddMissing", func(s *Store) (added int, _ error) {
		d := s.data
		var entries [][]byte
		for _, record := range records {
			switch r := record.(type) {
			case storedump.Entry:
				entries = append(entries, r.Data)
			case storedump.Room:
				if stored := d.rooms[r.Claim.Room]; stored == nil || stored.Claim.Epoch < r.Claim.Epoch || stored.stateless() {
					s.put(Room{
						Claim: r.Claim, Holder: r.Holder, Closed: !r.Closed.IsZero(), Seq: r.Seq, Data: r.Data, Note: r.Note, Noted: r.Noted,
						Journal: snapshot.Journal{Base: r.Base, Entries: entries}, created: r.Created, reclaimed: r.Owed,
					})
					added++
				}
				entries = nil
			case storedump.Reminder:
				if key := (reminderKey{r.Room, r.Incarnation}); d.reminders[key].At.IsZero() {
					d.reminders[key] = snapshot.Reminder{Room: r.Room, Incarnation: r.Incarnation, At: r.At, Data: r.Data}
				}
			case storedump.Receipts:
				if !slices.ContainsFunc(d.receipts[r.Room], func(b snapshot.ReceiptBatch) bool { return b.ID == r.ID }) {
					d.receipts[r.Room] = append(slices.Clip(d.receipts[r.Room]), r.ReceiptBatch)
				}
			case storedump.Copy:
				if !slices.ContainsFunc(d.copies[r.Room], func(c snapshot.Copy) bool { return c.Key == r.Key }) {
					d.copies[r.Room] = append(slices.Clip(d.copies[r.Room]), snapshot.Copy(r))
				}
			case storedump.Lease:
				if _, known := d.leases[r.Holder]; !known {
					d.leases[r.Holder] = r.Expires
				}
			default:
				return added, fmt.Errorf("cannot add a record of type %T", record)
			}
		}
		return added, nil
	})
}
