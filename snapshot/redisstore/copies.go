package redisstore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// A room's copies are a hash of expiring fields, like its receipts, and use the same scripts.

// deleteCopyScript is a script so that it shares the pipeline of the others, which waits for replicas.
var deleteCopyScript = redis.NewScript("redis.call('HDEL', KEYS[1], ARGV[1]) return 'OK'")

func (s *Store) copiesKey(room wire.RoomID) string { return s.roomKey(room) + ":copies" }

func copyField(c snapshot.Copy) string {
	return fmt.Sprintf("%d:%s", max(1, c.Expires.UnixMilli()), c.Key)
}

// PutCopies implements [snapshot.Copies]. An expired copy is freed with the next write to its room's copies, or with
// the last of them.
func (s *Store) PutCopies(ctx context.Context, copies []snapshot.Copy) error {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	calls := make([]*call, len(copies))
	for i, c := range copies {
		keys := []string{s.copiesKey(c.Room)}
		if len(c.Data) == 0 {
			calls[i] = &call{script: deleteCopyScript, keys: keys, args: []any{copyField(c)}}
		} else {
			calls[i] = &call{script: addReceiptsScript, keys: keys, args: []any{max(1, c.Expires.UnixMilli()), c.Key, c.Data}}
		}
	}
	s.pipeline(ctx, calls)
	for i, c := range calls {
		if _, err := c.word(); err != nil {
			return fmt.Errorf("store copy of %s: %w", copies[i].Room, err)
		}
	}
	return nil
}

// ListCopies implements [snapshot.Copies].
func (s *Store) ListCopies(ctx context.Context, rooms []wire.RoomID) ([][]snapshot.Copy, error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	calls := make([]*call, len(rooms))
	for i, room := range rooms {
		calls[i] = &call{script: listReceiptsScript, keys: []string{s.copiesKey(room)}}
	}
	s.pipeline(ctx, calls)
	all := make([][]snapshot.Copy, len(rooms))
	for i, room := range rooms {
		fields, err := calls[i].cmd.StringSlice()
		if err != nil {
			return nil, fmt.Errorf("list copies of %s: %w", room, err)
		}
		for _, field := range fields {
			first, key, _ := strings.Cut(field, ":")
			expires, err := parse(first)
			if err != nil {
				return nil, fmt.Errorf("list copies of %s: %w", room, err)
			}
			all[i] = append(all[i], snapshot.Copy{Room: room, Key: key, Expires: time.UnixMilli(int64(expires))})
		}
	}
	return all, nil
}

// LoadCopy implements [snapshot.Copies].
func (s *Store) LoadCopy(ctx context.Context, c snapshot.Copy) ([]byte, error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	data, err := s.client.HGet(ctx, s.copiesKey(c.Room), copyField(c)).Bytes()
	switch {
	case errors.Is(err, redis.Nil):
		return nil, snapshot.ErrNoCopy
	case err != nil:
		return nil, fmt.Errorf("load copy of %s: %w", c.Room, explained(err))
	}
	return data, nil
}
