package actor

import (
	"slices"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// A response leaves only once the state that gave it is durable. A journal sees to that for all output. Any other room holds
// just the response and asks for a checkpoint, so that its ticks and messages go on meanwhile.

// Limits of the held responses, which only a store outage reaches. Beyond them the oldest is answered as lost.
const (
	maxHeldResponses     = 64 << 10
	maxHeldResponseBytes = 16 << 20
)

// heldResponse is a response for one connection. If that ends, the client asks again on its next.
type heldResponse struct {
	port Port
	who  peer.Who
	response
}

// promiseResponse returns the promise for a response that the current event gives.
func (r *Room) promiseResponse() commit.Promise {
	if r.gatesOutput() || r.journal.replaying {
		return commit.Promise{}
	}
	r.commit.Changed()
	return r.commit.Current()
}

// holdsResponse queues a response that is not durable yet, and reports whether it has.
func (r *Room) holdsResponse(p Port, w peer.Who, k *response) bool {
	if r.commit.Durable(k.saved) {
		return false
	}
	r.commit.Changed()
	c := r.ownResponses()
	c.held, c.heldBytes = append(c.held, heldResponse{p, w, *k}), c.heldBytes+len(k.Data)
	for len(c.held) > maxHeldResponses || c.heldBytes > maxHeldResponseBytes {
		oldest := c.held[0]
		c.held[0], c.held, c.heldBytes = heldResponse{}, c.held[1:], c.heldBytes-len(oldest.Data)
		oldest.response = response{N: oldest.N, Code: wire.CodeAnswerLost, Data: []byte("the room cannot be saved now")}
		r.sendHeldResponse(&oldest)
	}
	return true
}

// waiting returns the number of held responses.
func (c *responseCache) waiting() int {
	if c == nil {
		return 0
	}
	return len(c.held)
}

// responseNeedsCheckpoint reports whether a response or a leave waits for a checkpoint that is yet to be made.
func (r *Room) responseNeedsCheckpoint() bool {
	c, n := r.responses, r.responses.waiting()
	return n > 0 && r.commit.NeedsCheckpoint(c.held[n-1].saved) || c != nil && r.commit.NeedsCheckpoint(c.lastLeave)
}

// sendDurableResponses sends the held responses that have become durable.
func (r *Room) sendDurableResponses() {
	c := r.responses
	if c.waiting() == 0 {
		return
	}
	c.held = slices.DeleteFunc(c.held, func(h heldResponse) bool {
		if !r.commit.Durable(h.saved) {
			return false
		}
		c.heldBytes -= len(h.Data)
		r.sendHeldResponse(&h)
		return true
	})
}

func (r *Room) sendHeldResponse(h *heldResponse) {
	switch m := r.members[h.who.Member]; {
	case m.heldBy(h.port, h.who):
		r.sendResponse(m, &h.response)
	case m == nil && r.out.port(h.port) != nil: // its connection learns of the removal afterward
		r.sendResponseTo(h.port, h.who, &h.response)
	}
}
