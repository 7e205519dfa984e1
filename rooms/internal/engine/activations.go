package engine

import (
	"errors"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// maxHistory is the number of activations that a host remembers. The oldest is evicted.
const maxHistory = 8192

func newActivation(r *room, from startState) *api.Activation {
	a := &api.Activation{Room: r.id, Host: r.host.cfg.Node.Name(), Epoch: r.claim.Epoch, Incarnation: r.claim.Incarnation,
		Began: r.began, How: "created"}
	if from.body != nil || len(from.journal.Entries) > 0 {
		a.How, a.Age = "restored", from.age.Seconds()
	}
	return a
}

// History returns the recent activations of a room on this host, oldest first.
func (h *Host) History(id wire.RoomID) []api.Activation { return h.table.history.of(id) }

// activations records the recent activations on this host.
type activations struct {
	mu   sync.Mutex
	last []*api.Activation // oldest first; guarded by mu
}

func (h *activations) add(a *api.Activation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.last = recent.Append(h.last, a, maxHistory)
}

func (h *activations) end(a *api.Activation, why error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	a.Ended, a.Why = time.Now(), endReason(why)
}

// of returns the activations of one room.
func (h *activations) of(id wire.RoomID) []api.Activation {
	h.mu.Lock()
	defer h.mu.Unlock()
	found := []api.Activation{}
	for _, a := range h.last {
		if a.Room == id {
			found = append(found, *a)
		}
	}
	return found
}

// endReason returns why an instance ended, as a label for metrics and the history.
func endReason(why error) string {
	switch why.(type) {
	case *failedError:
		return "failed"
	case *reclaimedError:
		return "reclaimed"
	case *endedError:
		return "closed"
	}
	switch {
	case errors.Is(why, errIdle):
		return "idle"
	case errors.Is(why, errShutdown):
		return "shutdown"
	case errors.Is(why, errMoved):
		return "moved"
	case errors.Is(why, errHandedOver), errors.Is(why, errLeft):
		return "restart"
	}
	return "fenced"
}
