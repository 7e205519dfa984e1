package memstore

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storedump"
)

var _ storedump.Target = (*Client)(nil)

// AddMissing implements storedump.Target.
func (c *Client) AddMissing(ctx context.Context, records []storedump.Record) error {
	_, err := call(ctx, c, "AddMissing", func(s *Store) (none struct{}, _ error) {
		d := s.data
		for _, record := range records {
			switch r := record.(type) {
			case storedump.Reminder:
				key := reminderKey{r.Room, r.Incarnation}
				if stored := d.reminders[key]; stored.At.IsZero() {
					d.reminders[key] = snapshot.Reminder{Room: r.Room, Incarnation: r.Incarnation, At: r.At, Data: r.Data}
				} else if r.At.Before(stored.At) {
					stored.At = r.At
					d.reminders[key] = stored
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
				return none, fmt.Errorf("cannot add a record of type %T", record)
			}
		}
		return none, nil
	})
	return err
}

// ReplaceRooms implements storedump.Target.
func (c *Client) ReplaceRooms(ctx context.Context, rooms []storedump.Replacement) ([]bool, error) {
	return call(ctx, c, "ReplaceRooms", func(s *Store) (replaced []bool, _ error) {
		for _, with := range rooms {
			r, seen, stored := with.Room, with.Seen, cmp.Or(s.data.rooms[with.Room.Claim.Room], new(Room))
			same := stored.Claim.Epoch == seen.Epoch && stored.Seq <= seen.Seq && stored.Journal.Last() <= seen.Entry && (seen.Closed || !stored.Closed)
			if replaced = append(replaced, same); same {
				s.put(Room{
					Claim: r.Claim, Holder: r.Holder, Closed: !r.Closed.IsZero(), Seq: r.Seq, Data: r.Data, Note: r.Note, Noted: r.Noted,
					Journal: snapshot.Journal{Base: r.Base, Entries: with.Entries}, created: r.Created, reclaimed: r.Owed,
				})
			}
		}
		return replaced, nil
	})
}
