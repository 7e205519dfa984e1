package redisstore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/limpet-games/limpet/snapshot"
)

// Redis serves nobody else while a script runs. So the scripts that load and claim a room return only a short journal, and
// the number of entries in place of a longer one, which is then read in pages.

// journalPage is the number of entries that one command reads. They are at most as large as the largest checkpoint.
const journalPage = (16 << 20) / snapshot.MaxEntryBytes

var errJournalChanged = errors.New("the room was saved or claimed while its journal was read")

// readLongJournal completes the reply of a load or a claim that has a number in place of its entries.
func (s *Store) readLongJournal(ctx context.Context, c *call) error {
	reply, _ := c.cmd.Val().([]any)
	at := slices.IndexFunc(reply, func(v any) bool { _, isNumber := v.(int64); return isNumber })
	if at < 0 || c.cmd.Err() != nil {
		return nil
	}
	room, epoch, base, count := c.keys[0], reply[2], reply[at-1], reply[at].(int64)
	entries, err := s.readEntries(ctx, room, count)
	if err != nil {
		return err
	}
	// Under one claim and one base, a journal only grows.
	now, err := s.client.HMGet(ctx, room, "epoch", "jbase").Result()
	if err != nil {
		return fmt.Errorf("read journal: %w", err)
	}
	if now[1] == nil {
		now[1] = "0"
	}
	if now[0] != epoch || now[1] != base || int64(len(entries)) != count {
		return errJournalChanged
	}
	reply[at] = entries
	return nil
}

// readEntries returns the first entries of a room's journal, or fewer if it has not that many.
func (s *Store) readEntries(ctx context.Context, room string, count int64) (entries []any, err error) {
	for from := int64(0); from < count; from += journalPage {
		page, err := s.client.LRange(ctx, room+journalOf, from, min(from+journalPage, count)-1).Result()
		if err != nil {
			return nil, fmt.Errorf("read journal: %w", err)
		}
		for _, e := range page {
			entries = append(entries, e)
		}
	}
	return entries, nil
}

// maxReloads is how often a load starts over because the room has changed.
const maxReloads = 3

// completeJournals reads the long journals of loads or claims. Both may be repeated.
func (s *Store) completeJournals(ctx context.Context, calls []*call) {
	for _, c := range calls {
		err := s.readLongJournal(ctx, c)
		for tries := 0; errors.Is(err, errJournalChanged) && tries < maxReloads; tries++ {
			s.pipeline(ctx, []*call{c})
			err = s.readLongJournal(ctx, c)
		}
		if err != nil {
			c.cmd.SetErr(explained(err))
		}
	}
}
