//go:build integration

package claimer

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/redisstore"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// Hosts repeat the last writes of an unloaded room on a real Redis, in either order, and the latest one stays.
func TestLastWritesAreRepeatedOnRedis(t *testing.T) {
	url, server := storetest.StartRedis(t)
	admin := redis.NewClient(&redis.Options{Addr: server.Addr})
	store, err := redisstore.New(url, redisstore.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = store.Shut(), admin.Close() })
	ctx := wait.Context(t)

	for i, order := range [][]int{{0, 1}, {1, 0}, {1, 0, 1}} {
		room := wire.Room("k", fmt.Sprint(i))
		var hosts [2]*RecentWrites
		var last []byte
		for n := range hosts { // each starts, saves and releases the room; the second checkpoint is stored beside it
			holder := snapshot.Holder(fmt.Sprintf("h%d#1/1", n))
			c := answer(store.Claim(ctx, []snapshot.ClaimRequest{{Room: room, Holder: holder, Nonce: NewNonce(), Mode: wire.ModeJoinOrCreate}}))[0].Claim
			last = bytes.Repeat([]byte{'a' + byte(n)}, 10+n*10_000)
			rest := snapshot.HandOffRequest{Claim: c, Holder: lease.Idle, Nonce: NewNonce(), Seq: 2, Data: last}
			if err := answer(store.HandOff(ctx, []snapshot.HandOffRequest{rest}))[0].Err; err != nil {
				t.Fatal(err)
			}
			cfg := &Config{Node: lease.NodeOf(holder), Store: store}
			hosts[n] = newRecentWrites(cfg, recentwrites.New(time.Second, zerolog.Nop()), func() snapshot.Holder { return holder })
			hosts[n].AddCheckpoint(snapshot.SaveRequest{Claim: c, Seq: 2, Data: last})
		}
		for _, lose := range []bool{false, true, true} {
			if lose {
				answer(admin.FlushAll(ctx).Result())
			}
			for _, n := range order {
				if err := hosts[n].Ensure(ctx, room); err != nil {
					t.Fatal(err)
				}
			}
			if l := answer(store.Load(ctx, []wire.RoomID{room}))[0]; !bytes.Equal(l.Data, last) || !lease.IsReleased(l.Holder) {
				t.Errorf("order %v, flushed %t: %.10q is stored under %s, %v", order, lose, l.Data, l.Holder, l.Err)
			}
		}
	}
}

// answer returns the result of a call that cannot fail.
func answer[T any](result T, err error) T {
	if err != nil {
		panic(err)
	}
	return result
}
