package roomtest

import "github.com/limpet-games/limpet/internal/base/peer"

// SendAhead is like Send, for state that precedes an event's messages. Players
// read both only after the event, so the order does not matter here.
func (g *gateway) SendAhead(kind peer.Kind, head, tail []byte) { g.Send(kind, head, tail) }
