package redisstore

import (
	"context"
	_ "embed" // the scripts
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

var (
	//go:embed scripts/add_receipts.lua
	addReceiptsSource string
	//go:embed scripts/list_receipts.lua
	listReceiptsSource string

	addReceiptsScript  = redis.NewScript(addReceiptsSource)
	listReceiptsScript = redis.NewScript(listReceiptsSource)
)

// receiptsPerRead is the maximum number of batches per reply, so that a large load does not block the server.
const receiptsPerRead = 64

func (s *Store) receiptsKey(room wire.RoomID) string { return s.roomKey(room) + ":receipts" }

// AddReceipts implements [snapshot.Receipts]. It also deletes the room's expired batches.
func (s *Store) AddReceipts(ctx context.Context, room wire.RoomID, b snapshot.ReceiptBatch) error {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	c := &call{script: addReceiptsScript, keys: []string{s.receiptsKey(room)},
		args: []any{max(1, b.Expires.UnixMilli()), b.ID, b.Data}}
	s.pipeline(ctx, []*call{c})
	if _, err := c.word(); err != nil {
		return fmt.Errorf("add receipts of %s: %w", room, err)
	}
	return nil
}

// LoadReceipts implements [snapshot.Receipts]. It lists the batches first, and reads only those that are not skipped.
func (s *Store) LoadReceipts(ctx context.Context, room wire.RoomID, skip func(uint64) bool) ([]snapshot.ReceiptBatch, error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	key := s.receiptsKey(room)
	c := &call{script: listReceiptsScript, keys: []string{key}}
	s.pipeline(ctx, []*call{c})
	names, err := c.cmd.StringSlice()
	if err != nil {
		return nil, fmt.Errorf("list receipts of %s: %w", room, err)
	}
	wanted := map[string]snapshot.ReceiptBatch{}
	var read []string
	for _, name := range names {
		first, second, _ := strings.Cut(name, ":")
		expires, badTime := parse(first)
		id, badID := parse(second)
		if err := errors.Join(badTime, badID); err != nil {
			return nil, fmt.Errorf("list receipts of %s: %w", room, err)
		}
		if !skip(id) {
			wanted[name] = snapshot.ReceiptBatch{ID: id, Expires: time.UnixMilli(int64(expires))}
			read = append(read, name)
		}
	}
	var all []snapshot.ReceiptBatch
	for some := range slices.Chunk(read, receiptsPerRead) {
		values, err := s.client.HMGet(ctx, key, some...).Result()
		if err != nil {
			return nil, fmt.Errorf("load receipts of %s: %w", room, explained(err))
		}
		for i, v := range values {
			if data, ok := v.(string); ok { // otherwise it has just expired
				b := wanted[some[i]]
				b.Data = []byte(data)
				all = append(all, b)
			}
		}
	}
	return all, nil
}
