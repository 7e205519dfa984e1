//go:build !linux

package timer

import (
	"context"
	"time"
)

// Clock is implemented only on Linux. Elsewhere it is nil, and New uses Go's timers.
type Clock struct{}

type shard struct{ base time.Time }

// NewClock returns nil.
func NewClock() (*Clock, error) { return nil, nil }

// Run waits for ctx.
func (c *Clock) Run(ctx context.Context) error {
	<-ctx.Done()
	return nil
}

func (c *Clock) nextShard() *shard { return nil }

func (c *shard) set(*Timer, time.Duration) {}
func (c *shard) stop(*Timer)               {}
