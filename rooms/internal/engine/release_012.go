package engine

import (
	"context"

	"github.com/limpet-games/limpet/internal/cluster/link"
)

// callAcceptsOffers is made by a host of 0.12.0 before each transfer: nothing -> nothing.
const callAcceptsOffers uint8 = 0x39

func answerProbes(m *link.Mesh) {
	m.OnCall(callAcceptsOffers, func(context.Context, *link.Link, []byte) ([]byte, error) { return nil, nil })
}
