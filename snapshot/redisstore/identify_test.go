//go:build integration

package redisstore

import (
	"errors"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/test/support/wait"
)

func TestIdentifyNoticesTheLossOfAShard(t *testing.T) {
	t.Parallel()
	url, nodes := startCluster(t)
	ctx, s := wait.Context(t), dialLimited(t, url)
	defer func() { _ = s.Shut() }()
	markOfHosts := func() string {
		t.Helper()
		if _, _, err := s.identify(ctx); !errors.Is(err, errNoMark) {
			t.Fatalf("before a heartbeat: %v", err)
		}
		beat, err := s.Beat(ctx, "host", 1)
		if err != nil {
			t.Fatal(err)
		}
		if mark, _, err := s.Identify(ctx); err != nil || mark != beat.Mark {
			t.Fatalf("the mark is %q, %v; want %q", mark, err, beat.Mark)
		}
		return beat.Mark
	}
	before := markOfHosts()
	shard := redis.NewClient(&redis.Options{Addr: nodes[1].Addr})
	if err := errors.Join(shard.FlushAll(ctx).Err(), shard.Close()); err != nil {
		t.Fatal(err)
	}
	if markOfHosts() == before {
		t.Error("the store has the same mark without a shard")
	}
}
