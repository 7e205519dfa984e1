package courier

import (
	"context"

	"github.com/limpet-games/limpet/internal/cluster/link"
)

// answerProbe tells a host of 0.12.0 that this one takes packets, and checks their authors.
func answerProbe(context.Context, *link.Link, []byte) ([]byte, error) { return []byte{1}, nil }
