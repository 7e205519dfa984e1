package timer

import (
	"context"
	"sync"
	"testing"
	"time"
)

// Each timer's function waits for all others, so the test ends only if every shard fires by itself.
func TestShardsFireIndependently(t *testing.T) {
	const shards = 8
	c, err := newClock(shards * cpusPerShard)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var firing sync.WaitGroup
	firing.Add(shards)
	for range shards {
		c.NewFunc(func() {
			firing.Done()
			firing.Wait()
			cancel()
		}).Set(time.Now(), 0)
	}
	if err := c.Run(ctx); err != nil {
		t.Error(err)
	}
}
