package lease

import (
	"context"
	"fmt"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/snapshot"
)

// A claim in the store names its holder, which is a lease. Lease names have the form NAME#BOOT/COUNT.

// Name returns the name of a node's nth lease.
func Name(node directory.NodeID, n int) snapshot.Holder {
	return snapshot.Holder(fmt.Sprintf("%s/%d", node, n))
}

// Released returns the holder of the claims that a node has released. It never has a lease, so any host can take them.
func Released(node directory.NodeID) snapshot.Holder {
	return snapshot.Holder(fmt.Sprintf("%s/nobody", node))
}

// Idle is the holder of empty rooms that were unloaded. It never has a lease, so any host can claim them. The epoch of
// such a claim is the time at which the room became idle.
const Idle snapshot.Holder = "nobody/nobody"

// IsReleased reports whether h is Idle or a result of Released.
func IsReleased(h snapshot.Holder) bool { return strings.HasSuffix(string(h), "/nobody") }

// RestartMarker returns the name of the lease that announces a node's nth handover.
func RestartMarker(node directory.NodeID, n int) snapshot.Holder {
	return snapshot.Holder(fmt.Sprintf("%s/restart%d", node, n))
}

// NodeOf returns the node in a holder's name.
func NodeOf(h snapshot.Holder) directory.NodeID {
	at := strings.LastIndexByte(string(h), '/')
	if at < 0 {
		return directory.NodeID(h)
	}
	return directory.NodeID(h[:at])
}

// MaxRestarts is the maximum number of handovers of one process.
const MaxRestarts = 64

// maxLeases is the number of lease names that EndAll checks. A process takes a new lease only after losing one. Leases
// with higher numbers are left to expire.
const maxLeases = 64

// EndAll ends every lease of a crashed node. It returns directory.ErrRestarting if the node is in a handover.
func EndAll(ctx context.Context, store Store, node directory.NodeID) error {
	if yes, err := restarting(ctx, store, node); err != nil {
		return fmt.Errorf("check restart marker of %s: %w", node, err)
	} else if yes {
		return directory.ErrRestarting
	}
	var calls errgroup.Group
	calls.SetLimit(16)
	for n := 1; n <= maxLeases; n++ {
		holder := Name(node, n)
		calls.Go(func() error {
			alive, err := store.LeaseAlive(ctx, holder)
			if err != nil || !alive {
				return err
			}
			return store.EndLease(ctx, holder)
		})
	}
	if err := calls.Wait(); err != nil {
		return fmt.Errorf("end lease of %s: %w", node, err)
	}
	return nil
}

// restarting reports whether the store has a restart marker for node.
func restarting(ctx context.Context, store Store, node directory.NodeID) (bool, error) {
	for n := 1; n <= MaxRestarts; n++ {
		alive, err := store.LeaseAlive(ctx, RestartMarker(node, n))
		if alive || err != nil {
			return alive, err
		}
	}
	return false, nil
}
