//go:build !linux

package hugepages

import (
	"context"
	"time"
)

// Heap does nothing on this system.
type Heap struct{}

// Collapse does nothing.
func (*Heap) Collapse(context.Context, time.Duration) {}
