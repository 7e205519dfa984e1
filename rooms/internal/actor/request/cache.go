package request

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// Limits of a responseCache. The oldest responses are evicted first.
const (
	maxResponses     = 1024
	maxResponseBytes = 64 << 10 // the newest response is always kept

	// disconnectTimeout is longer than a gateway takes to detect a lost client.
	// After this time plus the grace period, the client can no longer ask for a
	// response.
	disconnectTimeout = 30 * time.Second
)

// appendFrame appends the client frame for the response.
func appendFrame(k *checkpoint.Response, b []byte, h wire.Handle) []byte {
	return wire.Answer{Handle: h, N: k.N, Code: k.Code, Payload: k.Data}.Append(b)
}

// responseCache holds the responses that clients may still ask for. Most rooms
// have none: all methods except add treat a nil cache as empty.
type responseCache struct {
	kept  []checkpoint.Response // oldest first
	bytes int

	held      []heldResponse // oldest first
	heldBytes int
	lastLeave commit.Promise // for which its confirmation waits
}

func (c *responseCache) all() []checkpoint.Response {
	if c == nil {
		return nil
	}
	return c.kept
}

// add stores a response, and evicts the oldest ones if the cache is over its
// limits.
func (c *responseCache) add(k checkpoint.Response) {
	c.kept = append(c.kept, k)
	c.bytes += len(k.Data)
	for len(c.kept) > maxResponses || c.bytes > maxResponseBytes && len(c.kept) > 1 {
		c.bytes -= len(c.kept[0].Data)
		c.kept = slices.Delete(c.kept, 0, 1)
	}
}

// get returns the response to a member's request n. If that was evicted, it
// returns an error response.
func (c *responseCache) get(id wire.MemberID, n wire.Input) *checkpoint.Response {
	all := c.all()
	for i := range all {
		if all[i].Member == id && all[i].N == n {
			return &all[i]
		}
	}
	const lost = "the request was handled, but its response is no longer available"
	return &checkpoint.Response{N: n, Code: wire.CodeAnswerLost, Data: []byte(lost)}
}

// of returns a member's responses.
func (c *responseCache) of(id wire.MemberID) (list []checkpoint.Response) {
	for _, k := range c.all() {
		if k.Member == id {
			list = append(list, k)
		}
	}
	return list
}

// forget drops the responses to a member's requests up to n.
func (c *responseCache) forget(id wire.MemberID, n wire.Input) {
	c.deleteFunc(func(k checkpoint.Response) bool { return k.Member == id && k.N <= n })
}

// expire drops the responses that are too old to be asked for, except those of
// members for which keep returns true.
func (c *responseCache) expire(now time.Time, grace time.Duration, keep func(wire.MemberID) bool) {
	oldest := now.Add(-grace - disconnectTimeout).UnixNano()
	c.deleteFunc(func(k checkpoint.Response) bool { return k.At < oldest && !keep(k.Member) })
}

func (c *responseCache) deleteFunc(del func(checkpoint.Response) bool) {
	if c == nil {
		return
	}
	c.kept = slices.DeleteFunc(c.kept, func(k checkpoint.Response) bool {
		if !del(k) {
			return false
		}
		c.bytes -= len(k.Data)
		return true
	})
}
