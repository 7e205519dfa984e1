package gatewayd

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway"
)

// directoryClient implements gateway.Directory.
type directoryClient struct {
	*directory.Resolver
	detector *directory.FailureDetector
	members  *directory.Members
}

var _ gateway.Directory = directoryClient{}

// Suspect checks whether a node has crashed.
func (r directoryClient) Suspect(ctx context.Context, node directory.NodeID) bool {
	return r.detector.Suspect(ctx, node)
}

// Up reports whether gossip considers a node alive.
func (r directoryClient) Up(node directory.NodeID) bool { return r.members.View().Node(node) != nil }

// PresumedGone reports whether a node has probably crashed, although that cannot be proven.
func (r directoryClient) PresumedGone(node directory.NodeID) bool {
	return r.detector.PresumedGone(node)
}

// Hosts counts the room hosts that gossip considers alive.
func (r directoryClient) Hosts() int { return len(r.members.View().Hosts) }

// Restarting returns the deadline of a node's handover, or the zero time.
func (r directoryClient) Restarting(node directory.NodeID) time.Time {
	return r.detector.Restarting(node)
}
