//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"time"

	"github.com/limpet-games/limpet/bench/rooms"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/load"
)

const (
	resetPlayers = 500
	resetRate    = 1000 // inputs per second, of all players
)

// resetCommand measures what the alarms of many unloaded rooms cost on SQLite: while they wait, and when all are due.
func resetCommand(r *runner, f *flags) action {
	var count int
	f.intVar(&count, "rooms", 1_000_000, 1000, "unloaded rooms with an alarm")
	return func(ctx context.Context) error {
		return r.eachRound(func(int) error {
			defer r.stopClusters()
			dir, err := os.MkdirTemp(r.dir, "store-")
			if err != nil {
				return err
			}
			m := &alarmRun{runner: r}
			m.cluster, err = r.startCluster(ctx, "alarms", cluster.Config{Hosts: 1, Gateways: 1, Data: dir, Host: []string{"--log-level", "warn"}})
			if err != nil {
				return err
			}
			due, err := m.wait(ctx, dir, count)
			if err != nil {
				return err
			}
			return m.reset(ctx, count, due)
		})
	}
}

// wait stores rooms whose alarms are due at the same time, and compares the cost of a message before and after.
func (m *alarmRun) wait(ctx context.Context, dir string, count int) (due time.Time, err error) {
	if err := m.cluster.Create(ctx, alarmDriver); err != nil {
		return due, err
	}
	before, err := m.messageCost(ctx, "clock/before-")
	if err != nil {
		return due, err
	}
	due = time.Now().Add(30*time.Second + time.Duration(count)*400*time.Microsecond) // after the copies are stored
	// The model is complete once it has been unloaded.
	if err := cmp.Or(m.visit(ctx, rooms.AlarmRun{Prefix: "clock/model-", Rooms: 1, First: due}), cluster.Sleep(ctx, 5*time.Second)); err != nil {
		return due, err
	}
	store, err := sqlitestore.Open(ctx, dir, sqlitestore.Config{})
	if err != nil {
		return due, err
	}
	if err := cmp.Or(m.copyRoom(ctx, store, "clock/model-0", "clock", count, due), store.Shut()); err != nil {
		return due, err
	}
	after, err := m.messageCost(ctx, "clock/after-")
	m.add(fmt.Sprintf("a message that sets an alarm in a new room, beside %d alarms: µs of CPU", count), after).by("no alarms", before)
	return due, err
}

// messageCost returns the host's CPU time per message, in microseconds.
func (m *alarmRun) messageCost(ctx context.Context, prefix string) (float64, error) {
	used := measureCPU(m.cluster.Hosts)
	err := m.visit(ctx, rooms.AlarmRun{Prefix: prefix, Rooms: alarmsPerRound, First: time.Now().Add(24 * time.Hour)})
	err = cmp.Or(err, cluster.Sleep(ctx, 5*time.Second)) // the rooms unload
	cpu, errCPU := used()
	return float64(cpu[0].Microseconds()) / alarmsPerRound, cmp.Or(err, errCPU)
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
		return fmt.Errorf("the alarms were due %v before the measurement", time.Since(due))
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
