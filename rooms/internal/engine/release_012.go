package engine

import (
	"context"
	"slices"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/cluster/link"
)

// callAcceptsOffers is made by a host of 0.12.0 before each transfer: nothing -> nothing.
const callAcceptsOffers uint8 = 0x39

func answerProbes(m *link.Mesh) {
	m.OnCall(callAcceptsOffers, func(context.Context, *link.Link, []byte) ([]byte, error) { return nil, nil })
}

// hasHostOf012 reports whether a host of 0.12.0 could take a room over. It would read all changes that follow a checkpoint,
// but take the checkpoint's age for the length of the outage.
func (c *Config) hasHostOf012() bool {
	return c.Peers != nil && slices.ContainsFunc(c.Peers(), func(n *directory.Node) bool { return n.Release == 0 && len(n.Kinds) > 0 })
}
