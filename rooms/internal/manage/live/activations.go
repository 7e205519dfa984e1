package live

import (
	"context"
	"sync"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// maxActivations is the number of activations that a host remembers. The oldest is evicted.
const maxActivations = 8192

// Activations records the recent instances of rooms on a host. Its methods are safe for concurrent use.
type Activations struct {
	host string

	mu      sync.Mutex
	last    []*api.Activation              // oldest first; guarded by mu
	running map[instanceID]*api.Activation // those of last that have not ended; guarded by mu
}

type instanceID struct {
	room  wire.RoomID
	epoch wire.Epoch
}

var originNames = [...]string{
	engine.OriginCreated: "created", engine.OriginRestored: "restored", engine.OriginMoved: "moved", engine.OriginReclaimed: "reclaimed",
}

// NewActivations returns an empty record.
func NewActivations(node directory.NodeID) *Activations {
	return &Activations{host: node.Name(), running: map[instanceID]*api.Activation{}}
}

// Began records the start of the instance that runs under a claim.
func (h *Activations) Began(c snapshot.Claim, s engine.Started) {
	a := &api.Activation{Room: c.Room, Host: h.host, Epoch: c.Epoch, Incarnation: c.Incarnation,
		Began: s.At, How: originNames[s.Origin], Age: s.Age.Seconds()}
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.last) == maxActivations {
		delete(h.running, instanceID{h.last[0].Room, h.last[0].Epoch})
	}
	h.last = recent.Append(h.last, a, maxActivations)
	h.running[instanceID{c.Room, c.Epoch}] = a
}

// Ended records its end.
func (h *Activations) Ended(c snapshot.Claim, why string) {
	id := instanceID{c.Room, c.Epoch}
	h.mu.Lock()
	defer h.mu.Unlock()
	if a := h.running[id]; a != nil {
		a.Ended, a.Why = time.Now(), why
		delete(h.running, id)
	}
}

// History implements api.Host. The oldest activation comes first.
func (h *Activations) History(_ context.Context, o api.RoomOrder) ([]api.Activation, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	found := []api.Activation{}
	for _, a := range h.last {
		if string(a.Room) == o.Room {
			found = append(found, *a)
		}
	}
	return found, nil
}
