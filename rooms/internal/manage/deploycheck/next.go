package deploycheck

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/judge"
	"github.com/limpet-games/limpet/internal/ops/rehearsal"
	"github.com/limpet-games/limpet/wire"
)

// This file rehearses the program that a restart in place would run.

// Program is such a program.
type Program struct {
	Build version.Identity
	Kinds []string
	// Rehearse runs its command "rehearse --json" on the host's store.
	Rehearse func(ctx context.Context, out io.Writer) error
}

// silenceTimeout is how long a program may report no room. It covers the opening of the store, and a long run of other kinds' rooms.
const silenceTimeout = 10 * time.Minute

var (
	errStopped = wire.Refuse(wire.CodeBusy, "host is starting or stopping")
	errSilent  = fmt.Errorf("it has loaded no room for %s", silenceTimeout)
)

// Run lets the rehearsals of next programs run until ctx is done.
func (r *Rehearser) Run(ctx context.Context) error {
	r.mu.Lock()
	r.ctx = ctx
	r.mu.Unlock()
	<-ctx.Done()
	r.mu.Lock()
	r.ctx = nil
	r.mu.Unlock()
	r.running.Wait()
	return nil
}

// isAccepted reports whether an order's program needs no rehearsal. If the store does not respond, the rehearsal says so.
func (r *Rehearser) isAccepted(ctx context.Context, next Program, q api.RestartOrder) bool {
	if runsHere := next.Build == r.cfg.Build && r.Gate.Check() == nil; runsHere || q.Undo {
		return runsHere
	}
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	c, err := r.changeTo(ctx, next)
	return c.accepted && err == nil
}

// Plan says whether a program needs a rehearsal. If the order asks for that, it starts one, and reports on it when the order is repeated.
func (r *Rehearser) Plan(ctx context.Context, next Program, q api.RestartOrder) (*api.Rehearsal, error) {
	plan := &api.Rehearsal{Build: next.Build.ID(), State: api.RehearsalDue}
	if r.isAccepted(ctx, next, q) {
		plan.State = api.RehearsalNeedless
		return plan, nil
	}
	if q.Rehearse == "" {
		return plan, nil
	}
	j, err := r.jobFor(next, q.Rehearse)
	if err != nil {
		return nil, err
	}
	if !j.isDone() {
		plan.State, plan.Rooms = api.RehearsalRunning, int(j.rooms.Load())
		return plan, nil
	}
	plan.State, plan.Rooms = api.RehearsalDone, int(j.rooms.Load())
	if err := judgeJob(j, next, q, func(line string) { plan.Report = append(plan.Report, line) }); err != nil {
		plan.Refusal, plan.Findings = err.Error(), judge.Names(err)
	}
	return plan, nil
}

// Check returns the reasons not to restart with a program. It rehearses that unless the store or the order has accepted it.
func (r *Rehearser) Check(ctx context.Context, next Program, q api.RestartOrder) error {
	if q.Force || q.AcceptBuild == next.Build.ID() || r.isAccepted(ctx, next, q) {
		return nil
	}
	j, err := r.jobFor(next, rand.Text())
	if err != nil {
		return err
	}
	select {
	case <-j.done:
		return judgeJob(j, next, q, func(line string) { r.cfg.Log.Info().Msg(line) })
	case <-ctx.Done():
		return errStopped
	}
}

// Progress returns the rehearsal of a next program that is running, or nil.
func (r *Rehearser) Progress() *api.Rehearsal {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next == nil || r.next.isDone() {
		return nil
	}
	return &api.Rehearsal{Build: r.next.build, State: api.RehearsalRunning, Rooms: int(r.next.rooms.Load())}
}

// jobFor returns the rehearsal for an order. A new order shares one that is running, but never gets an earlier result, because the
// rooms have changed since.
func (r *Rehearser) jobFor(next Program, order string) (*job, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx == nil {
		return nil, errStopped
	}
	j, id := r.next, next.Build.ID()
	serves := j != nil && j.build == id && (j.order == order || !j.isDone())
	if !serves {
		if j != nil {
			j.cancel()
		}
		r.cfg.Log.Info().Str("build", next.Build.Name).Msg("rehearsing the next build")
		r.next = startJob(r.ctx, r.running.Go, id, func(ctx context.Context, progress func()) (*rehearsal.Findings, error) {
			return r.rehearse(ctx, next, r.own().Kinds, next.results, progress)
		})
	}
	r.next.order = order
	return r.next, nil
}

// results is the program's source.
func (p Program) results(ctx context.Context, visit func(rehearsal.Room) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(silenceTimeout, func() { cancel(errSilent) })
	defer silence.Stop()
	err := rehearsal.ReadOutput(func(out io.Writer) error { return p.Rehearse(ctx, out) }, func(room rehearsal.Room) error {
		silence.Reset(silenceTimeout)
		err := visit(room)
		if err != nil {
			cancel(err)
		}
		return err
	})
	if errors.Is(context.Cause(ctx), errSilent) {
		return errSilent
	}
	return err
}

// judgeJob applies an order's policy to a job that is done.
func judgeJob(j *job, next Program, q api.RestartOrder, report func(string)) error {
	if j.err != nil {
		return fmt.Errorf("build %s failed to load the stored rooms: %w", next.Build.Name, j.err)
	}
	return j.findings.Check(next.Build.Name, rehearsal.Policy{Tolerate: q.Tolerate, Accept: q.Accept, RollsBack: q.Undo}, report)
}
