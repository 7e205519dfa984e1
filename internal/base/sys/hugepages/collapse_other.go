//go:build !linux

package hugepages

import (
	"context"
	"time"
)

// Collapser does nothing on this system.
type Collapser struct{}

// Collapse does nothing.
func (*Collapser) Collapse(context.Context, time.Duration) {}
