//go:build linux

package main

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/wire"
)

// queryRun measures the latency of queries over all live rooms, also while a host is suspended.
type queryRun struct {
	*runner
	cluster               *cluster.Cluster
	hosts, rooms, queries int
}

const (
	// groupedQuery takes percentiles of numbers that are all different, for each kind.
	groupedQuery  = "count, sum(members), mean(age), p50(num.score), p90(num.score), p99(num.score) by kind"
	queryDeadline = 200 * time.Millisecond // while a host is suspended
	querySuspend  = 700 * time.Millisecond // shorter than the lease, so that the host keeps its rooms
)

func queriesCommand(r *runner, f *flags) action {
	m := &queryRun{runner: r}
	f.intVar(&m.hosts, "hosts", 10, 2, "number of room hosts")
	f.intVar(&m.rooms, "rooms", 20_000, 4, "live rooms, over all hosts")
	f.intVar(&m.queries, "n", 300, 1, "queries while all hosts run; then each round suspends one host")
	return func(ctx context.Context) (err error) {
		if m.cluster, err = r.startCluster(ctx, "e2e", cluster.Config{Hosts: m.hosts, Gateways: 1, Edge: []string{"--connection-joins", "10000"}}); err != nil {
			return err
		}
		return inOrder(ctx, m.fill, m.awaitAll, m.quiet, m.suspended)
	}
}

// fill creates the rooms by joining and leaving each.
func (m *queryRun) fill(ctx context.Context) error {
	const joiners = 24
	eg, ctx := errgroup.WithContext(ctx)
	for j := range joiners {
		eg.Go(func() error {
			c, err := client.Dial(ctx, client.Config{URLs: m.cluster.URLs()})
			if err != nil {
				return err
			}
			defer c.Close()
			for i := j; i < m.rooms; i += joiners {
				room, err := c.Join(ctx, wire.ModeJoinOrCreate, "idle-"+string("abcd"[i%4]), fmt.Sprintf("room-%d", i), nil)
				if err == nil {
					err = room.Leave(ctx)
				}
				if err != nil {
					return fmt.Errorf("create room %d: %w", i, err)
				}
			}
			return nil
		})
	}
	return eg.Wait()
}

func (m *queryRun) query(ctx context.Context, text string, deadline time.Duration) (a api.QueryAnswer, err error) {
	err = m.cluster.Gateways[0].Admin(ctx, "/v1/query", api.QueryRequest{Query: text, Deadline: ms(deadline)}, &a)
	return a, err
}

// awaitAll waits until all hosts respond with all rooms.
func (m *queryRun) awaitAll(ctx context.Context) error {
	return poll(ctx, 50*time.Millisecond, func() (bool, error) {
		a, err := m.query(ctx, "count", time.Second)
		return a.Hosts.Answered == m.hosts && a.Matched >= uint64(m.rooms), err
	})
}

func (m *queryRun) quiet(ctx context.Context) error {
	var took []time.Duration
	if err := poll(ctx, 20*time.Millisecond, func() (bool, error) {
		began := time.Now()
		a, err := m.query(ctx, groupedQuery, time.Second)
		took = append(took, time.Since(began))
		if err == nil && (len(a.Rows) != 4 || a.Hosts.Share != 1 || a.Matched != uint64(m.rooms)) {
			err = fmt.Errorf("incomplete result: %+v", a)
		}
		return len(took) == m.queries, err
	}); err != nil {
		return err
	}
	return m.addPercentiles("percentiles grouped by kind", took)
}

func (m *queryRun) suspended(ctx context.Context) error {
	return m.eachRound(func(round int) error {
		h := m.cluster.Hosts[round%m.hosts]
		if err := h.Pause(ctx); err != nil {
			return err
		}
		for began := time.Now(); time.Since(began) < querySuspend-queryDeadline; {
			sent := time.Now()
			a, err := m.query(ctx, groupedQuery, queryDeadline)
			if err != nil {
				return err
			}
			if len(a.Hosts.Missing) != 1 || a.Hosts.Asked != m.hosts {
				return fmt.Errorf("want only %s to be missing, got %+v", h.Name, a.Hosts)
			}
			m.add(fmt.Sprintf("one host suspended: ms after the deadline of %s", queryDeadline), ms(time.Since(sent)-queryDeadline))
			m.add("- completeness, %", 100*a.Hosts.Share)
		}
		h.Signal(syscall.SIGCONT)
		return m.awaitAll(ctx)
	})
}
