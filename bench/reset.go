//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/bench/rooms"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/load"
)

const (
	resetPlayers = 500
	resetRate    = 1000 // inputs per second, of all players
	// defaultMaxCPU restores the gateway's load shedding, which the cluster harness turns off. It also paces the alarms.
	defaultMaxCPU = "85"
)

// resetCommand measures what the alarms of many unloaded rooms cost on SQLite: while they wait, and when all are due.
func resetCommand(r *runner, f *flags) action {
	var count int
	f.intVar(&count, "rooms", 1_000_000, 1000, "unloaded rooms with an alarm")
	f.BoolVar(&r.pin, "pin", false, pinUsage)
	return func(ctx context.Context) error {
		cfg := cluster.Config{Hosts: 1, Gateways: 1, Host: []string{"--log-level", "warn"}}
		if r.pin {
			cfg.Prefix, cfg.Edge = []string{"taskset", "-c", "0"}, []string{"--max-cpu", defaultMaxCPU}
		}
		return r.eachRound(func(int) error {
			defer r.stopClusters()
			plain, _, errPlain := r.startAlarmRun(ctx, cfg)
			m, dir, err := r.startAlarmRun(ctx, cfg)
			if err := cmp.Or(errPlain, err); err != nil {
				return err
			}
			due := time.Now().Add(75*time.Second + time.Duration(count)*550*time.Microsecond) // after the copies and the comparison
			if err := cmp.Or(m.store(ctx, dir, count, due), m.compareMessages(ctx, plain, count), plain.cluster.Stop()); err != nil {
				return err
			}
			return m.reset(ctx, count, due)
		})
	}
}

// startAlarmRun starts a cluster on a new SQLite store in dir.
func (r *runner) startAlarmRun(ctx context.Context, cfg cluster.Config) (m *alarmRun, dir string, err error) {
	m = &alarmRun{runner: r}
	if cfg.Data, err = os.MkdirTemp(r.dir, "store-"); err != nil {
		return nil, "", err
	}
	if m.cluster, err = r.startCluster(ctx, "alarms", cfg); err != nil {
		return nil, "", err
	}
	return m, cfg.Data, m.cluster.Create(ctx, alarmDriver)
}

// store stores rooms whose alarms are due at the same time.
func (m *alarmRun) store(ctx context.Context, dir string, count int, due time.Time) error {
	// The model is complete once it has been unloaded.
	if err := cmp.Or(m.visit(ctx, rooms.AlarmRun{Prefix: "clock/model-", Rooms: 1, First: due}), cluster.Sleep(ctx, 5*time.Second)); err != nil {
		return err
	}
	store, err := sqlitestore.Open(ctx, dir, sqlitestore.Config{})
	if err != nil {
		return err
	}
	return cmp.Or(m.copyRoom(ctx, store, "clock/model-0", "clock", count, due), store.Shut())
}

// compareMessages measures the CPU time per message of two hosts at the same time, five times.
func (m *alarmRun) compareMessages(ctx context.Context, plain *alarmRun, count int) error {
	for i := range 5 {
		used := measureCPU(m.cluster.Hosts, plain.cluster.Hosts)
		var both errgroup.Group
		for _, run := range []*alarmRun{m, plain} {
			both.Go(func() error {
				return run.visit(ctx, rooms.AlarmRun{Prefix: fmt.Sprintf("clock/new%d-", i), Rooms: alarmsPerRound, First: time.Now().Add(24 * time.Hour)})
			})
		}
		err := cmp.Or(both.Wait(), cluster.Sleep(ctx, 4*time.Second)) // the rooms unload
		cpu, errCPU := used()
		if err := cmp.Or(err, errCPU); err != nil {
			return err
		}
		m.add(fmt.Sprintf("a message that sets an alarm in a new room, beside %d alarms: µs of CPU", count), float64(cpu[0].Microseconds())/alarmsPerRound).
			by("an empty store", float64(cpu[1].Microseconds())/alarmsPerRound)
	}
	return nil
}

// reset lets players play until all alarms have fired. It fails if a new player is refused meanwhile.
func (m *alarmRun) reset(ctx context.Context, count int, due time.Time) error {
	trips := &samples{sent: map[*load.Player][]time.Time{}}
	players, err := m.join(ctx, m.cluster, load.Config{Kind: "ledger", Rooms: resetPlayers, PerRoom: 1, OnEvent: trips.echo})
	if err != nil {
		return err
	}
	if err := trips.send(ctx, players, resetRate, 5*time.Second); err != nil {
		return err
	}
	if time.Now().After(due) {
		return fmt.Errorf("the alarms were due %v before the measurement, so they have also distorted the cost of a message", time.Since(due))
	}
	before := trips.take()
	if err := cluster.Sleep(ctx, time.Until(due)); err != nil {
		return err
	}
	for s := (rooms.AlarmStatus{}); s.Fired < count; {
		m.progress.line("%d of %d alarms have fired", s.Fired, count)
		if _, err := m.join(ctx, m.cluster, load.Config{Kind: "ledger", Prefix: fmt.Sprint("new-", time.Since(due).Milliseconds()), Rooms: 1, PerRoom: 1}); err != nil {
			return fmt.Errorf("a new player: %w", err)
		}
		if err := cmp.Or(trips.send(ctx, players, resetRate, 2*time.Second), m.cluster.Command(ctx, alarmDriver, rooms.AlarmRun{}, &s)); err != nil {
			return err
		}
	}
	m.add(fmt.Sprintf("%d alarms at once: s", count), time.Since(due).Seconds())
	m.add(fmt.Sprintf("- round trip of %d players: p99, ms", resetPlayers), ms(percentile(trips.take(), 99))).by("before", ms(percentile(before, 99)))
	return nil
}
