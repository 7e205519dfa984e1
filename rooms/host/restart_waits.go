package host

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/engine"
)

const (
	// outagePatience is how long a restart waits for the store. A stall of the store's disk is an outage after less than a
	// second, and is no reason to halt a rollout. An order waits too, and must be answered within the 15 s of an operator's request.
	outagePatience = 10 * time.Second
	outagePoll     = 100 * time.Millisecond
)

func needsStore(err error) bool { return errors.Is(err, engine.ErrRestartNeedsStore) }

// withStore runs a step of a restart when the store serves the host, and again if an outage has stopped it.
func (r *restarter) withStore(ctx context.Context, q restartRequest, step func() error) error {
	var err error = engine.ErrRestartNeedsStore
	if !r.host.Health.Unavailable() {
		err = step()
	}
	if needsStore(err) {
		r.wiring.Log.Warn().Err(err).Msg("the restart waits for the store")
	}
	patience, cancel := context.WithTimeout(ctx, outagePatience)
	defer cancel()
	for needsStore(err) && retry.Sleep(patience, outagePoll) {
		if r.host.Health.Unavailable() {
			continue
		}
		if err = r.checkAfterWait(ctx, q); err == nil {
			err = step()
		}
	}
	return err
}

// awaitTasks lets running tasks finish. It returns an error if the restart must not go on afterwards.
func (r *restarter) awaitTasks(ctx context.Context, q restartRequest) error {
	willBeRefused := r.host.Handover.Check() != nil
	if q.urgent || willBeRefused || !r.host.AwaitTasks(ctx) {
		return nil
	}
	return r.checkAfterWait(ctx, q)
}

// checkAfterWait returns an error if a restart that has waited must not go on.
func (r *restarter) checkAfterWait(ctx context.Context, q restartRequest) error {
	if ctx.Err() != nil {
		return errors.New("host is stopping")
	}
	next, err := nextProgram(ctx, r.wiring, q.target)
	if err == nil && next.Build != q.target.Build { // it has not passed the checks
		return errors.New("the program was replaced while the host waited for running tasks or for the store")
	}
	return err
}
