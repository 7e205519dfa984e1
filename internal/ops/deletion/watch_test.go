package deletion

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// runFor runs a part of a Queue for a while.
func (h *host) runFor(d time.Duration, part func(context.Context) error) {
	ctx, cancel := context.WithTimeout(h.Context(), d)
	defer cancel()
	h.must(part(ctx))
}

func TestLostDeletionSurvivesARestartOfItsHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHost(t)
		replica := h.store.Snapshot()
		h.delete(ann)
		h.runFor(10*time.Second, h.RunWatch)
		h.store.Rollback(replica)
		h.runFor(2*time.Second, h.RunWatch)

		h.Queue = New(h.cfg)
		h.runFor(time.Minute, h.Queue.Run)
		h.want("erase " + ann)
		if deleted, err := h.WasDeleted(t.Context(), ann); err != nil || !deleted {
			t.Errorf("WasDeleted = %v, %v", deleted, err)
		}
	})
}

func TestDeletionThatIsLostHalfwayStartsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHost(t)
		replica, erase := h.store.Snapshot(), h.cfg.Erase
		h.cfg.Erase = func(ctx context.Context, d *api.UserDeletion) error {
			h.cfg.Erase = erase
			h.store.Rollback(replica)
			h.runFor(2*time.Second, h.RunWatch)
			return erase(ctx, d)
		}
		h.delete(ann)
		h.runFor(time.Minute, h.Queue.Run)
		h.want("erase " + ann)

		h.runFor(2*time.Second, h.RunWatch)
		if left := h.watching(); len(left) > 0 {
			t.Errorf("still watching %v", left)
		}
	})
}
