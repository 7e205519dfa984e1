package redisstore

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot"
)

var errNoMark = errors.New("no host has used this Redis, or it has lost data")

// Identify returns the store's [snapshot.Beat.Mark], and the ID of the store that was imported last, if any. It is for backups,
// and changes nothing, whereas a heartbeat would create a mark.
func (s *Store) Identify(ctx context.Context) (mark, imported string, err error) {
	err = reread(ctx, func() (err error) { // a host that has just started is about to set the mark
		mark, imported, err = s.identify(ctx)
		return err
	})
	return mark, imported, err
}

func (s *Store) identify(ctx context.Context) (mark, imported string, err error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	p := s.client.Pipeline()
	source := p.Get(ctx, s.sourceKey())
	var replies []*redis.StringCmd
	for _, tag := range s.markTags() {
		replies = append(replies, p.Get(ctx, tag+":mark"))
	}
	_, _ = p.Exec(ctx) // each command has its own error
	if err := source.Err(); err != nil && !errors.Is(err, redis.Nil) {
		return "", "", fmt.Errorf("read store ID: %w", explained(err))
	}
	var marks []string
	for _, reply := range replies {
		switch err := reply.Err(); {
		case errors.Is(err, redis.Nil):
			return "", "", errNoMark
		case err != nil:
			return "", "", fmt.Errorf("read store ID: %w", explained(err))
		}
		marks = append(marks, reply.Val())
	}
	return strings.Join(marks, " "), source.Val(), nil
}
