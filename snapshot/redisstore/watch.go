package redisstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/snapshot"
)

// WatchInterval is how often a host calls [Store.Watch].
const WatchInterval = time.Second

// sharedFor is how long a renewal by another cluster is remembered.
const sharedFor = 10 * time.Second

// Risks are the ways in which a store can lose confirmed data. Each is nil if it does not apply.
type Risks struct {
	Volatile     error // a crash of Redis loses writes
	Unreplicated error // writes do not wait for a replica that Redis has, or had
	Shared       error // the hosts of another cluster use the store too
}

// watchState is what the calls of Watch have found.
type watchState struct {
	mu      sync.Mutex
	risks   Risks
	rivalAt time.Time // when another cluster's record was last replaced
}

// Risks returns what the latest calls of [Store.Watch] have found. It does not use the network.
func (s *Store) Risks() Risks {
	s.watch.mu.Lock()
	defer s.watch.mu.Unlock()
	return s.watch.risks
}

// Watch keeps an admitted host's knowledge of Redis current: it finds the replicas for which writes wait, renews the record of
// the store's owner, and updates [Store.Risks]. After an error, what could not be read stays as it was. It does nothing before
// the admission.
func (s *Store) Watch(ctx context.Context, t Tenant) error {
	if !s.admission.isGranted() {
		return nil
	}
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	var renewal error
	if !t.Visitor {
		renewal = s.renewOwner(ctx, t.Owner())
	}
	volatile, err := s.lookAtPrimaries(ctx, true)
	unreplicated := s.replicationProblem()
	s.watch.mu.Lock()
	defer s.watch.mu.Unlock()
	if s.watch.risks.Unreplicated = unreplicated; volatile != nil || err == nil {
		s.watch.risks.Volatile = volatile
	}
	return explained(cmp.Or(renewal, err))
}

// renewOwner replaces any record: a host that runs is never turned out. One foreign record may be from a restored file, but a
// second one was written by a running host.
func (s *Store) renewOwner(ctx context.Context, self Owner) error {
	was, err := s.writeOwner(ctx, self, nil)
	if err != nil {
		return err
	}
	w := &s.watch
	w.mu.Lock()
	defer w.mu.Unlock()
	other, found := otherOwner(was, self)
	switch isRepeated := time.Since(w.rivalAt) < sharedFor; {
	case found && isRepeated:
		w.risks.Shared = errors.New("the other is " + other.describe(self))
	case !isRepeated:
		w.risks.Shared = nil
	}
	if found {
		w.rivalAt = time.Now()
	}
	return nil
}

// lookAtPrimaries returns an ErrVolatile for the primaries whose crash would lose confirmed writes, or nil. With
// probe it also starts to probe their replicas.
func (s *Store) lookAtPrimaries(ctx context.Context, probe bool) (volatile, err error) {
	nodes, err := s.masters(ctx)
	if err != nil {
		return nil, err
	}
	s.primaries.keepOnly(nodes)
	addrs := slices.Sorted(maps.Keys(nodes))
	infos, errs := make([]map[string]string, len(addrs)), make([]error, len(addrs))
	var calls sync.WaitGroup
	for i, addr := range addrs {
		calls.Go(func() {
			if infos[i], errs[i] = durabilityInfo(ctx, nodes[addr]); errs[i] == nil && probe {
				s.replicationAt(addr).look(infos[i]["connected_slaves"])
			}
		})
	}
	calls.Wait()
	var flaws []string
	for i, addr := range addrs {
		if flaw := crashFlaw(infos[i]); flaw != "" && !s.cfg.AssumeDurable {
			flaws = append(flaws, nodeName(addr)+" "+flaw)
		}
	}
	if len(flaws) > 0 {
		volatile = fmt.Errorf("%s, so %w", strings.Join(flaws, ", and "), ErrVolatile)
	}
	return volatile, cmp.Or(errs...)
}

func nodeName(addr string) string { return strings.TrimSpace("redis " + addr) }

// replicationProblem returns the problem of the first primary that has one.
func (s *Store) replicationProblem() error {
	all := s.primaries.list()
	for _, addr := range slices.Sorted(maps.Keys(all)) {
		err := all[addr].problem()
		if err != nil && (!s.cfg.AssumeDurable || !errors.Is(err, errWaitRejected)) {
			return fmt.Errorf("%s %w", nodeName(addr), err)
		}
	}
	return nil
}
