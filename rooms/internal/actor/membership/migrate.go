package membership

import (
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// This file has what the stored data of 0.10.0 and earlier needs. Its journals lack a token's
// epoch, and its checkpoints that of an End. Without either, only generations tell stays apart.

// Slack is the distance that rooms leave between the generations of one stay and
// the next. Where an epoch is unknown, it allows for that many connections that
// were made in transit or undone by a crash. It is part of the journal format,
// because a replay compares the offers that it makes with the recorded ones.
const Slack = 16

// tokenOf returns the token of an attach. The client's position stands in for a
// missing epoch, because it is from the same stay. A reloaded page has none.
func tokenOf(a *peer.Attach) token {
	if a.TokenEpoch == 0 {
		return token{a.At.Epoch, a.Generation}
	}
	return token{a.TokenEpoch, a.Generation}
}

// skippable returns how many of n generations a takeover may skip. A member in
// transit must stay within Slack: where an epoch is unknown, a higher generation
// counts as the number of the next stay.
func (m *Member) skippable(n wire.Generation) wire.Generation {
	if m.InTransit {
		return 0
	}
	return n
}
