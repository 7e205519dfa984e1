package retention

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/state/loss"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/snapshot"
)

// Forecast finds the stored rooms that a build would delete sooner than the running one.
type Forecast struct {
	Running map[string]time.Duration // see copies.Retention
	Default time.Duration            // for the build's kinds that set none
}

// Of returns the expiry of a room of the build's kind k, or nil if that is not sooner.
func (f Forecast) Of(k *rooms.Kind, l snapshot.LoadResult, now time.Time) *loss.Expiry {
	keep, _ := Period(k, f.Default)
	var unused time.Duration
	if lease.IsReleased(l.Holder) {
		unused = now.Sub(claimTime(l.Claim))
	}
	running, recorded := f.Running[k.Name]
	if !recorded { // as under 0.10.0. It is at least as long as the sweeps have spared this room
		running = max(unused-2*sweepInterval, time.Nanosecond)
	}
	if !copies.Shorter(keep, running) {
		return nil
	}
	if saved, err := copies.SavedAt(copies.Stored(l)); err == nil && unused == 0 { // its host may have stopped
		unused = min(now.Sub(saved), now.Sub(claimTime(l.Claim)))
	}
	return &loss.Expiry{KeepFor: keep.String(), Overdue: unused >= keep}
}
