package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/internal/ops/judge"
	"github.com/limpet-games/limpet/internal/ops/rehearsal"
)

// Server is a Fleet of the hosts of a Supervisor, such as serve. Cancel the context only if the supervisor is stopping: the
// hosts then stay as they are. A handover or a rollback that has begun is finished first.
type Server struct {
	Admin      *admin.Client
	Supervisor Supervisor
	From, To   Build // the current build, and the new one or, for Undo, the previous one

	hosts  []*serverHost // those that do not have To at first
	begun  []*serverHost // those that a rollout has assigned To, in order
	latest string        // the host that has restarted last

	nextRehearsal time.Time // the earliest time for rehearseAgain
}

// serverHost is a host that changes its build.
type serverHost struct {
	Host
	before     Build
	reversible bool        // before can read what the new build saves
	crashed    atomic.Bool // the new build may have run and exited
}

var errStopping = errors.New("the server is stopping")

func (s *Server) client() *admin.Client { return s.Admin }

func (s *Server) names() (names []string) {
	for _, h := range s.Supervisor.Hosts() {
		names = append(names, h.Name())
	}
	return names
}

func (*Server) together(a, b *api.NodeReport) bool { return health.SameJob(a, b) }

func (s *Server) host(name string) *serverHost {
	return s.hosts[slices.IndexFunc(s.hosts, func(h *serverHost) bool { return h.Name() == name })]
}

// rehearse checks the build, and finds the hosts that need it.
func (s *Server) rehearse(ctx context.Context, r *run) error {
	next, err := s.Supervisor.Describe(ctx, s.To)
	if err != nil {
		return err
	}
	for _, h := range s.Supervisor.Hosts() {
		if before := h.Assigned(); before != s.To {
			kinds, err := s.Supervisor.Describe(ctx, before)
			s.hosts = append(s.hosts, &serverHost{Host: h, before: before, reversible: err != nil || reversible(kinds, next)})
		}
	}
	if r.Force {
		return nil
	}
	r.rehearsed = true
	defer s.paceRehearsals(time.Now())
	return Rehearsal{Programs: s.Supervisor, From: s.From, To: s.To, RollsBack: r.undo}.Run(ctx, r.Policy, r.report)
}

// paceRehearsals keeps the repeated rehearsals of a large store from taking more than half of a rollout's time.
func (s *Server) paceRehearsals(began time.Time) { s.nextRehearsal = time.Now().Add(time.Since(began)) }

// rehearseAgain returns an error if the hosts with the current build have meanwhile stored data that the new one would lose.
func (s *Server) rehearseAgain(ctx context.Context, r *run) error {
	if !r.rehearsed || time.Now().Before(s.nextRehearsal) {
		return nil
	}
	defer s.paceRehearsals(time.Now())
	err := Rehearsal{Programs: s.Supervisor, From: s.From, To: s.To, OnlyLosses: true}.Run(ctx, r.Policy, func(string) {})
	if e, loses := errors.AsType[*rehearsal.LossError](err); loses {
		return fmt.Errorf("%w\n%s", err, e.Lost)
	}
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	if judge.Names(err) != nil {
		return err
	}
	r.report.linef("warning: the rehearsal could not be repeated: %v", err)
	return nil
}

// reversible reports whether the build before can read what the build after saves.
func reversible(before, after api.Description) bool {
	return !slices.ContainsFunc(before.Kinds, func(k api.KindDescription) bool {
		next := after.Kind(k.Kind)
		return next != nil && next.Writes > k.StateVersion
	})
}

// prepare starts the hosts that are down with the new build. It may be their fix, and the others restart only when the
// cluster is whole.
func (s *Server) prepare(ctx context.Context, r *run) (hosts, gateways []api.NodeReport, err error) {
	// A build that fails the rehearsal is still planned, so that one refusal has all reasons. A host that is down could
	// start with it meanwhile.
	r.refusal = s.rehearse(ctx, r)
	isDown := func(h *serverHost) bool { return isSilent(ctx, h) }
	if len(s.hosts) == 0 || (r.refusal != nil && slices.ContainsFunc(s.hosts, isDown)) {
		return nil, nil, nil
	}
	var names []string
	for _, h := range s.hosts {
		names = append(names, h.Name())
		if !r.DryRun && r.refusal == nil && isDown(h) && ctx.Err() == nil {
			if err := s.revive(ctx, r, h); err != nil {
				return nil, nil, &haltError{node: h.Name(), cause: err}
			}
		}
	}
	return r.survey(ctx, names)
}

func (s *Server) revive(ctx context.Context, r *run, h *serverHost) error {
	r.report.linef("%s is down: starting it with build %s", h.Name(), s.To.Name)
	if err := h.Assign(s.To); err != nil {
		return err
	}
	s.begun, r.begun = append(s.begun, h), true
	h.Replace()
	if err := r.awaitBuild(ctx, h); err != nil {
		h.crashed.Store(true)
		return err
	}
	h.OnExit(func() { s.haltForCrash(r, h) })
	_, err := r.awaitServing(ctx, h.Name()) // until the other nodes have found it
	return err
}

// planNode assigns the build only while it asks, so that a host which crashes before its turn keeps its build.
func (s *Server) planNode(ctx context.Context, r *run, name string) (api.RestartState, error) {
	h, order := s.host(name), api.RestartOrder{DryRun: true}
	if slices.Contains(s.begun, h) {
		return r.order(ctx, name, order)
	}
	if isSilent(ctx, h) { // it is about to start
		return api.RestartState{}, ErrSilent
	}
	h.OnExit(func() { _ = h.Assign(h.before) }) // repeated below
	defer h.OnExit(nil)
	if err := h.Assign(s.To); err != nil {
		return api.RestartState{}, err
	}
	plan, err := r.order(ctx, name, order)
	return plan, errors.Join(err, h.Assign(h.before))
}

func (s *Server) upgrade(ctx context.Context, r *run, name string, order api.RestartOrder) (api.RestartState, error) {
	if err := ctx.Err(); err != nil {
		return api.RestartState{}, err
	}
	if s.latest != "" {
		if err := s.rehearseAgain(ctx, r); err != nil {
			return api.RestartState{}, err
		}
	}
	s.reportLatest(r)
	h := s.host(name)
	if !slices.Contains(s.begun, h) {
		s.begun = append(s.begun, h)
	}
	// A stop signal could be lost in a handover, so only this host's crash ends the wait for it.
	handover, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	h.OnExit(func() {
		s.haltForCrash(r, h)
		cancel()
	})
	if err := h.Assign(s.To); err != nil {
		return api.RestartState{}, err
	}
	s.latest = name
	return r.restart(handover, name, order)
}

// haltForCrash is called before a crashed host starts again, so that the previous build adopts the rooms in shared memory.
func (s *Server) haltForCrash(r *run, h *serverHost) {
	h.crashed.Store(true)
	if h.reversible {
		_ = h.Assign(h.before) // rollBack tries again
	}
	r.abort(&haltError{node: h.Name(), cause: fmt.Errorf("build %s crashed (see the server's log)", s.To.Name)})
}

func (s *Server) reportLatest(r *run) {
	if s.latest != "" {
		r.report.linef("rolled out: %s", s.latest)
	}
}

// conclude rolls the hosts back after a halt.
func (s *Server) conclude(ctx context.Context, r *run, _ []api.NodeReport, err error) error {
	for _, h := range s.hosts {
		h.OnExit(nil)
		if h.Runs(s.To) && !slices.Contains(s.begun, h) { // it has started just while it was planned
			s.begun = append(s.begun, h)
		}
	}
	crash, crashed := errors.AsType[*haltError](context.Cause(ctx))
	switch {
	case crashed:
		return s.rollBack(context.WithoutCancel(ctx), r, crash)
	case ctx.Err() != nil:
		return errStopping
	case err == nil:
		s.reportLatest(r)
		return nil
	case len(s.begun) == 0:
		return Unchanged(err, s.From)
	}
	return s.rollBack(context.WithoutCancel(ctx), r, err)
}

// Unchanged adds to the error of a deploy that the current build keeps running.
func Unchanged(err error, current Build) error {
	return fmt.Errorf("%w\nbuild %s keeps running", err, current.Name)
}
