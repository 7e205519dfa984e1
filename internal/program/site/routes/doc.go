// Package routes carries requests for a game's HTTP routes from gateways to room hosts.
//
// A host with routes says so in gossip. A gateway's [Forwarder] asks each such host for its patterns, and sends a matching
// request through a tunnel: one HTTP/1.1 exchange with the host's [Server], in calls on their link. Each direction has
// one chunk in flight, so a slow client or handler fills no queue.
//
// Opening a tunnel is a call of its own. Until it succeeds no host has seen the request, so any request can go elsewhere.
package routes

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

// Link kinds, all from gateways to hosts. The gateway chooses a tunnel's ID.
const (
	callPatterns uint8 = 0x60 // nothing -> JSON array of patterns
	callOpen     uint8 = 0x61 // u64 ID | JSON Client -> nothing
	callWrite    uint8 = 0x62 // u64 ID | request bytes -> nothing, once the server has read them
	callRead     uint8 = 0x63 // u64 ID -> response bytes; none after pollTimeout
	kindClose    uint8 = 0x64 // u64 ID; a one-way message
)

const (
	// maxRequests is the maximum number of requests in flight at a gateway, and at a host. Each uses up to two of a link's
	// 4096 calls.
	maxRequests = 1024
	chunkSize   = 32 << 10
	// maxQueued is the length of a link's queue above which chunks wait, so that they do not delay players' messages.
	maxQueued   = 128 << 10
	pollTimeout = 20 * time.Second
)

// Client describes the origin of a request, as the gateway has verified it.
type Client struct {
	Addr  string `json:"addr"` // IP:0
	HTTPS bool   `json:"https,omitempty"`
	Caller
}

// Caller is a client's identity; see gateway.Caller.
type Caller struct {
	User    string `json:"user,omitempty"`
	Guest   string `json:"guest,omitempty"`
	Address string `json:"address,omitempty"`
	Claims  []byte `json:"claims,omitempty"`
}

// awaitQueue returns when a link can take another chunk, or ctx is done.
func awaitQueue(ctx context.Context, l *link.Link) {
	for l.Queued() > maxQueued && retry.Sleep(ctx, 5*time.Millisecond) {
		select {
		case <-l.Done():
			return
		default:
		}
	}
}
