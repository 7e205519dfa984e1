package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// A server's rollback first assigns the good build to all hosts, and assigns nothing after that. So whichever host crashes,
// hangs or is killed from then on, it starts with the good build.

// rollBack returns the hosts of a halted rollout to their previous builds, and adds the outcome to the cause.
func (s *Server) rollBack(ctx context.Context, r *run, cause error) error {
	var back []*serverHost
	var stuck error
	for _, h := range slices.Backward(s.begun) {
		mayHaveSaved := h.Runs(s.To) || h.crashed.Load()
		if mayHaveSaved && !h.reversible {
			stuck = errors.Join(stuck, fmt.Errorf("%s: keeps build %s, because build %s cannot read its state versions: roll out a build with a fix",
				h.Name(), s.To.Name, h.before.Name))
		} else if err := h.Assign(h.before); err != nil {
			stuck = errors.Join(stuck, err)
		} else if mayHaveSaved || !h.Runs(h.before) {
			back = append(back, h)
		}
	}
	if stuck == nil && len(back) > 0 {
		cause = errors.Join(cause, s.Supervisor.RollingBack(s.To, s.From))
	}
	for _, h := range back {
		r.report.linef("rolling %s back to build %s", h.Name(), h.before.Name)
		if _, err := r.returnHost(ctx, h); err != nil {
			stuck = errors.Join(stuck, fmt.Errorf("%s: %w", h.Name(), err))
		}
	}
	r.returned = len(back) > 0
	if stuck != nil {
		return errors.Join(cause, stuck)
	}
	return Unchanged(cause, s.From)
}

// undo can be rejected only by its rehearsal and its plan.
func (s *Server) undo(ctx context.Context, r *run) error {
	if err := s.planUndo(ctx, r); err != nil {
		return Unchanged(err, s.From)
	}
	if r.DryRun {
		return nil
	}
	var back []*serverHost
	var failed error
	for _, h := range s.hosts {
		if err := h.Assign(s.To); err != nil {
			failed = errors.Join(failed, err)
		} else {
			back = append(back, h)
		}
	}
	failed = errors.Join(failed, s.Supervisor.RollingBack(s.From, s.To))
	for _, h := range back {
		if err := s.undoHost(context.WithoutCancel(ctx), r, h); err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", h.Name(), err))
		}
	}
	r.begun, r.returned = true, len(back) > 0
	return failed
}

func (s *Server) planUndo(ctx context.Context, r *run) error {
	if err := s.rehearse(ctx, r); err != nil {
		return err
	}
	var up []api.NodeReport
	for _, h := range s.hosts {
		if !isSilent(ctx, h) {
			up = append(up, api.NodeReport{Name: h.Name()})
		}
	}
	return cmp.Or(r.plan(ctx, up), ctx.Err())
}

// undoHost returns a host to the previous build, and reports what that has cost.
func (s *Server) undoHost(ctx context.Context, r *run, h Host) error {
	handover, err := r.returnHost(ctx, h)
	if err != nil {
		return err
	}
	if handover == nil {
		r.report.linef("%s restarted, build %s", h.Name(), s.To.Name)
		r.report.linef("%s could not hand its rooms over: they resume from the store", h.Name())
	} else {
		r.reportReturn(h.Name(), *handover)
		if failed := handover.Failures.Loads; failed > int64(r.Tolerate) && !r.Force {
			return fmt.Errorf("build %s runs, but cannot load %s: see limpet ps", s.To.Name, counted(int(failed), "room"))
		}
	}
	r.report.linef("rolled out: %s", h.Name())
	return nil
}

// returnHost makes a host run its assigned build, and kills it if nothing else helps. It returns the host's state if it has
// restarted in place.
func (r *run) returnHost(ctx context.Context, h Host) (*api.RestartState, error) {
	handover := r.returnInPlace(ctx, h)
	if !h.Runs(h.Assigned()) {
		h.Replace()
	}
	return handover, r.awaitBuild(ctx, h)
}

// returnInPlace returns nil if the host exits, hangs or keeps refusing, or already runs its assigned build.
func (r *run) returnInPlace(ctx context.Context, h Host) *api.RestartState {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	h.OnExit(cancel)
	defer h.OnExit(nil)
	for late := time.Now().Add(clusterTimeout); !h.Runs(h.Assigned()) && !isSilent(ctx, h); {
		// Forced, because the bad build may have added kinds.
		s, err := r.restart(ctx, h.Name(), api.RestartOrder{Force: true, RollsBack: true, Accept: r.Accept})
		if err == nil {
			return &s
		}
		if !retry.Sleep(ctx, settlePoll) {
			break
		}
		if time.Now().After(late) {
			r.report.linef("%s does not restart in place: %v", h.Name(), err)
			break
		}
	}
	return nil
}
