package engine

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/snapshot"
)

// supersededTimeout is the timeout for checking whether an instance has been replaced.
const supersededTimeout = time.Second

// Superseded is called by the directory when it knows an instance with a higher epoch than the local one. The store
// decides which is valid. If it does not respond, the higher epoch wins, because only the store issues epochs. So a
// host that continued without its store stops the rooms that other hosts took over. It implements directory.Host.
func (h *Host) Superseded(newer directory.Location) {
	h.table.mu.Lock()
	defer h.table.mu.Unlock()
	r := h.table.live[newer.Room]
	switch {
	case r == nil || h.table.stoppedLocked() || newer.Node == h.cfg.Node || newer.Epoch <= r.claim.Epoch:
	case r.hasEnded() || r.moving.Load(): // it is probably migrating there
	case r.checked.CompareAndSwap(false, true):
		ctx := h.table.ctx
		h.table.running.Go(func() {
			defer r.checked.Store(false)
			h.endSuperseded(ctx, r, newer)
		})
	}
}

func (h *Host) endSuperseded(ctx context.Context, r *room, newer directory.Location) {
	short, cancel := context.WithTimeout(ctx, supersededTimeout)
	defer cancel()
	errs, err := h.cfg.Store.Check(short, []snapshot.Claim{r.claim})
	_, recovering := h.Health.Gate.Pass() // if so, the newer instance is about to restore its claim
	if err == nil && recovering == nil && len(errs) == 1 && !errors.Is(errs[0], snapshot.ErrFenced) {
		return // the claim is valid: the store has lost the other instance
	}
	if ctx.Err() != nil {
		return
	}
	r.log().Warn().Str("node", string(newer.Node)).Uint64("higher", uint64(newer.Epoch)).AnErr("store", err).
		Msg("another host runs the room at a higher epoch: stopping this instance")
	h.metrics.superseded.Inc()
	r.kill(errFenced)
}
