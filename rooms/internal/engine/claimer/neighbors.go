package claimer

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/handover"
	"github.com/limpet-games/limpet/wire"
)

// SharedPrefix starts the name of each host's file in shared memory.
const SharedPrefix = "limpet-"

// NeighborWait is how long a host leaves rooms to the other hosts of its machine, from its first claim on.
const NeighborWait = 15 * time.Second

// ErrLeftToNeighbor refuses the claim of a room that another host of the machine has in shared memory.
var ErrLeftToNeighbor = errors.New("another host has left the room in shared memory, and may be about to adopt it")

// neighborRooms are the rooms that other hosts had left in the machine's shared memory when this one started. Their
// leases have expired, so the host that reaches the store first could otherwise revert them all to their checkpoints.
// It is safe for concurrent use.
type neighborRooms struct {
	check func(context.Context, snapshot.Claim) (verdict, err error)

	mu     sync.Mutex
	claims map[wire.RoomID][]snapshot.Claim // several clusters may share the memory
	until  time.Time
}

// findNeighborRooms reads the files beside own, which may be "".
func findNeighborRooms(own string, check func(context.Context, snapshot.Claim) (verdict, err error)) *neighborRooms {
	n := &neighborRooms{check: check, claims: map[wire.RoomID][]snapshot.Claim{}}
	if own == "" {
		return n
	}
	entries, _ := os.ReadDir(filepath.Dir(own)) // the adoption reports an unusable directory
	for _, e := range entries {
		if e.Name() == filepath.Base(own) || !strings.HasPrefix(e.Name(), SharedPrefix) || !e.Type().IsRegular() {
			continue
		}
		left, _ := handover.List(filepath.Join(filepath.Dir(own), e.Name())) // it is another user's, or its host reports it
		for _, r := range left {
			if !r.InStore {
				n.claims[r.Claim.Room] = append(n.claims[r.Claim.Room], r.Claim)
			}
		}
	}
	return n
}

// pass returns an error while a room must be left to its host, that is, while the store still has the claim in the file.
func (n *neighborRooms) pass(ctx context.Context, id wire.RoomID) error {
	for _, c := range n.claimsOf(id) {
		if verdict, err := n.check(ctx, c); err != nil {
			return err
		} else if !errors.Is(verdict, snapshot.ErrFenced) && !errors.Is(verdict, snapshot.ErrMissing) {
			return ErrLeftToNeighbor
		}
	}
	return nil
}

func (n *neighborRooms) claimsOf(id wire.RoomID) []snapshot.Claim {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.until.IsZero() {
		n.until = time.Now().Add(NeighborWait)
	} else if time.Now().After(n.until) {
		n.claims = nil
	}
	return n.claims[id]
}
