package redisstore

import (
	"context"
	"fmt"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot"
)

// Tenant describes the host that uses a store.
type Tenant struct {
	// Owner returns the host's cluster. Its secrets change in a rotation.
	Owner func() Owner
	// Visitor is set for a development host. It keeps out of another cluster's store, but makes no store its own.
	Visitor bool
	// IfEmpty is set if the host knows that the store has had data. An empty one is then refused with this advice.
	IfEmpty string
}

// checkNewStore returns an error if the store has no data yet, and Redis would not keep all. A store with data is never
// refused: a replica that has just been promoted looks the same, at the very time at which hosts restart.
func (s *Store) checkNewStore(ctx context.Context) error {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	volatile, err := s.lookAtPrimaries(ctx, false)
	if err != nil || volatile == nil {
		return err
	}
	if empty, err := s.isEmpty(ctx); !empty || err != nil {
		return err
	}
	return &Trouble{"a crash of this Redis would lose confirmed data, so no store is begun on it: " + volatileRemedy, volatile}
}

// isEmpty reports whether neither a host nor an import has written to the store.
func (s *Store) isEmpty(ctx context.Context) (bool, error) {
	for _, key := range []string{s.guardKey(), s.sourceKey()} {
		if n, err := s.client.Exists(ctx, key).Result(); n > 0 || err != nil {
			return false, err
		}
	}
	if !s.cluster {
		return true, nil
	}
	found, err := s.survey(ctx) // the shard with those keys may be the one that has lost its data
	return !found.used && found.data == "", err
}

// checkNotLost returns an ErrUnsuitable if the store is empty, although t knows that it has had data.
func (s *Store) checkNotLost(ctx context.Context, t Tenant) error {
	if t.IfEmpty == "" {
		return nil
	}
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	if empty, err := s.isEmpty(ctx); !empty || err != nil {
		return err
	}
	return fmt.Errorf("%w: it has lost the rooms of this server: if it has an append-only file, restart it with appendonly yes "+
		"and appendfsync always (CONFIG SET would overwrite the file), or else run the game's command restore; %s", ErrUnsuitable, t.IfEmpty)
}

// Admit is Inspect for a host. It also returns ErrUnsuitable for a lost store and for that of another cluster, and a
// [Trouble] with ErrVolatile for a new store on a Redis that would lose it. It lets the calls pass that [Config.AwaitAdmission]
// holds back, even if it then fails to write: an operator may need the host to make room in a full Redis.
func (s *Store) Admit(ctx context.Context, t Tenant) (warnings []string, err error) {
	ctx = admitted(ctx)
	if warnings, err = s.inspectServers(ctx); err == nil {
		err = s.checkTenant(ctx, t)
	}
	if s.admission.decide(err); err != nil {
		return nil, err
	}
	more, err := s.inspectWrites(ctx)
	if err != nil {
		return nil, err
	}
	return append(warnings, more...), nil
}

// IsAdmitted reports whether calls pass, as they do without [Config.AwaitAdmission].
func (s *Store) IsAdmitted() bool { return s.admission.isGranted() }

func (s *Store) checkTenant(ctx context.Context, t Tenant) (err error) {
	if s.admission.isGranted() {
		return s.findReplicas(ctx)
	}
	if err = s.checkNotLost(ctx, t); err == nil {
		err = s.checkNewStore(ctx)
	}
	if err != nil {
		return explained(err)
	}
	if t.Visitor {
		_, err = s.checkOwner(ctx, t.Owner())
	} else {
		err = s.takeOwnership(ctx, t.Owner())
	}
	if err != nil {
		return fmt.Errorf("inspect redis: %w", explained(err))
	}
	return s.findReplicas(ctx)
}

// findReplicas waits for the first probes, so that the first write already waits for a replica.
func (s *Store) findReplicas(ctx context.Context) error {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	if _, err := s.lookAtPrimaries(ctx, true); err != nil {
		return fmt.Errorf("inspect redis: %w", explained(err))
	}
	for _, r := range s.primaries.list() {
		r.awaitProbes(ctx)
	}
	return nil
}

// admission is a redis.Hook that holds commands back until the host is admitted. Otherwise the other parts of a starting host
// would run the alarms of another cluster, or make a new store look like a used one.
type admission struct {
	decided chan struct{} // closed after the first attempt
	granted chan struct{}

	mu      sync.Mutex
	refusal error // of the last attempt
}

func newAdmission(awaited bool) *admission {
	a := &admission{decided: make(chan struct{}), granted: make(chan struct{})}
	if !awaited {
		a.decide(nil)
	}
	return a
}

type admittingKey struct{}

// admitted returns a context whose commands pass before the admission.
func admitted(ctx context.Context) context.Context {
	return context.WithValue(ctx, admittingKey{}, true)
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (a *admission) isGranted() bool { return isClosed(a.granted) }

// decide records the result of an attempt. An admission is final.
func (a *admission) decide(refusal error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.isGranted() {
		return
	}
	if a.refusal = refusal; refusal == nil {
		close(a.granted)
	}
	if !isClosed(a.decided) {
		close(a.decided)
	}
}

// pass waits for the first attempt, and returns the error of the last.
func (a *admission) pass(ctx context.Context) error {
	if a.isGranted() || ctx.Value(admittingKey{}) != nil {
		return nil
	}
	select {
	case <-a.decided:
	case <-ctx.Done():
		return fmt.Errorf("redis is being inspected: %w", context.Cause(ctx))
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.refusal
}

// DialHook implements redis.Hook.
func (*admission) DialHook(next redis.DialHook) redis.DialHook { return next }

// ProcessHook implements redis.Hook.
func (a *admission) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if err := a.pass(ctx); err != nil {
			return err
		}
		return next(ctx, cmd)
	}
}

// ProcessPipelineHook implements redis.Hook.
func (a *admission) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		err := a.pass(ctx)
		if err == nil {
			return next(ctx, cmds)
		}
		for _, cmd := range cmds {
			cmd.SetErr(err)
		}
		return err
	}
}
