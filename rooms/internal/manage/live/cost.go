package live

import (
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/snapshot"
)

// costOf returns a room's recent cost.
func costOf(s *engine.Status) api.Cost {
	r := &s.Cost
	c := api.Cost{
		CPU: 100 * float64(r.Busy) / r.Seconds, Code: 100 * float64(r.Code) / r.Seconds, LagMS: 1000 * float64(r.Lag) / r.Seconds,
		StateBytes: int64(s.StateBytes), Sent: float64(r.Sent) / r.Seconds,
	}
	if r.Ticks > 0 {
		c.TickMS, c.Skipped = float64(1000*r.Busy/r.Ticks), float64(100*r.Skipped/(r.Ticks+r.Skipped))
	}
	return c
}

// Costs yields the recent cost of each live room. The value is reused between calls.
func (cs *Commands) Costs(yield func(*health.Room) bool) {
	now := time.Now()
	var s engine.Status
	var seen health.Room
	for r := range cs.cfg.Engine.Instances {
		r.Read(now, &s)
		seen = health.Room{
			Room: string(r.ID()), Kind: r.Kind().Name, TickRate: r.Kind().TickRate, Members: s.Members, Players: s.Connected + s.Spectators,
			Cost: costOf(&s), OwnLagMS: 1000 * float64(s.Cost.OwnLag) / s.Cost.Seconds, BufferBytes: s.BufferBytes,
			Fill: max(float64(s.StoredBytes)/float64(cs.cfg.CheckpointBytes), float64(s.StateBytes)/snapshot.MaxState),
		}
		if !yield(&seen) {
			return
		}
	}
}
