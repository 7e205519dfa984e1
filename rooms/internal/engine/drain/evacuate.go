package drain

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

// EvacuateOptions control how a host is emptied before its process exits.
type EvacuateOptions struct {
	Deadline time.Duration   // for migrating rooms and waiting for the store; 0 migrates none
	Hurry    <-chan struct{} // closing it ends both immediately
	Others   func() bool     // reports whether other hosts accept rooms

	// Leave writes the rooms to shared memory.
	Leave func(context.Context) error
}

// noTargetTimeout is how long an evacuation waits for a host to accept a room. All hosts may be shutting down.
const noTargetTimeout = time.Second

// inFlightTimeout is how long an evacuation waits after its deadline for migrations in flight. One that reaches neither
// the store nor its target ends only when the host stops.
const inFlightTimeout = 10 * time.Second

// Evacuate migrates the rooms to other hosts, if there are any, before the process exits. The host saves the remaining
// rooms when it stops.
//
// During a store outage, rooms can be neither migrated nor saved. Evacuate then waits for the store. At the deadline
// it leaves the rooms in shared memory for the host's next process on this machine, as in a handover but without a
// restart marker. The store decides who owns each room once it is reachable again.
func (d *Drainer) Evacuate(ctx context.Context, o EvacuateOptions) error {
	wait, cancel := context.WithTimeout(ctx, o.Deadline)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		select {
		case <-o.Hurry:
			d.cfg.Log.Warn().Msg("second stop signal: no more rooms are migrated")
			cancel()
		case <-wait.Done():
		}
	})
	defer watcher.Wait()
	defer cancel()
	if o.Deadline > 0 && d.cfg.roomsLeft() > 0 && o.Others() {
		d.drainUntil(wait, o.Deadline)
	}
	if d.cfg.stranded() {
		d.cfg.Log.Warn().Int("rooms", d.cfg.roomsLeft()).Msg("shutdown delayed: waiting for the unreachable store")
	}
	for d.cfg.stranded() && wait.Err() == nil {
		retry.Sleep(wait, pollInterval)
	}
	if !d.cfg.stranded() {
		return nil
	}
	return o.Leave(ctx)
}

// stranded reports whether the host has rooms during a store outage.
func (c *Config) stranded() bool { return c.Host.StoreDown() && c.roomsLeft() > 0 }

// drainUntil migrates rooms until ctx, whose timeout is deadline, is done. A drain that an operator has already
// started keeps its own options.
func (d *Drainer) drainUntil(ctx context.Context, deadline time.Duration) {
	err := d.StartUnplanned(Options{Deadline: deadline, Rate: 1000, Patience: deadline / 2,
		Lonely: min(deadline/2, noTargetTimeout)})
	if err != nil && !errors.Is(err, errAlreadyDraining) {
		return // the host is not running, so it has no rooms
	}
	r := d.last.Load()
	select {
	case <-r.done:
	case <-ctx.Done():
	}
	r.cancel()
	late := time.NewTimer(inFlightTimeout)
	defer late.Stop()
	select {
	case <-r.done:
	case <-late.C:
		d.cfg.Log.Warn().Msg("shutting down although a migration has not ended")
	}
}
