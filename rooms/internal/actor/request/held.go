package request

import (
	"slices"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// Limits of the held responses, which only a store outage reaches. Beyond them the oldest is answered as lost.
const (
	maxHeldResponses     = 64 << 10
	maxHeldResponseBytes = 16 << 20
)

// heldResponse is a response for one connection. If that ends, the client asks again on its next.
type heldResponse struct {
	port stream.Port
	who  peer.Who
	checkpoint.Response
}

// promise returns the promise for a response that the current event gives.
func (r *Responses) promise() commit.Promise {
	if r.env.GatesOutput() || r.env.Replaying {
		return commit.Promise{}
	}
	r.env.Commit.Changed()
	return r.env.Commit.Current()
}

// holds queues a response that is not durable yet, and reports whether it has.
func (r *Responses) holds(p stream.Port, w peer.Who, k *checkpoint.Response) bool {
	if r.env.Commit.Durable(k.Saved) {
		return false
	}
	r.env.Commit.Changed()
	c := r.ownCache()
	c.held, c.heldBytes = append(c.held, heldResponse{p, w, *k}), c.heldBytes+len(k.Data)
	for len(c.held) > maxHeldResponses || c.heldBytes > maxHeldResponseBytes {
		oldest := c.held[0]
		c.held[0], c.held, c.heldBytes = heldResponse{}, c.held[1:], c.heldBytes-len(oldest.Data)
		oldest.Response = checkpoint.Response{N: oldest.N, Code: wire.CodeAnswerLost, Data: []byte("the room cannot be saved now")}
		r.sendHeld(&oldest)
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

// NeedsCheckpoint reports whether a response or a leave waits for a checkpoint that is yet to be made.
func (r *Responses) NeedsCheckpoint() bool {
	c, n := r.cache, r.cache.waiting()
	return n > 0 && r.env.Commit.NeedsCheckpoint(c.held[n-1].Saved) || c != nil && r.env.Commit.NeedsCheckpoint(c.lastLeave)
}

// SendDurable sends the held responses that have become durable.
func (r *Responses) SendDurable() {
	c := r.cache
	if c.waiting() == 0 {
		return
	}
	c.held = slices.DeleteFunc(c.held, func(h heldResponse) bool {
		if !r.env.Commit.Durable(h.Saved) {
			return false
		}
		c.heldBytes -= len(h.Data)
		r.sendHeld(&h)
		return true
	})
}

func (r *Responses) sendHeld(h *heldResponse) {
	switch m := r.members.Get(h.who.Member); {
	case m.HeldBy(h.port, h.who):
		r.send(m, &h.Response)
	case m == nil && r.members.Out.HasPort(h.port): // its connection learns of the removal afterward
		r.sendTo(h.port, h.who, &h.Response)
	}
}

// PromiseLeave returns the promise for the confirmation of a leave, which waits like a response.
func (r *Responses) PromiseLeave() commit.Promise {
	saved := r.promise()
	if !r.env.Commit.Durable(saved) {
		r.ownCache().lastLeave = saved
	}
	return saved
}

// Held returns the number of responses that wait.
func (r *Responses) Held() int { return r.cache.waiting() }
